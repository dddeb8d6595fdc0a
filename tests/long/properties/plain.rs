//! Runs whole incidents in generated repositories with plain folders, which have manifests but no
//! kustomization. Each repository has two sites with the same object names, deployed by Flux, Argo
//! CD or an unknown controller.
//!
//! The generator records the objects that it writes. After each stage, kustomize or a directory
//! walk of this test lists the deployed objects. Neither uses leeward's code.

use std::path::Path;

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::properties::cluster::generate_cluster;
use crate::properties::expected_build::{
    ExpectedRecovery, assert_recovered, writes_to_failed_endpoint,
};
use crate::properties::{case_count, for_each_seed};
use crate::reference_build::{BuiltObjects, build_root, object_key};
use crate::support::exit_code::REFUSED;
use crate::support::kube_api::FakeKubeApi;
use crate::support::random::Random;
use crate::support::repo::TestRepo;

const INCIDENT: &str = "out";
/// The key of each site's database cluster in [`BuiltObjects`].
const CLUSTER_KEY: &str = "PerconaXtraDBCluster shop/db";
const CONFIG: &str = "version: 1
targets:
  minio-b: {type: s3, endpoint: 'https://minio.b.example:9000', bucket: dr, credentialsSecret: minio-b-keys}
";

/// In a plain folder, Flux ignores `.json` files, and Argo CD ignores subfolders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Controller {
    Flux,
    ArgoCd,
    /// Configured outside the repository. Everything that Flux or Argo CD could apply counts as
    /// deployed.
    Unknown,
}

const CONTROLLERS: [Controller; 3] = [Controller::Unknown, Controller::Flux, Controller::ArgoCd];

struct PlainSite {
    folder: &'static str,
    controller: Controller,
    /// The objects that are deployed before the incident.
    objects: BuiltObjects,
    /// Whether Flux and Argo CD would deploy different files, and the controller is unknown.
    /// leeward has to refuse then.
    is_ambiguous: bool,
}

impl PlainSite {
    fn generate(
        repo: &TestRepo,
        random: &mut Random,
        folder: &'static str,
        controller: Controller,
    ) -> Self {
        let mut site = Self {
            folder,
            controller,
            objects: BuiltObjects::new(),
            is_ambiguous: false,
        };
        let name = folder.replace('/', "-");
        repo.write(&format!("deploy/{name}.yaml"), &site.render_owner(&name));

        // Bucket names end with the cluster's name. Give each site its own buckets.
        let database = generate_cluster(random, "db", Some("shop"))
            .text
            .replace("-db\n", &format!("-{name}\n"));
        site.add_deployed_file(repo, random.pick(&["db.yaml", "cr.yml"]), &database);
        site.add_deployed_file(
            repo,
            "bundle.yaml",
            &format!(
                "---\n{}---\n{}---\n",
                config_map("crd"),
                config_map("operator")
            ),
        );

        site.add_ignored_file(repo, "README.md", "Not a manifest.\n");
        site.add_optional_files(repo, random);
        site
    }

