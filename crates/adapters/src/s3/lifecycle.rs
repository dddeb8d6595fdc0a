//! Reads the rules by which a bucket deletes or archives the current versions of its objects.

use std::time::Instant;

use encoding_rs::UTF_8;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use leeward_core::integrity::{Expiration, ExpirationRule, LifecycleAction};
use leeward_core::model::live::{ErrorReason, RequestError};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::bucket::Bucket;
use super::list_page::ARCHIVE_CLASSES;
use super::refusal::{ReadKind, refusal_error};
use super::send::send_and_read;
use super::xml::has_element;

/// Enough for the 1,000 rules that a bucket may have.
const MAX_CONFIGURATION_BYTES: usize = 4 << 20;

#[derive(Deserialize)]
struct Configuration {
    #[serde(rename = "Rule", default)]
    rules: Vec<Rule>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Rule {
    status: String,
    /// The deprecated form of `filter`.
    prefix: Option<String>,
    #[serde(default)]
    filter: Filter,
    expiration: Option<Action>,
    #[serde(rename = "Transition", default)]
    transitions: Vec<Action>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Filter {
    prefix: Option<String>,
    #[serde(rename = "Tag", default)]
    tags: Vec<IgnoredAny>,
    object_size_greater_than: Option<u64>,
    object_size_less_than: Option<u64>,
    and: Option<Box<Self>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Action {
    days: Option<u32>,
    /// Midnight in UTC.
    date: Option<String>,
    storage_class: Option<String>,
}

impl Action {
    /// Returns when the action takes effect. Returns `None` if it has neither a date nor a number
    /// of days, for example if it only removes delete markers.
    fn start(&self) -> Result<Option<Expiration>, jiff::Error> {
        let Some(time) = &self.date else {
            return Ok(self.days.map(Expiration::AfterDays));
        };
        Ok(Some(Expiration::On(
            time.parse::<Timestamp>()?.to_zoned(TimeZone::UTC).date(),
        )))
    }

    fn is_archiving(&self) -> bool {
        let class = self.storage_class.as_deref();
        class.is_some_and(|class| ARCHIVE_CLASSES.contains(&class))
    }
}

impl Bucket {
    /// Returns the bucket's expiration rules. Sends at most one request, and does not repeat it.
    pub fn expiration_rules(&self) -> Result<&[ExpirationRule], RequestError> {
        let result = self
            .expiration_rules
            .get_or_init(|| self.read_expiration_rules());
        result.as_deref().map_err(Clone::clone)
    }

    fn read_expiration_rules(&self) -> Result<Vec<ExpirationRule>, RequestError> {
        let unanswered =
            || RequestError::new(ErrorReason::Unreachable, "the storage did not answer");
        if self.stalled.contains(&self.location) {
            return Err(unanswered());
        }

        let request = self.signer.get_lifecycle();
        let deadline = self.deadline_from(Instant::now());
        let client = &self.connection.client;
        let (exchange, body) = self.connection.block_on(send_and_read(
            client,
            request,
            deadline,
            MAX_CONFIGURATION_BYTES,
        ));
        let (Ok(response), None) = (&exchange.response, &exchange.proxy_failure) else {
            return Err(unanswered());
        };

        match (response.status, response.code.as_deref()) {
            (200, _) => parse_rules(&UTF_8.decode(&body).0).ok_or_else(|| {
                RequestError::new(
                    ErrorReason::CannotTell,
                    "the response is no lifecycle configuration",
                )
            }),
            (404, Some("NoSuchLifecycleConfiguration")) => Ok(Vec::new()),
            (501, _) => Err(RequestError::new(
                ErrorReason::NotModelled,
                "the server does not report its rules",
            )),
            _ => Err(refusal_error(ReadKind::Lifecycle, response)),
        }
    }
}

fn parse_rules(xml: &str) -> Option<Vec<ExpirationRule>> {
    // A server without this API may answer with a listing.
    if !has_element(xml, "LifecycleConfiguration") {
        return None;
    }

    let configuration: Configuration = quick_xml::de::from_str(xml).ok()?;
    let mut rules = Vec::new();
    for rule in configuration.rules {
        if rule.status != "Enabled" {
            continue;
        }
        let filter = rule.filter.and.as_deref().unwrap_or(&rule.filter);
        let prefix = filter.prefix.as_ref().filter(|prefix| !prefix.is_empty());
        let prefix = prefix.or(rule.prefix.as_ref());

        let deletions = rule.expiration.iter();
        let archivals = rule.transitions.iter().filter(|step| step.is_archiving());
        let steps = deletions
            .map(|step| (step, LifecycleAction::Delete))
            .chain(archivals.map(|step| (step, LifecycleAction::Archive)));
        for (step, action) in steps {
            let expiration = match step.start().ok()? {
                // Some servers write 0 for a rule that only removes delete markers.
                Some(Expiration::AfterDays(0)) if action == LifecycleAction::Delete => continue,
                Some(expiration) => expiration,
                None => continue,
            };
            rules.push(ExpirationRule {
                prefix: prefix.cloned().unwrap_or_default(),
                has_tags: !filter.tags.is_empty(),
                larger_than: filter.object_size_greater_than.filter(|size| *size > 0),
                smaller_than: filter.object_size_less_than.filter(|size| *size > 0),
                action,
                expiration,
            });
        }
    }
    Some(rules)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(rule: &str) -> Option<Vec<(String, bool, Expiration)>> {
        let xml = format!(
            "<LifecycleConfiguration xmlns=\"s3\"><Rule><ID>a</ID>{rule}</Rule></LifecycleConfiguration>"
        );
        let rules = parse_rules(&xml)?.into_iter();
        Some(
            rules
                .map(|rule| (rule.prefix, rule.has_tags, rule.expiration))
                .collect(),
        )
    }

    #[test]
    fn reads_each_form_of_a_filter() {
        let tag = "<Tag><Key>k</Key><Value>v</Value></Tag>";
        for (filter, prefix, has_tags) in [
            (String::new(), "", false),
            ("<Filter/>".to_owned(), "", false),
            (
                "<Prefix>a/</Prefix><Filter><Prefix/></Filter>".to_owned(),
                "a/",
                false,
            ),
            (
                "<Filter><Prefix>a&amp;b/</Prefix></Filter>".to_owned(),
                "a&b/",
                false,
            ),
            (format!("<Filter>{tag}</Filter>"), "", true),
            (
                format!("<Filter><And><Prefix>a/</Prefix>{tag}{tag}</And></Filter>"),
                "a/",
                true,
            ),
            (
                "<Filter><ObjectSizeGreaterThan>9</ObjectSizeGreaterThan></Filter>".to_owned(),
                "",
                false,
            ),
        ] {
            let rule =
                format!("<Status>Enabled</Status>{filter}<Expiration><Days>3</Days></Expiration>");
            let expected = (prefix.to_owned(), has_tags, Expiration::AfterDays(3));
            assert_eq!(parse(&rule), Some(vec![expected]), "{filter}");
        }
    }

    #[test]
    fn ignores_rules_that_delete_no_current_version() {
        for rule in [
            "<Status>Disabled</Status><Expiration><Days>3</Days></Expiration>",
            "<Status>Enabled</Status><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
            "<Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>",
            "<Status>Enabled</Status><DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>",
            "<Status>Enabled</Status><Transition><Days>1</Days></Transition>",
        ] {
            assert_eq!(parse(rule), Some(Vec::new()), "{rule}");
        }
    }

    #[test]
    fn reads_a_date() {
        let rule = "<Status>Enabled</Status><Expiration><Date>2027-02-01T00:00:00.000Z</Date></Expiration>";
        assert_eq!(
            parse(rule).unwrap()[0].2,
            Expiration::On(jiff::civil::date(2027, 2, 1))
        );
    }

    #[test]
    fn another_or_a_truncated_document_is_not_an_empty_list() {
        for xml in [
            "",
            "<ListBucketResult/>",
            "<LifecycleConfiguration><Rule><Status>Ena",
        ] {
            assert_eq!(parse_rules(xml), None, "{xml}");
        }
    }

    #[test]
    fn reads_sizes_and_the_transitions_to_an_archive() {
        let transition = |class| {
            format!("<Transition><Days>0</Days><StorageClass>{class}</StorageClass></Transition>")
        };
        let xml = format!(
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><And><ObjectSizeGreaterThan>5</ObjectSizeGreaterThan>\
             <ObjectSizeLessThan>9</ObjectSizeLessThan></And></Filter>{}{}</Rule></LifecycleConfiguration>",
            transition("GLACIER_IR"),
            transition("DEEP_ARCHIVE")
        );

        let expected = ExpirationRule {
            prefix: String::new(),
            has_tags: false,
            larger_than: Some(5),
            smaller_than: Some(9),
            action: LifecycleAction::Archive,
            expiration: Expiration::AfterDays(0),
        };
        assert_eq!(parse_rules(&xml), Some(vec![expected]));
    }
}
