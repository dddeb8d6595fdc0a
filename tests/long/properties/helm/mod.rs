//! Runs whole incidents in generated repositories whose clusters Helm installs. Each repository has
//! two sites with the same object names.
//!
//! After each stage, the real kustomize and Helm render both clusters. Neither uses leeward's code.

pub(super) mod site;
pub(super) mod style;

use serde_json::{Value, json};

use crate::properties::expected_build::{
    ExpectedRecovery, assert_recovered, writes_to_failed_endpoint,
};
use crate::properties::{case_count, for_each_seed};
use crate::reference_build::BuiltObjects;
use crate::support::kube_api::FakeKubeApi;
use crate::support::random::Random;
use crate::support::repo::TestRepo;
use site::{HelmSite, LAYOUTS};

const INCIDENT: &str = "out";
const CONFIG: &str = "version: 1
targets:
  minio-b: {type: s3, endpoint: 'https://minio.b.example:9000', bucket: dr, credentialsSecret: minio-b-keys}
  nas: {type: filesystem, storageClass: nfs, size: 200Gi, accessModes: [ReadWriteMany]}
";
const CONFIRMED: [&str; 2] = ["--confirmed-backup", "full-1"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    Failover,
    Buffer,
    Move,
    Rotate,
    Repair,
}

const ACTIONS: [Action; 5] = [
    Action::Failover,
    Action::Buffer,
    Action::Move,
    Action::Rotate,
    Action::Repair,
];

impl Action {
    fn flags(self) -> [&'static str; 4] {
        match self {
            Self::Failover => ["--action", "failover", "--to", "minio-b"],
            Self::Buffer => ["--action", "buffer", "--to", "nas"],
            Self::Move => ["--action", "move", "--to", "minio-b"],
            Self::Rotate => ["--action", "rotate", "--credentials-secret", "new-keys"],
            Self::Repair => ["--action", "repair", "--region", "eu-west-1"],
        }
    }
}

/// An incident of one site.
struct Incident<'a> {
    repo: &'a TestRepo,
    site: &'a HelmSite,
    action: Action,
    /// The cluster before the incident.
    original: Value,
}

