//! An outage of clusters that Helm installs: `eu` from a `HelmRelease`, and `us` from a values file.
//! Real Helm renders what each merge deploys.

use serde_json::{Value, json};

use crate::support::advance::world::{SECRET_VALUES, World};
use crate::support::repo::TestRepo;
use crate::support::two_sites::MANIFEST;

/// Returns a `HelmRelease` with the backup settings of the shared manifest.
pub(crate) fn helm_release(repo: &TestRepo) -> Value {
    let mut cluster: Value = serde_yaml::from_str(&repo.read(MANIFEST)).unwrap();
    let mut backup = cluster["spec"]["backup"].take();
    backup.as_object_mut().unwrap().remove("image");
    let values = json!({"fullnameOverride": "db", "backup": backup});

    json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {"chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}}, "values": values},
    })
}

pub(crate) fn install_with_helm(repo: &TestRepo) {
    let release = helm_release(repo);
    let values = &release["spec"]["values"];
    repo.write(MANIFEST, &serde_yaml::to_string(&release).unwrap());

    std::fs::remove_dir_all(repo.path().join("us")).unwrap();
    repo.write("us/values.yaml", &serde_yaml::to_string(values).unwrap());
    repo.replace("leeward.yaml", "'us:shop/db'", "'us/values:shop/db'");
    repo.append(
        "leeward.yaml",
        "helmValues: [{file: us/values.yaml, release: db, namespace: shop, chartVersion: 1.20.0}]\n",
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn an_outage_ends_with_the_original_files() {
    run_whole_outage(World::healthy_with(install_with_helm));
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn an_outage_of_storages_in_a_secret_ends_with_the_original_files() {
    run_whole_outage(World::healthy_with(|repo| {
        let mut release = helm_release(repo);
        let mut secret = json!({});
        let storages = &mut release["spec"]["values"]["backup"]["storages"];
        for (name, storage) in storages.as_object_mut().unwrap() {
            for field in ["bucket", "endpointUrl"] {
                let value = storage["s3"].as_object_mut().unwrap().remove(field);
                secret["backup"]["storages"][name]["s3"][field] = value.unwrap();
            }
        }
        release["spec"]["valuesFrom"] = json!([{"kind": "Secret", "name": "storages"}]);
        repo.write(MANIFEST, &serde_yaml::to_string(&release).unwrap());
        repo.write(&format!("../{SECRET_VALUES}"), &secret.to_string());
    }));
}

fn run_whole_outage(mut world: World) {
    let first_commit = world.person.rev_parse("main");
    let assert_storages = |world: &World, backups: &str, binlogs: &str| {
        for site in &world.sites {
            assert_eq!(site.scheduled_storage(), backups, "{}", site.name);
            assert_eq!(site.backup_spec()["pitr"]["storageName"], binlogs);
        }
    };

    world.start_outage();
    world.fail_over();
    assert_storages(&world, "new", "new-binlogs");

    world.old.set_down(false);
    world.advance();
    world.run_backups();
    world.advance();
    world.probe_for_an_hour();
    world.advance();
    world.merge_and_apply();
    assert_storages(&world, "old", "old-binlogs");

    world.advance();
    world.run_schedules();
    let report = world.advance();
    assert!(world.run_deletions(&report), "{:#}", report.0);
    world.advance();
    world.merge_and_apply();

    assert_eq!(world.advance().state(), "idle");
    assert_eq!(world.person.git(&["diff", &first_commit, "main"]), "");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn an_unreachable_site_does_not_hold_up_the_other() {
    for (down, up) in [(0, 1), (1, 0)] {
        let mut world = World::healthy_with(install_with_helm);
        world.start_outage();
        world.sites[down].api.set_down(true);

        let report = world.advance();
        world.merge_and_apply();

        assert_eq!(report.state(), "cannot-tell", "{:#}", report.0);
        assert_eq!(world.sites[up].scheduled_storage(), "new");
        assert_eq!(world.sites[down].scheduled_storage(), "old");
    }
}
