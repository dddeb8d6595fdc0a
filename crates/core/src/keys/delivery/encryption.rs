//! Describes the run of `sops` or `kubeseal` with which leeward itself updates an encrypted file.

use serde_json::Value;

use crate::model::path::RepoPath;

/// How a key gets into an existing file. No variant contains the key, which goes to stdin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Encryption {
    /// `sops encrypt` replaces the file with a Secret that holds only the key.
    SopsEncrypt {
        /// The name, namespace, labels and annotations of the Secret.
        metadata: Value,
        /// The recipients, the rule and the formats.
        flags: Vec<String>,
        /// The method to try if `sops encrypt` fails. It helps a run that has a private key, but
        /// not the public key of every PGP recipient.
        fallback: Option<Box<Self>>,
    },
    /// `sops set` replaces each value, which needs a private key.
    SopsSet {
        format: &'static str,
        values: Vec<SopsValue>,
    },
    /// `kubeseal --merge-into` replaces the values of a `SealedSecret`.
    Seal {
        name: String,
        namespace: String,
        /// The sealing certificate. With `None`, `kubeseal` fetches it from the controller that
        /// `flags` select.
        certificate: Option<RepoPath>,
        flags: Vec<String>,
    },
}

/// The position of one field of the key in a SOPS file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SopsValue {
    pub field: &'static str,
    /// The path in the syntax of sops, such as `["data"]["NAME"]`.
    pub index: String,
    pub is_base64: bool,
}
