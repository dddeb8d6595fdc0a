//! MinIO's admin API: makes a key, takes one out of use, makes a bucket. Asks only a server that says it is MinIO: to another,
//! these addresses are objects, and it might write them. Must never send a key in the clear, but for names of accounts.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use reqwest::{Method, Url};
use secrecy::{ExposeSecret as _, SecretString};
use serde_json::{Value, json};

use super::request::{Request, Signer};
use super::said::{Said, Step};
use super::sealed::{opened, sealed};
use super::send::{client, send, whole};
use super::sign::query;
use super::{Keys, Place, finished};
use crate::failure::Failure;
use crate::model::live::{Reason, Trouble};

/// What every key that leeward makes is called.
const NAME: &str = "leeward";
/// How much of an answer is read.
const ANSWER_MAX: usize = 1 << 20;
/// The codes by which MinIO says that an account is no user: another kind of account, or none at all.
const NO_USER: [&str; 2] = ["XMinioIAMActionNotAllowed", "XMinioAdminNoSuchUser"];

/// A MinIO server, and the keys of whoever may make others.
pub struct Admin<'a> {
    place: &'a Place,
    keys: &'a Keys,
    end: Instant,
    now: Timestamp,
}

/// The kind of account that an access key belongs to.
pub enum Account {
    /// Disabling a user also ends the access keys that it owns.
    User { active_keys: Vec<SecretString> },
    /// An access key of a user, with its own policy if it has one.
    AccessKey { policy: Option<Value> },
}

/// An answer: its status, its code where it is a refusal, and its body.
struct Answer {
    status: u16,
    code: String,
    body: Vec<u8>,
}

impl<'a> Admin<'a> {
    /// Returns the way to the server of a place.
    ///
    /// # Errors
    /// Says why there is none: the server is no MinIO, or does not answer.
    pub fn of(place: &'a Place, keys: &'a Keys, (deadline, now): (Duration, Timestamp)) -> Result<Self, Trouble> {
        let admin = Self { place, keys, end: Instant::now() + deadline, now };
        let health = |signer: &Signer| {
            let url = signer.base.join("/minio/health/live").expect("the path is a constant");
            Request::unsigned(Step::Live, Method::GET, url)
        };
        match admin.asked(health)?.status {
            200 => Ok(admin),
            status @ 500.. => Err(Trouble::new(Reason::CannotTell, format!("the storage is not ready ({status})"))),
            _ => Err(Trouble::new(Reason::NotModelled, "the storage is no MinIO, so leeward cannot make keys there")),
        }
    }

    /// Makes a key with a policy of its own.
    ///
    /// # Errors
    /// Says why there is none, or why nobody knows. Only [`Reason::Rejected`] and [`Reason::Forbidden`] mean that there is none.
    pub fn create(&self, keys: &Keys, policy: &Value, expires: Option<Timestamp>) -> Result<(), Trouble> {
        let mut account = json!({
            "accessKey": keys.access.expose_secret(),
            "secretKey": keys.secret.expose_secret(),
            "name": NAME,
            "policy": policy,
        });
        if let Some(expires) = expires {
            account["expiration"] = json!(expires);
        }
        self.call(Method::PUT, "add-service-account", &[], Some(&account))?.taken().map(drop)
    }

    /// Gives a key another policy.
    ///
    /// # Errors
    /// Says why it has, or may have, the one before.
    pub fn allow(&self, keys: &Keys, policy: &Value) -> Result<(), Trouble> {
        let fields = [("accessKey", keys.access.expose_secret())];
        let change = json!({"newPolicy": policy});
        self.call(Method::POST, "update-service-account", &fields, Some(&change))?.taken().map(drop)
    }

    /// Adds the statements of a policy to a key's own policy. The key loses no right.
    ///
    /// # Errors
    /// Fails if the key has no policy of its own, or the server does not take the new one.
    pub fn extend_policy(&self, keys: &Keys, addition: &Value) -> Result<(), Trouble> {
        let mut policy = self.account(keys.access.expose_secret())?.as_ref().and_then(own_policy).unwrap_or_default();
        let Some(statements) = policy.get_mut("Statement").and_then(Value::as_array_mut) else {
            return Err(Trouble::new(Reason::Rejected, "the key has no policy of its own"));
        };

        statements.extend(addition["Statement"].as_array().into_iter().flatten().cloned());
        self.allow(keys, &policy)
    }

