//! The environment of a drill: two sites with their drill namespaces, accounts and keys.

use std::collections::BTreeMap;
use std::path::PathBuf;

use jiff::SignedDuration;
use serde_json::{Value, json};

use crate::incident::environment::{BUCKET, IncidentEnv};
use crate::restore::environment::RestoreEnv;
use crate::restore::long::two_sites::TwoSites;
use crate::restore::mysql::MysqlServer;
use crate::restore::report::items;
use crate::support::json::merge_patch;
use crate::testbed::Testbed;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::operator::{START_TIMEOUT, drill_namespace};
use crate::testbed::process::run_checked;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::S3Server;
use crate::testbed::wait::wait_until;

/// The name of the account, the copy, its Restore, its check Job and the ConfigMap.
pub(super) const DRILL: &str = "leeward-drill";
/// The account that runs `check`.
pub(super) const ADVANCE: &str = "leeward-advance";
/// The context of the site with the operator.
pub(super) const HOME: &str = "bed";
/// The context of the site without an operator.
pub(super) const US: &str = "us";
/// The Secret with the key for A.
pub(super) const KEY_ON_A: &str = "leeward-drill-key";
const KEY_ON_B: &str = "key-on-b";
/// The policy of both keys.
pub(super) const POLICY: &str = "drill";
const SECRET_KEY: &str = "sesame-only-reads";

/// Adds a row that no output may show.
pub(super) const ADD_PRIVATE_ROW: &str = "
    CREATE TABLE IF NOT EXISTS shop.cards (number VARCHAR(40) PRIMARY KEY);
    INSERT INTO shop.cards VALUES ('sesame-4711')";

/// The API paths and resources of the objects that must not outlive a drill.
const TEMPORARY_RESOURCES: [(&str, &str); 7] = [
    ("/apis/pxc.percona.com/v1", "perconaxtradbclusters"),
    ("/apis/pxc.percona.com/v1", "perconaxtradbclusterrestores"),
    ("/apis/apps/v1", "statefulsets"),
    ("/apis/batch/v1", "jobs"),
    ("/api/v1", "pods"),
    ("/api/v1", "services"),
    ("/api/v1", "persistentvolumeclaims"),
];

pub(super) struct DrillEnv<'a> {
    /// The server of the latest restore Job. It outlives its drill, so that a test can read it.
    pub(super) copy: Option<MysqlServer>,
    pub(super) sites: TwoSites<'a>,
    pub(super) namespace: String,
    /// The number of the workload's transactions in the backup and its binlogs.
    pub(super) written: u64,
    /// How far leeward's clock is ahead.
    pub(super) clock_offset: SignedDuration,
}

