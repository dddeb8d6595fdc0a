//! Plants random values in the live objects of two sites, and searches everything that leeward
//! writes during an outage for them.

use std::fmt::Write as _;

use serde_json::{Value, json};

use crate::advance::helm::helm_release;
use crate::support::advance::world::{FILLED_IN, SECRET_VALUES, World};
use crate::support::http::{Response, Server};
use crate::support::random::Random;
use crate::support::repo::{Run, TestRepo, files_below};
use crate::support::two_sites::{MANIFEST, SITES};

const CIPHERTEXT: &str = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]";
/// Lets an endpoint differ from all others on this machine, and still reach the fake server.
const SECRET_HOST: &str = "localhost";

const COMMANDS: [&str; 12] = [
    "status",
    "status --context eu",
    "check --read-secrets",
    "advance --dry-run",
    "diagnose --context eu",
    "diagnose --cluster eu:db --context eu --read-secrets",
    "backups --cluster eu:db --context eu --read-secrets",
    "backups --cluster eu:db --context eu --read-secrets --verify",
    "plan --all --storage old --context eu --read-secrets",
    "plan --cluster eu:db --storage old --context eu --manual",
    "plan --cluster eu:db --storage old --context eu --manual --direct",
    "verify --cluster eu:db --context eu",
];

/// Hands out random values that no pattern takes for a secret.
struct Planter {
    random: Random,
    values: Vec<String>,
}

impl Planter {
    fn new(seed: u64) -> Self {
        Self {
            random: Random::new(seed),
            values: Vec::new(),
        }
    }

    fn next(&mut self) -> String {
        let value = format!("v{}-{}", self.values.len(), self.random.below(1 << 30));
        self.values.push(value.clone());
        value
    }

    /// Adds free text to the live objects, as a person with `kubectl` could.
    fn edit_live_objects(&mut self, world: &World) {
        for site in &world.sites {
            let mut cluster = site.cluster();
            cluster["metadata"]["annotations"]["note"] = self.next().into();
            cluster["metadata"]["labels"]["team"] = self.next().into();

            let pxc = &mut cluster["spec"]["pxc"];
            pxc["configuration"] = format!("[mysqld]\ninit_connect={}", self.next()).into();
            pxc["sidecars"] = json!([{"name": "tool", "image": "tool", "args": [self.next()],
                "env": [{"name": "OPTION", "value": self.next()}]}]);

            let storage = &mut cluster["spec"]["backup"]["storages"]["old"];
            for field in ["annotations", "labels", "nodeSelector"] {
                storage[field]["note"] = self.next().into();
            }
            storage["tolerations"] = json!([{"key": self.next()}]);
            storage["containerOptions"]["args"]["xbcloud"] = json!([self.next()]);
            site.api.put(cluster);

            for mut backup in site.backups() {
                backup["metadata"]["labels"]["team"] = self.next().into();
                backup["spec"]["containerOptions"] = json!({"args": {"xbcloud": [self.next()]}});
                site.api.put(backup);
            }
        }
    }

    #[track_caller]
    fn assert_absent(&self, source: &str, text: &str) {
        let mut leaks = (text.lines())
            .filter(|line| self.values.iter().any(|value| line.contains(value)))
            .peekable();
        assert!(
            leaks.peek().is_none(),
            "`{source}` shows:\n{}",
            leaks.collect::<Vec<_>>().join("\n")
        );
    }

    /// Runs each command in each format, and searches its output, its files and its metrics.
    fn search_commands(&self, world: &mut World) {
        let gateway = Server::always(Response::new(200, ""));
        let files = tempfile::tempdir().unwrap();
        let folder = files.path().display();

        let mut lines = Vec::new();
        for command in COMMANDS {
            lines.push(format!("{command} --details --verbose"));
            lines.push(format!("{command} --format json"));
        }
        lines.extend([
            "check --read-secrets --format html".to_owned(),
            "check --read-secrets --format prometheus".to_owned(),
            format!(
                "diagnose --cluster eu:db --context eu --save {folder}/saved --format markdown"
            ),
            format!("verify --cluster eu:db --context eu --verdict-out {folder}/verdict.json"),
        ]);
        for pull in world.open_pulls() {
            let preview = format!("preview --head origin/{}", pull.head);
            lines.push(format!("{preview} --format markdown"));
            lines.push(format!("{preview} --format json"));
        }

        for line in lines {
            let mut command = world.command(&line.split(' ').collect::<Vec<_>>());
            command.env("LEEWARD_PUSHGATEWAY", gateway.url());
            let run = Run::from_output(command.output().unwrap());
            assert!(!run.stderr.contains("Usage:"), "{run:?}");
            self.assert_absent(&line, &format!("{}\n{}", run.stdout, run.stderr));
        }

        assert!(!gateway.requests().is_empty());
        self.assert_absent("the metrics", &format!("{:#?}", gateway.requests()));
        let saved = files_below(files.path());
        assert!(!saved.is_empty());
        for (path, bytes) in saved {
            self.assert_absent(&path.to_string_lossy(), &String::from_utf8_lossy(&bytes));
        }
    }

