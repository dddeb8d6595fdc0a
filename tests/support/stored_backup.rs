//! Builds the objects that xbcloud and the binlog collector write to a bucket.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use jiff::{SignedDuration, Timestamp};
use md5::{Digest as _, Md5};

/// The contents of objects by their keys.
pub(crate) type Objects = BTreeMap<String, Vec<u8>>;

/// The Galera UUID of the test cluster.
pub(crate) const CLUSTER_UUID: &str = "3e11fa47-71ca-11e1-9e33-c80aa9429562";

/// Replaces `OLD`, `OWN`, `NODE` and `OTHER` with UUIDs that sort in this order: those of an earlier
/// timeline, the test cluster, the node that was backed up, and an unrelated server.
pub(crate) fn expand_uuids(text: &str) -> String {
    text.replace("OLD", "11111111-71ca-11e1-9e33-c80aa9429562")
        .replace("OWN", CLUSTER_UUID)
        .replace("NODE", "77777777-71ca-11e1-9e33-c80aa9429562")
        .replace("OTHER", "99999999-71ca-11e1-9e33-c80aa9429562")
}

/// The files of a backup, each as the data of its chunks.
pub(crate) struct BackupFiles {
    files: BTreeMap<String, Vec<Vec<u8>>>,
    uuid: String,
}

impl BackupFiles {
    /// Returns a small backup of `MySQL` 8 with the transactions 1 to `last_transaction`.
    pub(crate) fn new(last_transaction: u64) -> Self {
        Self::on_timeline(CLUSTER_UUID, last_transaction)
    }

    pub(crate) fn on_timeline(uuid: &str, last_transaction: u64) -> Self {
        let binlog_info = format!("binlog.000003\t197\t{uuid}:1-{last_transaction}\n");
        let empty = Self {
            files: BTreeMap::new(),
            uuid: uuid.to_owned(),
        };

        empty
            .with_chunks("ibdata1", vec![vec![1; 700], vec![2; 700], vec![3; 100]])
            .with_file("mysql.ibd", [4; 300])
            .with_file("shop/orders.ibd", [5; 300])
            .with_file("xtrabackup_binlog_info", binlog_info)
            .with_file("xtrabackup_checkpoints", "backup_type = full-backuped\n")
            .with_file("xtrabackup_info", "tool_name = xtrabackup\n")
            .with_file("xtrabackup_logfile", [6; 100])
            .with_file("xtrabackup_tablespaces", "{}")
    }

    /// Returns a backup of the test cluster with any GTID set, which may use [`expand_uuids`].
    pub(crate) fn with_set(gtid_set: &str) -> Self {
        let set = expand_uuids(gtid_set);
        let info = format!(
            "binlog_pos = filename 'binlog.000003', position '197', GTID of the last change '{set}'\n"
        );
        Self::new(1)
            .with_file(
                "xtrabackup_binlog_info",
                format!("binlog.000003\t197\t{set}\n"),
            )
            .with_file("xtrabackup_info", info)
            .with_file(
                "backup-my.cnf",
                expand_uuids("[mysqld]\nserver_uuid=NODE\n"),
            )
    }

    pub(crate) fn with_file(self, name: &str, data: impl Into<Vec<u8>>) -> Self {
        self.with_chunks(name, vec![data.into()])
    }

    /// Records the end of the backup, such as `2026-11-22 03:00:00`, as xtrabackup does.
    pub(crate) fn ending_at(self, time: &str) -> Self {
        self.with_file("xtrabackup_info", format!("end_time = {time}\n"))
    }

    pub(crate) fn with_chunks(mut self, name: &str, chunks: Vec<Vec<u8>>) -> Self {
        self.files.insert(name.to_owned(), chunks);
        self
    }

    pub(crate) fn without_file(mut self, name: &str) -> Self {
        self.files.remove(name).expect("the backup has this file");
        self
    }

    /// Appends `extension` to all names and passes all data through `encode`, as compression and
    /// encryption do.
    pub(crate) fn encoded(mut self, extension: &str, encode: impl Fn(&[u8]) -> Vec<u8>) -> Self {
        let encode_file = |(name, chunks): (&String, &Vec<Vec<u8>>)| {
            let chunks = chunks.iter().map(|data| encode(data)).collect();
            (format!("{name}{extension}"), chunks)
        };
        self.files = self.files.iter().map(encode_file).collect();
        self
    }

