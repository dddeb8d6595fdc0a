//! The location check (`place` in reports): does a successful backup report the location that
//! Git declares?
//!
//! The operator records the storage settings when the backup ends, so they may differ from those
//! that the Job used (docs/internals/operator.md 5, "wrong-endpoint recording"). The `objects`
//! check therefore looks into the bucket too.

use super::verdict::{Check, CheckName};
use crate::model::backup::Storage;
use crate::model::backup_destination::BackupDestination;
use crate::model::location_template::matches_template;
use crate::model::observed::BackupObject;
use crate::redact::{REDACTED, Resolved};

pub fn check_location(backup: &BackupObject, storage: &Storage) -> Check {
    match storage.kind() {
        "s3" => {}
        _ if storage.is_own_volume(&backup.destination) => {
            return Check::passed(
                CheckName::Location,
                format!("it is on its own volume, `{}`", backup.destination),
            );
        }
        kind => {
            let message = format!(
                "leeward cannot check the location of a backup of type `{kind}`: `{}`",
                backup.resolved_destination()
            );
            return Check::cannot_tell(CheckName::Location, message);
        }
    }

    match location_mismatch(&backup.destination, backup.endpoint(), storage) {
        Some(reason) => Check::failed(CheckName::Location, format!("it {reason}")),
        None => Check::passed(
            CheckName::Location,
            format!(
                "it is on {}, below {}",
                storage.resolved_endpoint(),
                storage.resolved(destination_prefix(storage))
            ),
        ),
    }
}

/// Describes how a backup's destination or endpoint differs from an S3 storage, as a phrase that
/// follows the backup's name.
pub(crate) fn location_mismatch(
    destination: &str,
    endpoint: Option<String>,
    storage: &Storage,
) -> Option<String> {
    let parsed = BackupDestination::parse(destination);
    let destination = storage.resolved(destination);
    let Some(parsed) = parsed else {
        return Some(format!(
            "gives `{destination}` as its location, which is not in a bucket"
        ));
    };

    let prefix = destination_prefix(storage);
    let normalized = format!("s3://{}/{}", parsed.bucket, parsed.path);

    // A subfolder does not count, because it can be the location of another storage.
    let is_directly_in_prefix = normalized
        .rfind('/')
        .is_some_and(|slash| matches_template(&prefix, &normalized[..=slash]));
    if !is_directly_in_prefix {
        return Some(format!(
            "gives `{destination}` as its location, which is not below `{}` of `{}`",
            storage.resolved(&prefix),
            storage.name
        ));
    }

    // A backup that reports no endpoint is accepted.
    let other_endpoint = endpoint.filter(|endpoint| *endpoint != storage.endpoint())?;
    Some(format!(
        "gives `{}` as its location, not `{}`",
        Resolved::new(other_endpoint),
        storage.resolved_endpoint()
    ))
}

/// Like [`location_mismatch`], for the destination in a saved verdict. There, a value from a Secret
/// is replaced by its variable in Git. A destination that contains `***` is rejected, because it
/// could be anywhere.
pub(super) fn saved_location_mismatch(destination: &str, storage: &Storage) -> Option<String> {
    if destination.contains(REDACTED) {
        return Some(format!(
            "is at `{destination}`, a location that only the live Backup shows"
        ));
    }

    let shown_prefix = storage.resolved(destination_prefix(storage)).to_string();
    match destination.strip_prefix(&shown_prefix) {
        Some(name) if !name.is_empty() && !name.contains('/') => None,
        _ => location_mismatch(destination, None, storage),
    }
}

