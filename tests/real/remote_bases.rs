//! Builds clusters from remote bases on Gitea, and lets Flux apply their failover.

use serde_json::json;

use crate::support::two_sites::{CLUSTER, CONFIG};
use crate::testbed::gitea::FileTree;
use crate::testbed::process::run_checked;
use crate::testbed::{Testbed, program, pxc_objects};

const FOLDERS: [&str; 3] = ["tag", "commit", "branch"];

pub(crate) fn build_as_in_kustomize_and_fail_over_through_flux(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    pxc_objects::install_crds(kubernetes);

    // Each revision keeps another number of backups.
    let bases = testbed.gitea().create_repository("remote-bases").unwrap();
    let push = |keep: usize| {
        let files = FileTree::from([
            (
                "db/cluster.yaml".into(),
                CLUSTER.replace("keep: 3", &format!("keep: {keep}")),
            ),
            (
                "db/kustomization.yaml".into(),
                "resources: [cluster.yaml]\n".into(),
            ),
        ]);
        bases.push(&files, "Set the retention").unwrap()
    };
    push(1);
    bases.git(&["tag", "-m", "v1", "v1"]).unwrap();
    bases.git(&["push", "-q", "origin", "v1"]).unwrap();
    let commit = push(2);
    push(3);

    let url = bases.url();
    let entries = [
        format!("{url}//db?ref=v1"),
        format!("{url}/db?ref={commit}"),
        format!("{}/db?ref=main", url.trim_end_matches(".git")),
    ];
    let mut files = FileTree::from([("leeward.yaml".into(), CONFIG.into())]);
    for (folder, entry) in FOLDERS.iter().zip(entries) {
        kubernetes
            .create_namespace(&format!("remote-{folder}"))
            .unwrap();
        let text = format!("namespace: remote-{folder}\nresources:\n  - {entry}\n");
        files.insert(format!("{folder}/kustomization.yaml"), text);
    }
    let repository = testbed.gitea().create_repository("remote-users").unwrap();
    repository.push(&files, "Add three databases").unwrap();
    testbed
        .flux()
        .deploy_folders(&repository, &FOLDERS, &json!({}))
        .unwrap();

    let leeward = |line: &str| {
        let mut command = testbed.leeward(repository.folder());
        for role in ["AUTHOR", "COMMITTER"] {
            command.env(format!("GIT_{role}_NAME"), "bot");
            command.env(format!("GIT_{role}_EMAIL"), "bot@example.test");
        }
        run_checked(command.args(line.split(' ')))
    };
    let assert_builds_match = || {
        let kustomize = program::path("kustomize").unwrap();
        for folder in FOLDERS {
            let mut command = testbed.command(kustomize.to_str().unwrap());
            let expected = run_checked(command.arg("build").arg(repository.folder().join(folder)));
            assert_eq!(leeward(&format!("build {folder}")), expected, "{folder}");
        }
    };
    assert_builds_match();

    leeward("propose --all --storage old --to new --incident remote --push");
    repository
        .merge("leeward/remote/protect", "Fail over")
        .unwrap();
    repository.git(&["pull", "-q", "origin", "main"]).unwrap();
    assert_builds_match();

    let head = repository.git(&["rev-parse", "HEAD"]).unwrap();
    let results = testbed.flux().reconcile(&repository, &head).unwrap();
    for (folder, keep) in FOLDERS.iter().zip(1..) {
        assert_eq!(results[*folder], Ok(()));
        let cluster = kubernetes
            .get(&["pxc", "db", "-n", &format!("remote-{folder}")])
            .unwrap();
        let schedule = &cluster["spec"]["backup"]["schedule"][0];
        assert!(
            schedule["storageName"] == "new" && schedule["retention"]["count"] == keep,
            "{schedule}"
        );
    }
}
