//! The bodies of MinIO's admin API, encrypted with a key that both sides derive from the secret key of whoever asks: salt, a
//! byte for the cipher, a nonce, then blocks, each with its tag. The ciphers are those of libraries.

use argon2::{Algorithm, Argon2, Block, Params, Version};
use aws_lc_rs::aead::{AES_256_GCM, Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use aws_lc_rs::pbkdf2;

use crate::failure::{Failure, outside};

/// How long salt and nonce are; the last four bytes of a cipher's nonce count the blocks.
const SALT: usize = 32;
const NONCE: usize = 8;
/// What stands before the blocks.
const HEAD: usize = SALT + 1 + NONCE;
/// How much of the text a block holds, and how long its tag is.
const BLOCK: usize = 16 << 10;
const TAG: usize = 16;
/// What the additional data of a block starts with: the last one says that it is.
const MORE: u8 = 0x00;
const LAST: u8 = 0x80;

/// What encrypts and decrypts the blocks of one body.
struct Blocks {
    key: LessSafeKey,
    nonce: [u8; NONCE],
    /// The additional data, but for its first byte: the tag of an empty text.
    proof: [u8; TAG],
}

impl Blocks {
    /// Derives the key for what stands before the blocks; `None` for a cipher that nobody knows.
    fn of(secret: &str, head: &[u8; HEAD]) -> Option<Self> {
        let salt = &head[..SALT];
        let nonce = head[SALT + 1..].try_into().expect("the head ends with the nonce");
        let mut key = [0; 32];
        let cipher = match head[SALT] {
            0 | 1 => {
                let params = Params::new(64 << 10, 1, 4, Some(key.len())).expect("the parameters are constant");
                let mut memory = vec![Block::new(); params.block_count()];
                let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
                argon2.hash_password_into_with_memory(secret.as_bytes(), salt, &mut key, &mut memory).ok()?;
                if head[SALT] == 0 { &AES_256_GCM } else { &CHACHA20_POLY1305 }
            }
            // A server in FIPS mode.
            2 => {
                let rounds = 8192.try_into().expect("it is not zero");
                pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, rounds, salt, secret.as_bytes(), &mut key);
                &AES_256_GCM
            }
            _ => return None,
        };
        let key = LessSafeKey::new(UnboundKey::new(cipher, &key).expect("the key is as long as the cipher's"));
        let mut blocks = Self { key, nonce, proof: [0; TAG] };
        let tag = blocks.key.seal_in_place_separate_tag(blocks.at(0), Aad::empty(), &mut []).ok()?;
        blocks.proof.copy_from_slice(tag.as_ref());
        Some(blocks)
    }

    /// Returns the nonce of a block.
    fn at(&self, number: u32) -> Nonce {
        let mut nonce = [0; NONCE + 4];
        nonce[..NONCE].copy_from_slice(&self.nonce);
        nonce[NONCE..].copy_from_slice(&number.to_le_bytes());
        Nonce::assume_unique_for_key(nonce)
    }

    /// Returns the additional data of a block.
    fn beside(&self, is_last: bool) -> Aad<[u8; TAG + 1]> {
        let mut data = [if is_last { LAST } else { MORE }; TAG + 1];
        data[1..].copy_from_slice(&self.proof);
        Aad::from(data)
    }
}

/// Returns a text encrypted for a server that knows the secret key.
///
/// # Errors
/// Fails where this machine gives no random bytes.
pub(super) fn sealed(secret: &str, text: &[u8]) -> Result<Vec<u8>, Failure> {
    let mut head = [0; HEAD];
    getrandom::fill(&mut head).map_err(|error| outside(format!("no random bytes: {error}")))?;
    head[SALT] = 0;
    Ok(sealed_with(secret, text, &head))
}

fn sealed_with(secret: &str, text: &[u8], head: &[u8; HEAD]) -> Vec<u8> {
    let blocks = Blocks::of(secret, head).expect("the cipher is known");
    let mut body = head.to_vec();
    let count = text.chunks(BLOCK).len();
    for (number, block) in (1..).zip(text.chunks(BLOCK)) {
        let mut block = block.to_vec();
        let beside = blocks.beside(number as usize == count);
        blocks.key.seal_in_place_append_tag(blocks.at(number), beside, &mut block).expect("a block is short enough");
        body.extend(block);
    }
    body
}

