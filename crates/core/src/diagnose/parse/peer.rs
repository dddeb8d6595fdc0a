//! Decides from one line whom the failing call went to.

use std::sync::LazyLock;

use regex::Regex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::step::FailedStep;
use super::{Client, Step};
use crate::diagnose::text::line_text::{authorities, contains_any, regex};

/// Phrases that identify the database or its replication.
const DATABASE_MARKERS: &str = ":3306|:33060|:33062|:4444|:4567|:4568|:6450|gcomm|garbd|gu_|tcp://|asio|wsrep|socat[|ssl_accept|\
     -pxc-unready|-pxc-0|-pxc-1|-pxc-2|-pxc-3|-pxc-4|@tcp(|mysqld|mysql server|to mysql|lock tables";
/// Phrases that identify the Kubernetes API, the kubelet or a webhook.
const KUBERNETES_MARKERS: &str = "/api/v1|/apis/|kubernetes.default|calling webhook|admission webhook|leader election|leaderelection|:10250|:6443|\
     is forbidden:|error from server|etcdserver:|failed to get secret:";

/// Phrases that identify an event about a pod or a volume. It may quote the error of a registry or a
/// cloud API, which looks like that of a storage.
const EVENT_MARKERS: &str = "pull image|errimagepull|imagepullbackoff|probe failed:|podsandbox|pod sandbox|failedscheduling|\
     provisioningfailed|provision volume|failedmount|mountvolume.|attachvolume";

/// The parts of a URL that only a request to a storage has, and the usual ports of MinIO, Garage and
/// `SeaweedFS`.
const STORAGE_MARKERS: &str =
    "s3://|?location|list-type=|uploadId=|partNumber=|?uploads|X-Amz-|:9000|:3900|:8333";

/// Matches the host of a database or proxy pod, and any host with a port of MySQL, Galera or the
/// `xtrabackup` sidecar.
static DATABASE_HOST: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"^[\w-]+-(?:pxc|mysql|haproxy|proxysql)-\d+(?:\.[\w-]+-(?:pxc|mysql|haproxy|proxysql)|:|$)",
        r"|:(?:3306|3307|33060|33062|4444|4567|4568|6032|6033|6450)$",
    ))
});
static STORAGE_NAME: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"minio|storage|object|seaweed|garage|rustfs|ceph|wasabi|backblaze|digitaloceanspaces|aliyuncs",
        r"|(?:^|[.-])(?:s3\w*|rgw|blob|oss|obs|cos|r2)(?:[.:-]|$)",
    ))
});

/// The system that a failing call went to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Peer {
    /// A backup storage.
    Storage,
    /// A database node, or its sidecar or proxy.
    Database,
    /// The Kubernetes API, a kubelet or a webhook.
    Kubernetes,
    /// The evidence does not show a call, or not whom it went to.
    #[default]
    Unknown,
}

impl Peer {
    /// Identifies the system that the failing call in `line` went to. The client's error format is
    /// the strongest evidence, then the failed step, then an address. `text` is `line` in lower
    /// case and without user-chosen names.
    pub(super) fn identify(
        line: &str,
        text: &str,
        client: Option<Client>,
        failed_step: Option<FailedStep>,
    ) -> Self {
        let has_url = |text: &str| text.contains("http://") || text.contains("https://");
        let is_query = |failed: FailedStep| {
            failed.step == Step::QueryDatabase && !has_url(&text[failed.name_end..])
        };
        let has_host = |is_wanted: fn(&str) -> bool| authorities(line).any(|host| is_wanted(&host));
        match (client, failed_step) {
            _ if contains_any(text, EVENT_MARKERS) => Self::Kubernetes,
            (Some(client), _) if client.is_storage_client() => Self::Storage,
            _ if contains_any(text, KUBERNETES_MARKERS) => Self::Kubernetes,
            (Some(Client::Mysql), _) => Self::Database,
            (_, Some(failed)) if is_query(failed) => Self::Database,
            _ if has_host(is_database_host) => Self::Database,
            (_, Some(_)) => Self::Storage,
            _ if !has_url(text) && contains_any(text, DATABASE_MARKERS) => Self::Database,
            _ if has_url(text) && contains_any(line, STORAGE_MARKERS) => Self::Storage,
            _ if has_host(is_named_like_a_storage) => Self::Storage,
            _ => Self::Unknown,
        }
    }
}

/// `host` may have a port.
pub(in crate::diagnose) fn is_database_host(host: &str) -> bool {
    DATABASE_HOST.is_match(host)
}

pub(in crate::diagnose) fn is_named_like_a_storage(host: &str) -> bool {
    STORAGE_NAME.is_match(host)
}
