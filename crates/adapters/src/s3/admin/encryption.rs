//! Encrypts and decrypts the bodies of MinIO's admin API.
//!
//! Both sides derive the key from the caller's secret key. A body is a header (salt, algorithm
//! byte, nonce) followed by blocks that each end with an authentication tag.

use argon2::{Algorithm, Argon2, Block, Params, Version};
use aws_lc_rs::aead::{AES_256_GCM, Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::pbkdf2;
use leeward_core::failure::{Failure, external};

const SALT_LEN: usize = 32;
const NONCE_LEN: usize = 8;
const HEADER_LEN: usize = SALT_LEN + 1 + NONCE_LEN;
/// The number of plaintext bytes in a full block.
const BLOCK_LEN: usize = 16 * 1024;
const TAG_LEN: usize = 16;
// The first byte of a block's associated data.
const NOT_LAST_BLOCK: u8 = 0x00;
const LAST_BLOCK: u8 = 0x80;

/// The position in the header of the algorithm byte, which has one of the next three values.
const ALGORITHM_INDEX: usize = SALT_LEN;
const ARGON2_AES: u8 = 0;
const ARGON2_CHACHA20: u8 = 1;
/// Used by a server in FIPS mode.
const PBKDF2_AES: u8 = 2;

// The parameters of key derivation, which have to be those of MinIO.
const ARGON2_MEMORY_KIB: u32 = 64 * 1024;
const ARGON2_PASSES: u32 = 1;
const ARGON2_LANES: u32 = 4;
const PBKDF2_ROUNDS: u32 = 8192;

struct BodyCipher {
    key: LessSafeKey,
    nonce: [u8; NONCE_LEN],
    /// The tag of an empty plaintext. It is part of every block's associated data.
    initial_tag: [u8; TAG_LEN],
}

impl BodyCipher {
    /// Derives the key. Returns `None` if the header names an unknown algorithm.
    fn derive(secret: &str, header: &[u8; HEADER_LEN]) -> Option<Self> {
        let salt = &header[..SALT_LEN];
        let nonce = header[ALGORITHM_INDEX + 1..]
            .try_into()
            .expect("the head ends with the nonce");
        let mut key = [0; 32];
        let algorithm = match header[ALGORITHM_INDEX] {
            ARGON2_AES | ARGON2_CHACHA20 => {
                key = argon2(secret, salt)?;

                if header[ALGORITHM_INDEX] == ARGON2_AES {
                    &AES_256_GCM
                } else {
                    &CHACHA20_POLY1305
                }
            }
            PBKDF2_AES => {
                let rounds = PBKDF2_ROUNDS.try_into().expect("it is not zero");
                pbkdf2::derive(
                    pbkdf2::PBKDF2_HMAC_SHA256,
                    rounds,
                    salt,
                    secret.as_bytes(),
                    &mut key,
                );
                &AES_256_GCM
            }
            _ => return None,
        };

        let key = LessSafeKey::new(
            UnboundKey::new(algorithm, &key).expect("the key is as long as the cipher's"),
        );
        let mut cipher = Self {
            key,
            nonce,
            initial_tag: [0; TAG_LEN],
        };

        // The initial tag takes block number 0, so the blocks of the body count from 1.
        let tag = cipher
            .key
            .seal_in_place_separate_tag(cipher.block_nonce(0), Aad::empty(), &mut [])
            .ok()?;
        cipher.initial_tag.copy_from_slice(tag.as_ref());

        Some(cipher)
    }

    /// Returns the header's nonce followed by the block number.
    fn block_nonce(&self, number: u32) -> Nonce {
        let mut nonce = [0; NONCE_LEN + 4];
        nonce[..NONCE_LEN].copy_from_slice(&self.nonce);
        nonce[NONCE_LEN..].copy_from_slice(&number.to_le_bytes());
        Nonce::assume_unique_for_key(nonce)
    }

    fn associated_data(&self, is_last: bool) -> Aad<[u8; TAG_LEN + 1]> {
        let mut data = [0; TAG_LEN + 1];
        data[0] = if is_last { LAST_BLOCK } else { NOT_LAST_BLOCK };
        data[1..].copy_from_slice(&self.initial_tag);
        Aad::from(data)
    }
}

/// Derives a key from a password with Argon2id. Returns `None` if an input has an invalid length.
fn argon2(password: &str, salt: &[u8]) -> Option<[u8; 32]> {
    let mut key = [0; 32];
    let params = Params::new(
        ARGON2_MEMORY_KIB,
        ARGON2_PASSES,
        ARGON2_LANES,
        Some(key.len()),
    )
    .expect("the parameters are constant");
    let mut memory = vec![Block::new(); params.block_count()];
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
        .hash_password_into_with_memory(password.as_bytes(), salt, &mut key, &mut memory)
        .ok()?;
    Some(key)
}

/// Encrypts a request body with Argon2id and AES-256-GCM.
///
/// # Errors
/// Fails if the system cannot provide random bytes.
pub(super) fn encrypt(secret: &str, plaintext: &[u8]) -> Result<Vec<u8>, Failure> {
    let mut header = [0; HEADER_LEN];
    getrandom::fill(&mut header).map_err(|error| external(format!("no random bytes: {error}")))?;
    header[ALGORITHM_INDEX] = ARGON2_AES;
    Ok(encrypt_with_header(secret, plaintext, &header))
}

fn encrypt_with_header(secret: &str, plaintext: &[u8], header: &[u8; HEADER_LEN]) -> Vec<u8> {
    let cipher = BodyCipher::derive(secret, header).expect("the cipher is known");
    let mut body = header.to_vec();
    let block_count = plaintext.chunks(BLOCK_LEN).len();
    for (number, block) in (1..).zip(plaintext.chunks(BLOCK_LEN)) {
        let mut block = block.to_vec();
        let associated_data = cipher.associated_data(number as usize == block_count);
        cipher
            .key
            .seal_in_place_append_tag(cipher.block_nonce(number), associated_data, &mut block)
            .expect("a block is short enough");
        body.extend(block);
    }

    body
}

/// Returns `None` if the body is corrupt or was encrypted with another secret key.
pub(super) fn decrypt(secret: &str, body: &[u8]) -> Option<Vec<u8>> {
    let (header, blocks) = body.split_first_chunk::<HEADER_LEN>()?;
    let cipher = BodyCipher::derive(secret, header)?;
    let mut plaintext = Vec::new();
    let block_count = blocks.chunks(BLOCK_LEN + TAG_LEN).len();
    for (number, block) in (1..).zip(blocks.chunks(BLOCK_LEN + TAG_LEN)) {
        let associated_data = cipher.associated_data(number as usize == block_count);
        plaintext.extend_from_slice(
            cipher
                .key
                .open_in_place(
                    cipher.block_nonce(number),
                    associated_data,
                    &mut block.to_vec(),
                )
                .ok()?,
        );
    }

    Some(plaintext)
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    const SECRET: &str = "only-on-loopback-1";

    fn from_hex(text: &str) -> Vec<u8> {
        hex::decode(text.split_whitespace().collect::<String>()).unwrap()
    }

    #[test]
    fn encrypts_byte_for_byte_as_minios_python_sdk_does() {
        let (salt, nonce) = (100..132, 0..8);
        let header: Vec<u8> = salt.chain([ARGON2_AES]).chain(nonce).collect();
        let encrypted = |plaintext: &[u8]| {
            encrypt_with_header(SECRET, plaintext, header.first_chunk().unwrap())
        };
        let expected_hex = "6465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f80818283000001020304050607\
                     bd16e3fd40ba4a4ce45935ef522724b8fd00ab031bdb95f742c32176290568";

        assert_eq!(encrypted(br#"{"status":"ok"}"#), from_hex(expected_hex));
        // The first length ends in a partial block. The second fills exactly two blocks.
        for (length, digest) in [
            (
                40_000,
                "c33f5463bb6cf3d1f0b029bf81106efcf81760adda9a6efd6d478061592fb097",
            ),
            (
                32_768,
                "6b0602547b8459967017b0c82792a920019999b1102cb194db6ddf07c1d36e9a",
            ),
        ] {
            let plaintext: Vec<u8> = (0..=250).cycle().take(length).collect();
            assert_eq!(
                Sha256::digest(encrypted(&plaintext)).to_vec(),
                from_hex(digest)
            );
            assert_eq!(decrypt(SECRET, &encrypted(&plaintext)), Some(plaintext));
        }
    }

    /// A response to `info-service-account`, recorded from MinIO of 2026-02-12.
    const RESPONSE: &str = "902ce19b8905987c62dea55b7a5f162133760976da7d400ce39d09eca7890057002f1e5d326b80f32b1a2497b2baea660b49653949e7c2\
        ac9b7f2c6d9de27fb17c7d008d1b1b0a3b6ba35491219a48f1577020c7b8f74af53455327d2e0f6cab1fe3a26364af7e9199ab21c46b85\
        c80ac2b44f463c890225e9b5883f4192c45cff818f83c180e703c3d2ea76af51d837dfa3d199a0a613b1be58abeaaf28363f14c33bca7c\
        67b4b9dab53b421dcf5927a75b1a23b78921a99c6884db84d5cf995a400f77d00f591f4b499be30a17fafb5cf0e964fb59993e740a681e\
        50ad52c60fc6d4f97040336c4daf85174df0fb0247bcbe49220471145fa8fc17785fba6ab0c87682aedb6072995c4e49da034ecd30d2ba\
        a0be148b6d8e4d0779ab510720bfcda7358e18d5a499a4d56f096e92b9d9d170f30d77ec2cb1315e63e72d80da6cd8a9b7fdd3eccd9312\
        1c4e578a69f0f7";

    #[test]
    fn decrypts_a_recorded_response() {
        let plaintext = String::from_utf8(decrypt(SECRET, &from_hex(RESPONSE)).unwrap()).unwrap();
        assert!(
            plaintext.starts_with(r#"{"parentUser":"leeward-root","accountStatus":"on","#),
            "{plaintext}"
        );
    }

    #[test]
    fn rejects_another_secret_and_a_damaged_body() {
        assert_eq!(decrypt("another secret", &from_hex(RESPONSE)), None);
        let mut tampered = from_hex(RESPONSE);
        *tampered.last_mut().unwrap() ^= 1;
        assert_eq!(decrypt(SECRET, &tampered), None);
        assert_eq!(decrypt(SECRET, b"<html>"), None);
    }

    #[test]
    fn decrypts_the_chacha20_and_fips_variants() {
        // MinIO uses the first without hardware AES, and the second in FIPS mode.
        for after_salt in [
            "01000102030405060701d6236eb0321902b1c3be4afdced87bacc4ffe54f17e75993b62d39da128e",
            "020001020304050607ae99939f66e799629724df60c047215523981accdbe0aa7f118e5803594f91",
        ] {
            let salt: Vec<u8> = (100..132).collect();
            let body = [salt, from_hex(after_salt)].concat();
            assert_eq!(
                decrypt(SECRET, &body).as_deref(),
                Some(&br#"{"status":"ok"}"#[..])
            );
        }
    }

    #[test]
    fn rejects_an_unknown_algorithm() {
        assert_eq!(decrypt(SECRET, &[3; HEADER_LEN]), None);
    }
}
