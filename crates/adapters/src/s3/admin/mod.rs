//! A client for MinIO's admin API, which creates and disables access keys.
//!
//! The server must identify itself as MinIO first. Another S3 server would treat the admin paths as
//! object keys and might store the requests. Secret keys are only sent in encrypted bodies.
//!
//! A key belongs to one of three kinds of account: the root user, a regular user whose name is the
//! access key, or a *service account*, which is an additional key that a user owns.

mod api;
mod encryption;
mod key_status;
mod own_keys;

use std::time::{Duration, Instant};

use jiff::Timestamp;
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::suggestion::{Flag, Hint, placeholder};
use reqwest::Method;
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::{Value, json};

use super::policy::{denies_key_creation, deny_key_creation};
use super::request::{RequestSigner, S3Request};
use super::request_kind::RequestKind;
use super::{S3Credentials, S3Location};
use crate::kubernetes::PortForwards;
use api::{AdminApi, unreadable_response};
pub use key_status::is_access_key_rejected;

/// The display name of every access key that leeward creates.
const KEY_NAME: &str = "leeward";
// MinIO's error codes for a missing user and a missing service account.
const NO_SUCH_USER: &str = "XMinioAdminNoSuchUser";
const NO_SUCH_KEY: &str = "XMinioInvalidIAMCredentials";
/// MinIO's error codes for an account that is missing or is not a regular user.
const NOT_A_USER_CODES: [&str; 2] = ["XMinioIAMActionNotAllowed", NO_SUCH_USER];

/// A MinIO server together with credentials that may manage its keys.
pub struct MinioAdmin<'a> {
    api: AdminApi<'a>,
}

/// The kind of account that an access key belongs to.
pub enum Account {
    /// A regular user. Disabling it also disables `active_keys`, its service accounts.
    User { active_keys: Vec<SecretString> },
    /// `policy` is `None` if the service account inherits the policy of its user.
    ServiceAccount { policy: Option<Value> },
}

