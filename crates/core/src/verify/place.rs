//! Ninth: whether a backup that succeeded lies where Git says. The operator writes down where it was told to go at the end,
//! which is not always where its Job went (docs/operator.md 5, "wrong-endpoint recording").

use super::verdict::{Check, CheckName};
use crate::model::backup::Storage;
use crate::model::observed::BackupObject;

/// Where a backup lies, by what the operator wrote down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    pub bucket: String,
    /// The path in it, without slashes around: prefix and name.
    pub path: String,
}

impl Destination {
    /// Parses `s3://bucket/prefix/name`.
    pub fn parse(text: &str) -> Option<Self> {
        let (bucket, path) = text.strip_prefix("s3://")?.split_once('/')?;
        let path = path.trim_matches('/');
        let is_whole = !bucket.is_empty() && !path.is_empty();
        is_whole.then(|| Self { bucket: bucket.to_owned(), path: path.to_owned() })
    }
}

/// Returns whether a backup says that it lies on the storage as Git has it.
pub fn place(backup: &BackupObject, storage: &Storage) -> Check {
    match storage.kind() {
        "s3" => {}
        "filesystem" if backup.destination.starts_with("pvc/") => {
            return Check::passed(CheckName::Place, format!("it is on its own volume, `{}`", backup.destination));
        }
        kind => {
            let fact =
                format!("leeward cannot check the location of a backup of type `{kind}`: `{}`", backup.destination);
            return Check::cannot_tell(CheckName::Place, fact);
        }
    }
    match elsewhere(&backup.destination, backup.endpoint(), storage) {
        Some(why) => Check::failed(CheckName::Place, format!("it {why}")),
        None => Check::passed(CheckName::Place, format!("it is on {}, below {}", storage.endpoint(), below(storage))),
    }
}

/// Says why a backup lies elsewhere than on a storage on S3, by what the operator wrote down: its destination, and its
/// endpoint where that is known.
pub fn elsewhere(destination: &str, endpoint: Option<String>, storage: &Storage) -> Option<String> {
    let Some(found) = Destination::parse(destination) else {
        return Some(format!("gives `{destination}` as its location, which is not in a bucket"));
    };
    let below = below(storage);
    let name = format!("s3://{}/{}", found.bucket, found.path);
    if name.strip_prefix(&below).is_none_or(|name| name.contains('/')) {
        return Some(format!(
            "gives `{destination}` as its location, which is not below `{below}` of `{}`",
            storage.name
        ));
    }
    let other = endpoint.filter(|endpoint| *endpoint != storage.endpoint())?;
    Some(format!("gives `{other}` as its location, not `{}`", storage.endpoint()))
}

/// Returns what the destinations of a storage begin with.
fn below(storage: &Storage) -> String {
    let (bucket, prefix) = storage.bucket_and_prefix();
    if prefix.is_empty() { format!("s3://{bucket}/") } else { format!("s3://{bucket}/{prefix}/") }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::verify::Outcome;

    /// Returns what a destination on an endpoint comes to.
    fn of(destination: &str, endpoint: &str, bucket: &str, prefix: &str) -> (Outcome, String) {
        let s3 = json!({"bucket": bucket, "prefix": prefix, "endpointUrl": "https://minio.b.example:9000"});
        let storage = Storage { name: "minio-b".to_owned(), value: json!({"type": "s3", "s3": s3}) };
        let status = json!({"state": "Succeeded", "destination": destination, "s3": {"endpointUrl": endpoint}});
        let check =
            place(&BackupObject::read(&json!({"metadata": {"name": "b1"}, "spec": {}, "status": status})), &storage);
        (check.outcome, check.fact)
    }

    #[test]
    fn it_lies_below_the_prefix_on_the_endpoint_or_it_does_not_count() {
        let own = "https://minio.b.example:9000";
        let other = "https://minio.a.example:9000";
        let there = "it is on minio.b.example:9000, below s3://dr/prod/c1/".to_owned();
        for (bucket, prefix) in [("dr/prod/c1", ""), ("dr", "prod/c1"), ("dr/prod", "/c1/")] {
            assert_eq!(
                of("s3://dr/prod/c1/c1-x-full", own, bucket, prefix),
                (Outcome::Passed, there.clone()),
                "{bucket}"
            );
        }
        for destination in
            ["s3://old/c1-x-full", "s3://dr/c1-x-full", "s3://dr/prod/c1/daily/c1-x-full", "s3://dr/prod/c10/x"]
        {
            let fact =
                format!("it gives `{destination}` as its location, which is not below `s3://dr/prod/c1/` of `minio-b`");
            assert_eq!(of(destination, own, "dr/prod/c1", ""), (Outcome::Failed, fact));
        }
        let fact = "it gives `minio.a.example:9000` as its location, not `minio.b.example:9000`".to_owned();
        assert_eq!(of("s3://dr/prod/c1/x", other, "dr/prod/c1", ""), (Outcome::Failed, fact));
        let fact = "it gives `` as its location, which is not in a bucket".to_owned();
        assert_eq!(of("", own, "dr", ""), (Outcome::Failed, fact));
        assert_eq!(of("s3://dr/c1-x-full", "", "dr", "").0, Outcome::Passed);
    }

    #[test]
    fn a_volume_is_a_place_of_its_own() {
        let storage = Storage { name: "nas".to_owned(), value: json!({"type": "filesystem"}) };
        let on = |destination: &str| {
            let status = json!({"state": "Succeeded", "destination": destination});
            place(&BackupObject::read(&json!({"metadata": {}, "spec": {}, "status": status})), &storage).outcome
        };
        assert_eq!((on("pvc/xb-1"), on("s3://a/b")), (Outcome::Passed, Outcome::CannotTell));
    }
}
