//! `propose` says whether its destination works, and `advance` holds a pull request whose destination
//! does not.

use serde_json::Value;

use crate::support::advance::world::{LOST_BUCKET, World};
use crate::support::http::Response;
use crate::support::s3::minio_header_error;

fn start() -> World {
    let world = World::healthy_with(|repo| {
        repo.replace("leeward.yaml", "bucket: dr", "bucket: pxc-dr");
        repo.append("leeward.yaml", "readSecrets: true\n");
    });
    world.add_default_class("disk");
    world
}

/// Opens a pull request for `eu`, and returns the ids of its findings about the destination.
fn propose(world: &mut World, flags: &str) -> Vec<Value> {
    let line = format!("leeward propose --pr --format json --cluster eu:db --storage old {flags}");
    let report = world.follow(&line).success().json();
    let findings = report["clusters"][0]["findings"].as_array().unwrap().iter();
    findings
        .map(|finding| finding["id"].clone())
        .filter(|id| id.as_str().unwrap().starts_with("target-"))
        .collect()
}

fn inline_target(url: &str, bucket: &str) -> String {
    format!("--to typed --endpoint {url} --bucket {bucket} --credentials-secret keys")
}

#[track_caller]
fn assert_warns_and_holds(world: &mut World, flags: &str) {
    assert_eq!(propose(world, flags), ["target-unusable"]);
    assert!(world.only_open_pull().body.contains("would fail"));

    world
        .advance()
        .assert_reasons(["storage-failed-again", "no-failure"]);
    assert_eq!(world.hosted.forge.state().comments.len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_rotation_to_an_unknown_key_is_held_until_the_secret_is_corrected() {
    let mut world = start();
    world.old.server.intercept(|request| {
        let is_unknown = request
            .header("authorization")?
            .contains("Credential=typo/");
        is_unknown.then(|| minio_header_error(403, "InvalidAccessKeyId"))
    });
    let mut secret = world.sites[0].api.objects("secrets").remove(0);
    secret["metadata"]["name"] = "new-keys".into();
    let mut mistyped = secret.clone();
    mistyped["data"]["AWS_ACCESS_KEY_ID"] = "dHlwbw==".into();
    world.sites[0].api.put(mistyped);

    assert_warns_and_holds(&mut world, "--action rotate --credentials-secret new-keys");

    world.sites[0].api.put(secret);
    world.advance().assert_reasons(["approval", "no-failure"]);
    assert!(world.hosted.forge.state().comments.is_empty());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_move_to_a_dead_target_is_held() {
    let mut world = start();
    world.new.set_down(true);
    assert_warns_and_holds(&mut world, "--action move --to new");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missing_bucket_is_held() {
    let mut world = start();
    let flags = inline_target(&world.new.url(), LOST_BUCKET);
    assert_warns_and_holds(&mut world, &flags);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_missing_storage_class_is_held() {
    assert_warns_and_holds(
        &mut start(),
        "--action buffer --size 100Gi --storage-class nope",
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_server_that_only_the_branch_names_gets_no_request_from_advance() {
    let mut world = start();
    let flags = inline_target(&world.spare.url(), "pxc-dr");
    assert_eq!(propose(&mut world, &flags), ["target-checked"]);
    world.spare.server.clear_requests();

    world.advance().assert_reasons(["approval", "no-failure"]);

    assert!(world.spare.server.requests().is_empty());
    assert!(world.only_open_pull().body.contains("`typed` accepts"));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_hangs_does_not_block_the_proposal() {
    let mut world = start();
    world.new.server.intercept(|_| Some(Response::Stall));

    assert_eq!(
        propose(&mut world, "--to new --timeout 5"),
        ["target-unusable"]
    );
    assert_eq!(world.open_pulls().len(), 1);
}
