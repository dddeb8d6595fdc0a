//! Describes the run of `sops` or `kubeseal` with which leeward itself updates an encrypted file.

use crate::model::path::RepoPath;

/// How a key gets into an existing file. No variant contains the key, which goes to stdin.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Encryption {
    /// `sops encrypt` replaces the file with a Secret that holds only the key.
    SopsEncrypt {
        name: String,
        namespace: Option<String>,
        /// The recipients, the rule and the formats.
        flags: Vec<String>,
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
        /// `None` asks the controller that `flags` select.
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