    fn add_optional_files(&mut self, repo: &TestRepo, random: &mut Random) {
        let secret =
            |name: &str| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}});
        let list = json!({
            "apiVersion": "v1",
            "kind": "List",
            "items": [secret("first"), secret("second")],
        });
        let is_flux = self.controller == Controller::Flux;

        for (name, text, is_deployed) in [
            ("list.yml", serde_yaml::to_string(&list).unwrap(), true),
            ("users.json", secret("users").to_string(), !is_flux),
            (
                "empty.yaml",
                random.pick(&["", "# Disabled.\n", "---\n"]).to_owned(),
                true,
            ),
            (
                random.pick(&[".hidden.yaml", "a #b: c.yaml", "db@eu.yaml"]),
                config_map("odd-name"),
                true,
            ),
            ("old.yaml.bak", config_map("old"), false),
            ("docs/notes.txt", config_map("notes"), false),
        ] {
            if random.one_in(2) {
                self.add_file(repo, name, &text, is_deployed);
            }
        }

        let is_unknown = self.controller == Controller::Unknown;
        if random.one_in(if is_unknown { 5 } else { 2 }) {
            let reads_subfolders = self.controller != Controller::ArgoCd;
            self.add_file(
                repo,
                "apps/deep/app.yaml",
                &config_map("app"),
                reads_subfolders,
            );
            self.add_file(repo, "web/web.yaml", &config_map("web"), reads_subfolders);

            // A subfolder with a kustomization deploys only what that lists.
            self.add_ignored_file(repo, "web/unused.yaml", &config_map("unused"));
            self.add_ignored_file(repo, "web/kustomization.yaml", "resources: [web.yaml]\n");

            self.is_ambiguous = is_unknown;
        }

        if !is_flux && random.one_in(5) {
            self.add_ignored_file(repo, "values.yaml", "replicas: 3\n");
            self.is_ambiguous = is_unknown;
        }
    }

    fn add_deployed_file(&mut self, repo: &TestRepo, name: &str, text: &str) {
        self.add_file(repo, name, text, true);
    }

    fn add_ignored_file(&mut self, repo: &TestRepo, name: &str, text: &str) {
        self.add_file(repo, name, text, false);
    }

    fn add_file(&mut self, repo: &TestRepo, name: &str, text: &str, is_deployed: bool) {
        repo.write(&format!("{}/{name}", self.folder), text);
        if is_deployed {
            self.objects.extend(parse_objects(text));
        }
    }

    /// Returns the Flux Kustomization or Argo CD Application that deploys the folder.
    fn render_owner(&self, name: &str) -> String {
        let folder = self.folder;
        match self.controller {
            Controller::Flux => format!(
                "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}}}\n\
                 spec: {{path: {folder}, prune: true, sourceRef: {{kind: GitRepository, name: infra}}}}\n"
            ),
            Controller::ArgoCd => format!(
                "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}}}\n\
                 spec: {{source: {{path: {folder}}}, destination: {{namespace: shop}}}}\n"
            ),
            Controller::Unknown => String::new(),
        }
    }

    /// Returns the objects that the controller deploys from `main`.
    fn read_deployed(&self, repo: &TestRepo) -> BuiltObjects {
        self.read_folder(repo, Path::new(self.folder))
    }

    fn read_folder(&self, repo: &TestRepo, folder: &Path) -> BuiltObjects {
        if repo.path().join(folder).join("kustomization.yaml").exists() {
            return build_root(repo, "main", folder.to_str().unwrap());
        }

        let mut objects = BuiltObjects::new();
        for entry in std::fs::read_dir(repo.path().join(folder)).unwrap() {
            let entry = entry.unwrap();
            let path = folder.join(entry.file_name());
            let is_manifest = match path.extension().and_then(|extension| extension.to_str()) {
                Some("yaml" | "yml") => true,
                Some("json") => self.controller != Controller::Flux,
                _ => false,
            };

            if is_manifest {
                objects.extend(parse_objects(&repo.read(path.to_str().unwrap())));
            } else if entry.path().is_dir() && self.controller != Controller::ArgoCd {
                objects.extend(self.read_folder(repo, &path));
            }
        }

        objects
    }

    /// Proposes a stage for this site and merges it. Only the backup settings of its cluster may
    /// change.
    fn merge_stage(&self, repo: &TestRepo, stage: &str, flags: &[&str]) -> BuiltObjects {
        let cluster = format!("{}:shop/db", self.folder);
        let command = [
            "propose",
            "--incident",
            INCIDENT,
            "--cluster",
            &cluster,
            "--stage",
            stage,
        ];

        let run = repo.leeward(&[&command, flags].concat());
        assert_eq!(run.code, 0, "{run:?}");

        let branch = format!("leeward/{INCIDENT}/{stage}");
        let outside_this_site = format!(":!{}/", self.folder);
        assert_eq!(
            repo.git(&["diff", "main", &branch, "--", &outside_this_site]),
            ""
        );

        repo.git(&["merge", "-q", "--no-ff", "--no-edit", &branch]);
        repo.git(&["branch", "-q", "-d", &branch]);

        let deployed = self.read_deployed(repo);
        assert_eq!(
            without_backup_settings(&deployed),
            without_backup_settings(&self.objects),
            "after {stage}"
        );

        let status = repo.leeward_details(&["status"]);
        assert!(
            status.code == 0 && !status.stdout.contains("kustomization-incomplete"),
            "{status:?}"
        );
        deployed
    }
}

