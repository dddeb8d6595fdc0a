//! The part of MinIO's admin API that manages access keys, as a rule for a fake S3 server.
//!
//! `tests/real/advance/refused_key.rs` and `tests/real/keys` make the same requests to MinIO.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use argon2::{Algorithm, Argon2, Block, Params, Version};
use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::pbkdf2;
use serde_json::{Value, json};

use crate::support::http::{Request, Response};

/// The password of every admin.
pub(crate) const ADMIN_PASSWORD: &str = "p@ss:word";
const SALT_LEN: usize = 32;
/// The salt, the algorithm and the nonce.
const HEADER_LEN: usize = SALT_LEN + 1 + 8;
const PBKDF2_ALGORITHM: u8 = 2;

/// The access keys of a server, as MinIO lists them. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct MinioKeys(Arc<Mutex<BTreeMap<String, Value>>>);

impl MinioKeys {
    pub(crate) fn access_keys(&self) -> Vec<String> {
        self.0.lock().unwrap().keys().cloned().collect()
    }

    pub(crate) fn description(&self, access_key: &str) -> String {
        let keys = self.0.lock().unwrap();
        keys[access_key]["description"].as_str().unwrap().to_owned()
    }

    pub(crate) fn add(&self, owner: &str, access_key: &str, description: &str) {
        let account = json!({
            "accessKey": access_key,
            "parentUser": owner,
            "accountStatus": "on",
            "name": "leeward",
            "description": description,
        });
        self.0
            .lock()
            .unwrap()
            .insert(access_key.to_owned(), account);
    }

    pub(crate) fn delete_all(&self) {
        self.0.lock().unwrap().clear();
    }

    /// Returns `None` for a request that does not manage keys.
    pub(crate) fn respond(&self, request: &Request) -> Option<Response> {
        let operation = request.path.strip_prefix("/minio/admin/v3/")?;
        let (_, credential) = request.header("authorization")?.split_once("Credential=")?;
        let (user, _) = credential.split_once('/')?;
        let named = request.parameter("accessKey").unwrap_or_default();
        let missing = || Response::new(404, r#"{"Code":"XMinioInvalidIAMCredentials"}"#);

        let mut keys = self.0.lock().unwrap();
        Some(match operation {
            "add-service-account" => {
                let mut account = decrypt(&request.body);
                account["parentUser"] = user.into();
                account["accountStatus"] = "on".into();
                keys.insert(account["accessKey"].as_str()?.to_owned(), account);
                Response::new(200, "")
            }
            "list-service-accounts" => {
                let own = keys.values().filter(|key| key["parentUser"] == user);
                encrypt(&json!({"accounts": own.collect::<Vec<_>>()}))
            }
            "info-service-account" => keys.get(named).map_or_else(missing, encrypt),
            "delete-service-account" => {
                (keys.remove(named)).map_or_else(missing, |_| Response::new(204, ""))
            }
            _ => return None,
        })
    }
}

/// Returns the cipher, nonce and associated data of a body that has a single block.
fn cipher(key: &[u8; 32], header: &[u8]) -> (LessSafeKey, Nonce, Aad<Vec<u8>>) {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).unwrap());
    let nonce = |block: u32| {
        let bytes = [&header[SALT_LEN + 1..], &block.to_le_bytes()].concat();
        Nonce::try_assume_unique_for_key(&bytes).unwrap()
    };
    let tag = key.seal_in_place_separate_tag(nonce(0), Aad::empty(), &mut []);
    let last_block = [&[0x80], tag.unwrap().as_ref()].concat();
    (key, nonce(1), Aad::from(last_block))
}

fn decrypt(body: &[u8]) -> Value {
    let (header, block) = body.split_at(HEADER_LEN);
    let params = Params::new(64 * 1024, 1, 4, Some(32)).unwrap();
    let mut memory = vec![Block::new(); params.block_count()];
    let (password, mut key) = (ADMIN_PASSWORD.as_bytes(), [0; 32]);
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
        .hash_password_into_with_memory(password, &header[..SALT_LEN], &mut key, &mut memory)
        .unwrap();

    let (key, nonce, data) = cipher(&key, header);
    serde_json::from_slice(key.open_in_place(nonce, data, &mut block.to_vec()).unwrap()).unwrap()
}

/// Encrypts as a server in FIPS mode does, which is faster.
fn encrypt(value: &Value) -> Response {
    let header = [PBKDF2_ALGORITHM; HEADER_LEN];
    let mut key = [0; 32];
    pbkdf2::derive(
        pbkdf2::PBKDF2_HMAC_SHA256,
        8192.try_into().unwrap(),
        &header[..SALT_LEN],
        ADMIN_PASSWORD.as_bytes(),
        &mut key,
    );

    let (key, nonce, data) = cipher(&key, &header);
    let mut block = value.to_string().into_bytes();
    key.seal_in_place_append_tag(nonce, data, &mut block)
        .unwrap();
    Response::new(200, [&header[..], &block].concat())
}
