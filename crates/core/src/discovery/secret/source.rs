//! Describes how a file in Git defines a Secret.

use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The definition of a Secret in Git.
#[derive(Debug, Clone, PartialEq)]
pub struct SecretSource {
    pub file: RepoPath,
    /// The Secret, or the object that an operator creates it from, as it is deployed.
    pub object: Object,
    pub form: SecretForm,
}

/// How a file defines a Secret.
#[derive(Debug, Clone, PartialEq)]
pub enum SecretForm {
    /// A `Secret` or `SealedSecret` manifest.
    Manifest {
        /// The object before kustomize changes it.
        written: Object,
        /// Whether the file holds other objects too.
        is_shared: bool,
        /// Whether the build merges it with another manifest.
        is_merged: bool,
    },
    /// An env file of a `secretGenerator`.
    EnvFile { is_encrypted: bool },
    /// A `secretGenerator` with literals, whole files or a name that depends on the content.
    Generator,
    /// An `ExternalSecret`, with its store or the reason why the store is not known.
    External(Result<Object, String>),
    /// An object of another operator.
    Other,
}