fn config_map(name: &str) -> String {
    format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata:\n  enabled: \"on\"\n"
    )
}

fn parse_objects(text: &str) -> BuiltObjects {
    serde_yaml::Deserializer::from_str(text)
        .map(|document| Value::deserialize(document).unwrap())
        .flat_map(|document| {
            document["items"]
                .as_array()
                .cloned()
                .unwrap_or_else(|| vec![document])
        })
        .filter(|object| object["kind"].is_string())
        .map(|object| (object_key(&object), object))
        .collect()
}

fn without_backup_settings(objects: &BuiltObjects) -> BuiltObjects {
    let mut objects = objects.clone();
    objects.get_mut(CLUSTER_KEY).unwrap()["spec"]["backup"].take();
    objects
}

/// Runs the stages after `protect`, with or without a failback.
fn finish_incident(repo: &TestRepo, site: &PlainSite, fails_back: bool) {
    let pitr_enabled =
        |objects: &BuiltObjects| objects[CLUSTER_KEY]["spec"]["backup"]["pitr"]["enabled"].clone();
    let mut deployed = site.read_deployed(repo);
    let binlogs_are_paused = pitr_enabled(&deployed) != pitr_enabled(&site.objects);
    if binlogs_are_paused {
        deployed = site.merge_stage(repo, "resume", &["--confirmed-backup", "full-1"]);
    }
    if fails_back {
        deployed = site.merge_stage(repo, "failback", &["--confirmed-backup", "full-2"]);
    }

    // Only a failback returns the backups to the endpoint that failed.
    assert_eq!(
        writes_to_failed_endpoint(&deployed[CLUSTER_KEY]),
        fails_back
    );
    if !fails_back {
        assert_eq!(site.merge_stage(repo, "cleanup", &[]), deployed);
        return;
    }

    // The API server has no Backup on the second storage, so cleanup restores every file.
    let api = FakeKubeApi::start(vec![deployed[CLUSTER_KEY].clone()]);
    repo.write("../kubeconfig", &api.kubeconfig());
    site.merge_stage(repo, "cleanup", &["--kubeconfig", "../kubeconfig"]);
    assert_eq!(repo.git(&["diff", "start", "main", "--", site.folder]), "");
}

fn run_incident(seed: u64) {
    let mut random = Random::new(seed);
    let repo = TestRepo::empty();

    // Nine consecutive seeds cover every pair of controllers.
    let index = usize::try_from(seed % 9).unwrap();
    let sites = [
        PlainSite::generate(&repo, &mut random, "sites/eu", CONTROLLERS[index % 3]),
        PlainSite::generate(&repo, &mut random, "sites/eu-2", CONTROLLERS[index / 3]),
    ];
    repo.write("leeward.yaml", CONFIG);
    repo.commit("Add two sites");
    repo.git(&["tag", "start"]);
    let files_before = repo.git(&["ls-files"]);

    let activation = random.pick(&["auto", "auto", "append"]);
    let flags = [
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--create-kustomization",
        "--activation",
        activation,
    ];

    for site in &sites {
        println!("{:?}, ambiguous: {}", site.controller, site.is_ambiguous);
        assert_eq!(site.read_deployed(&repo), site.objects);

        if site.is_ambiguous {
            let before = repo.snapshot();
            let cluster = format!("{}:shop/db", site.folder);
            let run = repo.leeward(&[&["propose", "--cluster", &cluster], &flags[..]].concat());
            assert!(
                run.code == REFUSED && run.stderr.contains("cannot tell what is applied"),
                "{run:?}"
            );
            assert_eq!(repo.snapshot(), before);
        } else {
            let expected = ExpectedRecovery {
                incident: INCIDENT,
                is_buffer: false,
                is_resumed: false,
            };
            assert_recovered(
                &expected,
                &site.objects,
                &site.merge_stage(&repo, "protect", &flags),
                |_| true,
            );
        }
    }

    for site in sites.iter().filter(|site| !site.is_ambiguous) {
        finish_incident(&repo, site, random.one_in(2));
    }
    assert_eq!(repo.git(&["ls-files"]), files_before);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_stage_drops_an_object_of_a_plain_folder() {
    for_each_seed(0..case_count(), run_incident);
}
