//! Reads the chunks of the xbstream format. xbcloud stores each chunk as one object.
//!
//! A chunk starts with `XBSTCK01`, one byte of flags, its type, and the length and path of its
//! file. A payload chunk continues with the length, offset and CRC-32 of its data, and the data. An
//! end-of-file chunk has nothing more. Numbers are little-endian.

use std::ops::Range;

use md5::{Digest as _, Md5};

use super::FormatError;
use crate::model::stored_object::Md5Digest;

const MAGIC: &[u8] = b"XBSTCK01";
const PAYLOAD_TYPE: u8 = b'P';
const END_OF_FILE_TYPE: u8 = b'E';
/// The size of the fields before the path.
pub(super) const PREFIX_BYTES: usize = 14;
/// The size of the fields between the path and the data.
const PAYLOAD_FIELD_BYTES: usize = 20;
/// xbstream rejects longer paths.
const MAX_PATH_BYTES: usize = 511;
const MAX_HEADER_BYTES: usize = PREFIX_BYTES + MAX_PATH_BYTES + PAYLOAD_FIELD_BYTES;

#[derive(Debug, PartialEq, Eq)]
enum Header {
    Payload {
        size: usize,
        /// The part of the file that the data fills.
        extent: Range<u64>,
        crc: u32,
    },
    EndOfFile {
        size: usize,
    },
    /// A sparse chunk, a format that leeward does not know, or no chunk at all.
    Other,
}

impl Header {
    fn parse(bytes: &[u8]) -> Self {
        Self::parse_known(bytes).unwrap_or(Self::Other)
    }

    fn parse_known(bytes: &[u8]) -> Option<Self> {
        let (&[_flags, kind], rest) = bytes.strip_prefix(MAGIC)?.split_first_chunk()?;
        let (path_length, rest) = rest.split_first_chunk()?;
        let path_length = usize::try_from(u32::from_le_bytes(*path_length)).ok()?;
        if path_length > MAX_PATH_BYTES {
            return None;
        }

        let rest = rest.get(path_length..)?;
        let size = PREFIX_BYTES + path_length;
        match kind {
            END_OF_FILE_TYPE => Some(Self::EndOfFile { size }),
            PAYLOAD_TYPE => {
                let (length, rest) = rest.split_first_chunk()?;
                let (offset, rest) = rest.split_first_chunk()?;
                let offset = u64::from_le_bytes(*offset);
                Some(Self::Payload {
                    size: size + PAYLOAD_FIELD_BYTES,
                    extent: offset..offset.checked_add(u64::from_le_bytes(*length))?,
                    crc: u32::from_le_bytes(*rest.first_chunk()?),
                })
            }
            _ => None,
        }
    }
}

/// Returns the data of a payload chunk that is in memory.
pub(super) fn payload(chunk: &[u8]) -> Result<&[u8], FormatError> {
    let Header::Payload { size, extent, crc } = Header::parse(chunk) else {
        return Err(FormatError::new("is not an xbstream chunk with data"));
    };

    let data = &chunk[size..];
    if data.len() as u64 != extent.end - extent.start {
        return Err(FormatError::new("does not have the length in its header"));
    }
    if crc32fast::hash(data) != crc {
        return Err(FormatError::new("does not match its CRC-32"));
    }

    Ok(data)
}

/// Returns whether a chunk of a small file agrees with its own header.
pub(super) fn is_well_formed(chunk: &[u8]) -> bool {
    Header::parse(chunk) == Header::EndOfFile { size: chunk.len() } || payload(chunk).is_ok()
}

/// Verifies one chunk while it is downloaded, in constant memory.
///
/// The chunk has to match its own CRC-32 and the MD5 digest in the manifest. MD5 is much slower, so
/// it is skipped for a payload chunk with the expected header and `ETag`: the `ETag` shows that the
/// right chunk was uploaded, and the CRC-32 that it is unchanged. Chunks in other formats, such as
/// sparse ones, are verified by MD5 alone.
pub struct ChunkVerifier {
    expected: Md5Digest,
    /// The header that a payload chunk has up to the end of its path, if the `ETag` matches.
    trusted_prefix: Option<Vec<u8>>,
    /// The first bytes, until there are enough for any header.
    start: Vec<u8>,
    body: Option<Body>,
}

/// The state of a [`ChunkVerifier`] once the header is known.
struct Body {
    header: Header,
    data_bytes: u64,
    crc: crc32fast::Hasher,
    md5: Option<Md5>,
}

/// A chunk that passed verification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedChunk {
    /// The part of the file that it fills. Only known for payload chunks.
    pub(super) extent: Option<Range<u64>>,
}

impl ChunkVerifier {
    pub(super) fn new(file: &str, expected: Md5Digest, has_matching_etag: bool) -> Self {
        let path_length = u32::try_from(file.len()).unwrap_or(u32::MAX).to_le_bytes();
        let prefix = || [MAGIC, &[0, PAYLOAD_TYPE], &path_length, file.as_bytes()].concat();
        Self {
            expected,
            trusted_prefix: has_matching_etag.then(prefix),
            start: Vec::new(),
            body: None,
        }
    }

    pub fn update(&mut self, bytes: &[u8]) {
        if let Some(body) = &mut self.body {
            body.update(bytes);
            return;
        }

        let needed = MAX_HEADER_BYTES - self.start.len();
        let (start, rest) = bytes.split_at(needed.min(bytes.len()));
        self.start.extend_from_slice(start);
        if self.start.len() == MAX_HEADER_BYTES {
            let body = self.read_header();
            self.body.insert(body).update(rest);
        }
    }

    /// Returns `None` if the chunk is corrupt.
    pub fn finish(mut self) -> Option<VerifiedChunk> {
        let body = self.body.take().unwrap_or_else(|| self.read_header());
        let digest = body.md5.map(|md5| <[u8; 16]>::from(md5.finalize()).into());
        if digest.is_some_and(|digest: Md5Digest| digest != self.expected) {
            return None;
        }

        match body.header {
            Header::Payload { extent, crc, .. } => {
                let is_intact =
                    body.data_bytes == extent.end - extent.start && body.crc.finalize() == crc;
                is_intact.then_some(VerifiedChunk {
                    extent: Some(extent),
                })
            }
            Header::EndOfFile { .. } if body.data_bytes > 0 => None,
            Header::EndOfFile { .. } | Header::Other => Some(VerifiedChunk { extent: None }),
        }
    }

    fn read_header(&self) -> Body {
        let header = Header::parse(&self.start);
        let is_trusted = |prefix: &Vec<u8>| self.start.starts_with(prefix);
        let needs_md5 =
            header == Header::Other || !self.trusted_prefix.as_ref().is_some_and(is_trusted);
        let (header_bytes, data) = self.start.split_at(match header {
            Header::Payload { size, .. } | Header::EndOfFile { size } => size,
            Header::Other => 0,
        });

        let mut body = Body {
            header,
            data_bytes: 0,
            crc: crc32fast::Hasher::new(),
            md5: needs_md5.then(|| Md5::new_with_prefix(header_bytes)),
        };
        body.update(data);
        body
    }
}

impl Body {
    fn update(&mut self, data: &[u8]) {
        self.data_bytes += data.len() as u64;
        self.crc.update(data);
        if let Some(md5) = &mut self.md5 {
            md5.update(data);
        }
    }
}