    /// Returns the account of an old key that is to be disabled.
    ///
    /// # Errors
    /// Fails if the account cannot be disabled, or if `new_key` would stop with it.
    pub fn find_account(&self, old_key: &SecretString, new_key: &SecretString) -> Result<Account, Trouble> {
        let access = old_key.expose_secret();
        if !self.is_user(access)? {
            let Some(account) = self.account(access)? else {
                let fact = "the old key is that of the storage's root user, which only a new password ends";
                return Err(
                    Trouble::new(Reason::Rejected, fact).hint("change MINIO_ROOT_PASSWORD and restart the server")
                );
            };
            return Ok(Account::AccessKey { policy: own_policy(&account) });
        }

        if access == self.keys.access.expose_secret() {
            let fact = "the old key is that of the admin credentials, which cannot disable themselves";
            return Err(Trouble::new(Reason::Rejected, fact).hint("--admin-credentials FILE"));
        }

        let listing = self.decrypt(self.call(Method::GET, "list-service-accounts", &[("user", access)], None)?)?;
        let active_keys = read_active_keys(&listing, self.now).ok_or_else(unreadable)?;
        if active_keys.iter().any(|key| key.expose_secret() == new_key.expose_secret()) {
            let fact = "the new key belongs to the user that has the old one, and would stop with it";
            return Err(Trouble::new(Reason::Rejected, fact).hint("--admin-credentials FILE"));
        }
        Ok(Account::User { active_keys })
    }

    /// Disables the account of a key.
    ///
    /// # Errors
    /// Says why the key is, or may be, still in use.
    pub fn disable(&self, key: &SecretString, account: &Account) -> Result<(), Trouble> {
        let name = ("accessKey", key.expose_secret());
        let Account::AccessKey { policy } = account else {
            return self.call(Method::PUT, "set-user-status", &[name, ("status", "disabled")], None)?.taken().map(drop);
        };

        let mut change = json!({"newStatus": "off"});
        // Without it MinIO drops the policy, and the key could do more than before if somebody enabled it again.
        if let Some(policy) = policy {
            change["newPolicy"] = policy.clone();
        }
        self.call(Method::POST, "update-service-account", &[name], Some(&change))?.taken().map(drop)
    }

    /// Makes the bucket of the place, unless it is there.
    ///
    /// # Errors
    /// Says why there is none.
    pub fn make_bucket(&self) -> Result<(), Trouble> {
        let answer = self.asked(Signer::make_bucket)?;
        if answer.code == "BucketAlreadyOwnedByYou" { Ok(()) } else { answer.taken().map(drop) }
    }

    /// Returns whether a key is that of a user, but the root user.
    fn is_user(&self, access: &str) -> Result<bool, Trouble> {
        let answer = self.call(Method::GET, "user-info", &[("accessKey", access)], None)?;
        if NO_USER.contains(&answer.code.as_str()) { Ok(false) } else { answer.taken().map(|_| true) }
    }

    /// Returns what the server says of a service account; `None` where the key is the root user's, or nobody's.
    fn account(&self, access: &str) -> Result<Option<Value>, Trouble> {
        let answer = self.call(Method::GET, "info-service-account", &[("accessKey", access)], None)?;
        if answer.code == "XMinioInvalidIAMCredentials" {
            return Ok(None);
        }
        self.decrypt(answer).map(Some)
    }

    /// Returns the encrypted JSON body of a response.
    fn decrypt(&self, answer: Answer) -> Result<Value, Trouble> {
        let text = opened(self.keys.secret.expose_secret(), &answer.taken()?);
        text.and_then(|text| serde_json::from_slice(&text).ok()).ok_or_else(unreadable)
    }

    /// Calls the API.
    fn call(
        &self,
        method: Method,
        name: &str,
        fields: &[(&str, &str)],
        body: Option<&Value>,
    ) -> Result<Answer, Trouble> {
        let seal = |body: &Value| sealed(self.keys.secret.expose_secret(), body.to_string().as_bytes());
        let body = body.map(seal).transpose().map_err(unusable)?.unwrap_or_default();
        self.asked(|signer| {
            let mut url: Url = signer.base.join("/minio/admin/v3/").expect("the path is a constant");
            url.set_path(&format!("{}{name}", url.path()));
            url.set_query(Some(&query(fields)).filter(|query| !query.is_empty()).map(String::as_str));
            signer.signed(Request { body, ..Request::unsigned(Step::Admin, method, url) })
        })
    }

    /// Sends one request.
    fn asked(&self, request: impl FnOnce(&Signer) -> Request) -> Result<Answer, Trouble> {
        let client = client(self.place).map_err(unusable)?;
        let request = request(&Signer::new(self.place, Some(self.keys), self.now).map_err(unusable)?);
        let (said, body) = finished(whole(&client, request, self.end, ANSWER_MAX)).map_err(unusable)?;
        let reply = said.answer.map_err(|why| {
            Trouble::new(Reason::Unreachable, format!("`{}` does not answer: {why}", self.place.endpoint.url()))
        })?;
        let own = || Some(serde_json::from_slice::<Value>(&body).ok()?["Code"].as_str()?.to_owned());
        let code = reply.code.or_else(own).unwrap_or_default();
        Ok(Answer { status: reply.status, code, body })
    }
}