    /// Takes an outage through the stages protect and resume.
    fn search_outage(&mut self, world: &mut World) {
        world.start_outage();
        self.edit_live_objects(world);
        let mut reports = String::new();
        let mut advance = |world: &mut World, expected: &str| {
            reconcile(world);
            let report = world.advance();
            report.assert_reasons([expected; 2]);
            writeln!(reports, "{:#?}", report.clusters()).unwrap();
        };

        advance(world, "approval");
        self.search_commands(world);
        world.merge_and_apply();
        advance(world, "backup");
        world.run_backups();
        advance(world, "approval");
        world.merge_and_apply();
        reconcile(world);
        self.edit_live_objects(world);
        self.search_commands(world);

        assert_eq!(world.scheduled_storages(), ["new"; 2]);
        self.assert_absent("advance", &reports);
        let pulls = format!("{:#?}", world.pulls()).replace("\\n", "\n");
        self.assert_absent("the pull requests", &pulls);
        let history = world.hosted.origin.git(&["log", "--all", "--patch"]);
        self.assert_absent("the history", &history);
    }
}

fn edit_manifest(repo: &TestRepo, edit: impl FnOnce(&mut Value)) {
    let mut manifest: Value = serde_yaml::from_str(&repo.read(MANIFEST)).unwrap();
    edit(&mut manifest);
    repo.write(MANIFEST, &serde_yaml::to_string(&manifest).unwrap());
}

fn encryption_options(key: &str) -> Value {
    json!({"args": {"xtrabackup": ["--encrypt=AES256", format!("--encrypt-key={key}")]}})
}

/// Returns a Kustomization that substitutes variables from a Secret, and decrypts.
fn kustomization(site: &str) -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": site, "namespace": "flux-system"},
        "spec": {
            "path": format!("./{site}"),
            "prune": true,
            "sourceRef": {"kind": "GitRepository", "name": "fleet"},
            "decryption": {"provider": "sops"},
            "postBuild": {"substituteFrom": [{"kind": "Secret", "name": "vars"}]},
        },
    })
}

fn write_kustomizations(repo: &TestRepo) {
    for site in SITES {
        repo.write(
            &format!("flux/{site}.yaml"),
            &kustomization(site).to_string(),
        );
    }
}

/// Lets the Kustomization of each site report the newest commit as applied.
fn reconcile(world: &World) {
    let revision = format!("main@sha1:{}", world.person.rev_parse("main"));
    for site in &world.sites {
        let ready = json!({"type": "Ready", "status": "True", "reason": "ReconciliationSucceeded"});
        let mut object = kustomization(site.name);
        object["status"] = json!({"lastAppliedRevision": revision, "conditions": [ready]});
        site.api.put(object);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_command_shows_a_substituted_decrypted_or_live_value() {
    let mut planter = Planter::new(1);
    planter.values.push(SECRET_HOST.to_owned());
    let key = planter.next();
    let values = json!({"${HOST}": SECRET_HOST, "${FOLDER}": planter.next(), "${KEY}": key,
        "${TAG}": planter.next(), CIPHERTEXT: planter.next()});

    let mut world = World::healthy_with(|repo| {
        write_kustomizations(repo);
        repo.write(&format!("../{FILLED_IN}"), &values.to_string());
        repo.replace(MANIFEST, "127.0.0.1", "${HOST}");
        repo.replace(MANIFEST, "bucket: pxc/full", "bucket: 'pxc/${FOLDER}'");
        edit_manifest(repo, |cluster| {
            let spec = &mut cluster["spec"];
            spec["pxc"] = json!({"image": "pxc:${TAG}", "annotations": {"license": CIPHERTEXT}});
            spec["backup"]["storages"]["old"]["containerOptions"] = encryption_options("${KEY}");
        });
    });
    let idle = world.advance_text();
    assert!(!idle.contains("its settings could not be read"), "{idle}");
    planter.search_outage(&mut world);

    for site in &world.sites {
        let options = &site.backup_spec()["storages"]["new"]["containerOptions"];
        assert_eq!(*options, encryption_options(&key));
    }
}

/// Moves settings of the storage `old` from the Helm values in Git into a Secret.
fn take_from_secret(repo: &TestRepo, edit: impl FnOnce(&mut Value) -> Value) {
    repo.write(MANIFEST, &helm_release(repo).to_string());
    edit_manifest(repo, |release| {
        release["spec"]["valuesFrom"] = json!([{"kind": "Secret", "name": "values"}]);
        let storage = edit(&mut release["spec"]["values"]["backup"]["storages"]["old"]);
        let values = json!({"backup": {"storages": {"old": storage}}});
        repo.write(&format!("../{SECRET_VALUES}"), &values.to_string());
    });
}

#[test_with::executable(helm)]
#[test]
fn no_command_shows_a_value_that_helm_takes_from_a_secret() {
    let mut planter = Planter::new(2);
    let secret = json!({
        "s3": {"bucket": format!("pxc/{}", planter.next())},
        "annotations": {"license": planter.next()},
    });

    let mut world = World::healthy_with(|repo| {
        write_kustomizations(repo);
        take_from_secret(repo, |storage| {
            storage["s3"].as_object_mut().unwrap().remove("bucket");
            secret
        });
    });
    planter.search_outage(&mut world);
}

#[test_with::executable(helm)]
#[test]
fn advance_leaves_a_failover_without_encryption_to_a_person() {
    let secret = json!({"containerOptions": encryption_options("sesame-street")});
    let mut world = World::healthy_with(|repo| take_from_secret(repo, |_| secret));
    let check = world.run(&["check"]);
    world.start_outage();

    let report = world.advance();

    assert_eq!(report.state(), "needs-person");
    assert!(world.pulls().is_empty());
    for text in [check.stdout, format!("{:?}", report.clusters())] {
        assert!(text.contains("`storages.old.containerOptions`"), "{text}");
        assert!(!text.contains("sesame"), "{text}");
    }
}
