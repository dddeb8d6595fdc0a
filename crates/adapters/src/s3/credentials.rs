//! S3 credentials from the environment, a file, or a Kubernetes Secret. Errors never contain their
//! values.

use leeward_core::failure::Failure;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::Value;

use super::credentials_file;
use super::key_text::{decode_base64, is_header_safe, is_valid_secret_key};

// The environment variables. The entries of the operator's Secrets have the same names.
const ACCESS_KEY_VARIABLE: &str = "AWS_ACCESS_KEY_ID";
const SECRET_KEY_VARIABLE: &str = "AWS_SECRET_ACCESS_KEY";
const TOKEN_VARIABLE: &str = "AWS_SESSION_TOKEN";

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
    /// Returns whether a request would send the environment's session token over plain HTTP. It could
    /// be intercepted, and the user has not chosen it for this endpoint.
    pub fn would_expose_token(&self, location: &super::S3Location) -> bool {
        self.is_from_environment && self.token.is_some() && !location.uses_tls()
    }

    /// Gets each `AWS_*` variable from `lookup`. Returns `None` if the access key or the secret key
    /// is missing.
    pub fn from_variables(
        mut lookup: impl FnMut(&str) -> Option<String>,
        origin: impl Into<String>,
    ) -> Option<Self> {
        let mut non_empty = |name| {
            lookup(name)
                .filter(|text| !text.is_empty())
                .map(SecretString::from)
        };
        let access_key = non_empty(ACCESS_KEY_VARIABLE);
        let secret_key = non_empty(SECRET_KEY_VARIABLE);
        let token = non_empty(TOKEN_VARIABLE);

        Some(Self {
            access_key: access_key?,
            secret_key: secret_key?,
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
        let keys = credentials_file::parse(text, profile)?;
        Ok(Self {
            access_key: keys.access_key.into(),
            secret_key: keys.secret_key.into(),
            token: keys.token.map(SecretString::from),
            origin: origin.into(),
            is_from_environment: false,
        })
    }

    /// Reads the Secret that a storage's `credentialsSecret` names.
    ///
    /// # Errors
    /// Names the missing entry of the Secret, in the words of the event that Kubernetes would
    /// record for the backup pod.
    pub fn from_secret(secret: &Value, description: impl Into<String>) -> Result<Self, String> {
        let description = description.into();
        let entry = |name: &str| decode_base64(secret["data"][name].as_str()?);
        for name in [ACCESS_KEY_VARIABLE, SECRET_KEY_VARIABLE] {
            if entry(name).is_none() {
                return Err(format!("couldn't find key {name} in {description}"));
            }
        }

        Ok(Self::from_variables(entry, format!("of {description}"))
            .expect("the Secret has both keys"))
    }

    /// Returns whether the keys have only characters with which a request can be signed.
    pub(super) fn can_sign(&self) -> bool {
        let mut sent = self.token.iter().chain([&self.access_key]);
        sent.all(|value| is_header_safe(value.expose_secret()))
            && is_valid_secret_key(self.secret_key.expose_secret())
    }

    /// Returns the secret key, the session token if there is one, and the access key.
    pub(super) fn exposed_values(&self) -> impl Iterator<Item = &str> {
        [
            Some(&self.secret_key),
            self.token.as_ref(),
            Some(&self.access_key),
        ]
        .into_iter()
        .flatten()
        .map(SecretString::expose_secret)
    }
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
    fn reads_a_secret_or_names_the_entry_that_it_lacks() {
        let secret =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "AWS_SECRET_ACCESS_KEY": "Yg=="}});
        assert_eq!(
            exposed(&S3Credentials::from_secret(&secret, "s").unwrap()),
            ("a", "b", None)
        );

        let misspelled =
            json!({"data": {"AWS_ACCESS_KEY_ID": "YQ==", "aws_secret_access_key": "Yg=="}});
        let message = S3Credentials::from_secret(&misspelled, "Secret `pxc/keys`").unwrap_err();
        assert_eq!(
            message,
            "couldn't find key AWS_SECRET_ACCESS_KEY in Secret `pxc/keys`"
        );
    }
}
