//! A client for MinIO's admin API, which creates and disables access keys.
//!
//! The server must identify itself as MinIO first. Another S3 server would treat the admin paths as
//! object keys and might store the requests. Secret keys are only sent in encrypted bodies.
//!
//! A key belongs to one of three kinds of account: the root user, a regular user whose name is the
//! access key, or a *service account*, which is an additional key that a user owns.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use reqwest::{Method, Url};
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::{Value, json};

use super::admin_encryption::{decrypt, encrypt};
use super::request::{RequestSigner, S3Request};
use super::response::{Exchange, RequestKind};
use super::send::{build_client, send, send_and_read};
use super::sign::query;
use super::{S3Credentials, S3Location, block_on};
use crate::failure::Failure;
use crate::model::live::{ErrorReason, RequestError};
use crate::suggestion::{Hint, placeholder};

/// The display name of every access key that leeward creates.
const KEY_NAME: &str = "leeward";
const MAX_RESPONSE_BYTES: usize = 1024 * 1024;
/// MinIO's error codes for an account that is missing or is not a regular user.
const NOT_A_USER_CODES: [&str; 2] = ["XMinioIAMActionNotAllowed", "XMinioAdminNoSuchUser"];

/// A MinIO server together with credentials that may manage its keys.
pub struct MinioAdmin<'a> {
    location: &'a S3Location,
    keys: &'a S3Credentials,
    deadline: Instant,
    now: Timestamp,
}

/// The kind of account that an access key belongs to.
pub enum Account {
    /// Disabling a user also ends the access keys that it owns.
    User { active_keys: Vec<SecretString> },
    /// An access key of a user, with its own policy if it has one.
    AccessKey { policy: Option<Value> },
}

struct AdminResponse {
    status: u16,
    /// The error code, or empty.
    code: String,
    body: Vec<u8>,
}

impl<'a> MinioAdmin<'a> {
    /// Checks that the server of `location` is MinIO and returns a client for it.
    ///
    /// # Errors
    /// Fails if the server is not MinIO, is not ready, or does not respond.
    pub fn connect(
        location: &'a S3Location,
        keys: &'a S3Credentials,
        timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        let admin = Self {
            location,
            keys,
            deadline: Instant::now() + timeout,
            now,
        };
        let health = |signer: &RequestSigner| {
            let url = signer
                .base
                .join("/minio/health/live")
                .expect("the path is a constant");
            S3Request::unsigned(RequestKind::Liveness, Method::GET, url)
        };

        match admin.send(health)?.status {
            200 => Ok(admin),
            status @ 500.. => Err(RequestError::new(
                ErrorReason::CannotTell,
                format!("the storage is not ready ({status})"),
            )),
            _ => Err(RequestError::new(
                ErrorReason::NotModelled,
                "the storage is no MinIO, so leeward cannot make keys there",
            )),
        }
    }

    /// Creates an access key with an inline policy.
    ///
    /// # Errors
    /// After [`ErrorReason::Rejected`] or [`ErrorReason::Forbidden`], the key was not created.
    /// After other errors, it may exist.
    pub fn create_key(
        &self,
        keys: &S3Credentials,
        policy: &Value,
        expires: Option<Timestamp>,
    ) -> Result<(), RequestError> {
        let mut account = json!({
            "accessKey": keys.access_key.expose_secret(),
            "secretKey": keys.secret_key.expose_secret(),
            "name": KEY_NAME,
            "policy": policy,
        });
        if let Some(expires) = expires {
            account["expiration"] = json!(expires);
        }

        self.call(Method::PUT, "add-service-account", &[], Some(&account))?
            .into_body()
            .map(drop)
    }

    /// Replaces the policy of a key.
    ///
    /// # Errors
    /// Fails if the server does not confirm the change.
    pub fn set_policy(&self, keys: &S3Credentials, policy: &Value) -> Result<(), RequestError> {
        let fields = [("accessKey", keys.access_key.expose_secret())];
        let change = json!({"newPolicy": policy});
        self.call(
            Method::POST,
            "update-service-account",
            &fields,
            Some(&change),
        )?
        .into_body()
        .map(drop)
    }

