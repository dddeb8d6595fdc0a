//! Looks for deleted objects that a bucket with versioning still has.

use std::collections::BTreeSet;
use std::time::Instant;

use encoding_rs::UTF_8;
use leeward_core::integrity::DeletedObjects;
use serde::Deserialize;

use super::bucket::Bucket;
use super::send::send_and_read;
use super::xml::has_element;

/// Enough for a page of 1,000 versions with the longest keys.
const MAX_PAGE_BYTES: usize = 4 << 20;

#[derive(Deserialize)]
struct Page {
    #[serde(rename = "$value", default)]
    entries: Vec<Entry>,
}

#[derive(Deserialize)]
enum Entry {
    IsTruncated(bool),
    Version(Version),
    DeleteMarker(Version),
    #[serde(other)]
    Other,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Version {
    key: String,
    is_latest: bool,
}

impl Bucket {
    /// Reads one page of the versions whose keys start with `prefix`.
    pub fn find_deleted_objects(&self, prefix: &str) -> DeletedObjects {
        let (exchange, body) = self.connection.block_on(send_and_read(
            &self.connection.client,
            self.signer.list_versions(prefix),
            self.deadline_from(Instant::now()),
            MAX_PAGE_BYTES,
        ));
        match exchange.status() {
            Some(200) => parse_page(&UTF_8.decode(&body).0),
            // The server has no versioning.
            Some(501) => DeletedObjects::Gone,
            _ => DeletedObjects::Unknown,
        }
    }
}

fn parse_page(xml: &str) -> DeletedObjects {
    // A server without versioning may ignore the parameter, and list the objects.
    if has_element(xml, "ListBucketResult") {
        return DeletedObjects::Gone;
    }
    let Ok(page) = quick_xml::de::from_str::<Page>(xml) else {
        return DeletedObjects::Unknown;
    };

    let mut deleted = BTreeSet::new();
    let mut stored = BTreeSet::new();
    let mut is_complete = false;
    for entry in &page.entries {
        match entry {
            Entry::IsTruncated(is_truncated) => is_complete = !is_truncated,
            Entry::DeleteMarker(marker) if marker.is_latest => deleted.extend([&marker.key]),
            Entry::Version(version) => stored.extend([&version.key]),
            Entry::DeleteMarker(_) | Entry::Other => {}
        }
    }

    // A deleted object is kept if it has both a current delete marker and an older version.
    if !deleted.is_disjoint(&stored) {
        DeletedObjects::Kept
    } else if is_complete {
        DeletedObjects::Gone
    } else {
        DeletedObjects::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_kept_if_a_version_is_behind_its_delete_marker() {
        let entry = |kind: &str, key: &str, is_latest: bool| {
            format!("<{kind}><Key>{key}</Key><IsLatest>{is_latest}</IsLatest></{kind}>")
        };
        let current = entry("Version", "a", true);
        let marker = entry("DeleteMarker", "b", true);
        let hidden = entry("Version", "b", false);

        for (entries, is_truncated, expected) in [
            (
                format!("{current}{marker}{hidden}"),
                false,
                DeletedObjects::Kept,
            ),
            (
                format!("{current}{hidden}{marker}"),
                false,
                DeletedObjects::Kept,
            ),
            (format!("{current}{marker}"), false, DeletedObjects::Gone),
            (String::new(), false, DeletedObjects::Gone),
            (current.clone(), true, DeletedObjects::Unknown),
        ] {
            let xml = format!(
                "<ListVersionsResult><Name>pxc</Name><IsTruncated>{is_truncated}</IsTruncated>{entries}</ListVersionsResult>"
            );
            assert_eq!(parse_page(&xml), expected, "{xml}");
        }
        assert_eq!(parse_page("<html>"), DeletedObjects::Unknown);
    }
}
