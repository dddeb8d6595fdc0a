//! Edits of the repository during and after an incident. kustomize judges each result.

use serde_json::{Value, json};

use crate::kubernetes::static_api::{backups, path, server};
use crate::support::repo::{World, build, has_program};

const MANIFEST: &str = "base/cluster.yaml";
const KUSTOMIZATION: &str = "eu/kustomization.yaml";
const FAILOVER: &str = "--storage home --to second-site --incident outage";
const RESUME: &str = "--stage resume --confirmed-backup full-1";
const FAILBACK: &str = "--stage failback --confirmed-backup full-2";

const CLUSTER: &str = "\
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: orders
spec:
  crVersion: 1.19.0
  backup:
    storages:
      home:
        type: s3
        s3: {bucket: full, region: eu-1, endpointUrl: 'https://home.example', credentialsSecret: home-keys}
      home-logs:
        type: s3
        s3: {bucket: logs, region: eu-1, endpointUrl: 'https://home.example', credentialsSecret: home-keys}
      tape:
        type: s3
        s3: {bucket: tape, region: eu-1, endpointUrl: 'https://tape.example', credentialsSecret: tape-keys}
    schedule:
    - name: nightly
      schedule: 0 1 * * *
      keep: 5
      storageName: home
    - name: monthly
      schedule: 0 4 1 * *
      storageName: tape
    pitr:
      enabled: true
      storageName: home-logs
";

/// The sites `eu` and `us`, which each deploy `db/orders` from one base. Incidents are for `eu`.
struct TwoSites(World);

impl TwoSites {
    /// Returns `None`, and reports the skip, if kustomize is not installed.
    fn new() -> Option<Self> {
        if !has_program("everyday_edits") {
            return None;
        }

        let world = World::empty();
        world.write(MANIFEST, CLUSTER);
        world.write("base/kustomization.yaml", "resources:\n- cluster.yaml\n");
        for site in ["eu", "us"] {
            world.write(&format!("{site}/kustomization.yaml"), "namespace: db\nresources:\n- ../base\n");
        }

        // The controller of `us` is configured elsewhere.
        let variables = json!({"KEEP": "5", "PITR": "true", "LOGS": "home-logs", "POOL": "backup"});
        let flux = json!({
            "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
            "metadata": {"name": "eu", "namespace": "flux-system"},
            "spec": {"path": "./eu", "sourceRef": {"kind": "GitRepository", "name": "git"}, "postBuild": {"substitute": variables}},
        });
        world.write("flux/eu.yaml", &serde_yaml::to_string(&flux).unwrap());

        let mut config = json!({"version": 1, "clusters": {"eu:db/orders": {"context": "prod-a"}}});
        for name in ["second-site", "third-site"] {
            config["targets"][name] = json!({
                "type": "s3", "endpoint": format!("https://{name}.example"), "bucket": "backups", "region": "eu-1",
                "credentialsSecret": name,
            });
        }
        world.write("leeward.yaml", &serde_yaml::to_string(&config).unwrap());
        world.commit("first");
        Some(Self(world))
    }

    /// Gives `us` a manifest of its own, so that cleanup can edit the base.
    fn unshare_base(&self) {
        self.0.write("us/cluster.yaml", CLUSTER);
        self.edit("us/kustomization.yaml", "../base", "cluster.yaml");
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        self.0.replace(file, from, to);
        self.0.commit("edit");
    }

    fn insert_first_schedule(&self) {
        self.edit(
            MANIFEST,
            "    schedule:\n",
            "    schedule:\n    - {name: yearly, schedule: 0 9 1 1 *, storageName: tape}\n",
        );
    }

    /// Rewrites every file of `eu`, those of leeward included, each in a commit of its own.
    fn reformat(&self, format: fn(&Value) -> String) {
        for file in self.0.git(&["ls-files", "eu"]).lines() {
            self.0.write(file, &format(&serde_yaml::from_str(&self.0.read(file)).unwrap()));
            self.0.commit("format");
        }
    }

    /// Proposes and merges a stage, and returns the output.
    #[track_caller]
    fn merge(&self, flags: &str) -> String {
        let args: Vec<&str> = ["propose", "--cluster", "eu:orders"].into_iter().chain(flags.split(' ')).collect();
        let run = self.0.leeward(&args);
        assert_eq!(run.code, 0, "{run:?}");

        for branch in self.0.git(&["for-each-ref", "--format=%(refname:short)", "refs/heads/leeward"]).lines() {
            self.0.git(&["merge", "-q", "--ff-only", branch]);
            self.0.git(&["branch", "-q", "-d", branch]);
        }
        run.stdout
    }

