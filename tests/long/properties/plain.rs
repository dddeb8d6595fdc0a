//! Whole incidents in generated repositories with plain folders, unknown controllers and two sites with the same names.
//!
//! The generator records the objects that it writes. After each stage, kustomize or a directory walk of this test lists the
//! deployed objects. Neither uses leeward's code.

use std::path::Path;

use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::properties::builds::{Checkout, Objects, key};
use crate::properties::cluster::cluster;
use crate::properties::dice::Dice;
use crate::properties::generated::CASES;
use crate::properties::judge::{Claim, judge, writes_to_dead};
use crate::properties::number;
use crate::support::kube_api::Api;
use crate::support::repo::{World, has_program};

const CLUSTER_KEY: &str = "PerconaXtraDBCluster shop/db";
const CONFIG: &str = "version: 1
targets:
  minio-b: {type: s3, endpoint: 'https://minio.b.example:9000', bucket: dr, credentialsSecret: minio-b-keys}
";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Controller {
    Flux,
    ArgoCd,
    /// Configured outside the repository. Everything that Flux or Argo CD could apply counts as deployed.
    Unknown,
}

const CONTROLLERS: [Controller; 3] = [Controller::Unknown, Controller::Flux, Controller::ArgoCd];

struct Site {
    folder: &'static str,
    controller: Controller,
    /// The objects that are deployed before the incident.
    objects: Objects,
    /// Whether leeward has to refuse the folder.
    is_ambiguous: bool,
}

impl Site {
    fn generate(world: &World, dice: &mut Dice, folder: &'static str, controller: Controller) -> Self {
        let mut site = Self { folder, controller, objects: Objects::new(), is_ambiguous: false };
        let name = folder.replace('/', "-");
        world.write(&format!("deploy/{name}.yaml"), &site.render_owner(&name));

        let database = cluster(dice, "db", Some("shop")).text.replace("-db\n", &format!("-{name}\n"));
        site.add_file(world, dice.pick(&["db.yaml", "cr.yml"]), &database, true);
        site.add_file(
            world,
            "bundle.yaml",
            &format!("---\n{}---\n{}---\n", config_map("crd"), config_map("operator")),
            true,
        );
        site.add_file(world, "README.md", "Not a manifest.\n", false);
        site.add_optional_files(world, dice);
        site
    }

    fn add_optional_files(&mut self, world: &World, dice: &mut Dice) {
        let object = |name: &str| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}});
        let list = json!({"apiVersion": "v1", "kind": "List", "items": [object("first"), object("second")]});
        let is_flux = self.controller == Controller::Flux;

        for (name, text, is_deployed) in [
            ("list.yml", serde_yaml::to_string(&list).unwrap(), true),
            ("users.json", object("users").to_string(), !is_flux),
            ("empty.yaml", dice.pick(&["", "# Disabled.\n", "---\n"]).to_owned(), true),
            (dice.pick(&[".hidden.yaml", "a #b: c.yaml", "db@eu.yaml"]), config_map("odd-name"), true),
            ("old.yaml.bak", config_map("old"), false),
            ("docs/notes.txt", config_map("notes"), false),
        ] {
            if dice.one_in(2) {
                self.add_file(world, name, &text, is_deployed);
            }
        }

        let is_unknown = self.controller == Controller::Unknown;
        if dice.one_in(if is_unknown { 5 } else { 2 }) {
            self.add_file(world, "apps/deep/app.yaml", &config_map("app"), self.controller != Controller::ArgoCd);
            self.add_file(world, "web/web.yaml", &config_map("web"), self.controller != Controller::ArgoCd);
            self.add_file(world, "web/unused.yaml", &config_map("unused"), false);
            self.add_file(world, "web/kustomization.yaml", "resources: [web.yaml]\n", false);
            self.is_ambiguous = is_unknown;
        }
        if !is_flux && dice.one_in(5) {
            self.add_file(world, "values.yaml", "replicas: 3\n", false);
            self.is_ambiguous = is_unknown;
        }
    }

    fn add_file(&mut self, world: &World, name: &str, text: &str, is_deployed: bool) {
        world.write(&format!("{}/{name}", self.folder), text);
        if is_deployed {
            self.objects.extend(parse_objects(text));
        }
    }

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
    fn read_deployed(&self, world: &World) -> Objects {
        self.read_folder(world, Path::new(self.folder))
    }

    fn read_folder(&self, world: &World, folder: &Path) -> Objects {
        if world.repo().join(folder).join("kustomization.yaml").exists() {
            return Checkout::of(world, "main").build(world, folder.to_str().unwrap());
        }

        let mut objects = Objects::new();
        for entry in std::fs::read_dir(world.repo().join(folder)).unwrap() {
            let entry = entry.unwrap();
            let path = folder.join(entry.file_name());
            let is_manifest = match path.extension().and_then(|extension| extension.to_str()) {
                Some("yaml" | "yml") => true,
                Some("json") => self.controller != Controller::Flux,
                _ => false,
            };

            if is_manifest {
                objects.extend(parse_objects(&world.read(path.to_str().unwrap())));
            } else if entry.path().is_dir() && self.controller != Controller::ArgoCd {
                objects.extend(self.read_folder(world, &path));
            }
        }
        objects
    }

    /// Proposes a stage for this site and merges it. Only the backup settings of its cluster may change.
    fn merge_stage(&self, world: &World, stage: &str, flags: &[&str]) -> Objects {
        let cluster = format!("{}:shop/db", self.folder);
        let command = ["propose", "--incident", "out", "--cluster", &cluster, "--stage", stage];
        let run = world.leeward(&[&command, flags].concat());
        assert_eq!(run.code, 0, "{run:?}");

        let branch = format!("leeward/out/{stage}");
        assert_eq!(world.git(&["diff", "main", &branch, "--", &format!(":!{}/", self.folder)]), "");
        world.git(&["merge", "-q", "--no-ff", "--no-edit", &branch]);
        world.git(&["branch", "-q", "-d", &branch]);

        let deployed = self.read_deployed(world);
        assert_eq!(without_backup_settings(&deployed), without_backup_settings(&self.objects), "after {stage}");

        let status = world.leeward(&["status"]);
        assert!(status.code == 0 && !status.stdout.contains("kustomization-incomplete"), "{status:?}");
        deployed
    }
}

