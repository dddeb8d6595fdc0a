//! The settings of one account in a credentials file, and the names that tools give to its keys.

use std::collections::BTreeMap;

/// Replaces text whose real value is unknown, such as a shell expansion or an encrypted value.
pub(super) const NOT_LITERAL: &str = "\0";
/// Replaces text that can be read in more than one way.
pub(super) const UNCLEAR: &str = "\u{1}";
/// Replaces a value in `data` of a Secret that cannot be decoded.
pub(super) const NOT_BASE64: &str = "\u{2}";

/// The names that one family of tools uses, in lower case and without punctuation.
struct KeyNames {
    access_key: &'static str,
    secret_key: &'static str,
    token: Option<&'static str>,
}

/// If a profile matches several entries, the first one wins.
const KEY_NAMES: [KeyNames; 7] = [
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
    // The `rootkey.csv` of older AWS accounts.
    KeyNames {
        access_key: "awsaccesskeyid",
        secret_key: "awssecretkey",
        token: Some("awssessiontoken"),
    },
];

/// A value, and where the file has it.
#[derive(Clone)]
pub(super) struct Setting {
    /// The normalized name.
    pub(super) name: String,
    pub(super) value: String,
    pub(super) line: Option<usize>,
}

/// The settings of one account: an INI section, a CSV row, or a JSON or YAML object.
pub(super) struct Profile {
    name: String,
    values: BTreeMap<String, Setting>,
}

impl Profile {
    pub(super) fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            values: BTreeMap::new(),
        }
    }

    /// Creates a profile that is known only by the line at which it starts.
    pub(super) fn unnamed(line: usize) -> Self {
        Self::new(&format!("line {line}"))
    }

    /// Sets a value under its normalized name. As in a shell, the last assignment wins.
    pub(super) fn add(&mut self, name: &str, value: &str, line: Option<usize>) {
        let name = normalize(name);
        let name = match name.as_str() {
            // s3cmd.
            "accesstoken" => "sessiontoken",
            // PowerShell: `$Env:NAME`.
            name => name.strip_prefix("env").unwrap_or(name),
        };

        let setting = Setting {
            name: name.to_owned(),
            value: value.to_owned(),
            line,
        };
        self.values.insert(name.to_owned(), setting);
    }

    /// Returns the name that selects the profile: an `mc` alias or an IAM user name among its
    /// values, or else the name that it was created with.
    pub(super) fn name(&self) -> &str {
        let declared_name = ["alias", "username"]
            .iter()
            .find_map(|name| self.non_empty(name))
            .filter(|setting| setting.value != UNCLEAR);
        declared_name.map_or(&self.name, |setting| &setting.value)
    }

    /// Returns `None` unless the profile has both an access key and a secret key.
    pub(super) fn keys(&self) -> Option<Keys<Setting>> {
        KEY_NAMES.iter().find_map(|names| {
            Some(Keys {
                access_key: self.non_empty(names.access_key)?.clone(),
                secret_key: self.non_empty(names.secret_key)?.clone(),
                token: names.token.and_then(|name| self.non_empty(name)).cloned(),
            })
        })
    }

    /// Returns an access key or a secret key, if the profile lacks its counterpart.
    pub(super) fn unpaired_key(&self) -> Option<&Setting> {
        if self.keys().is_some() {
            return None;
        }
        key_names().find_map(|name| self.non_empty(name))
    }

    fn non_empty(&self, name: &str) -> Option<&Setting> {
        self.values
            .get(name)
            .filter(|setting| !setting.value.is_empty())
    }
}

/// Returns the normalized names of access keys and secret keys.
pub(super) fn key_names() -> impl Iterator<Item = &'static str> {
    KEY_NAMES
        .iter()
        .flat_map(|names| [names.access_key, names.secret_key])
}

/// Returns the numbers of the lines that contain a normalized name, except for comments.
pub(super) fn lines_naming(text: &str, name: &str) -> impl Iterator<Item = usize> {
    (1..)
        .zip(text.lines())
        .filter(|(_, line)| !line.trim_start().starts_with(['#', ';']))
        .filter(move |(_, line)| normalize(line).contains(name))
        .map(|(number, _)| number)
}

fn normalize(name: &str) -> String {
    name.chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|c| c.to_ascii_lowercase())
        .collect()
}

pub(in crate::s3) struct Keys<T = String> {
    pub(in crate::s3) access_key: T,
    pub(in crate::s3) secret_key: T,
    /// The session token.
    pub(in crate::s3) token: Option<T>,
}