    /// Returns the flags of a cleanup that reads an API server without Backups.
    fn cleanup_flags(&self) -> String {
        let mut cluster: Value = serde_yaml::from_str(CLUSTER).unwrap();
        cluster["metadata"]["namespace"] = json!("db");
        // Flux substitutes the variable before the API server, which accepts only a boolean there, sees it.
        let manifest = self.0.leeward(&["build", "eu"]).stdout.replace("${PITR}", "true");
        let built: Value = serde_yaml::from_str(&manifest).unwrap_or_default();
        cluster["spec"]["backup"] = built["spec"]["backup"].clone();
        let responses = [
            (path("db", "perconaxtradbclusterbackups", ""), backups(&[])),
            (path("db", "perconaxtradbclusters", "orders"), cluster),
        ];
        format!("--stage cleanup --context prod-a --kubeconfig {}", server(&self.0, responses).display())
    }

    #[track_caller]
    fn clean_up(&self) -> String {
        let output = self.merge(&self.cleanup_flags());
        assert_eq!(self.0.git(&["ls-files", "eu/recovery"]), "");
        output
    }

    fn build_spec(&self, site: &str) -> Value {
        serde_yaml::from_str::<Value>(&build(&self.0.repo().join(site))).unwrap()["spec"]["backup"].take()
    }

    fn read_status(&self) -> Value {
        serde_json::from_str(&self.0.leeward(&["status", "--format", "json"]).stdout).unwrap()
    }
}

#[test]
fn an_incident_continues_after_a_formatter() {
    let formats: [fn(&Value) -> String; 2] =
        [|value| serde_yaml::to_string(value).unwrap(), |value| format!("{value:#}\n")];
    for format in formats {
        for activation in ["component", "append"] {
            let Some(sites) = TwoSites::new() else { return };
            let before = sites.build_spec("eu");
            let failover = format!("{FAILOVER} --activation {activation}");
            sites.merge(&failover);

            sites.reformat(format);
            assert_eq!(sites.read_status()["incidents"][0]["standing"], "in-base");
            let head = sites.0.git(&["rev-parse", "HEAD"]);
            sites.merge(&failover);
            assert_eq!(sites.0.git(&["rev-parse", "HEAD"]), head);

            sites.merge(RESUME);
            assert_eq!(sites.build_spec("eu")["pitr"], json!({"enabled": true, "storageName": "second-site-binlogs"}));

            sites.merge(FAILBACK);
            sites.reformat(format);
            sites.clean_up();
            let kustomization: Value = serde_yaml::from_str(&sites.0.read(KUSTOMIZATION)).unwrap();
            assert_eq!(kustomization, json!({"namespace": "db", "resources": ["../base"]}));
            assert_eq!(sites.build_spec("eu"), before);
        }
    }
}

#[test]
fn an_incident_continues_after_its_cluster_gets_a_namespace() {
    for (file, from, to) in [
        (KUSTOMIZATION, "resources:", "namespace: db\nresources:"),
        (MANIFEST, "metadata:", "metadata:\n  namespace: db"),
        ("flux/eu.yaml", "spec:", "spec:\n  targetNamespace: db"),
    ] {
        let Some(sites) = TwoSites::new() else { return };
        let before = sites.build_spec("eu");
        sites.edit(KUSTOMIZATION, "namespace: db\n", "");
        sites.merge(&format!("{FAILOVER} --activation append"));

        sites.edit(file, from, to);
        let incident = &sites.read_status()["incidents"][0];
        assert_eq!(incident["standing"], "in-base");
        assert_eq!(incident["cluster"], "db/orders");

        sites.merge(RESUME);
        sites.merge(FAILBACK);
        sites.clean_up();
        assert_eq!(sites.build_spec("eu"), before);
        assert_eq!(sites.read_status()["incidents"], json!([]));
    }
}

