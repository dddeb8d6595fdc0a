//! All commands agree on the clusters that the failure of one server affects, and on their destination.
//!
//! The generator first decides which server each cluster uses, and then how Git spells it. So it knows
//! the answer without comparing endpoints. `LEEWARD_SERVER_CASES` sets the number of repositories.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::support::advance::world::{Storage, World};
use crate::support::exit_code::REFUSED;
use crate::support::random::{Random, first_seed};
use crate::support::readiness::{problems, site_entry};
use crate::support::repo::{env_number, kustomize_build};
use crate::support::s3::{FakeS3, KEY_FILE};
use crate::support::two_sites::{CLUSTER, SITES};

const DEFAULT_CASES: u64 = 8;
const NAMES: [&str; 2] = ["db", "crm"];
const SERVICE_URLS: [&str; 3] = [
    "http://minio",
    "http://minio.shop.svc:80",
    "http://MinIO.shop.svc.cluster.local",
];
const VARIABLE_URL: &str = "http://${HOST}:${PORT}";

#[derive(Debug, Clone, Copy, PartialEq)]
enum Server {
    /// One of two servers that both sites reach.
    Shared(usize),
    /// The MinIO inside this site.
    Service(&'static str),
}

#[derive(Debug)]
struct Database {
    site: &'static str,
    name: &'static str,
    server: Server,
    /// The URLs of its backups and its binlogs in Git.
    urls: [String; 2],
}

impl Database {
    fn id(&self) -> String {
        format!("{}:shop/{}", self.site, self.name)
    }
}

struct Case {
    world: World,
    databases: Vec<Database>,
    failed: Server,
}

fn shared_storage(world: &World, number: usize) -> &Storage {
    [&world.old, &world.spare][number]
}

fn spell(world: &World, server: Server, random: &mut Random) -> String {
    match server {
        Server::Shared(number) => shared_storage(world, number).url(),
        Server::Service(_) => random.pick(&SERVICE_URLS).to_owned(),
    }
}

impl Case {
    /// The server of `eu:shop/db` is the one that fails. The seeds take turns with its kind, and with the
    /// namesake's server.
    fn generate(seed: u64) -> Self {
        let mut random = Random::new(seed);
        let world = World::without_backups(|_| {});
        let turn = usize::try_from(seed % 3).unwrap();

        let mut databases = Vec::new();
        for (index, site) in SITES.into_iter().enumerate() {
            for name in NAMES {
                let choices = [
                    Server::Service(site),
                    Server::Shared(index),
                    Server::Shared(0),
                ];
                let server = if name == "db" {
                    choices[turn]
                } else {
                    random.pick(&choices)
                };
                let has_variable =
                    server != Server::Service(site) && (name == "db" || random.one_in(2));
                let urls = [(); 2].map(|()| {
                    if has_variable {
                        VARIABLE_URL.to_owned()
                    } else {
                        spell(&world, server, &mut random)
                    }
                });
                databases.push(Database {
                    site,
                    name,
                    server,
                    urls,
                });
            }
        }

        let case = Self {
            failed: databases[0].server,
            world,
            databases,
        };
        case.commit(&spell(&case.world, case.failed, &mut random));
        case.deploy();
        case
    }

    /// On the failing site, only the failed server has the name `old`. On the other one, any server has.
    fn storage_name(&self, database: &Database) -> &'static str {
        if database.site == "eu" && database.server != self.failed {
            "other"
        } else {
            "old"
        }
    }