impl<'a> DrillEnv<'a> {
    pub(super) fn start(testbed: &'a Testbed, storage_names: [&'static str; 2]) -> Self {
        Self::set_up(RestoreEnv::start(testbed, storage_names, &json!({})))
    }

    /// Sets up drills on both sites, and then excludes the cluster on `us`. This stops the writer and
    /// the collector, so that only a drill could change the bucket.
    pub(super) fn set_up(mut production: RestoreEnv<'a>) -> Self {
        production.database().query(ADD_PRIVATE_ROW);
        production.wait_for_uploads();
        let written = production.finish_writing();
        production.collector = None;

        let namespace = drill_namespace(&production.incident.pxc.namespace);
        let endpoint_b = production.incident.storage_b.endpoint();
        let settings = json!({
            "readSecrets": true,
            "drill": {"namespace": namespace, "endpointSecrets": {endpoint_b: KEY_ON_B}},
        });
        let env = Self {
            copy: None,
            sites: TwoSites::start(production, &settings),
            namespace,
            written,
            clock_offset: SignedDuration::ZERO,
        };

        env.create_accounts();
        let incident = env.incident();
        for (storage, key) in [
            (&incident.storage_a, KEY_ON_A),
            (&incident.storage_b, KEY_ON_B),
        ] {
            if storage.is_running() {
                create_read_only_key(storage, key);
            }
            env.store_key(key);
        }
        env.configure(&json!({"exclude": [env.cluster_id(US)]}));
        env
    }

    pub(super) fn incident(&self) -> &IncidentEnv<'a> {
        &self.sites.env.incident
    }

    pub(super) fn site(&self, context: &str) -> &'a ControlPlane {
        if context == HOME {
            &self.incident().pxc.operator.kubernetes
        } else {
            self.sites.us.kubernetes
        }
    }

    /// Returns the `ROOT:NAMESPACE/NAME` of a site's cluster.
    pub(super) fn cluster_id(&self, context: &str) -> String {
        let root = if context == HOME { "pxc" } else { "us" };
        format!("{root}:{}", self.incident().cluster_id())
    }

    pub(super) fn kubeconfig(&self, account: &str) -> PathBuf {
        self.sites.kubeconfig.with_extension(account)
    }

    /// Runs `kubectl` as the administrator, in the drill namespace of the site with the operator.
    #[track_caller]
    pub(super) fn kubectl(&self, args: &[&str]) -> String {
        let args = [args, &["--namespace", &self.namespace]].concat();
        self.site(HOME).kubectl(&args).unwrap()
    }

    /// Merges a patch into `drill` of `leeward.yaml` on the base.
    pub(super) fn configure(&self, patch: &Value) {
        let repository = &self.incident().repository;
        let text = std::fs::read_to_string(repository.folder().join("leeward.yaml")).unwrap();
        let mut config: Value = serde_yaml::from_str(&text).unwrap();
        merge_patch(&mut config["drill"], patch);

        let file = (
            "leeward.yaml".to_owned(),
            serde_yaml::to_string(&config).unwrap(),
        );
        repository.push(&[file].into(), "Configure drills").unwrap();
    }

    /// Creates a Secret on both sites. Its name is also the access key.
    pub(super) fn store_key(&self, name: &str) {
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": self.namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": name, "AWS_SECRET_ACCESS_KEY": SECRET_KEY},
        });
        for context in [HOME, US] {
            self.site(context).apply(&secret.to_string()).unwrap();
        }
    }

    /// Applies the output of `leeward rbac` on both sites, and writes a kubeconfig for each account.
    fn create_accounts(&self) {
        for context in [HOME, US] {
            let mut rbac = self.incident().leeward(&["rbac", "--context", context]);
            self.site(context).apply(&run_checked(&mut rbac)).unwrap();
        }

        let namespace = format!("leeward-bot-{}", self.incident().repository.name);
        let text = std::fs::read_to_string(&self.sites.kubeconfig).unwrap();
        let mut kubeconfig: Value = serde_json::from_str(&text).unwrap();
        for account in [DRILL, ADVANCE] {
            for (index, context) in [HOME, US].into_iter().enumerate() {
                let create = [
                    "create",
                    "token",
                    account,
                    "--duration=24h",
                    "-n",
                    &namespace,
                ];
                let token = self.site(context).kubectl(&create).unwrap();
                kubeconfig["users"][index]["user"] = json!({"token": token.trim()});
            }
            std::fs::write(self.kubeconfig(account), kubeconfig.to_string()).unwrap();
        }
    }

    /// Lists objects in a site's drill namespace. `group` is an API path such as `/api/v1`.
    pub(super) fn list(&self, context: &str, group: &str, plural: &str) -> Vec<Value> {
        let path = format!("{group}/namespaces/{}/{plural}", self.namespace);
        items(&self.site(context).read(&path).unwrap()["items"]).to_vec()
    }

    /// Fails with the names of the objects and volumes of drills that exist on either site.
    pub(super) fn check_nothing_left(&self) -> Result<(), String> {
        let mut names = Vec::new();
        for context in [HOME, US] {
            for (group, plural) in TEMPORARY_RESOURCES {
                for object in self.list(context, group, plural) {
                    names.push(format!("{context}: {plural}/{}", object_name(&object)));
                }
            }
        }
        for volume in items(&self.site(HOME).read("/api/v1/persistentvolumes")?["items"]) {
            if volume["spec"]["claimRef"]["namespace"] == self.namespace {
                names.push(object_name(volume).to_owned());
            }
        }

        if names.is_empty() {
            Ok(())
        } else {
            Err(format!("left behind: {names:?}"))
        }
    }

    /// Waits for Kubernetes' garbage collector, without running leeward.
    #[track_caller]
    pub(super) fn assert_nothing_left(&self) {
        wait_until(START_TIMEOUT, || self.check_nothing_left()).unwrap();
    }

    /// Returns production's objects without their status, its transactions, and the listings of the
    /// buckets with their checksums and times.
    pub(super) fn production_state(&self) -> BTreeMap<String, Value> {
        let kinds = "pxc,pxc-backup,pxc-restore,sts,deploy,job,pod,pvc,svc,secret,cm";
        let incident = self.incident();
        let mut state = BTreeMap::new();

        for context in [HOME, US] {
            let list = self
                .site(context)
                .get(&[kinds, "-n", &incident.pxc.namespace]);
            for mut object in items(&list.unwrap()["items"]).iter().cloned() {
                let metadata = json!({"resourceVersion": null, "managedFields": null});
                merge_patch(&mut object, &json!({"status": null, "metadata": metadata}));
                state.insert(
                    format!("{context}: {} {}", object["kind"], object_name(&object)),
                    object,
                );
            }
        }
        for storage in [&incident.storage_a, &incident.storage_b] {
            let listing = storage.mc(&["ls", "--recursive", "--json", &format!("it/{BUCKET}")]);
            state.insert(storage.endpoint(), listing.unwrap().into());
        }

        let transactions = self.sites.env.database().query("SELECT @@gtid_executed");
        state.insert("transactions".to_owned(), transactions.into());
        state
    }

    #[track_caller]
    pub(super) fn assert_production_is(&self, before: &BTreeMap<String, Value>) {
        let after = self.production_state();
        for name in before.keys().chain(after.keys()) {
            assert_eq!(before.get(name), after.get(name), "{name}");
        }
    }
}

pub(super) fn read_only_statements() -> Value {
    let bucket = format!("arn:aws:s3:::{BUCKET}");
    json!([
        {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": [bucket]},
        {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": [format!("{bucket}/*")]},
    ])
}

fn create_read_only_key(storage: &S3Server, access_key: &str) {
    storage.set_policy(POLICY, &read_only_statements()).unwrap();
    storage.create_user(access_key, SECRET_KEY, POLICY).unwrap();
}

/// Asserts that `text` has neither the private row nor a secret key, which share one word.
#[track_caller]
pub(super) fn assert_no_secret(text: &str) {
    assert!(!text.contains("sesame"), "{text}");
}
