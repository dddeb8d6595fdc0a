//! Matching live objects to the clusters `eu:shop/db` and `us:shop/db`.

use serde_json::{Value, json};

use super::*;
use crate::model::path::RepoPath;

fn id(root: &str) -> ClusterId {
    ClusterId {
        root: RepoPath::parse(root).unwrap(),
        namespace: Some("shop".into()),
        name: "db".into(),
    }
}

fn manifest(buckets: &[&str]) -> Value {
    let storages: Value = buckets
        .iter()
        .map(|name| (*name, json!({"type": "s3", "s3": {"bucket": name}})))
        .collect();
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop"}, "spec": {"backup": {"storages": storages}},
    })
}

/// Builds a fleet from the `clusters` section of `leeward.yaml`, and from pairs of a folder and
/// the buckets that its cluster uses.
fn fleet(clusters_config: &str, roots: &[(&str, &[&str])]) -> Fleet {
    let mut fleet =
        Fleet::new(Config::parse(&format!("version: 1\nclusters: {clusters_config}\n")).unwrap());
    for (path, buckets) in roots {
        let root = Root {
            path: RepoPath::parse(path).unwrap(),
            ..Root::default()
        };
        let cluster = Cluster::from_object(&root.path, &Object::new(manifest(buckets)), None)
            .unwrap()
            .unwrap();
        fleet.add_root(&root, &[cluster]);
    }

    fleet
}

/// Checks whether the object in context `here` is `eu:shop/db`.
fn check_eu(fleet: &Fleet, live_buckets: &[&str]) -> Result<(), IdentityMismatch> {
    let cluster = ClusterState::from_value(&manifest(live_buckets));
    let facts = ServerFacts {
        context: Some("here"),
        cluster: &cluster,
        controllers: &BTreeMap::new(),
    };
    fleet.check_identity(&id("eu"), facts)
}

#[test]
fn a_distinctive_location_identifies_a_cluster() {
    let fleet = fleet("{}", &[("eu", &["old", "eu"]), ("us", &["old", "us"])]);

    assert_eq!(check_eu(&fleet, &["old", "eu"]), Ok(()));
    assert_eq!(
        check_eu(&fleet, &["old", "us"]),
        Err(IdentityMismatch::OtherCluster(id("us")))
    );
    assert_eq!(
        check_eu(&fleet, &["old"]),
        Err(IdentityMismatch::Ambiguous(id("us")))
    );
    assert_eq!(
        check_eu(&fleet, &["eu", "us"]),
        Err(IdentityMismatch::Ambiguous(id("us")))
    );
}

#[test]
fn contexts_tell_identical_clusters_apart() {
    let cases = [
        ("{'eu:db': {context: here}}", Ok(())),
        ("{'us:db': {context: there}}", Ok(())),
        (
            "{'eu:db': {context: there}}",
            Err(IdentityMismatch::OtherContext("there".into())),
        ),
        (
            "{'us:db': {context: here}}",
            Err(IdentityMismatch::OtherCluster(id("us"))),
        ),
        (
            "{db: {context: here}}",
            Err(IdentityMismatch::Ambiguous(id("us"))),
        ),
        (
            "{db: {context: there}, 'eu:db': {binlogsEmpty: true}}",
            Err(IdentityMismatch::OtherContext("there".into())),
        ),
    ];

    for (config, expected) in cases {
        let fleet = fleet(config, &[("eu", &["old"]), ("us", &["old"])]);
        assert_eq!(check_eu(&fleet, &["old"]), expected, "{config}");
    }
}

#[test]
fn swapped_contexts_are_detected() {
    let fleet = fleet(
        "{'eu:db': {context: here}, 'us:db': {context: there}}",
        &[("eu", &["eu"]), ("us", &["us"])],
    );

    assert_eq!(
        check_eu(&fleet, &["us"]),
        Err(IdentityMismatch::OtherCluster(id("us")))
    );
}

#[test]
fn a_cluster_that_may_come_from_an_unbuildable_root_does_not_count() {
    let mut fleet = fleet("{}", &[("eu", &["old", "eu"])]);
    assert_eq!(check_eu(&fleet, &["old"]), Ok(()));

    fleet.mark_incomplete();
    assert_eq!(
        check_eu(&fleet, &["old"]),
        Err(IdentityMismatch::OtherStorages)
    );
    assert_eq!(check_eu(&fleet, &["old", "eu"]), Ok(()));
}

#[test]
fn a_location_that_a_variable_can_produce_identifies_no_cluster() {
    let other_cluster = Err(IdentityMismatch::OtherCluster(id("us")));
    for (bucket, expected) in [("${BUCKET}", Ok(())), ("eu-${BUCKET}", other_cluster)] {
        let mut fleet = fleet("{'eu:db': {context: here}}", &[("us", &["old"])]);
        let root = Root {
            path: id("eu").root,
            ..Root::default()
        };
        let mut manifest = manifest(&["old"]);
        manifest["spec"]["backup"]["storages"]["old"]["s3"]["bucket"] = bucket.into();
        let cluster = Cluster::from_object(&root.path, &Object::new(manifest), None).unwrap();
        fleet.add_root(&root, cluster.as_slice());

        assert_eq!(check_eu(&fleet, &["old"]), expected, "{bucket}");
    }
}