#[test]
fn a_changed_namespace_has_to_be_confirmed_in_the_incident() {
    let Some(sites) = TwoSites::new() else { return };
    sites.merge(FAILOVER);
    sites.edit(KUSTOMIZATION, "namespace: db", "namespace: shop");

    let run = sites.0.leeward(&["plan", "--stage", "failback"]);
    let file = "eu/recovery/outage/incident.yaml";
    assert!(run.code == 3 && run.stderr.contains(file), "{run:?}");

    sites.edit(file, "\"db\"", "shop");
    sites.merge(FAILBACK);
    assert_eq!(sites.build_spec("eu")["schedule"][0]["storageName"], "home");
}

#[test]
fn later_stages_fit_the_overlay_to_edited_schedules() {
    for (stage, storage) in [(RESUME, "second-site"), ("--stage cleanup", "second-site"), (FAILBACK, "home")] {
        let Some(sites) = TwoSites::new() else { return };
        sites.merge(FAILOVER);
        sites.merge(RESUME);
        sites.insert_first_schedule();
        sites.edit(MANIFEST, "keep: 5", "keep: 30");

        sites.merge(stage);

        let spec = sites.build_spec("eu");
        assert_eq!(spec["schedule"][0]["name"], "yearly");
        assert_eq!(spec["schedule"][1]["storageName"], storage);
        assert_eq!(spec["schedule"][1]["keep"], 30);
        assert!(spec["storages"]["second-site"].is_object());
    }
}

#[test]
fn cleanup_never_returns_a_renamed_schedule_to_the_failed_storage() {
    let Some(sites) = TwoSites::new() else { return };
    sites.merge(FAILOVER);
    sites.merge(RESUME);
    sites.edit(MANIFEST, "nightly", "daily");

    sites.0.write("flux/us.yaml", &sites.0.read("flux/eu.yaml").replace("eu", "us"));
    sites.0.commit("deploy the other site");

    for stage in ["resume", "failback", "cleanup"] {
        let run = sites.0.leeward(&["plan", "--stage", stage]);
        assert!(run.code == 3 && run.stderr.contains("/spec/backup/schedule/0/name"), "{run:?}");
    }
}

#[test]
fn the_permanent_patch_survives_edits_of_the_base() {
    // A strategic merge would drop the empty field, so that cluster gets a JSON patch.
    for extra_field in ["", "  pmm:\n"] {
        let Some(sites) = TwoSites::new() else { return };
        sites.edit(MANIFEST, "spec:\n", &format!("spec:\n{extra_field}"));
        let other_site = sites.build_spec("us");
        sites.merge(FAILOVER);
        sites.merge(RESUME);

        let output = sites.clean_up();
        assert!(output.contains("schedules-overridden: `eu/backup-second-site.yaml`"), "{output}");
        assert_eq!(sites.build_spec("us"), other_site);
        let mut expected = sites.build_spec("eu");
        assert_eq!(expected["storages"].get("home"), None);

        sites.insert_first_schedule();
        sites.edit(MANIFEST, "nightly", "daily");
        sites.edit(MANIFEST, "-keys", "-rotated");
        expected["storages"]["tape"]["s3"]["credentialsSecret"] = json!("tape-rotated");
        assert_eq!(sites.build_spec("eu"), expected);

        let text = sites.0.read(MANIFEST);
        sites.edit(MANIFEST, &text[text.find("      home:").unwrap()..text.find("      tape:").unwrap()], "");
        assert_eq!(sites.build_spec("eu"), expected);
    }
}

#[test]
fn another_open_incident_can_fail_back_after_a_cleanup() {
    let Some(sites) = TwoSites::new() else { return };
    sites.merge(FAILOVER);
    sites.merge(RESUME);
    sites.merge("--storage tape --to third-site --incident tape");
    let before = sites.build_spec("eu");

    sites.merge("--stage cleanup --incident outage");
    assert_eq!(sites.build_spec("eu"), before);

    sites.merge(FAILBACK);
    let schedules = &sites.build_spec("eu")["schedule"];
    assert_eq!(schedules[0]["storageName"], "second-site");
    assert_eq!(schedules[1]["storageName"], "tape");
}