fn config_map(name: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata:\n  enabled: \"on\"\n")
}

fn parse_objects(text: &str) -> Objects {
    serde_yaml::Deserializer::from_str(text)
        .map(|document| Value::deserialize(document).unwrap())
        .flat_map(|document| document["items"].as_array().cloned().unwrap_or_else(|| vec![document]))
        .filter(|object| object["kind"].is_string())
        .map(|object| (key(&object), object))
        .collect()
}

fn without_backup_settings(objects: &Objects) -> Objects {
    let mut objects = objects.clone();
    objects.get_mut(CLUSTER_KEY).unwrap()["spec"]["backup"].take();
    objects
}

/// Runs the stages after `protect`, with or without a failback.
fn finish_incident(world: &World, site: &Site, fails_back: bool) {
    let pitr = |objects: &Objects| objects[CLUSTER_KEY]["spec"]["backup"]["pitr"]["enabled"].clone();
    let mut deployed = site.read_deployed(world);
    if pitr(&deployed) != pitr(&site.objects) {
        deployed = site.merge_stage(world, "resume", &["--confirmed-backup", "full-1"]);
    }
    if fails_back {
        deployed = site.merge_stage(world, "failback", &["--confirmed-backup", "full-2"]);
    }

    assert_eq!(writes_to_dead(&deployed[CLUSTER_KEY]), fails_back);
    if !fails_back {
        assert_eq!(site.merge_stage(world, "cleanup", &[]), deployed);
        return;
    }

    // The API server has no Backup on the second storage, so cleanup restores every file.
    let api = Api::start(vec![deployed[CLUSTER_KEY].clone()]);
    world.write("../kubeconfig", &api.kubeconfig());
    site.merge_stage(world, "cleanup", &["--kubeconfig", "../kubeconfig"]);
    assert_eq!(world.git(&["diff", "start", "main", "--", site.folder]), "");
}

fn run_incident(seed: u64) {
    let mut dice = Dice::new(seed);
    let world = World::empty();
    let index = usize::try_from(seed % 9).unwrap();
    let sites = [
        Site::generate(&world, &mut dice, "sites/eu", CONTROLLERS[index % 3]),
        Site::generate(&world, &mut dice, "sites/eu-2", CONTROLLERS[index / 3]),
    ];
    world.write("leeward.yaml", CONFIG);
    world.commit("Add two sites");
    world.git(&["tag", "start"]);
    let files = world.git(&["ls-files"]);

    let activation = dice.pick(&["auto", "auto", "append"]);
    let flags = ["--storage", "minio-a", "--to", "minio-b", "--create-kustomization", "--activation", activation];
    for site in &sites {
        println!("LEEWARD_LAWS_SEED={seed}: {:?}, ambiguous: {}", site.controller, site.is_ambiguous);
        assert_eq!(site.read_deployed(&world), site.objects);

        if site.is_ambiguous {
            let before = world.snapshot();
            let cluster = format!("{}:shop/db", site.folder);
            let run = world.leeward(&[&["propose", "--cluster", &cluster], &flags[..]].concat());
            assert!(run.code == 3 && run.stderr.contains("cannot tell what is applied"), "{run:?}");
            assert!(world.snapshot() == before);
        } else {
            let claim = Claim { incident: "out", is_buffer: false, is_resumed: false };
            judge(&claim, &site.objects, &site.merge_stage(&world, "protect", &flags), |_| true);
        }
    }

    for site in sites.iter().filter(|site| !site.is_ambiguous) {
        finish_incident(&world, site, dice.one_in(2));
    }
    assert_eq!(world.git(&["ls-files"]), files);
}

#[test]
fn no_stage_drops_an_object_of_a_plain_folder() {
    if !has_program("no_stage_drops_an_object_of_a_plain_folder") {
        return;
    }

    match number("LEEWARD_LAWS_SEED") {
        Some(seed) => run_incident(seed),
        None => (0..number("LEEWARD_LAWS_CASES").unwrap_or(CASES)).for_each(run_incident),
    }
}