impl Incident<'_> {
    /// Proposes a stage, merges it and returns the cluster. Only the files of the site and the
    /// backup settings of its cluster may change.
    fn merge_stage(&self, stage: &str, flags: &[&str]) -> Value {
        let repo = self.repo;
        let cluster = self.site.cluster_id();
        let selection = ["--incident", INCIDENT, "--cluster", &cluster];
        repo.leeward(&[&["propose", "--stage", stage], &selection[..], flags].concat())
            .success();

        let branch = format!("leeward/{INCIDENT}/{stage}");
        let other_files = format!(":!{}/", self.site.folder);
        assert_eq!(repo.git(&["diff", "main", &branch, "--", &other_files]), "");
        repo.git(&["merge", "-q", "--no-ff", "--no-edit", &branch]);
        repo.git(&["branch", "-q", "-d", &branch]);

        let rendered = self.site.render_with_pitr_settings(repo);
        let mut other_fields = rendered.clone();
        other_fields["spec"]["backup"] = self.original["spec"]["backup"].clone();
        assert_eq!(other_fields, self.original, "after {stage}");
        rendered
    }

    /// Merges `protect` and, if the action needs it, `resume`. Returns the cluster.
    fn recover(&self) -> Value {
        let flags = [&["--storage", "minio-a"], &self.action.flags()[..]].concat();
        let protected = self.merge_stage("protect", &flags);
        self.check_recovery(&protected, false);

        let is_paused = pitr(&protected)["enabled"] != pitr(&self.original)["enabled"];
        if self.action == Action::Buffer || (self.action != Action::Move && !is_paused) {
            return protected;
        }

        let resumed = self.merge_stage("resume", &CONFIRMED);
        assert_eq!(pitr(&resumed)["enabled"], pitr(&self.original)["enabled"]);
        self.check_recovery(&resumed, true);
        resumed
    }

    fn check_recovery(&self, cluster: &Value, is_resumed: bool) {
        let before = &self.original["spec"]["backup"];
        let after = &cluster["spec"]["backup"];

        match self.action {
            Action::Failover | Action::Buffer => {
                let expected = ExpectedRecovery {
                    incident: INCIDENT,
                    is_buffer: self.action == Action::Buffer,
                    is_resumed,
                };
                let build =
                    |cluster: &Value| BuiltObjects::from([(String::new(), cluster.clone())]);
                assert_recovered(&expected, &build(&self.original), &build(cluster), |_| true);
            }
            Action::Move => {
                assert_eq!(writes_to_failed_endpoint(cluster), !is_resumed);
                for (name, storage) in before["storages"].as_object().unwrap() {
                    assert_eq!(&after["storages"][name], storage, "{name} stays");
                }
            }
            Action::Rotate | Action::Repair => {
                let mut expected = before["storages"]["minio-a"].clone();
                if self.action == Action::Rotate {
                    expected["s3"]["credentialsSecret"] = json!("new-keys");
                } else {
                    expected["s3"]["region"] = json!("eu-west-1");
                }
                assert_eq!(after["storages"]["minio-a"], expected);
                assert_eq!(after["schedule"], before["schedule"]);
            }
        }
    }

    /// Takes the recovery back, and asserts that cleanup restores every byte.
    fn fail_back_and_clean_up(&self) {
        let mut cluster = self.merge_stage("failback", &CONFIRMED);
        // Binlogs that were paused follow in a second run.
        if pitr(&cluster) != pitr(&self.original) {
            cluster = self.merge_stage("failback", &CONFIRMED);
        }
        for part in ["schedule", "pitr"] {
            let original = &self.original["spec"]["backup"][part];
            assert_eq!(&cluster["spec"]["backup"][part], original, "{part}");
        }

        // The API server has no Backup on the other storage, so cleanup removes it.
        let repo = self.repo;
        let api = FakeKubeApi::start(vec![self.site.render(repo)]);
        repo.write("../kubeconfig", &api.kubeconfig());
        self.merge_stage("cleanup", &["--kubeconfig", "../kubeconfig"]);
        assert_eq!(
            repo.git(&["diff", "start", "main", "--", self.site.folder]),
            ""
        );
    }
}

fn pitr(cluster: &Value) -> &Value {
    &cluster["spec"]["backup"]["pitr"]
}

fn run_incident(seed: u64) {
    let mut random = Random::new(seed);
    let repo = TestRepo::empty();

    // 35 consecutive seeds cover every pair of a layout and an action on the first site.
    let index = usize::try_from(seed % 35).unwrap();
    let action = ACTIONS[index % ACTIONS.len()];
    let sites = [
        ("sites/eu", LAYOUTS[index % LAYOUTS.len()]),
        ("sites/eu-2", random.pick(&LAYOUTS)),
    ]
    .map(|(folder, layout)| HelmSite { folder, layout });

    for site in &sites {
        println!("{action:?} of {}: {:?}", site.folder, site.layout);
        site.write(&repo, &mut random);
    }
    let entries: Value = sites.iter().filter_map(HelmSite::config_entry).collect();
    repo.write("leeward.yaml", &format!("{CONFIG}helmValues: {entries}\n"));
    repo.commit("Add two sites");
    repo.git(&["tag", "start"]);

    let incidents = sites.each_ref().map(|site| Incident {
        repo: &repo,
        site,
        action,
        original: site.render_with_pitr_settings(&repo),
    });
    let [_, recovered] = incidents.each_ref().map(Incident::recover);

    let [first, second] = incidents;
    first.fail_back_and_clean_up();
    // The second site keeps its new settings, unless they are a buffer.
    if action == Action::Buffer {
        second.fail_back_and_clean_up();
    } else {
        assert_eq!(second.merge_stage("cleanup", &[]), recovered);
    }
    assert_eq!(repo.git(&["ls-files", "*/recovery/*"]), "");
}

#[test_with::executable(kustomize || kubectl)]
#[test_with::executable(helm)]
#[test]
fn every_action_and_stage_has_its_effect_on_the_rendered_cluster() {
    for_each_seed(0..case_count(), run_incident);
}
