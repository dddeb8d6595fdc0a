//! A repository with two sites (Kubernetes clusters), and the objects that can give them a Secret.
//!
//! The report of `key` has one delivery for each site: the commands that store the new key there.

use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::support::repo::{Run, TestRepo};
use crate::support::s3::FakeS3;

pub(super) const SITES: [&str; 2] = ["eu", "us"];
// The position of each site in the list of deliveries.
pub(super) const EU: usize = 0;
pub(super) const US: usize = 1;

/// The script of a site for which leeward prints only a note.
pub(super) const NO_COMMAND: &str = "";

/// The content of the file with the new key.
pub(super) const KEY: &str = "AWS_ACCESS_KEY_ID=sesame-id\nAWS_SECRET_ACCESS_KEY=sesame/+=\n";
pub(super) const CONTEXTS: &str =
    "version: 1\nclusters: {'eu:shop/db': {context: eu}, 'us:shop/db': {context: us}}\n";

/// A storage that accepts every key. This handle keeps it running after the test that started it.
static STORAGE: LazyLock<FakeS3> = LazyLock::new(FakeS3::start);
pub(super) static ENDPOINT: LazyLock<String> = LazyLock::new(|| STORAGE.endpoint());

pub(super) fn cluster(name: &str, folder: &str) -> Value {
    let s3 = json!({
        "bucket": format!("backups/{folder}"),
        "endpointUrl": *ENDPOINT,
        "credentialsSecret": "keys",
    });
    json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": name},
        "spec": {
            "crVersion": "1.20.0",
            "backup": {
                "image": "backup",
                "storages": {"main": {"type": "s3", "s3": s3}},
                "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "main"}],
            },
        },
    })
}

pub(super) fn encrypted_secret(recipient: &str) -> Value {
    let value = format!("ENC[{recipient}]");
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys"},
        "stringData": {"AWS_ACCESS_KEY_ID": value, "AWS_SECRET_ACCESS_KEY": value},
        "sops": {"age": [{"recipient": recipient}], "encrypted_regex": "^(data|stringData)$"},
    })
}

pub(super) fn sealed_secret() -> Value {
    json!({
        "apiVersion": "bitnami.com/v1alpha1",
        "kind": "SealedSecret",
        "metadata": {"name": "keys"},
        "spec": {"encryptedData": {"AWS_ACCESS_KEY_ID": "Ag1", "AWS_SECRET_ACCESS_KEY": "Ag2"}},
    })
}

pub(super) fn external_secret(mut spec: Value) -> Value {
    spec["secretStoreRef"] = json!({"name": "store"});
    json!({
        "apiVersion": "external-secrets.io/v1",
        "kind": "ExternalSecret",
        "metadata": {"name": "keys"},
        "spec": spec,
    })
}

/// Returns the spec of an `ExternalSecret` that takes all fields from one entry of the store.
pub(super) fn extract_spec(entry: &str) -> Value {
    json!({"dataFrom": [{"extract": {"key": entry}}]})
}

/// Returns the spec of an `ExternalSecret` that takes the access key and the secret key from
/// separate entries.
pub(super) fn two_entry_spec() -> Value {
    json!({
        "data": [
            {"secretKey": "AWS_ACCESS_KEY_ID", "remoteRef": {"key": "id"}},
            {"secretKey": "AWS_SECRET_ACCESS_KEY", "remoteRef": {"key": "secret"}},
        ],
    })
}

pub(super) fn secret_store(provider: &Value) -> Value {
    json!({
        "apiVersion": "external-secrets.io/v1",
        "kind": "SecretStore",
        "metadata": {"name": "store"},
        "spec": {"provider": provider},
    })
}

pub(super) fn vault_provider(mount: &str) -> Value {
    json!({"vault": {"server": "https://vault.example", "path": mount}})
}

/// A repository with the cluster `shop/db` on two sites.
pub(super) struct SitesWithSecrets {
    pub(super) repo: TestRepo,
}