    /// Adds the statements of a policy to a key's own policy. The key loses no right.
    ///
    /// # Errors
    /// Fails if the key has no inline policy, or if the server rejects the new one.
    pub fn extend_policy(
        &self,
        keys: &S3Credentials,
        addition: &Value,
    ) -> Result<(), RequestError> {
        let mut policy = self
            .service_account(keys.access_key.expose_secret())?
            .as_ref()
            .and_then(inline_policy)
            .unwrap_or_default();
        let Some(statements) = policy.get_mut("Statement").and_then(Value::as_array_mut) else {
            return Err(RequestError::new(
                ErrorReason::Rejected,
                "the key has no policy of its own",
            ));
        };

        statements.extend(
            addition["Statement"]
                .as_array()
                .into_iter()
                .flatten()
                .cloned(),
        );
        self.set_policy(keys, &policy)
    }

    /// Returns the account of an old key that is to be disabled.
    ///
    /// # Errors
    /// Fails if the account cannot be disabled, or if `new_key` would stop with it.
    pub fn find_account(
        &self,
        old_key: &SecretString,
        new_key: &SecretString,
    ) -> Result<Account, RequestError> {
        let access = old_key.expose_secret();
        if !self.is_user(access)? {
            // Callers pass only keys that work. If it is no service account either, it is root's.
            let Some(account) = self.service_account(access)? else {
                let message = "the old key is that of the storage's root user, which only a new password ends";
                return Err(RequestError::new(ErrorReason::Rejected, message)
                    .hint("change MINIO_ROOT_PASSWORD and restart the server"));
            };
            return Ok(Account::AccessKey {
                policy: inline_policy(&account),
            });
        }

        if access == self.keys.access_key.expose_secret() {
            let message =
                "the old key is that of the admin credentials, which cannot disable themselves";
            return Err(RequestError::new(ErrorReason::Rejected, message)
                .hint(Hint::flag("--admin-credentials", placeholder("FILE"))));
        }

        let listing = self.decrypt(self.call(
            Method::GET,
            "list-service-accounts",
            &[("user", access)],
            None,
        )?)?;
        let active_keys = read_active_keys(&listing, self.now).ok_or_else(unreadable_response)?;

        if active_keys
            .iter()
            .any(|key| key.expose_secret() == new_key.expose_secret())
        {
            let message =
                "the new key belongs to the user that has the old one, and would stop with it";
            return Err(RequestError::new(ErrorReason::Rejected, message)
                .hint(Hint::flag("--admin-credentials", placeholder("FILE"))));
        }

        Ok(Account::User { active_keys })
    }

    /// Disables the account of a key.
    ///
    /// # Errors
    /// Fails if the server does not confirm the change. The key may then still be active.
    pub fn disable(&self, key: &SecretString, account: &Account) -> Result<(), RequestError> {
        let key_field = ("accessKey", key.expose_secret());
        let Account::AccessKey { policy } = account else {
            return self
                .call(
                    Method::PUT,
                    "set-user-status",
                    &[key_field, ("status", "disabled")],
                    None,
                )?
                .into_body()
                .map(drop);
        };

        let mut change = json!({"newStatus": "off"});
        // MinIO drops the policy unless it is sent again. The key would have more rights if it were
        // re-enabled.
        if let Some(policy) = policy {
            change["newPolicy"] = policy.clone();
        }

        self.call(
            Method::POST,
            "update-service-account",
            &[key_field],
            Some(&change),
        )?
        .into_body()
        .map(drop)
    }

    /// Creates the bucket unless it exists.
    ///
    /// # Errors
    /// Fails if the server rejects the request or does not respond.
    pub fn make_bucket(&self) -> Result<(), RequestError> {
        let response = self.send(RequestSigner::make_bucket)?;
        if response.code == "BucketAlreadyOwnedByYou" {
            Ok(())
        } else {
            response.into_body().map(drop)
        }
    }

    /// Returns whether an access key is the name of a user other than root.
    fn is_user(&self, access: &str) -> Result<bool, RequestError> {
        let response = self.call(Method::GET, "user-info", &[("accessKey", access)], None)?;
        if NOT_A_USER_CODES.contains(&response.code.as_str()) {
            Ok(false)
        } else {
            response.into_body().map(|_| true)
        }
    }

