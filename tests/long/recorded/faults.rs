//! Records each command with a broken root, an unreachable site, and a refused storage key.

use super::transcript::Format::{Json, Text};
use super::world::RecordedWorld;
use crate::support::advance::world::World;
use crate::support::s3::{KEY_FILE, is_signed, minio_header_error};

const REFUSED_KEY_LOG: &str = "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 \
    operation: The Access Key Id you provided does not exist in our records.\n";

fn replace_and_push(world: &World, path: &str, from: &str, to: &str) {
    world.person.replace(path, from, to);
    world.person.commit("Edit a file");
    world.push();
}

fn break_root(world: &mut World) {
    replace_and_push(
        world,
        "eu/kustomization.yaml",
        "  - ../base",
        "  - ../base\n  - missing.yaml",
    );
}

fn refuse_key(world: &mut World) {
    world.old.server.intercept(|request| {
        is_signed(request).then(|| minio_header_error(403, "InvalidAccessKeyId"))
    });
    world.pass_minutes(1);
    for site in &world.sites {
        site.schedule_backup(world.now);
        site.run_backups(world.now, |_| Some(REFUSED_KEY_LOG.to_owned()));
    }
    world.pass_minutes(5);
}

fn run_outage_commands(sites: &mut RecordedWorld) {
    sites.run("check");
    sites.run("diagnose");
    sites.run("diagnose --context eu");
    sites.run("backups");
    sites.run("status");
    sites.run("plan --all --storage old --to new");
    sites.run("plan --cluster us:shop/db --storage old --to new");
    sites.run("advance --dry-run");
}

fn run_incident_commands(sites: &mut RecordedWorld) {
    sites.run("status");
    sites.run("status --context eu");
    sites.run("preview --base HEAD~1 --head HEAD --context eu");
    sites.run("verify --wait-timeout 0");
    sites.run("plan --stage resume");
    sites.run("advance");
}

fn merge_failover(world: &mut World) {
    world.advance();
    world.merge_and_apply();
}

#[test]
#[ignore = "group variants"]
fn broken_root() {
    let mut sites = RecordedWorld::start();
    sites.transcript.repo.write("../key.env", KEY_FILE);
    sites.event("the storage is down", World::start_outage);
    sites.event("the root `eu` is broken", break_root);
    run_outage_commands(&mut sites);
    sites.run_as(Text, "build eu");
    sites.run("init");
    sites.run("key --storage old --credentials ../key.env");

    sites.event("the root is repaired", |world| {
        replace_and_push(world, "eu/kustomization.yaml", "\n  - missing.yaml", "");
    });
    sites.event("a failover is applied", merge_failover);
    sites.event("the root is broken again", break_root);
    run_incident_commands(&mut sites);

    sites.transcript.assert_recorded("broken_root");
}

#[test]
#[ignore = "group variants"]
fn unreachable_site() {
    let mut sites = RecordedWorld::start();
    sites.event("the storage is down", World::start_outage);
    sites.event("`eu` is down", |world| world.sites[0].api.set_down(true));
    run_outage_commands(&mut sites);

    sites.event("`eu` is back", |world| world.sites[0].api.set_down(false));
    sites.event("a failover is applied", merge_failover);
    sites.event("`eu` is down", |world| world.sites[0].api.set_down(true));
    run_incident_commands(&mut sites);

    sites.transcript.assert_recorded("unreachable_site");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn refused_key() {
    let mut sites = RecordedWorld::start();
    sites.transcript.repo.write("../key.env", KEY_FILE);
    sites.event("the storage refuses the key", refuse_key);
    sites.run("diagnose --read-secrets");
    sites.run("check --read-secrets");
    sites.run("advance");
    sites.run("key --storage old --credentials ../key.env");
    sites.run("propose --all --storage old --action rotate --credentials-secret keys --pr");
    sites.run("advance");
    sites.run_as(Json, "withdraw old-1122");

    sites.transcript.assert_recorded("refused_key");
}
