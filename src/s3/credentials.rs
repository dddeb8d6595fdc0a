//! S3 credentials from the environment, a file, or a Kubernetes Secret. Errors never contain their
//! values.

use base64::Engine as _;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;

use super::credentials_file;
use crate::failure::Failure;

/// The names of keys in the operator's Secrets and in the environment.
const VARIABLES: [&str; 3] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
];

#[derive(Debug, Clone)]
pub struct S3Credentials {
    pub access_key: SecretString,
    pub secret_key: SecretString,
    /// The session token.
    pub token: Option<SecretString>,
    /// The origin as a phrase for messages, such as `of file …`.
    pub origin: String,
    /// Whether they come from the user's environment, and so may belong to another storage.
    pub is_from_environment: bool,
}

impl S3Credentials {
    /// Looks up each `AWS_*` variable with `value`. Returns `None` if the access key or the secret
    /// key is missing.
    pub fn from_variables(
        mut value: impl FnMut(&str) -> Option<String>,
        origin: impl Into<String>,
    ) -> Option<Self> {
        let mut non_empty = |name| {
            value(name)
                .filter(|text| !text.is_empty())
                .map(SecretString::from)
        };
        let [access, secret, token] = VARIABLES.map(&mut non_empty);

        Some(Self {
            access_key: access?,
            secret_key: secret?,
            token,
            origin: origin.into(),
            is_from_environment: false,
        })
    }

    /// Parses a credentials file. `profile` selects the account if it has several.
    ///
    /// # Errors
    /// Fails unless the file has both an access key and a secret key.
    pub fn from_file(
        text: &str,
        profile: Option<&str>,
        origin: impl Into<String>,
    ) -> Result<Self, Failure> {
        let [access, secret, token] =
            credentials_file::parse(text, profile)?.map(SecretString::from);
        let token = Some(token).filter(|token| !token.expose_secret().is_empty());
        Ok(Self {
            access_key: access,
            secret_key: secret,
            token,
            origin: origin.into(),
            is_from_environment: false,
        })
    }

    /// Reads the Secret that a storage's `credentialsSecret` names.
    ///
    /// # Errors
    /// Names the missing key, in the words of the event that Kubernetes would record for the backup
    /// pod.
    pub fn from_secret(secret: &Value, description: impl Into<String>) -> Result<Self, String> {
        let description = description.into();
        let value = |name: &str| decode_base64(secret["data"][name].as_str()?);
        let [required @ .., _optional_token] = VARIABLES;
        let missing = required.iter().find(|name| value(name).is_none());
        match missing {
            Some(name) => Err(format!("couldn't find key {name} in {description}")),
            None => Ok(Self::from_variables(value, format!("of {description}"))
                .expect("the Secret has both keys")),
        }
    }
}

/// Returns `None` unless `value` decodes to non-empty UTF-8.
pub(super) fn decode_base64(value: &str) -> Option<String> {
    let bytes = base64::engine::general_purpose::STANDARD
        .decode(value)
        .ok()?;
    String::from_utf8(bytes)
        .ok()
        .filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn exposed(keys: &S3Credentials) -> (&str, &str, Option<&str>) {
        (
            keys.access_key.expose_secret(),
            keys.secret_key.expose_secret(),
            keys.token.as_ref().map(SecretString::expose_secret),
        )
    }

    #[test]
    fn names_the_key_that_a_secret_lacks() {
        let secret =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SECRET_ACCESS_KEY": "Yg=="}});
        assert_eq!(
            exposed(&S3Credentials::from_secret(&secret, "s").unwrap()),
            ("a", "b", None)
        );

        let lacking =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "aws_secret_access_key": "Yg=="}});
        let message = S3Credentials::from_secret(&lacking, "Secret `pxc/keys`").unwrap_err();
        assert_eq!(
            message,
            "couldn't find key AWS_SECRET_ACCESS_KEY in Secret `pxc/keys`"
        );
    }
}