    /// The preferred target is the failed server itself, under `decoy_url`.
    fn commit(&self, decoy_url: &str) {
        let repo = &self.world.person;
        let mut config: Value = serde_yaml::from_str(&repo.read("leeward.yaml")).unwrap();
        config["targets"]["decoy"] = config["targets"]["new"].clone();
        config["targets"]["decoy"]["endpoint"] = decoy_url.into();
        config["targetOrder"] = json!(["decoy", "new"]);

        for database in &self.databases {
            let Database {
                site, name, urls, ..
            } = database;
            let manifest = CLUSTER
                .replace("name: db", &format!("name: {name}"))
                .replace("pxc/", &format!("pxc/{site}-{name}/"))
                .replace("enabled: true", &format!("enabled: {}", *name == "db"))
                .replace("old", self.storage_name(database))
                .replacen("'http://127.0.0.1:1'", &format!("'{}'", urls[0]), 1)
                .replacen("'http://127.0.0.1:1'", &format!("'{}'", urls[1]), 1);
            repo.write(&format!("{site}/{name}.yaml"), &manifest);
            repo.write(
                &format!("{site}/kustomization.yaml"),
                "resources: [db.yaml, crm.yaml]\n",
            );
            config["clusters"][database.id()] = json!({"context": site});
        }
        repo.git(&["rm", "-qr", "base"]);
        repo.write("leeward.yaml", &config.to_string());
        repo.commit("Generate the sites");
        self.world.push();
    }

    /// Returns the cluster as kustomize builds it, with the value of its variable.
    fn build(&self, database: &Database) -> Value {
        let mut built = kustomize_build(&self.world.person.path().join(database.site));
        if let Server::Shared(number) = database.server {
            let url = shared_storage(&self.world, number).url();
            let (_, port) = url.rsplit_once(':').unwrap();
            built = built
                .replace("${HOST}", "127.0.0.1")
                .replace("${PORT}", port);
        }
        built
            .split("\n---\n")
            .map(|text| serde_yaml::from_str::<Value>(text).unwrap())
            .find(|object| object["metadata"]["name"] == database.name)
            .unwrap()
    }

    fn deploy(&self) {
        for (site, databases) in self
            .world
            .sites
            .iter()
            .zip(self.databases.chunks(NAMES.len()))
        {
            for database in databases {
                site.apply(self.build(database));
            }
        }
    }

    fn affected(&self) -> impl Iterator<Item = &Database> {
        self.databases
            .iter()
            .filter(|database| database.server == self.failed)
    }

    /// In an outage, only the affected clusters run a backup, so no newer success protects the others.
    fn run_backups(&mut self, is_outage: bool) {
        self.world.pass_minutes(5);
        let now = self.world.now;
        for (site, databases) in self
            .world
            .sites
            .iter()
            .zip(self.databases.chunks(NAMES.len()))
        {
            site.schedule_backup(now);
            for database in databases {
                if is_outage && database.server != self.failed {
                    site.delete_backup(&format!("cron-{}-{}", database.name, now.as_second()));
                }
            }
            site.run_backups(now, |s3| {
                let url = s3["endpointUrl"].as_str()?;
                is_outage.then(|| {
                    format!("Could not connect to the endpoint URL: \"{url}/pxc?list-type=2\"\n")
                })
            });
        }
        self.world.pass_minutes(1);
    }

    fn report(&mut self, line: &str) -> Value {
        self.world.follow(&format!("{line} --format json")).json()
    }