impl Answer {
    /// Returns the body of an answer that is no refusal.
    fn taken(self) -> Result<Vec<u8>, Trouble> {
        let code = if self.code.is_empty() { self.status.to_string() } else { self.code };
        let trouble = |reason, fact: &str| Err(Trouble::new(reason, format!("{fact} ({code})")));
        match (self.status, code.as_str()) {
            (200..=299, _) => Ok(self.body),
            (_, "InvalidAccessKeyId" | "SignatureDoesNotMatch") => {
                trouble(Reason::Forbidden, "the storage refuses the admin credentials")
            }
            (403, _) => trouble(Reason::Forbidden, "the admin credentials lack a right"),
            (_, "XMinioIAMServiceAccountNotAllowed") => {
                trouble(Reason::Conflict, "the storage has this access key, but disabled or expired")
            }
            (_, "XMinioIAMServiceAccountSessionPolicyTooLarge") => {
                let fact = format!("MinIO takes no policy for so many folders ({code})");
                Err(Trouble::new(Reason::Rejected, fact).hint("--cluster NAME"))
            }
            (400..=499, _) => trouble(Reason::Rejected, "the storage refuses the request"),
            _ => trouble(Reason::CannotTell, "the storage failed"),
        }
    }
}

/// Returns whether a server refuses an access key, whatever its secret key: asked with a wrong one, which a server that takes
/// the access key says.
///
/// # Errors
/// Says why nobody knows.
pub fn is_refused(
    place: &Place,
    access: &SecretString,
    (deadline, now): (Duration, Timestamp),
) -> Result<bool, Trouble> {
    let secret = SecretString::from("no-secret-key");
    let keys = Keys { access: access.clone(), secret, token: None, from: String::new(), is_borrowed: false };
    let client = client(place).map_err(unusable)?;
    let signer = Signer::new(place, Some(&keys), now).map_err(unusable)?;
    let request = signer.signed(Request::unsigned(Step::Admin, Method::GET, signer.base.clone()));
    let said: Said = finished(send(&client, request, Instant::now() + deadline)).map_err(unusable)?;
    match said.answer.map(|answer| answer.code.unwrap_or_default()) {
        Ok(code) if code == "InvalidAccessKeyId" => Ok(true),
        Ok(code) if code == "SignatureDoesNotMatch" => Ok(false),
        Ok(code) => {
            Err(Trouble::new(Reason::CannotTell, format!("the storage does not say if it takes the old key ({code})")))
        }
        Err(why) => {
            Err(Trouble::new(Reason::Unreachable, format!("`{}` does not answer: {why}", place.endpoint.url())))
        }
    }
}

/// Returns a failure of this machine, or of what was typed, as the reason why nothing is known.
fn unusable(failure: Failure) -> Trouble {
    Trouble { reason: Reason::NotAsked, fact: failure.fact, hint: failure.hint }
}

fn unreadable() -> Trouble {
    Trouble::new(Reason::CannotTell, "the storage's answer cannot be read")
}

/// Returns the policy of an access key, unless it inherits that of its user.
fn own_policy(account: &Value) -> Option<Value> {
    serde_json::from_str(account["policy"].as_str().filter(|_| account["impliedPolicy"] == false)?).ok()
}

/// Returns the keys of a listing that are neither disabled nor expired. Older servers list only names.
fn read_active_keys(listing: &Value, now: Timestamp) -> Option<Vec<SecretString>> {
    let accounts = listing.get("accounts")?;
    if accounts.is_null() {
        return Some(Vec::new());
    }

    let is_active = |account: &&Value| {
        // MinIO writes "never" as the Unix epoch or an earlier time.
        let end = account["expiration"].as_str().and_then(|text| text.parse::<Timestamp>().ok());
        account["accountStatus"] != "off" && end.is_none_or(|end| end <= Timestamp::UNIX_EPOCH || end > now)
    };
    let name = |account: &Value| account.as_str().or(account["accessKey"].as_str()).map(SecretString::from);
    accounts.as_array()?.iter().filter(is_active).map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_active_unless_the_listing_says_otherwise() {
        let now = "2026-11-22T10:00:00Z".parse().unwrap();
        let count = |listing: Value| read_active_keys(&listing, now).map(|keys| keys.len());
        let listing =
            |status, end| json!({"accounts": [{"accessKey": "a", "accountStatus": status, "expiration": end}]});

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
