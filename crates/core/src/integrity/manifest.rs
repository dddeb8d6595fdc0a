//! Parses `NAME.md5`, the list of chunks that xbcloud writes after it has uploaded them.
//!
//! Each line has an MD5 digest, two spaces and the name of a chunk.

use std::collections::BTreeMap;

use super::FormatError;
use crate::model::stored_object::Md5Digest;

/// Enough for the million objects that a listing may have.
pub(super) const MAX_MANIFEST_BYTES: usize = 256 << 20;

/// The digests by the name of the chunk, relative to the backup's folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Manifest<'a>(BTreeMap<&'a str, Md5Digest>);

impl<'a> Manifest<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Result<Self, FormatError> {
        let text = str::from_utf8(bytes).map_err(|_| FormatError::new("is not text"))?;
        if text.is_empty() {
            return Err(FormatError::new("is empty"));
        }
        if !text.ends_with('\n') {
            return Err(FormatError::new("ends in the middle of a line"));
        }

        let parse_numbered = |(index, line)| {
            parse_line(line).ok_or_else(|| {
                FormatError::new(format!("has no checksum and name in line {}", index + 1))
            })
        };
        let entries = text.lines().enumerate().map(parse_numbered);
        entries.collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn digest(&self, name: &str) -> Option<Md5Digest> {
        self.0.get(name).copied()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'a str> {
        self.0.keys().copied()
    }
}

fn parse_line(line: &str) -> Option<(&str, Md5Digest)> {
    let (digest, name) = line.split_once("  ")?;
    Some((
        super::layout::without_dot_slash(name),
        Md5Digest::from_hex(digest)?,
    ))
}