/// Returns the text of a body; `None` where it was not encrypted with this secret key.
pub(super) fn opened(secret: &str, body: &[u8]) -> Option<Vec<u8>> {
    let (head, rest) = body.split_first_chunk::<HEAD>()?;
    let blocks = Blocks::of(secret, head)?;
    let mut text = Vec::new();
    let count = rest.chunks(BLOCK + TAG).len();
    for (number, block) in (1..).zip(rest.chunks(BLOCK + TAG)) {
        let beside = blocks.beside(number as usize == count);
        text.extend_from_slice(blocks.key.open_in_place(blocks.at(number), beside, &mut block.to_vec()).ok()?);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    const SECRET: &str = "only-on-loopback-1";

    /// Returns the bytes that hexadecimal digits say.
    fn bytes(hex: &str) -> Vec<u8> {
        let digits: Vec<u8> = hex.bytes().filter_map(|digit| char::from(digit).to_digit(16)?.try_into().ok()).collect();
        digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect()
    }

    #[test]
    fn encrypts_byte_for_byte_as_minios_python_sdk_does() {
        let head: Vec<u8> = (100..132).chain([0]).chain(0..8).collect();
        let of = |text: &[u8]| sealed_with(SECRET, text, head.first_chunk().unwrap());
        let short = "6465666768696a6b6c6d6e6f707172737475767778797a7b7c7d7e7f80818283000001020304050607\
                     bd16e3fd40ba4a4ce45935ef522724b8fd00ab031bdb95f742c32176290568";
        assert_eq!(of(br#"{"status":"ok"}"#), bytes(short));
        // Three blocks, and two that are full.
        for (length, digest) in [
            (40_000, "c33f5463bb6cf3d1f0b029bf81106efcf81760adda9a6efd6d478061592fb097"),
            (32_768, "6b0602547b8459967017b0c82792a920019999b1102cb194db6ddf07c1d36e9a"),
        ] {
            let text: Vec<u8> = (0..=250).cycle().take(length).collect();
            assert_eq!(Sha256::digest(of(&text)).to_vec(), bytes(digest));
            assert_eq!(opened(SECRET, &of(&text)), Some(text));
        }
    }

    /// What MinIO of 2026-02-12 answered when it was asked for a service account.
    const ANSWER: &str = "902ce19b8905987c62dea55b7a5f162133760976da7d400ce39d09eca7890057002f1e5d326b80f32b1a2497b2baea660b49653949e7c2\
        ac9b7f2c6d9de27fb17c7d008d1b1b0a3b6ba35491219a48f1577020c7b8f74af53455327d2e0f6cab1fe3a26364af7e9199ab21c46b85\
        c80ac2b44f463c890225e9b5883f4192c45cff818f83c180e703c3d2ea76af51d837dfa3d199a0a613b1be58abeaaf28363f14c33bca7c\
        67b4b9dab53b421dcf5927a75b1a23b78921a99c6884db84d5cf995a400f77d00f591f4b499be30a17fafb5cf0e964fb59993e740a681e\
        50ad52c60fc6d4f97040336c4daf85174df0fb0247bcbe49220471145fa8fc17785fba6ab0c87682aedb6072995c4e49da034ecd30d2ba\
        a0be148b6d8e4d0779ab510720bfcda7358e18d5a499a4d56f096e92b9d9d170f30d77ec2cb1315e63e72d80da6cd8a9b7fdd3eccd9312\
        1c4e578a69f0f7";

    #[test]
    fn decrypts_what_minio_answered() {
        let text = String::from_utf8(opened(SECRET, &bytes(ANSWER)).unwrap()).unwrap();
        assert!(text.starts_with(r#"{"parentUser":"leeward-root","accountStatus":"on","#), "{text}");
        assert_eq!(opened("another secret", &bytes(ANSWER)), None);
        let mut changed = bytes(ANSWER);
        *changed.last_mut().unwrap() ^= 1;
        assert_eq!(opened(SECRET, &changed), None);
        assert_eq!(opened(SECRET, b"<html>"), None);
    }

    #[test]
    fn knows_the_ciphers_of_other_machines() {
        // The first is what a machine without AES in hardware writes, the second a server in FIPS mode.
        for rest in [
            "01000102030405060701d6236eb0321902b1c3be4afdced87bacc4ffe54f17e75993b62d39da128e",
            "020001020304050607ae99939f66e799629724df60c047215523981accdbe0aa7f118e5803594f91",
        ] {
            let head: Vec<u8> = (100..132).collect();
            let body = [head, bytes(rest)].concat();
            assert_eq!(opened(SECRET, &body).as_deref(), Some(&br#"{"status":"ok"}"#[..]));
        }
        assert_eq!(opened(SECRET, &[3; HEAD]), None);
    }
}
