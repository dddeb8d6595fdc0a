//! Parses one page of a listing, in either version of `ListObjects`.

use std::collections::BTreeSet;

use leeward_core::model::stored_object::{Md5Digest, StoredObject};
use quick_xml::events::Event;

use super::xml::XmlReader;

/// An object in one of these storage classes cannot be read until it is restored from the archive.
pub(super) const ARCHIVE_CLASSES: [&str; 2] = ["GLACIER", "DEEP_ARCHIVE"];

/// The entries of a listing. A listing of one level has the direct children of a folder, and any
/// other listing has all objects below its prefix.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct FolderListing {
    pub objects: Vec<StoredObject>,
    /// Complete keys, without the final slash.
    pub subfolders: Vec<String>,
    /// The keys of the objects in one of the `ARCHIVE_CLASSES`. An object keeps that class even
    /// while a restored copy of it is readable.
    pub archived_keys: BTreeSet<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct ObjectPage {
    pub(super) listing: FolderListing,
    /// `None` on the last page.
    pub(super) next: Option<Cursor>,
}

/// The position at which a listing continues.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) enum Cursor {
    /// The continuation token of V2.
    Token(String),
    /// The marker of V1.
    Marker(String),
}

/// Parses a `ListBucketResult`. Returns `None` for any other document, for an incomplete one, and for
/// a truncated page that cannot be continued.
pub(super) fn parse_page(text: &str) -> Option<ObjectPage> {
    let mut reader = XmlReader::new(text);
    reader.skip_to("ListBucketResult")?;

    let mut listing = FolderListing::default();
    let mut is_truncated = None;
    let mut token = String::new();
    let mut marker = String::new();
    loop {
        match reader.next_event()? {
            Event::Start(tag) => match tag.name().0 {
                "Contents" => listing
                    .objects
                    .push(parse_object(&mut reader, &mut listing.archived_keys)?),
                "CommonPrefixes" => listing.subfolders.extend(parse_subfolders(&mut reader)?),
                name @ "IsTruncated" => {
                    let text = reader.read_text(name)?.to_ascii_lowercase();
                    is_truncated = Some(text.trim().parse().ok()?);
                }
                name @ "NextContinuationToken" => token = reader.read_text(name)?,
                name @ "NextMarker" => marker = reader.read_text(name)?,
                _ => {}
            },
            Event::End(tag) if tag.name().0 == "ListBucketResult" => break,
            // The start tag was damaged, so an object would be missing from the result.
            Event::End(tag) if tag.name().0 == "Contents" => return None,
            _ => {}
        }
    }

    if !reader.remaining().trim().is_empty() {
        return None;
    }

    let next = match is_truncated {
        Some(false) => None,
        _ if !token.is_empty() => Some(Cursor::Token(token)),
        _ if !marker.is_empty() => Some(Cursor::Marker(marker)),
        Some(true) => Some(Cursor::Marker(last_entry(&listing)?)),
        None => None,
    };
    Some(ObjectPage { listing, next })
}

/// Returns the marker for a V1 page without `NextMarker`. An unsorted page has none, because the
/// next page would skip keys.
fn last_entry(listing: &FolderListing) -> Option<String> {
    if !listing.objects.iter().map(|object| &object.key).is_sorted() {
        return None;
    }
    let last_key = listing.objects.last().map(|object| object.key.clone());
    last_key.max(listing.subfolders.last().map(|path| format!("{path}/")))
}

/// Parses the rest of a `CommonPrefixes` element after its start tag.
fn parse_subfolders(reader: &mut XmlReader<'_>) -> Option<Vec<String>> {
    let mut subfolders = Vec::new();
    loop {
        match reader.next_event()? {
            Event::Start(tag) if tag.name().0 == "Prefix" => {
                let prefix = reader.read_text("Prefix")?;
                subfolders.push(prefix.strip_suffix('/').unwrap_or(&prefix).to_owned());
            }
            Event::End(tag) if tag.name().0 == "CommonPrefixes" => return Some(subfolders),
            // The end tag is damaged, so later entries would be missing from the result.
            Event::Start(_) => return None,
            _ => {}
        }
    }
}