impl<'a> MinioAdmin<'a> {
    /// Checks that the server of `location` is MinIO and returns a client for it.
    ///
    /// # Errors
    /// Fails if the server is not MinIO, is not ready, or does not respond.
    pub fn connect(
        forwards: &PortForwards,
        location: &'a S3Location,
        admin_credentials: &'a S3Credentials,
        timeout: Duration,
        now: Timestamp,
    ) -> Result<Self, RequestError> {
        let api = AdminApi {
            forwards: forwards.clone(),
            location,
            credentials: admin_credentials,
            deadline: Instant::now() + timeout,
            now,
        };
        let liveness_check = |signer: &RequestSigner| {
            let url = signer
                .server_url
                .join("/minio/health/live")
                .expect("the path is a constant");
            S3Request::unsigned(RequestKind::Liveness, Method::GET, url)
        };

        match api.send(liveness_check)?.status {
            200 => Ok(Self { api }),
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

    /// Creates a service account with `credentials` and an inline policy.
    ///
    /// # Errors
    /// After [`ErrorReason::Rejected`] or [`ErrorReason::Forbidden`], the key was not created.
    /// After other errors, it may exist.
    pub fn add_service_account(
        &self,
        credentials: &S3Credentials,
        policy: &Value,
        expires: Option<Timestamp>,
        description: Option<&str>,
    ) -> Result<(), RequestError> {
        let mut account = json!({
            "accessKey": credentials.access_key.expose_secret(),
            "secretKey": credentials.secret_key.expose_secret(),
            "name": KEY_NAME,
            "policy": policy,
        });
        if let Some(description) = description {
            account["description"] = json!(description);
        }
        if let Some(expires) = expires {
            account["expiration"] = json!(expires);
        }

        self.api
            .call(Method::PUT, "add-service-account", &[], Some(&account))?
            .require_success()
    }

    /// Replaces the policy of a key.
    ///
    /// # Errors
    /// Fails if the server does not confirm the change.
    pub fn set_policy(
        &self,
        credentials: &S3Credentials,
        policy: &Value,
    ) -> Result<(), RequestError> {
        let fields = [("accessKey", credentials.access_key.expose_secret())];
        let change = json!({"newPolicy": policy});
        self.api
            .call(
                Method::POST,
                "update-service-account",
                &fields,
                Some(&change),
            )?
            .require_success()
    }

    /// Adds the statements of a policy to a key's own policy. The key loses no right.
    ///
    /// # Errors
    /// Fails if the key has no inline policy, or if the server rejects the new one.
    pub fn extend_policy(
        &self,
        credentials: &S3Credentials,
        addition: &Value,
    ) -> Result<(), RequestError> {
        let mut policy = self
            .service_account(credentials.access_key.expose_secret())?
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
        self.set_policy(credentials, &policy)
    }

    /// Forbids a key to create other keys. Returns `false` if its policy does that already.
    pub fn confine_key(&self, credentials: &S3Credentials) -> Result<bool, RequestError> {
        let account = self.service_account(credentials.access_key.expose_secret())?;
        let policy = account.as_ref().and_then(inline_policy);
        if policy.as_ref().is_some_and(denies_key_creation) {
            return Ok(false);
        }
        self.extend_policy(credentials, &json!({"Statement": [deny_key_creation()]}))?;
        Ok(true)
    }

    /// Returns the account of an old key that is to be disabled.
    ///
    /// # Errors
    /// Fails if the account cannot be disabled, or if that would disable `new_key` too.
    pub fn find_account(
        &self,
        old_key: &SecretString,
        new_key: &SecretString,
    ) -> Result<Account, RequestError> {
        let access_key = old_key.expose_secret();
        if !self.is_user(access_key)? {
            // Callers pass only keys that work. One that is neither a user nor a service account
            // belongs to the root user.
            let Some(account) = self.service_account(access_key)? else {
                let message = "the old key is that of the storage's root user, which only a new password ends";
                return Err(RequestError::new(ErrorReason::Rejected, message)
                    .hint("change MINIO_ROOT_PASSWORD and restart the server"));
            };
            return Ok(Account::ServiceAccount {
                policy: inline_policy(&account),
            });
        }

        if access_key == self.api.credentials.access_key.expose_secret() {
            let message =
                "the old key is that of the admin credentials, which cannot disable themselves";
            return Err(RequestError::new(ErrorReason::Rejected, message)
                .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))));
        }

        let listing = self.api.decrypt(self.api.call(
            Method::GET,
            "list-service-accounts",
            &[("user", access_key)],
            None,
        )?)?;
        let active_keys =
            read_active_keys(&listing, self.api.now).ok_or_else(unreadable_response)?;

        if active_keys
            .iter()
            .any(|key| key.expose_secret() == new_key.expose_secret())
        {
            let message =
                "the new key belongs to the user that has the old one, and would stop with it";
            return Err(RequestError::new(ErrorReason::Rejected, message)
                .hint(Hint::flag(Flag::ADMIN_CREDENTIALS, placeholder("FILE"))));
        }

