//! Every commit that leeward calls a failover moves the backups of the cluster that is really
//! deployed, and can be failed back.
//!
//! Each generated repository knows its deployer, and has files that only look like a cluster. The
//! real kustomize and Helm deploy it.

mod decoy;
mod deployer;

use serde_json::Value;

use crate::properties::expected_build::writes_to_failed_endpoint;
use crate::properties::for_each_seed;
use crate::support::exit_code::{REFUSED, SUCCESS, USAGE};
use crate::support::random::Random;
use crate::support::repo::{TestRepo, env_number};
use decoy::DECOYS;
use deployer::DEPLOYERS;

const NEW_ENDPOINT: &str = "https://minio.b.example:9000";
/// The number of hints that a user follows before giving up.
const MAX_HINTS: usize = 3;

/// Proposes a failover, and adds the flags of each hint. Returns the report if leeward commits.
fn propose_following_hints(repo: &TestRepo) -> Option<Value> {
    let mut line = "propose --incident out --storage minio-a --format json".to_owned();

    for _ in 0..=MAX_HINTS {
        let run = repo.leeward(&line.split(' ').collect::<Vec<_>>());
        if run.code == SUCCESS {
            return Some(run.json());
        }

        println!("{}", run.stderr);
        assert!([USAGE, REFUSED].contains(&run.code), "{run:#?}");
        assert_eq!(repo.git(&["branch", "--list", "leeward/*"]), "");
        let (_, hint) = run
            .error_text()
            .split_once("hint: ")
            .expect("a refusal has a hint");
        if !hint.starts_with("--") {
            return None;
        }
        line = format!("{line} {}", hint.trim());
    }
    panic!("the hints do not end: {line}");
}

fn assert_uses_new_storage(original: &Value, deployed: &Value) {
    let (before, after) = (&original["spec"]["backup"], &deployed["spec"]["backup"]);
    assert!(
        !writes_to_failed_endpoint(deployed),
        "backups have not moved: {}",
        after["schedule"]
    );

    let endpoint = |backup: &Value, index: usize| {
        let storage = backup["schedule"][index]["storageName"].as_str().unwrap();
        backup["storages"][storage]["s3"]["endpointUrl"].clone()
    };
    let failed_endpoint = &before["storages"]["minio-a"]["s3"]["endpointUrl"];
    for index in 0..before["schedule"].as_array().unwrap().len() {
        if endpoint(before, index) == *failed_endpoint {
            assert_eq!(endpoint(after, index), NEW_ENDPOINT);
        } else {
            assert_eq!(after["schedule"][index], before["schedule"][index]);
        }
    }
}

/// Fails back each cluster of the merged failover. A confirmed backup proves only one cluster.
fn fail_back(repo: &TestRepo) {
    let clusters = repo.git(&[
        "log",
        "-1",
        "--format=%(trailers:key=Leeward-Clusters,valueonly)",
    ]);
    for cluster in clusters.split_whitespace() {
        let stage = ["propose", "--incident=out", "--stage=failback"];
        let proof = ["--cluster", cluster, "--confirmed-backup=full-1"];
        repo.leeward(&[stage, proof].concat()).success();
        repo.fast_forward("leeward/out/failback");
        repo.git(&["branch", "-q", "-d", "leeward/out/failback"]);
    }
}

/// Returns whether leeward committed a failover.
fn run_case(seed: u64) -> bool {
    let mut random = Random::new(seed);
    let repo = TestRepo::empty();
    let target =
        format!("{{type: s3, endpoint: '{NEW_ENDPOINT}', bucket: dr, credentialsSecret: keys}}");
    repo.write(
        "leeward.yaml",
        &format!("version: 1\ntargets:\n  minio-b: {target}\n"),
    );

    // The two lengths are coprime, so consecutive seeds cover every pair.
    let index = usize::try_from(seed).unwrap();
    let deployer = DEPLOYERS[index % DEPLOYERS.len()];
    let mut decoys = DECOYS.to_vec();
    decoys.retain(|decoy| *decoy == DECOYS[index % DECOYS.len()] || random.one_in(4));
    println!("{deployer:?} with {decoys:?}");

    deployer.write(&repo, &mut random);
    for decoy in decoys {
        decoy.write(&repo, &mut random, deployer.source);
    }
    repo.commit("Add the database");
    let original = deployer.deploy(&repo);
    assert!(writes_to_failed_endpoint(&original));

    let Some(report) = propose_following_hints(&repo) else {
        return false;
    };
    assert_eq!(report["action"], "failover");
    repo.fast_forward("leeward/out/protect");
    assert_uses_new_storage(&original, &deployer.deploy(&repo));

    fail_back(&repo);
    let returned = deployer.deploy(&repo);
    for part in ["schedule", "pitr"] {
        assert_eq!(
            returned["spec"]["backup"][part],
            original["spec"]["backup"][part]
        );
    }
    true
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_failover_moves_the_deployed_cluster_and_fails_back() {
    let deployer_count = DEPLOYERS.len() as u64;
    let case_count = env_number("LEEWARD_LAWS_CASES").unwrap_or(deployer_count);

    let mut commits = 0;
    let runs = for_each_seed(0..case_count, |seed| commits += u64::from(run_case(seed)));

    // A program that always refuses would have the property too.
    println!("{commits} of {runs} cases committed");
    assert!(runs < deployer_count || 3 * commits >= 2 * runs);
}
