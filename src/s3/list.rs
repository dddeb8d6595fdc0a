//! Lists the objects under a prefix with `ListObjectsV2`.
//!
//! An incomplete listing is always an error, because callers conclude from it that a backup is
//! missing.

use std::collections::BTreeSet;
use std::time::Instant;

use quick_xml::events::Event;
use reqwest::Client;

use super::bucket::Bucket;
use super::refusal::{ReadKind, refusal_error};
use super::request::S3Request;
use super::response::S3Response;
use super::send::send_and_read;
use super::xml::XmlReader;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::stored_object::{Md5Digest, StoredObject};

/// A page holds up to 1,000 objects.
const MAX_PAGES: usize = 1000;
const MAX_PAGE_BYTES: usize = 8 * 1024 * 1024;
/// An object in one of these storage classes cannot be read until it is restored from the archive.
const ARCHIVE_CLASSES: [&str; 2] = ["GLACIER", "DEEP_ARCHIVE"];

#[derive(Debug, PartialEq, Eq)]
struct ObjectPage {
    objects: Vec<StoredObject>,
    subfolders: Vec<String>,
    archived_keys: BTreeSet<String>,
    /// `None` on the last page.
    continuation_token: Option<String>,
}

/// The direct children of a folder.
#[derive(Debug, Default)]
pub struct FolderListing {
    pub objects: Vec<StoredObject>,
    /// Complete keys, without the final slash.
    pub subfolders: Vec<String>,
    /// The objects in an archive's storage class. They keep it while a restored copy is readable.
    #[doc(hidden)]
    pub archived_keys: BTreeSet<String>,
}

impl Bucket {
    /// Returns all objects whose keys start with `prefix`.
    ///
    /// # Errors
    /// Fails if the server denies the request or does not return the complete listing. The reason
    /// is [`ErrorReason::Absent`] if the bucket does not exist.
    pub fn list(&self, prefix: &str) -> Result<Vec<StoredObject>, RequestError> {
        Ok(self.list_with_classes(prefix)?.objects)
    }

    /// Like [`Self::list`], and also says which objects are archived.
    pub(crate) fn list_with_classes(&self, prefix: &str) -> Result<FolderListing, RequestError> {
        self.list_pages(|token| self.signer.list(prefix, token))
    }

    /// Lists one level of a folder, which is empty for the top of the bucket.
    ///
    /// # Errors
    /// As for [`Self::list`].
    pub fn list_folder(&self, folder: &str) -> Result<FolderListing, RequestError> {
        let slash = if folder.is_empty() { "" } else { "/" };
        let prefix = format!("{folder}{slash}");
        let mut listing = self.list_pages(|token| self.signer.list_level(&prefix, token))?;

        // A key with two slashes in a row would make the folder its own child.
        (listing.subfolders).retain(|path| path.len() > prefix.len());
        Ok(listing)
    }

    /// `page_request` returns the request for a continuation token.
    fn list_pages(
        &self,
        page_request: impl Fn(Option<&str>) -> S3Request,
    ) -> Result<FolderListing, RequestError> {
        let mut listing = FolderListing::default();
        let mut continuation_token: Option<String> = None;
        for _ in 0..MAX_PAGES {
            let request = page_request(continuation_token.as_deref());
            let deadline = Instant::now() + self.timeout();
            let fetch = fetch_page(&self.connection.client, request, deadline);
            let page = self
                .connection
                .block_on(fetch)
                .inspect_err(|error| self.record_error(error))?;

            listing.objects.extend(page.objects);
            listing.subfolders.extend(page.subfolders);
            listing.archived_keys.extend(page.archived_keys);
            match page.continuation_token {
                None => return Ok(listing),
                // The server repeats its token, so the listing would never end.
                Some(token) if continuation_token.as_ref() == Some(&token) => break,
                Some(token) => continuation_token = Some(token),
            }
        }

        let message = format!("the storage's list does not end within {MAX_PAGES} pages");
        Err(RequestError::new(ErrorReason::CannotTell, message))
    }
}

async fn fetch_page(
    client: &Client,
    request: S3Request,
    deadline: Instant,
) -> Result<ObjectPage, RequestError> {
    let (exchange, body) = send_and_read(client, request, deadline, MAX_PAGE_BYTES).await;
    let S3Response { status, code, .. } = match exchange.response {
        Ok(response) => response,
        Err(_) if Instant::now() >= deadline => {
            return Err(RequestError::new(
                ErrorReason::TimedOut,
                "the storage did not return the complete list in time",
            ));
        }
        Err(reason) => {
            return Err(RequestError::new(
                ErrorReason::Unreachable,
                format!("the storage did not answer: {reason}"),
            ));
        }
    };

    if status == 200 {
        let is_cut_off = body.len() == MAX_PAGE_BYTES;
        let qualifier = if is_cut_off { "too large to be" } else { "not" };
        let not_a_list = || {
            RequestError::new(
                ErrorReason::CannotTell,
                format!("the answer is {qualifier} the list of a bucket"),
            )
        };

        return parse_page(&String::from_utf8_lossy(&body)).ok_or_else(not_a_list);
    }

    Err(refusal_error(ReadKind::List, status, code.as_deref()))
}

/// Parses a `ListBucketResult`. Returns `None` for any other document and for an incomplete one.
fn parse_page(text: &str) -> Option<ObjectPage> {
    let mut reader = XmlReader::new(text);
    reader.skip_to("ListBucketResult")?;

    let mut objects = Vec::new();
    let mut subfolders = Vec::new();
    let mut archived_keys = BTreeSet::new();
    let mut is_truncated = false;
    let mut token = None;
    loop {
        match reader.next_event()? {
            Event::Start(tag) => match tag.name().0 {
                "Contents" => objects.push(parse_object(&mut reader, &mut archived_keys)?),
                "CommonPrefixes" => subfolders.extend(parse_subfolders(&mut reader)?),
                name @ "IsTruncated" => is_truncated = reader.read_text(name)?.trim() == "true",
                name @ "NextContinuationToken" => token = Some(reader.read_text(name)?),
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

    // A truncated listing without a token cannot be completed.
    let continuation_token = if is_truncated { Some(token?) } else { None };
    Some(ObjectPage {
        objects,
        subfolders,
        archived_keys,
        continuation_token,
    })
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
    fn parses_keys_sizes_and_the_continuation_token() {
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

        assert_eq!(
            parse_page(&text),
            Some(ObjectPage {
                objects: vec![stored("a&b/1", 12), stored("c<", 0)],
                subfolders: Vec::new(),
                archived_keys: BTreeSet::new(),
                continuation_token: None
            })
        );

        let extra_elements =
            "<IsTruncated>true</IsTruncated><NextContinuationToken>t=</NextContinuationToken>";
        let continuation_token = Some("t=".to_owned());
        assert_eq!(
            parse_page(&body(&[], extra_elements)),
            Some(ObjectPage {
                objects: Vec::new(),
                subfolders: Vec::new(),
                archived_keys: BTreeSet::new(),
                continuation_token
            })
        );
    }

    #[test]
    fn keeps_only_etags_that_look_like_md5_digests() {
        let digest = "900150983cd24fb0d6963f7d28e17f72";
        let parse_etag = |etag: &str| {
            let element = format!("</Size><ETag>&#34;{etag}&#34;</ETag>");
            let text = body(&[("a", 3)], "").replace("</Size>", &element);
            parse_page(&text).unwrap().objects[0].etag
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
        assert_eq!(parse_page(&text).unwrap().objects, [expected]);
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
