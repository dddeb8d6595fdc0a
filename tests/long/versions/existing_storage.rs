//! Tests a failover to a storage that the cluster already has.
//!
//! That storage may lack fields that leeward would write, such as the endpoint, the Secret or
//! `verifyTLS`. The new storages must be exact copies of it, except for the bucket path.

use serde_json::json;

use crate::run_without_suggestion_check;
use crate::support::repo::TestRepo;
use crate::versions::built_root::BuiltRoot;
use crate::versions::matrix::{assert_refused, finding_ids};
use crate::versions::repository::{ArchiveKind, RepoSpec};
use crate::versions::samples::{ClusterCrd, VERSIONS};
use crate::versions::validator::validate;

const PROTECT: [&str; 7] = [
    "propose",
    "--format",
    "json",
    "--storage",
    "minio-a",
    "--to",
    "archive",
];
const RESUME: [&str; 7] = [
    "propose",
    "--format",
    "json",
    "--stage",
    "resume",
    "--confirmed-backup",
    "backup-1",
];

/// Returns the JSON report of `propose`, and the build after the merge. The scenarios of the matrix
/// check the commands that it suggests.
fn propose_and_merge(repo: &TestRepo, args: &[&str], stage: &str) -> (String, BuiltRoot) {
    let run = run_without_suggestion_check(&mut repo.leeward_command(args));
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{}", run.stdout);
    repo.git(&[
        "merge",
        "-q",
        "--no-ff",
        "-m",
        stage,
        &format!("leeward/minio-a-1122/{stage}"),
    ]);

    (run.stdout, BuiltRoot::from_main(repo))
}

#[test]
#[ignore = "group versions"]
fn new_storages_copy_the_existing_one_except_for_the_path() {
    for sample in VERSIONS {
        let crd = ClusterCrd::embedded(sample);
        let repo = RepoSpec {
            archive: ArchiveKind::Amazon,
            ..RepoSpec::new(sample)
        }
        .create();

        for (args, stage) in [(PROTECT, "protect"), (RESUME, "resume")] {
            let (_, built) = propose_and_merge(&repo, &args, stage);
            let storages = built.storages();
            for part in ["daily", "weekly", "binlogs"] {
                let mut expected = storages["archive"].clone();
                expected["s3"]["bucket"] = json!(format!("pxc-archive/cluster1/{part}"));
                assert_eq!(
                    *storages[format!("archive-{part}").as_str()],
                    expected,
                    "{sample}"
                );
            }

            // Binlog collection is off until `resume`.
            assert_eq!(
                built.binlog_storage(),
                (stage == "resume").then_some("archive-binlogs")
            );
            assert_eq!(
                validate(crd.schema("v1"), built.cluster()),
                Vec::<String>::new(),
                "{sample}"
            );
        }
    }
}

/// With an IAM role, the storage has no Secret, but the binlog collector needs one.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn moves_backups_but_not_binlogs_to_a_storage_that_takes_keys_from_a_role() {
    let repo = RepoSpec {
        archive: ArchiveKind::Role,
        ..RepoSpec::new("1.20.0")
    }
    .create();

    let (report, built) = propose_and_merge(&repo, &PROTECT, "protect");

    assert_eq!(
        finding_ids(&serde_json::from_str(&report).unwrap(), "warn"),
        ["retention-frozen", "pitr-without-secret"]
    );
    assert_eq!(built.binlog_storage(), None);
    assert_eq!(built.schedules()[0]["storageName"], "archive-daily");
    assert_refused(&repo.leeward(&RESUME), "pitr-without-secret", "role");
}