/// Parses the rest of a `Contents` element after its start tag, and records it if it is archived.
fn parse_object(
    reader: &mut XmlReader<'_>,
    archived_keys: &mut BTreeSet<String>,
) -> Option<StoredObject> {
    let mut key = None;
    let mut size = None;
    let mut etag = None;
    let mut modified_at = None;
    let mut is_archived = false;
    loop {
        match reader.next_event()? {
            Event::Start(tag) => match tag.name().0 {
                "Key" => key = Some(reader.read_text("Key")?),
                "Size" => size = reader.read_text("Size")?.trim().parse().ok(),
                "ETag" => etag = Md5Digest::from_hex(reader.read_text("ETag")?.trim_matches('"')),
                "LastModified" => modified_at = reader.read_text("LastModified")?.parse().ok(),
                name @ "StorageClass" => {
                    is_archived = ARCHIVE_CLASSES.contains(&reader.read_text(name)?.trim());
                }
                // The next object starts before this one has ended.
                "Contents" => return None,
                _ => {}
            },
            Event::End(tag) if tag.name().0 == "Contents" => {
                if is_archived {
                    archived_keys.insert(key.clone()?);
                }
                return Some(StoredObject {
                    key: key?,
                    size: size?,
                    etag,
                    modified_at,
                });
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a `ListBucketResult` with `objects` and `extra_elements`.
    fn body(objects: &[(&str, u64)], extra_elements: &str) -> String {
        let object = |(key, size): &(&str, u64)| {
            format!("<Contents><Key>{key}</Key><Size>{size}</Size></Contents>")
        };
        let objects = objects.iter().map(object).collect::<Vec<_>>().concat();
        format!(
            "<?xml version=\"1.0\"?><ListBucketResult xmlns=\"http://s3\"><Name>b</Name>{extra_elements}{objects}</ListBucketResult>\n"
        )
    }

    #[test]
    fn parses_keys_and_sizes() {
        let text = body(
            &[("a&amp;b/&#x31;", 12), ("c&lt;", 0)],
            "<IsTruncated>false</IsTruncated>",
        );
        let stored = |key: &str, size| StoredObject {
            key: key.to_owned(),
            size,
            etag: None,
            modified_at: None,
        };

        let page = parse_page(&text).unwrap();
        assert_eq!(page.listing.objects, [stored("a&b/1", 12), stored("c<", 0)]);
        assert_eq!(page.next, None);
    }

    #[test]
    fn a_truncated_page_continues_at_its_token_its_marker_or_its_last_entry() {
        let marker = |text: &str| Cursor::Marker(text.to_owned());
        for (elements, expected) in [
            (
                "<NextContinuationToken>t=</NextContinuationToken>",
                Cursor::Token("t=".to_owned()),
            ),
            ("<NextMarker>m</NextMarker>", marker("m")),
            ("<NextMarker></NextMarker>", marker("b")),
            (
                "<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>",
                marker("b"),
            ),
            (
                "<CommonPrefixes><Prefix>c/</Prefix></CommonPrefixes>",
                marker("c/"),
            ),
        ] {
            let elements = format!("<IsTruncated>True</IsTruncated>{elements}");
            let page = parse_page(&body(&[("a", 1), ("b", 1)], &elements)).unwrap();
            assert_eq!(page.next, Some(expected), "{elements}");
        }
    }

    #[test]
    fn keeps_only_etags_that_look_like_md5_digests() {
        let digest = "900150983cd24fb0d6963f7d28e17f72";
        let parse_etag = |etag: &str| {
            let element = format!("</Size><ETag>&#34;{etag}&#34;</ETag>");
            let text = body(&[("a", 3)], "").replace("</Size>", &element);
            parse_page(&text).unwrap().listing.objects[0].etag
        };

        assert_eq!(
            parse_etag(digest),
            Some(Md5Digest::from_hex(digest).unwrap())
        );
        assert_eq!(parse_etag(&format!("{digest}-2")), None);
    }

    #[test]
    fn parses_objects_with_attributes_and_cdata() {
        let text = body(&[("<![CDATA[ a</Key><Contents>&amp; ]]>", 1)], "").replacen(
            "<Contents>",
            "<Contents id='1'>",
            1,
        );
        let expected = StoredObject {
            key: " a</Key><Contents>&amp; ".to_owned(),
            size: 1,
            etag: None,
            modified_at: None,
        };
        assert_eq!(parse_page(&text).unwrap().listing.objects, [expected]);
    }

    #[test]
    fn rejects_a_listing_that_is_cut_or_damaged() {
        let text = body(&[("a", 1), ("b", 2)], "");
        for length in 0..text.trim_end().len() {
            assert_eq!(parse_page(&text[..length]), None, "{length}");
        }
        for tag in ["<Contents>", "</Contents>", "</Key>", "</Size>"] {
            assert_eq!(parse_page(&text.replacen(tag, "", 1)), None, "{tag}");
        }
        assert_eq!(parse_page(&format!("{text}<html>")), None);
    }

    #[test]
    fn rejects_incomplete_listings_and_other_documents() {
        let whole = body(&[("a", 1)], "");
        for text in [
            &whole[..whole.len() - 4],
            "<html>",
            &body(&[("a", 1)], "<IsTruncated>yes</IsTruncated>"),
            &body(&[("b", 1), ("a", 1)], "<IsTruncated>true</IsTruncated>"),
            "",
            &body(&[], "<IsTruncated>true</IsTruncated>"),
        ] {
            assert_eq!(parse_page(text), None, "{text}");
        }

        assert_eq!(
            parse_page(&whole.replace("<Size>1</Size>", "<Size>x</Size>")),
            None
        );
    }
}
