//! Builds backups and binlogs that have the layout of real ones, but no rows.
//!
//! `leeward_core::integrity` describes the formats.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use jiff::Timestamp;
use md5::{Digest as _, Md5};

/// The contents of objects by `BUCKET/KEY`.
pub(super) type Files = BTreeMap<String, Vec<u8>>;

const GALERA_UUID: &str = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

/// Returns a full backup at `path` with the transactions 1 to `last_transaction`.
pub(super) fn full_backup(path: &str, last_transaction: u64) -> anyhow::Result<Files> {
    let gtid_set = format!("{GALERA_UUID}:1-{last_transaction}");
    let binlog_info = format!("binlog.000001\t197\t{gtid_set}\n");
    let info = format!("binlog_pos = GTID of the last change '{gtid_set}'\n");
    let data = [
        ("ibdata1", "stand-in"),
        ("mysql.ibd", "stand-in"),
        ("xtrabackup_binlog_info", &binlog_info),
        ("xtrabackup_checkpoints", "backup_type = full-backuped\n"),
        ("xtrabackup_info", &info),
        ("xtrabackup_logfile", "stand-in"),
        ("xtrabackup_tablespaces", "{}"),
    ];
    let sst_info = format!("[sst]\ngalera-gtid={GALERA_UUID}:{last_transaction}\n");

    let mut files = xbcloud_upload(path, &data)?;
    files.extend(xbcloud_upload(
        &format!("{path}.sst_info"),
        &[("sst_info", &sst_info)],
    )?);
    Ok(files)
}

/// Returns the chunks of each file, and the manifest that lists them.
fn xbcloud_upload(path: &str, contents: &[(&str, &str)]) -> anyhow::Result<Files> {
    let mut files = Files::new();
    let mut manifest_lines = Vec::new();
    for (file, content) in contents {
        for (index, chunk) in xbstream_chunks(file, content.as_bytes())?
            .into_iter()
            .enumerate()
        {
            let name = format!("{file}.{index:020}");
            manifest_lines.push(format!("{}  {name}\n", md5_hex(&chunk)));
            files.insert(format!("{path}/{name}"), chunk);
        }
    }

    files.insert(format!("{path}.md5"), manifest_lines.concat().into_bytes());
    Ok(files)
}

/// Returns the payload chunk and the end-of-file chunk of a small file.
fn xbstream_chunks(file: &str, content: &[u8]) -> anyhow::Result<[Vec<u8>; 2]> {
    const FLAGS: u8 = 0;
    const OFFSET: u64 = 0;

    let name_length = u32::try_from(file.len())?.to_le_bytes();
    let header = |kind| {
        [
            b"XBSTCK01",
            &[FLAGS, kind][..],
            &name_length,
            file.as_bytes(),
        ]
        .concat()
    };

    let mut payload = header(b'P');
    payload.extend(u64::try_from(content.len())?.to_le_bytes());
    payload.extend(OFFSET.to_le_bytes());
    payload.extend(crc32fast::hash(content).to_le_bytes());
    payload.extend(content);
    Ok([payload, header(b'E')])
}

/// Returns a binlog in `folder` that ends at `time`, and the file with its GTID set.
pub(super) fn binlog(
    folder: &str,
    transactions: RangeInclusive<u64>,
    time: Timestamp,
) -> anyhow::Result<Files> {
    const MAGIC: &[u8] = b"\xfebin";
    const ROTATE_EVENT: u8 = 4;
    const SERVER_ID: u32 = 1;
    const EVENT_SIZE: u32 = 44;
    const FILE_SIZE: u32 = 48;

    let second = u32::try_from(time.as_second())?;
    let mut content = MAGIC.to_vec();
    content.extend(second.to_le_bytes());
    content.push(ROTATE_EVENT);
    content.extend(SERVER_ID.to_le_bytes());
    content.extend(EVENT_SIZE.to_le_bytes());
    content.extend(FILE_SIZE.to_le_bytes());
    content.resize(FILE_SIZE as usize, 0);

    let (first, last) = transactions.into_inner();
    let gtid_set = format!("{GALERA_UUID}:{first}-{last}").into_bytes();
    let path = format!("{folder}/binlog_{second}_000001_{}", md5_hex(&gtid_set));
    Ok(Files::from([
        (format!("{path}-gtid-set"), gtid_set),
        (path, content),
    ]))
}

pub(super) fn md5_hex(content: &[u8]) -> String {
    hex::encode(Md5::digest(content))
}
