//! Plants values in the live objects of two sites, and records everything that leeward writes during
//! an outage. No value may appear there, and other values must give the same record.

use regex::Regex;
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

/// Ends the source of what a command has written to stderr.
const STDERR: &str = " (stderr)";

const COMMANDS: [&str; 15] = [
    "status",
    "status --context eu",
    "check --read-secrets",
    "advance --dry-run",
    "diagnose --context eu",
    "diagnose --cluster eu:db --context eu --read-secrets",
    "backups --cluster eu:db --context eu --read-secrets",
    "backups --cluster eu:db --context eu --read-secrets --verify",
    "backups --cluster eu:db --context eu --read-secrets --copy-to new",
    "key --cluster eu:db --storage old --context eu --read-secrets --credentials ../key.env",
    "plan --cluster eu:db --storage old --context eu --action repair --region eu-9",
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
    fn assert_absent(&self, record: &Record) {
        let mut leaks = Vec::new();
        for (source, text) in &record.0 {
            let has_value = |line: &&str| self.values.iter().any(|value| line.contains(value));
            let lines = text.lines().filter(has_value);
            leaks.extend(lines.map(|line| format!("`{source}` shows: {line}")));
        }
        assert!(leaks.is_empty(), "{}", leaks.join("\n"));
    }

    /// Takes an outage through the stages protect, resume and failback.
    fn record_outage(&mut self, world: &mut World) -> Record {
        let mut record = Record::default();
        world.start_outage();
        self.edit_live_objects(world);

        record.advance(world, "approval");
        record.run_commands(world);
        world.merge_and_apply();
        record.advance(world, "backup");
        world.run_backups();
        record.advance(world, "approval");
        world.merge_and_apply();
        reconcile(world);
        self.edit_live_objects(world);
        record.run_commands(world);
        assert_eq!(world.scheduled_storages(), ["new"; 2]);

        world.apply();
        world.old.set_down(false);
        record.advance(world, "backup");
        world.run_backups();
        world.probe_for_an_hour();
        record.advance(world, "approval");

        let pulls = format!("{:#?}", world.pulls()).replace("\\n", "\n");
        record.add("the pull requests", pulls);
        let branches = world.pulls().into_iter().map(|pull| pull.head);
        record.add("the branches", branches.collect::<Vec<_>>().join("\n"));
        let history = ["log", "--all", "--patch", "--topo-order", "--format=%B"];
        record.add("the history", world.hosted.origin.git(&history));
        record
    }
}

/// The texts that leeward has written, each with its source.
#[derive(Default)]
struct Record(Vec<(String, String)>);

impl Record {
    fn add(&mut self, source: &str, text: String) {
        self.0.push((source.to_owned(), text));
    }

    fn advance(&mut self, world: &mut World, expected_reason: &str) {
        reconcile(world);
        let report = world.advance();
        report.assert_reasons([expected_reason; 2]);
        self.add("advance", format!("{:#}", report.0));
    }

