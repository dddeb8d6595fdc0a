//! Incidents of a `HelmRelease` that takes some storage settings from a Secret. Real kustomize and
//! Helm render the live cluster. Both sites have the release, and only `eu` has the incident.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::helm_chart;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{Run, kustomize_build};
use crate::support::two_sites::{
    CLUSTER, CONTEXTS, MANIFEST, TwoSites, merge_kubeconfigs, succeeded_backup,
};

const PROTECT: &str = "--incident out --storage old";
const FAILBACK: &str = "--incident out --stage failback";
const LOCATION: [&str; 2] = ["bucket", "endpointUrl"];

struct ReleaseWithSecret {
    sites: TwoSites,
    /// The values in the Secret, which is not in Git.
    secret_values: Value,
    api: FakeKubeApi,
}

impl ReleaseWithSecret {
    /// Moves `fields` of each storage to the Secret, and deploys the release.
    fn new(fields: &[&str]) -> Self {
        let mut backup = serde_yaml::from_str::<Value>(CLUSTER).unwrap()["spec"]["backup"].take();
        backup.as_object_mut().unwrap().remove("image");
        let mut secret_values = json!({});
        for (name, storage) in backup["storages"].as_object_mut().unwrap() {
            for field in fields {
                let value = storage["s3"].as_object_mut().unwrap().remove(*field);
                secret_values["backup"]["storages"][name]["s3"][field] = value.unwrap();
            }
        }
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {
                "chart": {"spec": {"chart": "pxc-db", "version": helm_chart::VERSION}},
                "valuesFrom": [{"kind": "Secret", "name": "shop-storage"}],
                "values": {"fullnameOverride": "db", "backup": backup},
            },
        });

        let mut sites = TwoSites::new(CONTEXTS);
        let repo = &mut sites.repo;
        repo.write(MANIFEST, &serde_yaml::to_string(&release).unwrap());
        repo.commit("Install with Helm");
        repo.git(&["tag", "start"]);

        let apis = [(); 2].map(|()| FakeKubeApi::start(Vec::new()));
        let kubeconfigs = apis.each_ref().map(FakeKubeApi::kubeconfig);
        repo.write("../kubeconfig", &merge_kubeconfigs(kubeconfigs));
        repo.set_env("KUBECONFIG", "../kubeconfig");

        let [api, _] = apis;
        let release = Self {
            sites,
            secret_values,
            api,
        };
        release.deploy();
        release
    }

    /// Renders the cluster of `eu`, stores it in the API server and returns it.
    fn deploy(&self) -> Value {
        let repo = &self.sites.repo;
        let release: Value =
            serde_yaml::from_str(&kustomize_build(&repo.path().join("eu"))).unwrap();
        repo.write("../secret.yaml", &self.secret_values.to_string());
        repo.write("../values.yaml", &release["spec"]["values"].to_string());

        let mut helm = helm_chart::template_command(repo.temp_dir(), "db", &helm_chart::folder());
        helm.current_dir(repo.temp_dir())
            .args(["--namespace=shop", "--values=secret.yaml,values.yaml"]);
        let cluster = helm_chart::find_cluster(&helm_chart::render(&mut helm).unwrap()).clone();
        self.api.put(cluster.clone());
        cluster
    }

    /// Merges and deploys a stage, and returns the live `spec.backup`.
    fn merge(&self, flags: &str) -> Value {
        let output = self.sites.propose_and_merge(flags);
        let commit = self.sites.repo.git(&["log", "-1", "--format=%B"]);
        assert!(!output.contains("failback-blocked"), "{output}");
        assert!(!commit.contains("amazonaws"), "{commit}");
        self.deploy()["spec"]["backup"].take()
    }

    fn back_up_to_old_storage(&self) {
        let mut backup = succeeded_backup(&self.deploy(), "old");
        backup["metadata"]["creationTimestamp"] = "2026-11-22T10:30:00Z".into();
        self.api.put(backup);
    }

    #[track_caller]
    fn assert_refused(&self, flags: &str, id: &str) -> Run {
        let line = format!("propose --cluster eu:db {flags}");
        let run = self
            .sites
            .repo
            .leeward(&line.split(' ').collect::<Vec<_>>());
        assert_eq!(run.code, REFUSED, "{run:#?}");
        assert!(run.stdout.contains(id), "{run:#?}");
        run
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn an_incident_ends_with_the_original_files() {
    // With `--confirmed-backup`, leeward does not read the cluster.
    for (fields, proof) in [
        (&LOCATION[..], ""),
        (&LOCATION[..], "--confirmed-backup old"),
        (&["endpointUrl"], ""),
        (&["credentialsSecret"], ""),
        (&["credentialsSecret"], "--confirmed-backup old"),
    ] {
        let release = ReleaseWithSecret::new(fields);
        let original = release.deploy()["spec"]["backup"].take();

        assert_eq!(release.merge(PROTECT)["schedule"][0]["storageName"], "new");

        release.back_up_to_old_storage();
        let returned = release.merge(&format!("{FAILBACK} {proof}"));
        assert_eq!(returned["schedule"], original["schedule"], "{fields:?}");
        assert_eq!(returned["pitr"], original["pitr"], "{fields:?}");

        assert_eq!(release.merge("--incident out --stage cleanup"), original);
        assert_eq!(release.sites.repo.git(&["diff", "start", "main"]), "");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_failback_is_refused_if_the_live_storage_lacks_the_setting_too() {
    for (field, id) in [
        ("bucket", "unconfirmed"),
        ("credentialsSecret", "pitr-without-secret"),
    ] {
        let mut release = ReleaseWithSecret::new(&[field]);
        release.merge(PROTECT);
        release.back_up_to_old_storage();

        release.secret_values = json!({});
        release.deploy();
        release.assert_refused(FAILBACK, id);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_target_on_the_endpoint_in_the_secret_is_refused() {
    let release = ReleaseWithSecret::new(&LOCATION);
    release
        .sites
        .edit("leeward.yaml", "127.0.0.1:2", "127.0.0.1:1");

    release.assert_refused(PROTECT, "target-is-failed-place");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_setting_that_git_has_must_still_match_the_live_cluster() {
    let release = ReleaseWithSecret::new(&["endpointUrl"]);
    release.sites.edit(MANIFEST, "pxc/full", "pxc/other");

    release.assert_refused(PROTECT, "helm-live-differs");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_storage_that_only_the_secret_defines_is_refused_with_the_name_of_the_secret() {
    let release = ReleaseWithSecret::new(&["bucket", "endpointUrl", "region", "credentialsSecret"]);
    let entry = "        old:\n          s3: {}\n          type: s3\n";
    release.sites.edit(MANIFEST, entry, "");

    let run = release.assert_refused(PROTECT, "storage-missing");
    assert!(run.stderr.contains("Secret `shop-storage`"), "{run:#?}");

    // The hint asks only for the type.
    release.sites.edit(
        MANIFEST,
        "      storages:\n",
        "      storages:\n        old: {type: s3}\n",
    );
    assert_eq!(release.merge(PROTECT)["schedule"][0]["storageName"], "new");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn a_schedule_that_stays_needs_a_bucket_in_git_or_in_the_live_cluster() {
    let mut release = ReleaseWithSecret::new(&["bucket"]);
    let storage =
        "      storages:\n        other: {type: s3, s3: {endpointUrl: 'http://127.0.0.1:3'}}\n";
    let schedule =
        "      schedule:\n      - {name: weekly, schedule: 0 5 * * 0, storageName: other}\n";
    release.sites.edit(MANIFEST, "      storages:\n", storage);
    release.sites.edit(MANIFEST, "      schedule:\n", schedule);
    release.deploy();
    release.assert_refused(PROTECT, "bucket-empty");

    release.secret_values["backup"]["storages"]["other"]["s3"]["bucket"] = "weekly".into();
    release.deploy();
    assert_eq!(release.merge(PROTECT)["schedule"][1]["storageName"], "new");
}
