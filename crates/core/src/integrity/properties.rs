//! Property tests for the parsers, and for the comparison of binlogs against a model that
//! counts single transactions. `PROPTEST_CASES` and `PROPTEST_RNG_SEED` make a longer run.

use std::collections::BTreeSet;

use jiff::Timestamp;
use md5::{Digest as _, Md5};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

use super::manifest::Manifest;
use super::metadata::Encoding;
use super::*;
use crate::model::stored_object::{Md5Digest, StoredObject};

const UUID: &str = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
const PATH: &str = "shop/orders.ibd";

fn payload_chunk(data: &[u8]) -> Vec<u8> {
    let path_length = u32::try_from(PATH.len()).unwrap();
    let fields: [&[u8]; 7] = [
        b"XBSTCK01\0P",
        &path_length.to_le_bytes(),
        PATH.as_bytes(),
        &(data.len() as u64).to_le_bytes(),
        &0_u64.to_le_bytes(),
        &crc32fast::hash(data).to_le_bytes(),
        data,
    ];
    fields.concat()
}

fn digest(bytes: &[u8]) -> Md5Digest {
    <[u8; 16]>::from(Md5::digest(bytes)).into()
}

/// Verifies `received`, in pieces of `piece_size`, against the manifest entry of `uploaded`.
fn is_verified(uploaded: &[u8], received: &[u8], has_etag: bool, piece_size: usize) -> bool {
    let mut verifier = ChunkVerifier::new(PATH, digest(uploaded), has_etag);
    for piece in received.chunks(piece_size) {
        verifier.update(piece);
    }
    // The audit compares offsets. All chunks of these tests are the first of their file.
    let verified = verifier.finish();
    verified.is_some_and(|chunk| chunk.extent.is_none_or(|extent| extent.start == 0))
}