#[test]
fn flux_variables_are_kept_or_named() {
    for is_shared in [true, false] {
        for retention in ["keep: ${KEEP}", "retention: {type: count, count: '${KEEP}'}"] {
            let Some(sites) = TwoSites::new() else { return };
            if !is_shared {
                sites.unshare_base();
            }
            sites.edit(MANIFEST, "keep: 5", retention);
            sites.edit(MANIFEST, "enabled: true", "enabled: ${PITR}");
            sites.edit(MANIFEST, "storageName: home-logs", "storageName: ${LOGS}");
            sites.edit(MANIFEST, "      home:\n", "      home:\n        nodeSelector: {pool: '${POOL}'}\n");

            sites.merge(FAILOVER);
            sites.edit("flux/eu.yaml", "'5'", "'30'");
            sites.merge(RESUME);
            let output = sites.clean_up();

            let spec = sites.build_spec("eu");
            assert_eq!(spec["schedule"][0]["retention"]["count"], "${KEEP}");
            assert_eq!(spec["pitr"]["enabled"], "${PITR}");
            assert_eq!(spec["storages"]["second-site"]["nodeSelector"]["pool"], "${POOL}");
            assert!(output.matches("variable-replaced").count() == 1 && output.contains("`LOGS`"), "{output}");
            assert_eq!(sites.0.repo().join("eu/backup-second-site.yaml").exists(), is_shared);
        }
    }
}

#[test]
fn a_storage_stays_while_a_late_build_step_names_it() {
    let Some(sites) = TwoSites::new() else { return };
    let replacement = "source: {name: orders, fieldPath: metadata.namespace}\n\
        targets:\n- select: {name: orders}\n  fieldPaths: [spec.backup.storages.home.s3.bucket]\n";
    let step = "replacements:\n- path: bucket.yaml\n";
    sites.0.write("eu/bucket.yaml", replacement);
    sites.edit(KUSTOMIZATION, "resources:", &format!("{step}resources:"));
    sites.merge(FAILOVER);
    sites.merge(RESUME);
    let before = sites.build_spec("eu");

    let output = sites.clean_up();
    assert!(output.contains("storage-referenced") && output.contains("`eu/bucket.yaml`"), "{output}");
    assert!(!output.contains("secret-unused"), "{output}");
    assert_eq!(sites.build_spec("eu"), before);

    sites.edit(KUSTOMIZATION, step, "");
    sites.merge(&format!("{} --storage home", sites.cleanup_flags()));
    assert_eq!(sites.build_spec("eu")["storages"].get("home"), None);
}

#[test]
fn repeated_outages_get_new_names_and_share_one_patch() {
    let Some(sites) = TwoSites::new() else { return };
    let mut names = Vec::new();
    let mut storage = "home";

    for target in ["second-site", "third-site"].into_iter().cycle().take(6) {
        sites.merge(&format!("--storage {storage} --to {target}"));
        sites.merge(RESUME);
        sites.clean_up();

        let schedule = &sites.build_spec("eu")["schedule"][0];
        let name = schedule["name"].as_str().unwrap().to_owned();
        assert_eq!(schedule["storageName"], target);
        assert!(name.len() <= 57 && !names.contains(&name), "{name} after {names:?}");
        names.push(name);
        storage = target;
    }

    assert_eq!(sites.0.git(&["ls-files", "eu/backup-*"]), "eu/backup-second-site.yaml");
}

#[test]
fn a_rotation_resumes_binlogs_in_their_own_bucket() {
    let Some(sites) = TwoSites::new() else { return };
    sites.merge("--storage home --action rotate --credentials-secret fresh");

    let output = sites.merge(RESUME);
    assert!(output.contains("binlogs-unproven"), "{output}");
    assert!(!sites.clean_up().contains("schedules-overridden"));

    let spec = sites.build_spec("eu");
    assert_eq!(spec["pitr"], json!({"enabled": true, "storageName": "home-logs"}));
    assert_eq!(spec["storages"]["home-logs"]["s3"]["bucket"], "logs");
    assert_eq!(spec["storages"]["home-logs"]["s3"]["credentialsSecret"], "fresh");
}

#[test]
fn only_a_running_collector_gets_a_timeout_warning() {
    for is_enabled in [true, false] {
        let Some(sites) = TwoSites::new() else { return };
        sites.edit(MANIFEST, "1.19.0", "1.15.0");
        sites.edit(MANIFEST, "enabled: true", &format!("enabled: {is_enabled}"));
        sites.merge(&format!("{FAILOVER} --action move"));

        assert_eq!(sites.merge(RESUME).contains("pitr-timeout"), is_enabled);
    }
}