    /// Asserts that `field` of the `entries` names exactly the affected clusters.
    #[track_caller]
    fn assert_affected<'a>(
        &self,
        entries: impl Iterator<Item = &'a Value>,
        field: &str,
        report: &Value,
    ) {
        let named: BTreeSet<String> = entries
            .map(|entry| entry[field].as_str().unwrap().to_owned())
            .collect();
        let expected: BTreeSet<String> = self.affected().map(Database::id).collect();
        assert_eq!(named, expected, "{:#?}\n{report:#}", self.databases);
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn assert_commands_agree(seed: u64) {
    let mut case = Case::generate(seed);
    case.run_backups(false);

    let check = case.report("leeward check");
    for database in case.affected() {
        let entry = items(&check["clusters"]).find(|entry| entry["cluster"] == database.id());
        let results = items(&entry.unwrap()["checks"]);
        let targets: BTreeSet<&str> = results
            .filter_map(|result| result["target"].as_str())
            .collect();
        assert_eq!(targets, ["new"].into(), "seed {seed}: {check:#}");
    }

    if let Server::Shared(number) = case.failed {
        shared_storage(&case.world, number).set_down(true);
    }
    case.run_backups(true);

    let diagnosis = case.report("leeward diagnose");
    assert_eq!(
        items(&diagnosis["recoveries"]).count(),
        1,
        "seed {seed}: {diagnosis:#}"
    );
    let recovery = &diagnosis["recoveries"][0];
    assert_eq!(recovery["left_out"], json!([]), "seed {seed}");
    let suggested = recovery["next"]
        .as_str()
        .unwrap()
        .replace("propose", "plan")
        .replace(" --pr", "");
    for line in ["leeward plan --storage old --context eu", &suggested] {
        let plan = case.report(line);
        assert!(
            !plan["findings"].to_string().contains("\"refuse\""),
            "seed {seed}: {plan:#}"
        );
        // The folder of each new storage names its root and its cluster.
        let changes = plan["clusters"].to_string();
        for database in &case.databases {
            let folder = format!("dr/{}/{}", database.site, database.name);
            assert_eq!(
                changes.contains(&folder),
                database.server == case.failed,
                "seed {seed}: {line}: {database:?}"
            );
        }
        assert_eq!(plan["target"], "new", "seed {seed}: {line}");
    }

    let advance = case.world.advance();
    let proposed = advance
        .clusters()
        .iter()
        .filter(|entry| entry["reason"] == "approval");
    case.assert_affected(proposed, "cluster", &advance.0);
    case.world.merge(&case.world.only_open_pull());
    case.deploy();

    for database in &case.databases {
        let spec = case.build(database)["spec"]["backup"].take();
        let storage = &spec["storages"][spec["schedule"][0]["storageName"].as_str().unwrap()];
        let is_affected = database.server == case.failed;
        assert_eq!(
            storage["s3"]["endpointUrl"] == case.world.new.url(),
            is_affected,
            "seed {seed}: {database:?}"
        );
        assert_eq!(
            spec["pitr"]["enabled"],
            database.name == "db" && !is_affected,
            "seed {seed}: {database:?}"
        );
    }

    let status = case.report("leeward status");
    case.assert_affected(items(&status["incidents"]), "qualified_cluster", &status);

    let backups = case.report("leeward backups");
    let has_moved = |entry: &&Value| {
        items(&entry["report"]["storages"]).any(|storage| storage["is_used"] == false)
    };
    case.assert_affected(
        items(&backups["clusters"]).filter(has_moved),
        "cluster",
        &backups,
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn all_commands_agree_on_the_affected_clusters_and_their_destination() {
    for offset in 0..env_number("LEEWARD_SERVER_CASES").unwrap_or(DEFAULT_CASES) {
        assert_commands_agree(first_seed() + offset);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_service_on_two_sites_needs_a_context_and_gets_no_guess() {
    let mut case = Case::generate(0);
    let key_file = case.world.person.temp_dir().join("key.env");
    std::fs::write(&key_file, KEY_FILE).unwrap();
    let key = format!(
        "leeward key --credentials {} --local-endpoint {}",
        key_file.display(),
        case.world.old.url()
    );

    for command in ["leeward plan", &key] {
        let refusal = case.report(&format!("{command} --storage old"));
        assert_eq!(
            refusal["hint"], "--cluster ROOT:NAMESPACE/NAME",
            "{refusal:#}"
        );

        let report = case.report(&format!("{command} --storage old --context eu"));
        assert_ne!(report["kind"], "Failure", "{report:#}");
        assert!(!report.to_string().contains("us-db"), "{report:#}");
    }

    let report = case.report(&format!("{key} --storage old --context eu"));
    assert!(
        report["next"].to_string().contains("--cluster eu:"),
        "{report:#}"
    );
    assert!(
        report["warnings"]
            .to_string()
            .contains("not one server for all"),
        "{report:#}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_site_with_another_value_is_not_left_behind() {
    let mut case = Case::generate(1);
    let plan = case.report("leeward plan --storage old --cluster eu:db");

    assert_eq!(plan["target"], "new");
    assert!(
        !plan["findings"].to_string().contains("us:shop/db"),
        "{plan:#}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_sites_with_one_binlog_folder_fail_the_check() {
    let report = World::healthy()
        .follow("leeward check --format json")
        .json();
    assert_eq!(problems(site_entry(&report, "eu")), ["place-shared"]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_goes_to_a_live_address_only_after_the_user_confirms_it() {
    let mut case = Case::generate(1);
    // No cluster has the address in Git.
    for site in SITES {
        case.world.person.write(
            &format!("{site}/kustomization.yaml"),
            "resources: [db.yaml]\n",
        );
    }
    case.world.person.commit("Remove the other clusters");
    case.world.push();
    let key_file = case.world.person.temp_dir().join("key.env");
    std::fs::write(&key_file, KEY_FILE).unwrap();
    let key = format!(
        "leeward key --storage old --credentials {}",
        key_file.display()
    );

    let refusal = case.report(&format!("{key} --context ue"));
    assert!(refusal.to_string().contains("`ue`"), "{refusal:#}");
    let refusal = case.report(&format!("{key} --cluster shop/db"));
    assert_eq!(refusal["hint"], "--cluster ROOT:NAMESPACE/NAME");
    let refusal = case.report(&format!("{key} --context eu"));
    assert_eq!(refusal["hint"], "--local-endpoint URL", "{refusal:#}");
    assert!(case.world.old.server.requests().is_empty());

    let url = case.world.old.url();
    let report = case
        .report(&format!("{key} --context eu --local-endpoint {url}"))
        .to_string();
    assert!(
        report.contains("pxc/eu-db") && !report.contains("us-db"),
        "{report}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_that_another_site_has_under_another_address_stays() {
    let mut world = World::without_backups(|repo| {
        for (site, url) in [
            ("eu", "http://minio.shop.svc"),
            ("us", "http://127.0.0.1:1"),
        ] {
            let manifest = CLUSTER
                .replace("http://127.0.0.1:1", url)
                .replace("enabled: true", "enabled: false");
            repo.write(&format!("{site}/db.yaml"), &manifest);
            repo.write(
                &format!("{site}/kustomization.yaml"),
                "resources: [db.yaml]\n",
            );
        }
        repo.append("leeward.yaml", "notClusters: [base]\n");
    });
    let storage = FakeS3::start();
    let key_file = world.person.temp_dir().join("key.env");
    std::fs::write(&key_file, format!("{KEY_FILE}OLD_ACCESS_KEY_ID=retired\n")).unwrap();
    world.sites[1].store_key("retired");
    let revoke = format!(
        "leeward key --revoke --storage old --credentials {} --local-endpoint {}",
        key_file.display(),
        storage.endpoint()
    );

    let run = world.follow(&revoke);
    assert!(run.stderr.contains("add `--context NAME`"), "{run:?}");

    let run = world.follow(&format!("{revoke} --context eu"));
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr.contains("of `us:shop/db` has the old key"),
        "{run:?}"
    );

    // A running Backup keeps the key that it started with.
    world.sites[1].store_key("replaced");
    world.sites[1].schedule_backup(world.now);
    world.sites[1].start_backups();
    let run = world.follow(&format!("{revoke} --context eu"));
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("is not finished"), "{run:?}");

    // The cluster is not where `leeward.yaml` says.
    let config = world
        .person
        .read("leeward.yaml")
        .replace("context: us", "context: gone");
    world.person.write("leeward.yaml", &config);
    world.person.commit("Name an unknown context");
    world.push();
    let run = world.follow(&format!("{revoke} --context eu"));
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr.contains("`us:shop/db` may use the old key"),
        "{run:?}"
    );
}