    /// Fetches a service account. Returns `None` if the key is unknown or belongs to the root user.
    fn service_account(&self, access: &str) -> Result<Option<Value>, RequestError> {
        let response = self.call(
            Method::GET,
            "info-service-account",
            &[("accessKey", access)],
            None,
        )?;
        if response.code == "XMinioInvalidIAMCredentials" {
            return Ok(None);
        }
        self.decrypt(response).map(Some)
    }

    /// Decrypts and parses the JSON body of a response.
    fn decrypt(&self, response: AdminResponse) -> Result<Value, RequestError> {
        let text = decrypt(self.keys.secret_key.expose_secret(), &response.into_body()?);
        text.and_then(|text| serde_json::from_slice(&text).ok())
            .ok_or_else(unreadable_response)
    }

    /// Calls the admin operation `name` with the query `fields`.
    fn call(
        &self,
        method: Method,
        name: &str,
        fields: &[(&str, &str)],
        body: Option<&Value>,
    ) -> Result<AdminResponse, RequestError> {
        let encrypt_body = |body: &Value| {
            encrypt(
                self.keys.secret_key.expose_secret(),
                body.to_string().as_bytes(),
            )
        };
        let body = body
            .map(encrypt_body)
            .transpose()
            .map_err(setup_error)?
            .unwrap_or_default();

        self.send(|signer| {
            let mut url: Url = signer
                .base
                .join("/minio/admin/v3/")
                .expect("the path is a constant");
            url.set_path(&format!("{}{name}", url.path()));
            if !fields.is_empty() {
                url.set_query(Some(&query(fields)));
            }

            signer.sign(S3Request {
                body,
                ..S3Request::unsigned(RequestKind::Admin, method, url)
            })
        })
    }

    fn send(
        &self,
        request: impl FnOnce(&RequestSigner) -> S3Request,
    ) -> Result<AdminResponse, RequestError> {
        let client = build_client(self.location).map_err(setup_error)?;
        let request = request(
            &RequestSigner::new(self.location, Some(self.keys), self.now).map_err(setup_error)?,
        );
        let (exchange, body) = block_on(send_and_read(
            &client,
            request,
            self.deadline,
            MAX_RESPONSE_BYTES,
        ))
        .map_err(setup_error)?;

        let reply = exchange.response.map_err(|reason| {
            RequestError::new(
                ErrorReason::Unreachable,
                format!(
                    "`{}` does not answer: {reason}",
                    self.location.endpoint.url()
                ),
            )
        })?;

        // The admin API reports errors as JSON, and the S3 API as XML.
        let json_code = || {
            Some(
                serde_json::from_slice::<Value>(&body).ok()?["Code"]
                    .as_str()?
                    .to_owned(),
            )
        };
        let code = reply.code.or_else(json_code).unwrap_or_default();

        Ok(AdminResponse {
            status: reply.status,
            code,
            body,
        })
    }
}

impl AdminResponse {
    /// Returns the body of a successful response, and converts any other response into an error.
    fn into_body(self) -> Result<Vec<u8>, RequestError> {
        let code = if self.code.is_empty() {
            self.status.to_string()
        } else {
            self.code
        };
        let error =
            |reason, message: &str| Err(RequestError::new(reason, format!("{message} ({code})")));

        match (self.status, code.as_str()) {
            (200..=299, _) => Ok(self.body),
            (_, "InvalidAccessKeyId" | "SignatureDoesNotMatch") => error(
                ErrorReason::Forbidden,
                "the storage refuses the admin credentials",
            ),
            (403, _) => error(ErrorReason::Forbidden, "the admin credentials lack a right"),
            (_, "XMinioIAMServiceAccountNotAllowed") => error(
                ErrorReason::Conflict,
                "the storage has this access key, but disabled or expired",
            ),
            (_, "XMinioIAMServiceAccountSessionPolicyTooLarge") => {
                let message = format!("MinIO takes no policy for so many folders ({code})");
                Err(RequestError::new(ErrorReason::Rejected, message)
                    .hint(Hint::flag("--cluster", placeholder("NAME"))))
            }
            (400..=499, _) => error(ErrorReason::Rejected, "the storage refuses the request"),
            _ => error(ErrorReason::CannotTell, "the storage failed"),
        }
    }
}