    /// Runs each command in each format, and adds its output, its files and its metrics.
    fn run_commands(&mut self, world: &mut World) {
        let gateway = Server::always(Response::new(200, ""));
        let folder = format!("output-{}", self.0.len());
        let files = world.hosted.local.temp_dir().join(&folder);
        std::fs::create_dir(&files).unwrap();
        let key = "AWS_ACCESS_KEY_ID=other-key\nAWS_SECRET_ACCESS_KEY=other-secret\n";
        world.hosted.local.write("../key.env", key);

        let mut lines = Vec::new();
        for command in COMMANDS {
            lines.push(format!("{command} --details --verbose"));
            lines.push(format!("{command} --format json"));
        }
        lines.extend([
            "check --read-secrets --format html".to_owned(),
            "check --read-secrets --format prometheus".to_owned(),
            format!(
                "diagnose --cluster eu:db --context eu --save ../{folder}/saved --format markdown"
            ),
            format!("verify --cluster eu:db --context eu --verdict-out ../{folder}/verdict.json"),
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
            self.add(&line, run.stdout);
            self.add(&format!("{line}{STDERR}"), run.stderr);
        }

        let requests = gateway.requests();
        assert!(!requests.is_empty());
        for request in requests {
            self.add(
                "the metrics",
                String::from_utf8_lossy(&request.body).into_owned(),
            );
        }
        let saved = files_below(&files);
        assert!(!saved.is_empty());
        for (path, bytes) in saved {
            let name = path.file_name().unwrap().to_string_lossy();
            self.add(&name, String::from_utf8_lossy(&bytes).into_owned());
        }
    }

    /// Returns the words in short runs, without the ports, durations, digests and temporary folders
    /// that differ between any two records. So does the order of the calls that `--verbose` logs.
    fn stable_phrases(&self) -> Vec<String> {
        let varying = Regex::new(r":\d{5}\b|\d+\s+ms\b|\b[0-9a-f]{7,}\b|\.tmp\w+").unwrap();
        let mut phrases = Vec::new();
        for (source, text) in &self.0 {
            if !source.ends_with(&format!("--verbose{STDERR}")) {
                let stable = varying.replace_all(text, "#");
                let words: Vec<&str> = stable.split_whitespace().collect();
                let runs = words.chunks(10);
                phrases.extend(runs.map(|run| format!("{source}: {}", run.join(" "))));
            }
        }
        phrases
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

/// Lets the Kustomization or the Application of each site report the newest commit as applied.
fn reconcile(world: &World) {
    if world.person.path().join("argocd").exists() {
        sync_applications(world);
        return;
    }

    let revision = format!("main@sha1:{}", world.person.rev_parse("main"));
    for site in &world.sites {
        let ready = json!({"type": "Ready", "status": "True", "reason": "ReconciliationSucceeded"});
        let mut object = kustomization(site.name);
        object["status"] = json!({"lastAppliedRevision": revision, "conditions": [ready]});
        site.api.put(object);
    }
}

fn sync_applications(world: &World) {
    let revision = world.person.rev_parse("main");
    for site in &world.sites {
        let mut object = application(site.name);
        object["status"] = json!({
            "sync": {"status": "Synced", "revision": revision},
            "health": {"status": "Healthy"},
        });
        site.api.put(object);
    }
}

/// Returns a world whose storages take their address and the name of their Secret from variables.
/// `values` has those of the variables, and of [`CIPHERTEXT`].
fn world_with_variables(values: &Value) -> World {
    let world = World::healthy_with(|repo| {
        write_kustomizations(repo);
        repo.write(&format!("../{FILLED_IN}"), &values.to_string());
        repo.replace(MANIFEST, "127.0.0.1", "${S3_HOST}");
        edit_manifest(repo, |cluster| {
            let spec = &mut cluster["spec"];
            spec["pxc"] = json!({"image": "pxc:${TAG}", "annotations": {"license": CIPHERTEXT}});
            spec["backup"]["schedule"][0]["schedule"] = "${MINUTES} 0 * * *".into();
            let storages = &mut spec["backup"]["storages"];
            storages["old"]["containerOptions"] = encryption_options("${KEY}");
            storages["old"]["s3"]["storageClass"] = "${TEAM}_IA".into();
            storages["old"]["s3"]["bucket"] = "pxc/${FOLDER}/dumps-${ACCOUNT}".into();
            storages["old-binlogs"]["s3"]["bucket"] = "pxc/${FOLDER}/logs.${ACCOUNT}".into();
            for name in ["old", "old-binlogs"] {
                storages[name]["s3"]["region"] = "${REGION}".into();
                storages[name]["s3"]["credentialsSecret"] = "${TEAM}-s3".into();
            }
        });
    });

    for site in &world.sites {
        let mut secret = site.api.objects("secrets").remove(0);
        secret["metadata"]["name"] = format!("{}-s3", values["${TEAM}"].as_str().unwrap()).into();
        site.api.put(secret);
    }
    world
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_command_shows_a_substituted_decrypted_or_live_value() {
    let mut planter = Planter::new(1);
    let key = planter.next();
    let values = json!({
        "${S3_HOST}": SECRET_HOST, "${FOLDER}": "quince", "${ACCOUNT}": "481516234200",
        "${REGION}": planter.next(), "${TEAM}": planter.next(), "${KEY}": key,
        "${MINUTES}": "7,11,53", "${TAG}": planter.next(), CIPHERTEXT: planter.next(),
    });
    let fixed_values = [SECRET_HOST, "quince", "481516234200", "7,11,53"];
    planter.values.extend(fixed_values.map(str::to_owned));

    let mut world = world_with_variables(&values);
    let idle = world.advance_text();
    assert!(!idle.contains("its settings could not be read"), "{idle}");
    let record = planter.record_outage(&mut world);

    planter.assert_absent(&record);
    let has_schedule_edit =
        |(_, text): &(String, String)| text.contains(r#"set `storageName: \"new\"`"#);
    assert!(record.0.iter().any(has_schedule_edit));
    for site in &world.sites {
        let options = &site.backup_spec()["storages"]["new"]["containerOptions"];
        assert_eq!(*options, encryption_options(&key));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_value_that_is_part_of_other_text_changes_nothing() {
    // The API servers and the target are on this host too.
    let record_with = |[folder, account, region, team, key]: [&str; 5]| {
        let mut world = world_with_variables(&json!({
            "${S3_HOST}": "127.0.0.1", "${FOLDER}": folder, "${ACCOUNT}": account,
            "${REGION}": region, "${TEAM}": team, "${KEY}": key, "${TAG}": "8.0", CIPHERTEXT: key,
            "${MINUTES}": "0",
        }));
        let record = Planter::new(3).record_outage(&mut world);

        let target = format!("{}/dr/", world.new.url().trim_start_matches("http://"));
        assert!(
            world.pulls()[0].body.contains(&target),
            "{:?}",
            world.pulls()
        );
        record.stable_phrases()
    };

    let unrelated = record_with([
        "quince",
        "481516234200",
        "xq-north-7",
        "walrus",
        "sesame-street",
    ]);
    // Parts of branches, ids, links, the target and leeward's own text.
    let related = record_with(["protect", "1122", "us-east-1", "leeward", "forge"]);

    let differences = unrelated.iter().zip(&related).filter(|(a, b)| a != b);
    let differences: Vec<_> = differences.take(20).collect();
    assert!(differences.is_empty(), "{differences:#?}");
    assert_eq!(unrelated.len(), related.len());
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_variable_in_the_name_of_a_secret_is_not_taken_literally() {
    let mut world = world_with_variables(&json!({
        "${S3_HOST}": "127.0.0.1", "${FOLDER}": "a", "${ACCOUNT}": "1", "${REGION}": "us-east-1",
        "${TEAM}": "walrus", "${KEY}": "k", "${TAG}": "8.0", "${MINUTES}": "0",
    }));
    let key = "AWS_ACCESS_KEY_ID=other-key\nAWS_SECRET_ACCESS_KEY=other-secret\n";
    world.hosted.local.write("../key.env", key);

    let line = format!(
        "key --cluster eu:db --storage old --context eu --read-secrets --credentials ../key.env --local-endpoint {}",
        world.old.url()
    );
    let run = world.run(&line.split(' ').collect::<Vec<_>>());
    let output = format!("{}{}", run.stdout, run.stderr);
    assert!(output.contains("`${TEAM}-s3` has a variable"), "{output}");
    for wrong in ["create secret", "old key is not known", "walrus"] {
        assert!(!output.contains(wrong), "{output}");
    }
}

/// Returns an Application that deploys a site. Argo CD finds its plugin without a setting.
fn application(site: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": site, "namespace": "argocd"},
        "spec": {
            "destination": {"name": "in-cluster", "namespace": "shop"},
            "source": {"path": site, "targetRevision": "main"},
            "syncPolicy": {"automated": {}},
        },
    })
}

/// Takes an outage to its failback while a plugin fills in the address of the storage. `edit` writes
/// the placeholders, and adds their values to a JSON object.
fn assert_placeholders_are_variables(edit: impl FnOnce(&TestRepo, &mut Value)) {
    let mut planter = Planter::new(4);
    planter
        .values
        .extend([SECRET_HOST, "quince"].map(str::to_owned));
    let mut world = World::healthy_with(|repo| {
        for site in SITES {
            repo.write(
                &format!("argocd/{site}.yaml"),
                &application(site).to_string(),
            );
        }
        let mut values = json!({});
        edit(repo, &mut values);
        repo.write(&format!("../{FILLED_IN}"), &values.to_string());
    });

    reconcile(&world);
    world.advance().assert_reasons(["no-failure"; 2]);
    let record = planter.record_outage(&mut world);

    planter.assert_absent(&record);
    for (source, text) in &record.0 {
        for wrong in ["manual change", "differs from Git"] {
            assert!(!text.contains(wrong), "`{source}` shows: {text}");
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_placeholder_may_be_the_whole_endpoint() {
    const PLACEHOLDER: &str = "<path:kv/data/s3#url>";

    assert_placeholders_are_variables(|repo, values| {
        edit_manifest(repo, |cluster| {
            for name in ["old", "old-binlogs"] {
                let url = &mut cluster["spec"]["backup"]["storages"][name]["s3"]["endpointUrl"];
                values[PLACEHOLDER] = url
                    .as_str()
                    .unwrap()
                    .replace("127.0.0.1", SECRET_HOST)
                    .into();
                *url = PLACEHOLDER.into();
            }
        });
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_placeholder_may_be_a_host_or_a_folder() {
    assert_placeholders_are_variables(|repo, values| {
        repo.replace(MANIFEST, "127.0.0.1", "<path:kv/data/s3#host>");
        repo.replace(MANIFEST, "pxc/", "pxc/<path:kv/data/s3#folder>/");
        values["<path:kv/data/s3#host>"] = SECRET_HOST.into();
        values["<path:kv/data/s3#folder>"] = "quince".into();
    });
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
    let record = planter.record_outage(&mut world);

    planter.assert_absent(&record);
}

#[test_with::executable(helm)]
#[test]
fn key_names_the_setting_that_only_unread_values_have() {
    let mut world = World::healthy_with(|repo| {
        take_from_secret(
            repo,
            |storage| json!({"s3": storage.as_object_mut().unwrap().remove("s3")}),
        );
    });

    let line = "key --cluster eu:db --storage old --context eu --credentials ../key.env";
    let run = world.run(&line.split(' ').collect::<Vec<_>>());

    assert!(
        run.stderr.contains("Git has no `credentialsSecret`"),
        "{run:?}"
    );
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
