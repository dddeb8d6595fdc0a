//! Decompresses the small metadata files of a backup in memory, with a limit on their size.

use std::io::{self, Read};

use lz4_flex::frame::FrameDecoder;
use ruzstd::decoding::StreamingDecoder;

use super::FormatError;

/// The limit for a metadata file, before and after decompression.
pub const MAX_METADATA_BYTES: usize = 1 << 20;

pub(super) fn decompress_lz4(input: &[u8]) -> Result<Vec<u8>, FormatError> {
    decompress_frames(input, |input, output| {
        read_limited(FrameDecoder::new(input), output)
    })
}

pub(super) fn decompress_zstd(input: &[u8]) -> Result<Vec<u8>, FormatError> {
    decompress_frames(input, |input, output| {
        let decoder = StreamingDecoder::new(input).map_err(io::Error::other)?;
        read_limited(decoder, output)
    })
}

/// Decompresses all frames. xtrabackup starts a new one for each write.
fn decompress_frames(
    mut input: &[u8],
    read_frame: impl Fn(&mut &[u8], &mut Vec<u8>) -> io::Result<()>,
) -> Result<Vec<u8>, FormatError> {
    let mut output = Vec::new();
    while !input.is_empty() {
        read_frame(&mut input, &mut output)
            .map_err(|_| FormatError::new("cannot be decompressed"))?;
        if output.len() > MAX_METADATA_BYTES {
            let limit = MAX_METADATA_BYTES >> 20;
            return Err(FormatError::new(format!(
                "is larger than {limit} MiB when decompressed"
            )));
        }
    }
    Ok(output)
}

/// Reads at most one byte more than a metadata file may have.
fn read_limited(reader: impl Read, output: &mut Vec<u8>) -> io::Result<()> {
    let limit = MAX_METADATA_BYTES as u64 + 1;
    reader.take(limit).read_to_end(output).map(drop)
}
