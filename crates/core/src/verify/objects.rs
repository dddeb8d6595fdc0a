//! The `objects` check: are the backup's files really in the bucket?
//!
//! `Succeeded` only means that the Job exited cleanly. It also does so if the bucket discards
//! writes or is the wrong one (docs/operator.md 1, 12.23). A backup consists of many data objects
//! (*parts*) and an `.md5` file, which is written last.

use super::verdict::{Check, CheckName};
use crate::model::live::RequestError;

/// The smallest `.md5` file that a real backup has (docs/operator.md 12.23).
const MIN_MD5_BYTES: u64 = 23_000;

/// The result of listing a backup's destination.
#[derive(Debug, Clone, PartialEq)]
pub enum BackupFiles {
    Counted(BackupFileTotals),
    Unread(RequestError),
    /// The backup is on a persistent volume, which cannot be listed.
    OnVolume,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BackupFileTotals {
    /// The number of data objects.
    pub part_count: u64,
    pub bytes: u64,
    /// The size of the `.md5` file, if it exists.
    pub md5_bytes: Option<u64>,
}

/// Runs the check. Returns `None` for a backup on a volume.
pub fn check_objects(files: &BackupFiles) -> Option<Check> {
    match files {
        BackupFiles::OnVolume => None,
        BackupFiles::Unread(error) => Some(Check::unread(
            CheckName::Objects,
            "the list of the backup's files",
            error,
        )),
        BackupFiles::Counted(totals) => Some(check_totals(totals)),
    }
}

fn check_totals(totals: &BackupFileTotals) -> Check {
    let failed = |message: String| Check::failed(CheckName::Objects, message);
    let passed = |message: String| Check::passed(CheckName::Objects, message);
    if totals.part_count == 0 {
        return failed("there are no files at its location".to_owned());
    }
    if totals.bytes == 0 {
        return failed(format!(
            "there are {} objects, all of them empty",
            totals.part_count
        ));
    }

    let objects = describe_objects(totals.part_count, totals.bytes);
    match totals.md5_bytes {
        None => failed(format!(
            "{objects}, but no `.md5`, which a backup writes last"
        )),
        Some(0) => failed(format!("{objects}, but an empty `.md5`")),
        // The operator's scripts call such a backup empty but do not fail it, so neither does this.
        Some(size) if size < MIN_MD5_BYTES => passed(format!(
            "{objects}, `.md5` there (of {size} bytes, less than a real backup's)"
        )),
        Some(_) => passed(format!("{objects}, `.md5` there")),
    }
}

/// Returns a text such as `1204 objects, 38.1 GiB`.
fn describe_objects(parts: u64, bytes: u64) -> String {
    let objects = if parts == 1 { "object" } else { "objects" };
    format!("{parts} {objects}, {}", format_size(bytes))
}

/// Formats a size in binary units, rounded down to one decimal.
pub fn format_size(bytes: u64) -> String {
    let units = ["KiB", "MiB", "GiB", "TiB"];
    if bytes < 1024 {
        return format!("{bytes} bytes");
    }

    // Count in tenths of the unit, to get one decimal without floating point.
    let mut tenths = bytes * 10 / 1024;
    let mut unit = units[0];
    for next in &units[1..] {
        if tenths / 10 < 1024 {
            break;
        }
        tenths /= 1024;
        unit = next;
    }

    format!("{}.{} {unit}", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::verify::Outcome;

    #[test]
    fn bytes_and_the_md5_are_both_needed() {
        let run_check = |parts, bytes, md5_bytes| {
            let check = check_objects(&BackupFiles::Counted(BackupFileTotals {
                part_count: parts,
                bytes,
                md5_bytes,
            }))
            .unwrap();
            (check.outcome, check.message)
        };

        let expected = |outcome, message: &str| (outcome, message.to_owned());
        let complete = expected(Outcome::Passed, "1204 objects, 38.1 GiB, `.md5` there");
        assert_eq!(run_check(1204, 41_000_000_000, Some(90_000)), complete);
        assert_eq!(
            run_check(0, 0, None),
            expected(Outcome::Failed, "there are no files at its location")
        );
        assert_eq!(
            run_check(3, 0, Some(1)),
            expected(Outcome::Failed, "there are 3 objects, all of them empty")
        );

        let no_md5 = expected(
            Outcome::Failed,
            "1 object, 1.0 KiB, but no `.md5`, which a backup writes last",
        );
        assert_eq!(run_check(1, 1024, None), no_md5);

        let small = expected(
            Outcome::Passed,
            "2 objects, 900 bytes, `.md5` there (of 66 bytes, less than a real backup's)",
        );
        assert_eq!(run_check(2, 900, Some(66)), small);
        assert_eq!(check_objects(&BackupFiles::OnVolume), None);
    }
}
