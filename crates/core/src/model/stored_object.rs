//! An object in a bucket, as a listing describes it.

use jiff::Timestamp;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredObject {
    pub key: String,
    /// The size in bytes.
    pub size: u64,
    /// The `ETag`, if it has the form of an MD5 digest. With server-side encryption, it can have
    /// that form without being the digest of the content.
    pub etag: Option<Md5Digest>,
    pub modified_at: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Md5Digest(u128);

impl Md5Digest {
    /// Parses exactly 32 hexadecimal digits.
    pub fn from_hex(text: &str) -> Option<Self> {
        let bytes = hex::FromHex::from_hex(text).ok()?;
        Some(Self(u128::from_be_bytes(bytes)))
    }
}

impl From<[u8; 16]> for Md5Digest {
    fn from(bytes: [u8; 16]) -> Self {
        Self(u128::from_be_bytes(bytes))
    }
}
