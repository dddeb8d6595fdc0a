//! The new location can have a variable whose value only the live cluster shows.

use serde_json::json;

use crate::support::merged_incident::{applied_cluster, flux_kustomization};
use crate::support::s3::url_contains;
use crate::support::stored_backup::{BackupFiles, binlog};
use crate::support::verify::helpers::find_check;
use crate::support::verify::stored_incident::StoredIncident;

/// Puts a variable in place of the folder `cluster1`, and applies the result with `value`.
fn apply_with_variable(incident: &StoredIncident, value: &str) {
    let repo = &incident.fixture.repo;
    let patch = "clusters/prod-a/pxc/recovery/minio-a-1122/backup-patch.yaml";
    repo.write(
        patch,
        &repo.read(patch).replace("/pxc/cluster1/", "/pxc/${SITE}/"),
    );
    repo.append(
        "flux/pxc-a.yaml",
        "  postBuild: {substituteFrom: [{kind: Secret, name: site}]}\n",
    );
    let revision = repo.commit("Use a variable");

    incident.fixture.apply(&revision);
    let mut owner = flux_kustomization(&revision);
    owner["spec"]["postBuild"] = json!({"substituteFrom": [{"kind": "Secret", "name": "site"}]});
    incident.fixture.api.put(owner);
    let live = applied_cluster(repo, &revision)
        .to_string()
        .replace("${SITE}", value);
    incident
        .fixture
        .api
        .put(serde_json::from_str(&live).unwrap());
}

#[test]
fn backups_and_binlogs_are_read_in_the_folder_of_the_site() {
    let incident = StoredIncident::resumed();
    apply_with_variable(&incident, "cluster1");
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    incident.add_binlog("10:19", "90-120");

    let run = incident.verify(&[]);

    for name in ["collector", "place", "objects", "binlogs"] {
        assert_eq!(find_check(&run, name).outcome, "passed", "{run:?}");
    }
}

#[test]
fn a_backup_in_the_folder_of_another_site_does_not_pass() {
    let incident = StoredIncident::protected();
    apply_with_variable(&incident, "us");
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));

    assert_eq!(incident.check("place", &[]).outcome, "failed");
}

#[test]
fn resume_inspects_the_backup_in_the_folder_of_the_site() {
    let incident = StoredIncident::protected();
    apply_with_variable(&incident, "cluster1");
    incident.add_backup("nightly", "10:20", &BackupFiles::new(100));
    let repo = &incident.fixture.repo;
    repo.write("../kubeconfig", &incident.fixture.api.kubeconfig());

    let arguments = [
        "plan",
        "--stage",
        "resume",
        "--kubeconfig",
        "../kubeconfig",
        "--read-secrets",
    ];
    repo.leeward_with_env(&arguments, &[("LEEWARD_NOW", "2026-11-22T11:00:00Z")])
        .success();

    for folder in ["/cluster1/daily/", "/cluster1/binlogs/"] {
        assert!(
            incident.new.s3.count_requests(url_contains(folder)) > 0,
            "{folder}"
        );
    }
}

#[test]
fn a_restore_replays_the_old_binlogs_in_the_folder_of_the_site() {
    let incident = StoredIncident::protected();
    let repo = &incident.fixture.repo;
    repo.replace(
        "base/pxc/cluster.yaml",
        "pxc-a/cluster1-binlogs",
        "pxc-a/${SITE}-binlogs",
    );
    apply_with_variable(&incident, "cluster1");
    incident.add_old_backup("before", "03:00", &BackupFiles::new(10));
    incident.old.put(
        "pxc-a",
        binlog("cluster1-binlogs", "2026-11-22T09:00:00Z", "5-50"),
    );

    let run = incident.verify(&["--restore-manifest", "../restores.yaml"]);

    let restore: serde_json::Value = serde_yaml::from_str(&repo.read("../restores.yaml")).unwrap();
    assert_eq!(
        restore["spec"]["pitr"]["backupSource"]["storageName"], "minio-a-binlogs",
        "{run:?}"
    );
}
