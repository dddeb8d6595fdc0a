//! The settings of one account in a credentials file, and the names that tools give to its keys.

use std::collections::BTreeMap;

use super::Keys;

/// Replaces text whose real value is unknown, such as a shell expansion or an encrypted value.
pub(super) const NOT_LITERAL: char = '\0';

/// The names that one family of tools uses, in lower case and without punctuation.
struct KeyNames {
    access_key: &'static str,
    secret_key: &'static str,
    token: Option<&'static str>,
}

/// If a profile matches several entries, the first one wins.
const KEY_NAMES: [KeyNames; 6] = [
    // Shells, the files of the aws CLI, the operator's Secrets.
    KeyNames {
        access_key: "awsaccesskeyid",
        secret_key: "awssecretaccesskey",
        token: Some("awssessiontoken"),
    },
    // JSON and CSV output of AWS, and rclone.
    KeyNames {
        access_key: "accesskeyid",
        secret_key: "secretaccesskey",
        token: Some("sessiontoken"),
    },
    // mc, the MinIO console, s3cmd.
    KeyNames {
        access_key: "accesskey",
        secret_key: "secretkey",
        token: Some("sessiontoken"),
    },
    // The MinIO server, its chart, and its older versions.
    KeyNames {
        access_key: "miniorootuser",
        secret_key: "miniorootpassword",
        token: None,
    },
    KeyNames {
        access_key: "rootuser",
        secret_key: "rootpassword",
        token: None,
    },
    KeyNames {
        access_key: "minioaccesskey",
        secret_key: "miniosecretkey",
        token: None,
    },
];

/// The settings of one account: an INI section, a CSV row, or a JSON or YAML object.
pub(super) struct Profile {
    name: String,
    values: BTreeMap<String, String>,
}

impl Profile {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            values: BTreeMap::new(),
        }
    }

    /// Sets a value under its normalized name. As in a shell, the last assignment wins.
    pub(super) fn add(&mut self, name: &str, value: impl Into<String>) {
        let name: String = name
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .collect::<String>()
            .to_ascii_lowercase();
        let name = match name.as_str() {
            // s3cmd.
            "accesstoken" => "sessiontoken",
            // PowerShell: `$Env:NAME`.
            name => name.strip_prefix("env").unwrap_or(name),
        };

        self.values.insert(name.to_owned(), value.into());
    }

    /// Returns the name that selects the profile: an `mc` alias or an IAM user name among its
    /// values, or else the name that it was created with.
    pub(super) fn name(&self) -> &str {
        let declared_name = ["alias", "username"]
            .iter()
            .find_map(|name| self.values.get(*name));
        declared_name.map_or(&self.name, String::as_str)
    }

    /// Returns `None` unless the profile has both an access key and a secret key.
    pub(super) fn keys(&self) -> Option<Keys> {
        let non_empty = |name: &str| {
            self.values
                .get(name)
                .filter(|value| !value.is_empty())
                .cloned()
        };
        KEY_NAMES.iter().find_map(|names| {
            Some(Keys {
                access_key: non_empty(names.access_key)?,
                secret_key: non_empty(names.secret_key)?,
                token: names.token.and_then(non_empty),
            })
        })
    }
}