        Ok(Account::User { active_keys })
    }

    /// Disables the account of a key.
    ///
    /// # Errors
    /// Fails if the server does not confirm the change. The key may then still be active.
    pub fn disable(&self, key: &SecretString, account: &Account) -> Result<(), RequestError> {
        let key_field = ("accessKey", key.expose_secret());
        let response = match account {
            Account::User { .. } => {
                let fields = [key_field, ("status", "disabled")];
                self.api
                    .call(Method::PUT, "set-user-status", &fields, None)?
            }
            Account::ServiceAccount { policy } => {
                let mut change = json!({"newStatus": "off"});
                // MinIO drops the policy unless it is sent again. The key would have more rights if
                // it were re-enabled.
                if let Some(policy) = policy {
                    change["newPolicy"] = policy.clone();
                }
                self.api.call(
                    Method::POST,
                    "update-service-account",
                    &[key_field],
                    Some(&change),
                )?
            }
        };

        response.require_success()
    }

    /// Returns when the client's own key expires, or `None` if it does not. A service account may
    /// read this without admin rights, and the key of a user never expires.
    ///
    /// # Errors
    /// Fails if the server rejects the request or does not respond.
    pub fn own_expiry(&self) -> Result<Option<Timestamp>, RequestError> {
        let access_key = self.api.credentials.access_key.expose_secret();
        if let Ok(account) = self.service_account(access_key) {
            return Ok(account.as_ref().and_then(read_expiry));
        }

        let fields = [("accessKey", access_key)];
        let body = self
            .api
            .call(Method::GET, "user-info", &fields, None)?
            .into_body()?;
        match serde_json::from_slice::<Value>(&body) {
            Ok(user) if user["status"] == "enabled" => Ok(None),
            _ => Err(unreadable_response()),
        }
    }

    /// Creates the bucket unless it exists.
    ///
    /// # Errors
    /// Fails if the server rejects the request or does not respond.
    pub fn make_bucket(&self) -> Result<(), RequestError> {
        let response = self.api.send(RequestSigner::make_bucket)?;
        if response.code == "BucketAlreadyOwnedByYou" {
            Ok(())
        } else {
            response.require_success()
        }
    }

    /// Returns whether an access key is the name of a user other than root.
    fn is_user(&self, access_key: &str) -> Result<bool, RequestError> {
        let response =
            self.api
                .call(Method::GET, "user-info", &[("accessKey", access_key)], None)?;
        if NOT_A_USER_CODES.contains(&response.code.as_str()) {
            Ok(false)
        } else {
            response.require_success().map(|()| true)
        }
    }

    /// Fetches a service account. Returns `None` if the key is unknown or belongs to the root user.
    fn service_account(&self, access_key: &str) -> Result<Option<Value>, RequestError> {
        let response = self.api.call(
            Method::GET,
            "info-service-account",
            &[("accessKey", access_key)],
            None,
        )?;
        if response.code == NO_SUCH_KEY {
            return Ok(None);
        }
        self.api.decrypt(response).map(Some)
    }
}

/// Returns the policy of a service account, unless it inherits that of its user.
fn inline_policy(account: &Value) -> Option<Value> {
    if account["impliedPolicy"].as_bool()? {
        return None;
    }
    serde_json::from_str(account["policy"].as_str()?).ok()
}

/// Returns when a service account expires. MinIO writes "never" as the Unix epoch or an earlier time.
fn read_expiry(account: &Value) -> Option<Timestamp> {
    let time = account["expiration"].as_str()?.parse().ok()?;
    (Timestamp::UNIX_EPOCH < time).then_some(time)
}

/// One entry of a listing of service accounts.
struct ListedAccount<'a> {
    access_key: &'a str,
    /// Whether it is neither disabled nor expired.
    is_active: bool,
    account: &'a Value,
}

/// Returns `None` if the listing is malformed. Older servers list only names.
fn read_listing(listing: &Value, now: Timestamp) -> Option<Vec<ListedAccount<'_>>> {
    let accounts = listing.get("accounts")?;
    if accounts.is_null() {
        return Some(Vec::new());
    }

    let entries = accounts.as_array()?.iter().map(|account| {
        let is_expired = read_expiry(account).is_some_and(|time| time <= now);
        Some(ListedAccount {
            access_key: account.as_str().or(account["accessKey"].as_str())?,
            is_active: account["accountStatus"] != "off" && !is_expired,
            account,
        })
    });
    entries.collect()
}

fn read_active_keys(listing: &Value, now: Timestamp) -> Option<Vec<SecretString>> {
    let accounts = read_listing(listing, now)?.into_iter();
    let active = accounts.filter(|listed| listed.is_active);
    Some(active.map(|listed| listed.access_key.into()).collect())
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