fn with_metadata_file<T>(encoding: Encoding, use_file: impl FnOnce(&MetadataFile<'_>) -> T) -> T {
    let object = StoredObject {
        key: String::new(),
        size: 0,
        etag: None,
        modified_at: None,
    };
    use_file(&MetadataFile {
        name: "xtrabackup_binlog_info",
        object: &object,
        encoding,
    })
}

fn second(number: u64) -> Timestamp {
    Timestamp::from_second(number.try_into().unwrap()).unwrap()
}

/// Returns a binlog in which transaction `N` is committed in second `N`.
fn binlog(first: u64, last: u64) -> Binlog {
    Binlog {
        stored: StoredBinlog {
            key: last.to_string(),
            size: 1,
            first_event_at: second(first),
        },
        gtids: GtidSet::parse(&format!("{UUID}:{first}-{last}")).unwrap(),
    }
}

fn comparison<'a>(position: &'a BackupPosition, binlogs: &'a [Binlog]) -> BinlogComparison<'a> {
    BinlogComparison {
        position,
        backup_started_at: None,
        binlogs,
        shared_until: None,
        recoverer: Recoverer::ByGtid,
    }
}

fn compare(backup_end: u64, binlogs: &[Binlog]) -> Continuity {
    let end_time = |binlog: &StoredBinlog| second(binlog.key.parse().unwrap());
    comparison(&position(backup_end), binlogs).continuity(end_time)
}

fn position(backup_end: u64) -> BackupPosition {
    BackupPosition {
        executed: GtidSet::parse(&format!("{UUID}:1-{backup_end}")).unwrap(),
        timeline: UUID.to_owned(),
    }
}

fn intervals() -> impl Strategy<Value = Vec<(u64, u64)>> {
    let interval = (1..60_u64, 0..20_u64).prop_map(|(first, length)| (first, first + length));
    vec(interval, 0..8)
}

proptest! {
    #[test]
    fn an_intact_chunk_verifies_however_it_arrives(
        data in vec(any::<u8>(), 0..1500),
        has_etag: bool,
        piece_size in 1..2000_usize,
    ) {
        let chunk = payload_chunk(&data);
        prop_assert!(is_verified(&chunk, &chunk, has_etag, piece_size));
        prop_assert_eq!(chunk::payload(&chunk), Ok(&data[..]));
    }

    #[test]
    fn a_chunk_in_an_unknown_format_verifies_by_its_digest(
        rest in vec(any::<u8>(), 1..1500),
        has_etag: bool,
        changed: Index,
    ) {
        let sparse = [b"XBSTCK01\0S", &rest[..]].concat();
        let mut corrupt = sparse.clone();
        corrupt[10 + changed.index(rest.len())] ^= 1;

        prop_assert!(is_verified(&sparse, &sparse, has_etag, 100));
        prop_assert!(!is_verified(&sparse, &corrupt, has_etag, 100));
    }

    #[test]
    fn a_truncated_chunk_never_verifies(data in vec(any::<u8>(), 0..1500), has_etag: bool, cut: Index) {
        let chunk = payload_chunk(&data);
        let truncated = &chunk[..cut.index(chunk.len())];

        prop_assert!(!is_verified(&chunk, truncated, has_etag, 100));
        prop_assert!(chunk::payload(truncated).is_err());
    }

    #[test]
    fn a_changed_bit_never_verifies(
        data in vec(any::<u8>(), 0..1500),
        has_etag: bool,
        changed: Index,
        bit in 0..8_u8,
    ) {
        let chunk = payload_chunk(&data);
        let mut corrupt = chunk.clone();
        corrupt[changed.index(chunk.len())] ^= 1 << bit;

        prop_assert!(!is_verified(&chunk, &corrupt, has_etag, 100));
    }

    #[test]
    fn a_truncated_manifest_is_an_error_or_lists_fewer_chunks(
        names in proptest::collection::btree_set("[a-z/ @]{1,12}", 1..8),
        cut: Index,
    ) {
        let line = |name| format!("{:032x}  {name}.{:020}\n", 7, 0);
        let text: String = names.iter().map(line).collect();
        let count = |text: &str| Manifest::parse(text.as_bytes()).map(|list| list.names().count());

        prop_assert_eq!(count(&text), Ok(names.len()));
        prop_assert!(count(&text[..cut.index(text.len())]).unwrap_or(0) < names.len());
    }

    #[test]
    fn a_gtid_set_keeps_its_intervals(
        intervals in intervals().prop_filter("not empty", |list| !list.is_empty()),
        separator in prop::sample::select(vec![":".to_owned(), format!(",\n{UUID}:")]),
    ) {
        let parts: Vec<String> = intervals.iter().map(|(a, b)| format!("{a}-{b}")).collect();
        let set = GtidSet::parse(&format!("{UUID}:{}", parts.join(&separator))).unwrap();

        let expected: Vec<_> = intervals.iter().map(|&(first, last)| first..=last).collect();
        prop_assert_eq!(set.intervals(UUID), expected);
    }

    #[test]
    fn arbitrary_metadata_is_an_error(
        bytes in vec(any::<u8>(), 0..200),
        magic in prop::sample::select(vec![&b""[..], b"\x04\x22\x4d\x18", b"\x28\xb5\x2f\xfd"]),
        encoding in prop::sample::select(vec![
            Encoding::BareObject, Encoding::Plain, Encoding::Lz4, Encoding::Zstd,
        ]),
    ) {
        let content = [magic, &bytes].concat();
        for object in [payload_chunk(&content), content] {
            prop_assert!(with_metadata_file(encoding, |file| file.parse_gtid_set(&object)).is_err());
            prop_assert!(with_metadata_file(encoding, |file| file.parse_timeline(&object)).is_err());
        }
    }

    #[test]
    fn the_last_event_is_found_after_any_content(before in vec(any::<u8>(), 0..200), extra in 0..80_u32) {
        let size = 19 + extra;
        let end = 5000 + size;
        let fields: [&[u8]; 5] = [
            &before, &900_u32.to_le_bytes(), &[4, 1, 0, 0, 0], &size.to_le_bytes(), &end.to_le_bytes(),
        ];
        let mut tail = fields.concat();
        tail.resize(before.len() + size as usize, 0);
        let stored = StoredBinlog { size: end.into(), ..binlog(1, 2).stored };

        prop_assert_eq!(last_event_time(&stored, &tail), Some(second(900)));
        prop_assert_eq!(last_event_time(&stored, &tail[..tail.len() - 1]), None);
    }

    #[test]
    fn gaps_and_replay_match_a_count_of_single_transactions(
        backup_end in 1..50_u64,
        intervals in intervals(),
    ) {
        let collected: BTreeSet<u64> = intervals.iter().flat_map(|&(a, b)| a..=b).collect();
        let newest = collected.last().copied().unwrap_or(0);
        let after_backup = backup_end + 1..=newest;
        let missing = after_backup.clone().filter(|number| !collected.contains(number)).count();
        let replayable = after_backup.take_while(|number| collected.contains(number)).count();

        let binlogs: Vec<Binlog> = intervals.iter().map(|&(a, b)| binlog(a, b)).collect();
        let continuity = compare(backup_end, &binlogs);

        let in_gaps = match &continuity {
            Continuity::Gap { gaps, .. } => gaps.iter().map(|gap| gap.transactions).sum(),
            _ => 0,
        };
        prop_assert_eq!(in_gaps, missing as u64);
        prop_assert_eq!(continuity == Continuity::Pending, newest < backup_end);
        if let Some(replay) = continuity.replay() {
            prop_assert_eq!(replay.transactions, replayable as u64);
            prop_assert!(replay.until <= Some(second(backup_end + replay.transactions)));
        }
    }

    #[test]
    fn unread_binlogs_cannot_hide_a_gap(
        backup_end in 1..50_u64,
        mut intervals in intervals(),
        read: Index,
    ) {
        intervals.sort_by_key(|&(first, _)| std::cmp::Reverse(first));
        let binlogs: Vec<Binlog> = intervals.iter().map(|&(a, b)| binlog(a, b)).collect();
        let newest = &binlogs[..read.index(binlogs.len() + 1)];

        if comparison(&position(backup_end), newest).has_enough_binlogs() {
            prop_assert!(!compare(backup_end, &binlogs).is_broken());
        }
    }
}

#[test]
fn metadata_that_expands_beyond_the_limit_is_an_error() {
    let zeros = vec![0; MAX_METADATA_BYTES + 1];
    let level = ruzstd::encoding::CompressionLevel::Fastest;
    let object = payload_chunk(&ruzstd::encoding::compress_to_vec(&zeros[..], level));

    let result = with_metadata_file(Encoding::Zstd, |file| file.parse_gtid_set(&object));

    assert_eq!(
        result.unwrap_err().to_string(),
        "is larger than 1 MiB when decompressed"
    );
}