fn destination_prefix(storage: &Storage) -> String {
    let (bucket, prefix) = storage.bucket_and_prefix();
    if prefix.is_empty() {
        format!("s3://{bucket}/")
    } else {
        format!("s3://{bucket}/{prefix}/")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::verify::Outcome;

    /// The backup reports `destination` and `endpoint`. The storage in Git has `bucket` and
    /// `prefix`.
    fn run_check(
        destination: &str,
        endpoint: &str,
        bucket: &str,
        prefix: &str,
    ) -> (Outcome, String) {
        let s3 = json!({"bucket": bucket, "prefix": prefix, "endpointUrl": "https://minio.b.example:9000"});
        let storage = Storage {
            name: "minio-b".to_owned(),
            value: json!({"type": "s3", "s3": s3}),
        };
        let status = json!({"state": "Succeeded", "destination": destination, "s3": {"endpointUrl": endpoint}});
        let check = check_location(
            &BackupObject::from_value(
                &json!({"metadata": {"name": "b1"}, "spec": {}, "status": status}),
            ),
            &storage,
        );

        (check.outcome, check.message)
    }

    #[test]
    fn requires_the_endpoint_and_the_exact_prefix_of_the_storage() {
        let endpoint = "https://minio.b.example:9000";
        let other_endpoint = "https://minio.a.example:9000";
        let passed = "it is on minio.b.example:9000, below s3://dr/prod/c1/".to_owned();
        for (bucket, prefix) in [("dr/prod/c1", ""), ("dr", "prod/c1"), ("dr/prod", "/c1/")] {
            assert_eq!(
                run_check("s3://dr/prod/c1/c1-x-full", endpoint, bucket, prefix),
                (Outcome::Passed, passed.clone()),
                "{bucket}"
            );
        }

        for destination in [
            "s3://old/c1-x-full",
            "s3://dr/c1-x-full",
            "s3://dr/prod/c1/daily/c1-x-full",
            "s3://dr/prod/c10/x",
        ] {
            let message = format!(
                "it gives `{destination}` as its location, which is not below `s3://dr/prod/c1/` of `minio-b`"
            );
            assert_eq!(
                run_check(destination, endpoint, "dr/prod/c1", ""),
                (Outcome::Failed, message)
            );
        }

        let message = "it gives `minio.a.example:9000` as its location, not `minio.b.example:9000`"
            .to_owned();
        assert_eq!(
            run_check("s3://dr/prod/c1/x", other_endpoint, "dr/prod/c1", ""),
            (Outcome::Failed, message)
        );

        let message = "it gives `` as its location, which is not in a bucket".to_owned();
        assert_eq!(
            run_check("", endpoint, "dr", ""),
            (Outcome::Failed, message)
        );

        // The backup reports no endpoint.
        let (outcome, _) = run_check("s3://dr/c1-x-full", "", "dr", "");
        assert_eq!(outcome, Outcome::Passed);
    }

    #[test]
    fn only_a_saved_verdict_may_have_the_variables_of_git() {
        let storage = Storage {
            name: "main".to_owned(),
            value: json!({"type": "s3", "s3": {"bucket": "dr/${SITE}"}}),
        };
        let accepts = |destination| saved_location_mismatch(destination, &storage).is_none();

        assert!(accepts("s3://dr/${SITE}/db-full") && accepts("s3://dr/eu/db-full"));
        for destination in [
            "s3://dr/${ZONE}/db-full",
            "s3://dr/***/db-full",
            "s3://dr/${SITE}/a/db-full",
        ] {
            assert!(!accepts(destination), "{destination}");
        }
        // Flux has not substituted the variable.
        assert!(location_mismatch("s3://dr/${SITE}/db-full", None, &storage).is_some());
    }

    #[test]
    fn a_filesystem_backup_passes_only_on_a_volume() {
        let storage = Storage {
            name: "nas".to_owned(),
            value: json!({"type": "filesystem"}),
        };
        let outcome_for = |destination: &str| {
            let status = json!({"state": "Succeeded", "destination": destination});
            check_location(
                &BackupObject::from_value(&json!({"metadata": {}, "spec": {}, "status": status})),
                &storage,
            )
            .outcome
        };

        assert_eq!(
            (outcome_for("pvc/xb-1"), outcome_for("s3://a/b")),
            (Outcome::Passed, Outcome::CannotTell)
        );
    }
}
