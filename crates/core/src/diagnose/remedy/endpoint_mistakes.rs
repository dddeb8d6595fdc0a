//! Recognizes, from the address in an error, a connection failure that is probably no outage.

use std::sync::LazyLock;

use regex::Regex;

use super::advice::{Advice, Check};
use crate::diagnose::evidence::MatchedLines;
use crate::diagnose::text::line_text::regex;
use crate::model::cause::{Cause, Remedy};
use crate::model::setting::{Setting, SuggestedSetting};

/// The domains of storages that are rarely down, so that a failed connection more often means
/// blocked egress.
const PUBLIC_CLOUD_DOMAINS: [&str; 7] = [
    ".amazonaws.",
    "storage.googleapis.com",
    ".blob.core.windows.net",
    ".r2.cloudflarestorage.com",
    ".backblazeb2.com",
    ".wasabisys.com",
    ".digitaloceanspaces.com",
];

/// The host that AWS clients derive from a region if they have no endpoint. The group is the region.
static DERIVED_HOST: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(?:^|\.)s3\.(?:dualstack\.)?([\w-]*)\.amazonaws\."));
static AWS_REGION: LazyLock<Regex> = LazyLock::new(|| {
    regex(r"^[a-z]{2,4}(?:-[a-z]{2,4})?-(?:central|(?:north|south)?(?:east|west)?)-\d$")
});
/// A request for a bucket whose name is in the host instead of the path.
static VIRTUAL_HOSTED_REQUEST: LazyLock<Regex> = LazyLock::new(|| {
    regex(
        r#"https?://[^/\s"]+/\?(?:list-type|location|delimiter|prefix)|Head "https?://[^/\s"]+/""#,
    )
});

/// Returns whether the client built its host from a region that Amazon S3 does not have.
pub(crate) fn has_unknown_aws_region(matched: &MatchedLines) -> bool {
    let host = matched.subject.host().unwrap_or_default();
    DERIVED_HOST
        .captures(&host)
        .is_some_and(|found| !AWS_REGION.is_match(&found[1]))
}

/// Returns the advice for a failure to connect, if the address suggests a mistake.
pub(super) fn advice_for_address(cause: Cause, matched: &MatchedLines) -> Option<Advice> {
    let repair = |field: Setting, value: Option<&str>, text: &str| Advice {
        remedy: Remedy::FixWiring,
        text: text.to_owned(),
        repair: Some(SuggestedSetting {
            field,
            value: value.map(str::to_owned),
        }),
        check: None,
    };
    let host = matched.subject.host()?;
    let is_public_cloud = PUBLIC_CLOUD_DOMAINS
        .iter()
        .any(|domain| host.contains(domain));
    let has_bucket_in_host = VIRTUAL_HOSTED_REQUEST.is_match(&matched.latest_line.text);

    match cause {
        Cause::RegionMismatch if has_unknown_aws_region(matched) => Some(repair(
            Setting::Region,
            None,
            "the client built an Amazon S3 host name from a region that does not exist. Correct `s3.region`; if the \
             storage is not Amazon S3, set `s3.endpointUrl` too",
        )),
        Cause::DnsFailure | Cause::TlsNameMismatch if has_bucket_in_host && !is_public_cloud => Some(repair(
            Setting::PathStyle,
            Some("true"),
            "the client put the bucket into the host name (virtual-host style), which this server's DNS or certificate \
             does not cover. Use path style: set `s3.forcePathStyle`, and keep the bucket out of `endpointUrl`",
        )),
        Cause::DnsFailure | Cause::EndpointUnreachable if is_public_cloud => Some(Advice {
            remedy: Remedy::LookFurther,
            text: "a public cloud storage is rarely down. Check the endpoint's name and the pod's egress: network \
                   policies, firewalls, NAT, a proxy and DNS. Move the backups only if the provider has an outage"
                .to_owned(),
            repair: None,
            check: Some(Check::Cluster),
        }),
        _ => None,
    }
}
