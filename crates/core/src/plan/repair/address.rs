//! Compares the new endpoint of a repair with the servers in Git, without a request.

use crate::model::backup::Storage;
use crate::model::location::canonical_aws_endpoint;
use crate::plan::request::PlanSubject;

/// A known server that is not the one being repaired.
pub enum OtherServer<'a> {
    /// The server of the target with this name.
    Target(&'a str),
    /// The server of the cluster's storage with this name, which has other keys.
    Storage(&'a str),
}

/// Returns whether only the scheme or the port changes, or one name of Amazon S3 for another.
pub fn has_same_host(before: &Storage, after: &Storage) -> bool {
    host(&before.endpoint()) == host(&after.endpoint()) || are_both_amazon(before, after)
}

/// Returns the other server at the new address, if there is a known one.
pub fn find_other_server<'a>(
    subject: &'a PlanSubject,
    before: &Storage,
    after: &Storage,
) -> Option<OtherServer<'a>> {
    let cluster = &subject.current;
    let server = cluster.server_of(after);
    if cluster.server_of(before) == server || are_both_amazon(before, after) {
        return None;
    }
    if let Some(target) = &subject.repair.target_on_endpoint {
        return Some(OtherServer::Target(target));
    }

    let mut storages = subject.current.backup.storages.values();
    storages
        .find(|other| {
            cluster.server_of(other) == server
                && other.credentials_secret() != after.credentials_secret()
        })
        .map(|other| OtherServer::Storage(&other.name))
}

fn are_both_amazon(before: &Storage, after: &Storage) -> bool {
    [before, after]
        .iter()
        .all(|storage| canonical_aws_endpoint(&storage.endpoint(), None).is_some())
}

/// Returns the host of `host:port`. A Service has the same address with and without `.svc`.
fn host(endpoint: &str) -> &str {
    let (host, _) = endpoint.rsplit_once(':').unwrap_or((endpoint, ""));
    host.strip_suffix(".svc").unwrap_or(host)
}
