//! A whole incident on two sites, once by hand and once through `advance`.

use super::transcript::Format::{Json, Text};
use super::world::RecordedWorld;
use crate::support::advance::world::World;

fn merge_without_applying(world: &mut World) {
    world.merge(&world.only_open_pull());
}

fn delete_backups_on_target(world: &mut World) {
    for site in &world.sites {
        for backup in site.backups() {
            if backup["spec"]["storageName"] == "new" {
                site.delete_backup(backup["metadata"]["name"].as_str().unwrap());
            }
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn incident_by_hand() {
    let mut sites = RecordedWorld::start();
    sites.run("check");
    sites.run("diagnose");

    sites.event("the storage is down", World::start_outage);
    sites.run_as(Json, "diagnose");
    sites.run_as(Text, "diagnose --cluster us:shop/db --context us");
    sites.run("plan --cluster shop/db --storage old --to new");
    sites.run("plan --cluster eu:shop/db --storage old --to new --context eu --direct");
    sites.run("plan --cluster us:shop/db --storage old --to new --context us --manual");
    sites.run_as(Json, "propose --all --storage old --to new --pr");
    sites.run("status --show-pr");
    sites.run_as(
        Json,
        "preview --head leeward/old-1122/protect --context eu --comment",
    );
    sites.run("preview --head leeward/old-1122/protect --context us");

    sites.event("the failover is merged", merge_without_applying);
    sites.run("verify --wait-timeout 0");

    sites.event("it is applied", |world| world.apply());
    sites.run("plan --stage resume");
    sites.run_as(Json, "verify --test-backup --wait-timeout 0");

    sites.event("the test backups have ended", World::run_backups);
    sites.run_as(Text, "verify --wait-timeout 0 --comment");
    sites.run("verify --cluster us:shop/db --secrets none --wait-timeout 0");
    sites.run_as(Json, "status --context eu");
    sites.run("propose --stage resume --pr");

    sites.event("stage resume is applied", World::merge_and_apply);
    sites.run_as(Text, "status --context us");
    sites.run_as(Json, "backups");
    sites.run("plan --stage failback");

    sites.event("the storage is back", |world| world.old.set_down(false));
    sites.run("verify --test-storage old --test-backup --wait-timeout 0");
    sites.event("the test backups have ended", World::run_backups);
    sites.run("propose --stage failback --pr");

    sites.event("the failback is applied", World::merge_and_apply);
    sites.event("the schedules have run", World::run_schedules);
    sites.run("plan --stage cleanup");
    sites.event("the target has no Backups", delete_backups_on_target);
    sites.run("propose --stage cleanup --pr");

    sites.event("the cleanup is applied", World::merge_and_apply);
    sites.run("status");

    sites.transcript.assert_recorded("incident_by_hand");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn incident_through_advance() {
    let mut sites = RecordedWorld::start();
    sites.run("advance");
    sites.event("the storage is down", World::start_outage);
    sites.run("advance --dry-run");
    sites.run_as(Json, "advance");

    sites.event("nobody has merged", |world| world.pass_minutes(5));
    sites.run("advance");
    sites.event("the failover is merged", merge_without_applying);
    sites.run("advance");
    sites.event("it is applied", |world| world.apply());
    sites.run_as(Text, "advance");

    let mut advance_after = |description: &str, change: fn(&mut World)| {
        sites.event(description, change);
        sites.run("advance");
    };
    advance_after("one test backup has ended", |world| {
        world.run_backups_of(&["eu"]);
    });
    advance_after("both have ended", World::run_backups);
    advance_after("stage resume is applied", World::merge_and_apply);
    advance_after("the storage is back", |world| world.old.set_down(false));
    advance_after("the test backups have ended", World::run_backups);
    advance_after("an hour has passed", World::probe_for_an_hour);
    advance_after("the failback is applied", World::merge_and_apply);
    advance_after("the schedules have run", World::run_schedules);
    advance_after("the target has no Backups", delete_backups_on_target);
    advance_after("the cleanup is applied", World::merge_and_apply);

    sites.transcript.assert_recorded("incident_through_advance");
}
