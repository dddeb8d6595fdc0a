//! Whether a key can do what backups need: each of their calls, below each prefix, and one call beside it, which should be
//! refused. What is written is small and removed at once. Must never call a right missing that nobody tried.

use std::time::{Duration, Instant};

use futures_util::StreamExt as _;
use futures_util::stream::iter;
use jiff::Timestamp;
use reqwest::Client;

use super::request::Signer;
use super::said::{Said, Step};
use super::send::{client, send};
use super::{Keys, Place, finished};
use crate::failure::Failure;

/// How many places are asked at the same time.
const AT_ONCE: usize = 8;
/// What is written.
const BODY: &[u8] = b"Written by `leeward key`, which removes it at once; it may be deleted at any time.\n";

/// A call that was tried.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    /// Its operation of S3.
    pub operation: &'static str,
    /// Whether it is allowed, else the code of the refusal; in the outer error why nobody knows.
    pub answer: Result<Result<(), String>, String>,
}

impl Call {
    /// Returns the code of a refusal.
    pub fn code(&self) -> Option<&str> {
        self.answer.as_ref().ok()?.as_ref().err().map(String::as_str)
    }
}

/// What a key can do at a place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proof {
    /// The calls of backups.
    pub calls: Vec<Call>,
    /// Whether it can also list what lies beside the place; `None` where nobody can tell.
    pub is_wider: Option<bool>,
    /// What the test left behind, or may have.
    pub left: Option<String>,
}

/// Tries a key at every place; `name` is that of the objects that are written.
///
/// # Errors
/// Refuses a place or keys that no request can be sent with.
pub fn prove(
    places: &[Place],
    keys: &Keys,
    name: &str,
    (deadline, now): (Duration, Timestamp),
) -> Result<Vec<Proof>, Failure> {
    let end = Instant::now() + deadline;
    let is_whole = |place: &Place| places.iter().any(|other| other.bucket == place.bucket && other.prefix.is_empty());
    let tries = places.iter().map(|place| async move {
        // Where all of a bucket is meant, another one lies beside it.
        let beside = if is_whole(place) { Place { bucket: name.to_owned(), ..place.clone() } } else { place.clone() };
        let beside = Place { prefix: String::new(), ..beside };
        let client = client(place)?;
        let signer = Signer::new(place, Some(keys), now)?;
        let mut proof = one(&client, &signer, name, end).await;
        let said = send(&client, Signer::new(&beside, Some(keys), now)?.bare_list(), end).await;
        // A bucket that is missing is one that the key may ask for.
        proof.is_wider = match said.status() {
            Some(403) => Some(false),
            Some(200 | 404) => Some(true),
            _ => None,
        };
        Ok(proof)
    });
    finished(iter(tries).buffered(AT_ONCE).collect::<Vec<_>>())?.into_iter().collect()
}

/// Tries the calls of backups at one place.
async fn one(client: &Client, signer: &Signer, name: &str, end: Instant) -> Proof {
    let key = signer.key(name);
    let mut proof = Proof { calls: Vec::new(), is_wider: None, left: None };
    // The answer to a HEAD has no body, so the lists tell first what is wrong with the key.
    for request in [signer.old_list(), signer.list(&signer.key(""), None), signer.head()] {
        let said = send(client, request, end).await;
        proof.add(&said);
        // SeaweedFS makes a bucket of any name that is written to.
        if said.answer.is_err() || said.is_absence() {
            return proof;
        }
    }
    let put = send(client, signer.put(&key, BODY.to_vec()), end).await;
    proof.add(&put);
    proof.add(&send(client, signer.get(&key), end).await);
    let removal = send(client, signer.delete(&key, None), end).await;
    if !put.is_refusal() && !removal.is_fine() {
        proof.left = Some(key.clone());
    }
    proof.add(&removal);
    let begun = send(client, signer.begin(&key), end).await;
    proof.add(&begun);
    if let Some(id) = begun.answer.ok().and_then(|answer| answer.upload) {
        proof.add(&send(client, signer.part(&key, &id, BODY.to_vec()), end).await);
        let removal = send(client, signer.abort(&key, &id), end).await;
        if !removal.is_fine() {
            proof.left = Some(key);
        }
        proof.add(&removal);
    }
    proof
}

impl Proof {
    fn add(&mut self, said: &Said) {
        // Who may read learns that what could not be written is missing.
        let is_fine = said.is_fine() || said.step == Step::Get && said.status() == Some(404);
        let answer = match &said.answer {
            _ if is_fine => Ok(Ok(())),
            Ok(answer) => {
                let code = answer.code.clone().unwrap_or_else(|| answer.status.to_string());
                // A server that is ill says nothing of the key.
                if said.is_refusal() { Ok(Err(code)) } else { Err(code) }
            }
            Err(why) => Err(why.clone()),
        };
        self.calls.push(Call { operation: said.step.operation(), answer });
    }
}