impl SitesWithSecrets {
    pub(super) fn new() -> Self {
        let sites = Self {
            repo: TestRepo::empty(),
        };
        sites.repo.write("leeward.yaml", CONTEXTS);
        sites.write_key(KEY.as_bytes());
        for site in SITES {
            sites.add(site, "db", &cluster("db", site));
            sites.deploy(site, "db", json!({"path": site}));
        }
        sites
    }

    /// Like [`Self::new`], but `eu` gets its Secret from an `ExternalSecret` with this spec.
    pub(super) fn with_store(spec: Value, provider: &Value) -> Self {
        let sites = Self::new();
        sites.add("eu", "keys", &external_secret(spec));
        sites.add("eu", "store", &secret_store(provider));
        sites
    }

    pub(super) fn write_key(&self, content: &[u8]) {
        std::fs::write(self.repo.temp_dir().join("new key.env"), content).unwrap();
    }

    /// Appends lines to a folder's kustomization. A new kustomization ends with `resources:`, so
    /// list items become resources.
    pub(super) fn append(&self, folder: &str, lines: &str) {
        let file = format!("{folder}/kustomization.yaml");
        let old = std::fs::read_to_string(self.repo.path().join(&file));
        self.repo.write(
            &file,
            &format!(
                "{}{lines}\n",
                old.as_deref().unwrap_or("namespace: shop\nresources:\n")
            ),
        );
    }

    /// Writes an object to `FOLDER/NAME.yaml` and adds that file to the folder's kustomization.
    pub(super) fn add(&self, folder: &str, name: &str, object: &Value) {
        self.repo
            .write(&format!("{folder}/{name}.yaml"), &object.to_string());
        self.append(folder, &format!("- {name}.yaml"));
    }

    /// Adds a Flux `Kustomization` to a site.
    pub(super) fn deploy(&self, site: &str, name: &str, mut spec: Value) {
        spec["sourceRef"] = json!({"kind": "GitRepository", "name": "flux-system"});
        let object = json!({
            "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
            "kind": "Kustomization",
            "metadata": {"name": name, "namespace": "flux-system"},
            "spec": spec,
        });
        self.repo
            .write(&format!("flux/{site}/{name}.yaml"), &object.to_string());
    }

    /// Commits all changes, runs `key`, and checks that it succeeds without printing the key.
    pub(super) fn run(&self, flags: &[&str]) -> Run {
        self.repo.commit("change");
        let command = [
            "key",
            "--storage",
            "main",
            "--credentials",
            "../new key.env",
            "--format",
            "json",
        ];

        let run = self.repo.leeward(&[&command, flags].concat());
        assert!(
            run.code == 0 && !format!("{run:?}").contains("sesame"),
            "{run:?}"
        );

        run
    }

    pub(super) fn report(&self, flags: &[&str]) -> Value {
        self.run(flags).json()
    }

    /// Returns one script per delivery, with `eu` first. Asserts that a delivery without commands
    /// has a note.
    pub(super) fn scripts(&self) -> Vec<String> {
        let join = |delivery: &Value| {
            let commands: Vec<String> =
                serde_json::from_value(delivery["commands"].clone()).unwrap();
            assert!(
                !commands.is_empty() || delivery["note"].is_string(),
                "{delivery}"
            );
            commands.join("\n")
        };

        self.report(&[])["deliveries"]
            .as_array()
            .unwrap()
            .iter()
            .map(join)
            .collect()
    }

    /// Returns the folders that the key is tested in when only `eu:shop/db` is selected.
    pub(super) fn folders_of_eu(&self) -> Vec<String> {
        let report = self.report(&["--cluster", "eu:shop/db"]);
        report["places"]
            .as_array()
            .unwrap()
            .iter()
            .map(|place| place["path"].as_str().unwrap().to_owned())
            .collect()
    }

    /// Runs a script with shell functions in place of the clients, and returns their input.
    pub(super) fn capture_input(&self, script: &str) -> String {
        let clients = "vault() { cat; printf '|'; }; kubectl() { cat; }";
        let output = self
            .repo
            .command("sh")
            .args(["-ec", &format!("{clients}\n{script}")])
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

#[track_caller]
pub(super) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in `{text}`");
}