    /// Returns the objects of both uploads of a backup at `path`: its files and `sst_info`.
    pub(crate) fn objects(&self, path: &str) -> Objects {
        let sst_info = format!("[sst]\ngalera-gtid={}:7\nmysql-version=8.0.33\n", self.uuid);
        let sst_files = BTreeMap::from([("sst_info".to_owned(), vec![sst_info.into_bytes()])]);

        let mut objects = upload(path, &self.files);
        objects.extend(upload(&format!("{path}.sst_info"), &sst_files));
        objects
    }
}

fn upload(path: &str, files: &BTreeMap<String, Vec<Vec<u8>>>) -> Objects {
    let mut objects = Objects::new();
    for (file, parts) in files {
        let mut offset = 0;
        for (index, data) in parts.iter().enumerate() {
            objects.insert(
                chunk_key(path, file, index),
                payload_chunk(file, offset, data),
            );
            offset += data.len() as u64;
        }
        objects.insert(chunk_key(path, file, parts.len()), chunk_prefix(b'E', file));
    }

    write_manifest(&mut objects, path);
    objects
}

/// Sets `PATH.md5` to the manifest of the chunks that are in `PATH/` now.
pub(crate) fn write_manifest(objects: &mut Objects, path: &str) {
    let mut manifest = String::new();
    for (key, content) in &*objects {
        if let Some(name) = key.strip_prefix(&format!("{path}/")) {
            writeln!(manifest, "{}  {name}", md5_hex(content)).unwrap();
        }
    }
    objects.insert(format!("{path}.md5"), manifest.into_bytes());
}

pub(crate) fn chunk_key(path: &str, file: &str, index: usize) -> String {
    format!("{path}/{file}.{index:020}")
}

/// Returns the start of a chunk of any type, which is all of an end-of-file chunk.
pub(crate) fn chunk_prefix(kind: u8, file: &str) -> Vec<u8> {
    let path_length = u32::try_from(file.len()).unwrap().to_le_bytes();
    [b"XBSTCK01", &[0, kind][..], &path_length, file.as_bytes()].concat()
}

pub(crate) fn payload_chunk(file: &str, offset: u64, data: &[u8]) -> Vec<u8> {
    let mut chunk = chunk_prefix(b'P', file);
    chunk.extend((data.len() as u64).to_le_bytes());
    chunk.extend(offset.to_le_bytes());
    chunk.extend(crc32fast::hash(data).to_le_bytes());
    chunk.extend(data);
    chunk
}

pub(crate) fn md5_hex(content: &[u8]) -> String {
    format!("{:032x}", u128::from_be_bytes(Md5::digest(content).into()))
}

/// Returns the collector's GTID cache, without entries.
pub(crate) fn gtid_cache(folder: &str) -> Objects {
    Objects::from([(format!("{folder}/gtid-binlog-cache.json"), b"{}".to_vec())])
}

/// Returns a binlog of the test cluster and its GTID set. It spans one minute from `start`, an RFC
/// 3339 time, and has the transactions `numbers`, such as `101-150`.
pub(crate) fn binlog(folder: &str, start: &str, numbers: &str) -> Objects {
    binlog_with_set(folder, start, &format!("{CLUSTER_UUID}:{numbers}"))
}

/// Like [`binlog`], but its last event is at `end`.
pub(crate) fn binlog_until(folder: &str, start: &str, end: Timestamp, numbers: &str) -> Objects {
    let gtid_set = format!("{CLUSTER_UUID}:{numbers}");
    binlog_between(folder, start.parse().unwrap(), end, &gtid_set)
}

pub(crate) fn binlog_with_set(folder: &str, start: &str, gtid_set: &str) -> Objects {
    let start: Timestamp = start.parse().unwrap();
    binlog_between(
        folder,
        start,
        start + SignedDuration::from_mins(1),
        gtid_set,
    )
}

pub(crate) fn binlog_between(
    folder: &str,
    start: Timestamp,
    end: Timestamp,
    gtid_set: &str,
) -> Objects {
    const ROTATE_EVENT: u8 = 4;
    const EVENT_SIZE: u32 = 44;

    let second = start.as_second();
    let mut content = b"\xfebin".to_vec();
    content.extend(u32::try_from(end.as_second()).unwrap().to_le_bytes());
    content.extend([ROTATE_EVENT, 1, 0, 0, 0]);
    content.extend(EVENT_SIZE.to_le_bytes());
    content.extend((4 + EVENT_SIZE).to_le_bytes());
    content.resize(4 + EVENT_SIZE as usize, 0);

    let name = format!("binlog_{second}_000001_{}", md5_hex(gtid_set.as_bytes()));
    let key = format!("{folder}/{name}")
        .trim_start_matches('/')
        .to_owned();
    Objects::from([
        (format!("{key}-gtid-set"), gtid_set.as_bytes().to_vec()),
        (key, content),
    ])
}
