//! A stand-in for `xbcloud`, which stores each chunk of an xbstream archive as one object.
//!
//! The real `mbstream` writes and reads the archive, and checks the checksum and the offset of each
//! chunk.

use std::collections::BTreeMap;
use std::path::Path;

use crate::support::git::output_with_input;
use crate::testbed::process::{clean_command, program_command, run_checked};
use crate::testbed::s3_server::S3Server;
use crate::testbed::sandbox::Sandbox;

/// A chunk starts with a magic number (8 bytes), flags (1), its type (1) and the path's length (4).
const TYPE_OFFSET: usize = 9;
const PATH_LENGTH_OFFSET: usize = 10;
const PATH_OFFSET: usize = 14;
/// After the path, a data chunk has the payload's length (8 bytes), offset (8) and checksum (4).
const PAYLOAD_HEADER_SIZE: usize = 20;
const END_OF_FILE: u8 = b'E';

/// Uploads the files of `folder` as `DESTINATION/FILE.NUMBER`, and then the list `DESTINATION.md5`.
///
/// `destination` starts with the bucket.
pub(super) fn put(sandbox: &Sandbox, folder: &Path, storage: &S3Server, destination: &str) {
    let archive = program_command(sandbox, "mbstream")
        .unwrap()
        .current_dir(folder)
        .arg("--create")
        .args(list_files(sandbox, folder))
        .output()
        .unwrap();
    assert!(archive.status.success(), "mbstream: {}", archive.status);

    let staging = tempfile::tempdir_in(sandbox.path()).unwrap();
    let names = write_chunks(&archive.stdout, staging.path());
    let checksums = run_checked(
        clean_command(sandbox, "md5sum")
            .current_dir(&staging)
            .args(names),
    );

    storage.put_folder(staging.path(), destination).unwrap();
    let (bucket, key) = destination.split_once('/').unwrap();
    storage
        .put(bucket, &format!("{key}.md5"), checksums.as_bytes())
        .unwrap();
}

/// Downloads the objects below `destination` and extracts them into `folder`. Like `xbcloud get`,
/// this does not read the list of checksums.
pub(super) fn get(
    sandbox: &Sandbox,
    storage: &S3Server,
    [access_key, secret_key]: [&str; 2],
    destination: &str,
    folder: &Path,
) -> Result<(), String> {
    let staging = tempfile::tempdir_in(sandbox.path()).unwrap();
    let download = storage
        .client(access_key, secret_key)?
        .args(["cp", "--recursive", &format!("it/{destination}/")])
        .arg(staging.path())
        .output()
        .unwrap();
    if !download.status.success() {
        return Err(String::from_utf8_lossy(&download.stderr).trim().to_owned());
    }

    let mut archive = Vec::new();
    for name in list_files(sandbox, staging.path()) {
        archive.extend(std::fs::read(staging.path().join(name)).unwrap());
    }
    if archive.is_empty() {
        return Err(format!("`{destination}` has no objects"));
    }

    let mut extract = program_command(sandbox, "mbstream")?;
    let output = output_with_input(extract.current_dir(folder).arg("--extract"), &archive);
    if output.status.success() {
        Ok(())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).trim().to_owned())
    }
}

/// Writes each chunk to its own file, and returns the names in the order of the archive.
fn write_chunks(mut archive: &[u8], folder: &Path) -> Vec<String> {
    let mut chunk_counts = BTreeMap::<&str, u64>::new();
    let mut names = Vec::new();

    while !archive.is_empty() {
        let path_end = PATH_OFFSET + read_number(&archive[PATH_LENGTH_OFFSET..PATH_OFFSET]);
        let path = str::from_utf8(&archive[PATH_OFFSET..path_end]).unwrap();
        let size = if archive[TYPE_OFFSET] == END_OF_FILE {
            path_end
        } else {
            path_end + PAYLOAD_HEADER_SIZE + read_number(&archive[path_end..path_end + 8])
        };
        let (chunk, rest) = archive.split_at(size);
        archive = rest;

        let number = chunk_counts.entry(path).or_default();
        let name = format!("{path}.{number:020}");
        *number += 1;

        let file = folder.join(&name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, chunk).unwrap();
        names.push(name);
    }

    names
}

/// Reads a little-endian number.
fn read_number(bytes: &[u8]) -> usize {
    let digits = bytes.iter().rev();
    digits.fold(0, |number, byte| (number << 8) | usize::from(*byte))
}

/// Returns the sorted, relative paths of all files below `folder`.
pub(super) fn list_files(sandbox: &Sandbox, folder: &Path) -> Vec<String> {
    let listing = run_checked(
        clean_command(sandbox, "find")
            .current_dir(folder)
            .args([".", "-type", "f", "-printf", "%P\n"]),
    );
    let mut paths: Vec<String> = listing.lines().map(str::to_owned).collect();
    paths.sort();
    paths
}