/// Returns whether the server rejects an access key. The secret key is not needed.
///
/// The request is signed with a wrong secret. The server only complains about the signature if the
/// key is active.
///
/// # Errors
/// Fails if the response is missing or inconclusive.
pub fn is_access_key_rejected(
    location: &S3Location,
    access: &SecretString,
    timeout: Duration,
    now: Timestamp,
) -> Result<bool, RequestError> {
    let secret = SecretString::from("no-secret-key");
    let keys = S3Credentials {
        access_key: access.clone(),
        secret_key: secret,
        token: None,
        origin: String::new(),
        is_from_environment: false,
    };

    let client = build_client(location).map_err(setup_error)?;
    let signer = RequestSigner::new(location, Some(&keys), now).map_err(setup_error)?;
    let request = signer.sign(S3Request::unsigned(
        RequestKind::Admin,
        Method::GET,
        signer.base.clone(),
    ));
    let exchange: Exchange =
        block_on(send(&client, request, Instant::now() + timeout)).map_err(setup_error)?;

    match exchange
        .response
        .map(|response| response.code.unwrap_or_default())
    {
        Ok(code) if code == "InvalidAccessKeyId" => Ok(true),
        Ok(code) if code == "SignatureDoesNotMatch" => Ok(false),
        Ok(code) => Err(RequestError::new(
            ErrorReason::CannotTell,
            format!("the storage does not say if it takes the old key ({code})"),
        )),
        Err(reason) => Err(RequestError::new(
            ErrorReason::Unreachable,
            format!("`{}` does not answer: {reason}", location.endpoint.url()),
        )),
    }
}

/// Converts a local failure that prevented the request from being sent.
fn setup_error(failure: Failure) -> RequestError {
    RequestError {
        reason: ErrorReason::NotRequested,
        message: failure.message,
        hint: failure.hint,
    }
}

fn unreadable_response() -> RequestError {
    RequestError::new(
        ErrorReason::CannotTell,
        "the storage's answer cannot be read",
    )
}

/// Returns the policy of an access key, unless it inherits that of its user.
fn inline_policy(account: &Value) -> Option<Value> {
    if account["impliedPolicy"].as_bool()? {
        return None;
    }
    serde_json::from_str(account["policy"].as_str()?).ok()
}

/// Returns the keys of a listing that are neither disabled nor expired. Older servers list only
/// names. Returns `None` if the listing is malformed.
fn read_active_keys(listing: &Value, now: Timestamp) -> Option<Vec<SecretString>> {
    let accounts = listing.get("accounts")?;
    if accounts.is_null() {
        return Some(Vec::new());
    }

    let is_active = |account: &&Value| {
        // MinIO writes "never" as the Unix epoch or an earlier time.
        let expiration = account["expiration"]
            .as_str()
            .and_then(|text| text.parse::<Timestamp>().ok());
        let is_expired = expiration.is_some_and(|time| Timestamp::UNIX_EPOCH < time && time <= now);
        account["accountStatus"] != "off" && !is_expired
    };

    let name = |account: &Value| {
        account
            .as_str()
            .or(account["accessKey"].as_str())
            .map(SecretString::from)
    };

    accounts
        .as_array()?
        .iter()
        .filter(is_active)
        .map(name)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_active_unless_the_listing_says_otherwise() {
        let now = "2026-11-22T10:00:00Z".parse().unwrap();
        let count = |listing: Value| read_active_keys(&listing, now).map(|keys| keys.len());
        let listing = |status, expiration| {
            let key = json!({"accessKey": "a", "accountStatus": status, "expiration": expiration});
            json!({"accounts": [key]})
        };

        assert_eq!(count(listing("on", "1970-01-01T00:00:00Z")), Some(1));
        assert_eq!(count(listing("on", "2027-01-01T00:00:00Z")), Some(1));
        assert_eq!(count(listing("on", "2026-01-01T00:00:00Z")), Some(0));
        assert_eq!(count(listing("off", "1970-01-01T00:00:00Z")), Some(0));
        assert_eq!(count(json!({"accounts": ["a", "b"]})), Some(2));
        assert_eq!(count(json!({"accounts": null})), Some(0));
        assert_eq!(count(json!({"accounts": [{}]})), None);
        assert_eq!(count(json!({})), None);
    }
}
