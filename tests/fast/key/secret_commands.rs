//! `key` prints the commands that store a new key in each Secret: with kubectl, SOPS, kubeseal or
//! an external store.
//!
//! Each site (Kubernetes cluster) gets its own commands, which the report calls a delivery. If
//! leeward is not sure where a Secret comes from, it prints a note instead.

use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::support::repo::{Run, TestRepo};
use crate::support::s3::FakeS3;

const SITES: [&str; 2] = ["eu", "us"];
// The position of each site in the list of deliveries.
const EU: usize = 0;
const US: usize = 1;

const KEY: &str = "AWS_ACCESS_KEY_ID=sesame-id\nAWS_SECRET_ACCESS_KEY=sesame/+=\n";
const CONTEXTS: &str =
    "version: 1\nclusters: {'eu:shop/db': {context: eu}, 'us:shop/db': {context: us}}\n";
const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\n";

/// A storage that accepts every key.
static ENDPOINT: LazyLock<String> = LazyLock::new(|| FakeS3::start().endpoint());

fn cluster(name: &str, folder: &str) -> Value {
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

fn encrypted_secret(recipient: &str) -> Value {
    let value = format!("ENC[{recipient}]");
    json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": "keys"},
        "stringData": {"AWS_ACCESS_KEY_ID": value, "AWS_SECRET_ACCESS_KEY": value},
        "sops": {"age": [{"recipient": recipient}], "encrypted_regex": "^(data|stringData)$"},
    })
}

fn sealed_secret() -> Value {
    json!({
        "apiVersion": "bitnami.com/v1alpha1",
        "kind": "SealedSecret",
        "metadata": {"name": "keys"},
        "spec": {"encryptedData": {"AWS_ACCESS_KEY_ID": "Ag1", "AWS_SECRET_ACCESS_KEY": "Ag2"}},
    })
}

fn external_secret(mut spec: Value) -> Value {
    spec["secretStoreRef"] = json!({"name": "store"});
    json!({
        "apiVersion": "external-secrets.io/v1",
        "kind": "ExternalSecret",
        "metadata": {"name": "keys"},
        "spec": spec,
    })
}

/// Returns the spec of an `ExternalSecret` that takes all fields from one entry of the store.
fn extract_spec(key: &str) -> Value {
    json!({"dataFrom": [{"extract": {"key": key}}]})
}

/// Returns the spec of an `ExternalSecret` that takes the access key and the secret key from
/// separate entries.
fn two_entry_spec() -> Value {
    json!({
        "data": [
            {"secretKey": "AWS_ACCESS_KEY_ID", "remoteRef": {"key": "id"}},
            {"secretKey": "AWS_SECRET_ACCESS_KEY", "remoteRef": {"key": "secret"}},
        ],
    })
}

fn secret_store(provider: &Value) -> Value {
    json!({
        "apiVersion": "external-secrets.io/v1",
        "kind": "SecretStore",
        "metadata": {"name": "store"},
        "spec": {"provider": provider},
    })
}

fn vault_provider(mount: &str) -> Value {
    json!({"vault": {"server": "https://vault.example", "path": mount}})
}

/// A repository with the cluster `shop/db` on two sites.
struct SitesWithSecrets {
    repo: TestRepo,
}

impl SitesWithSecrets {
    fn new() -> Self {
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

    fn with_store(spec: Value, provider: &Value) -> Self {
        let sites = Self::new();
        sites.add("eu", "keys", &external_secret(spec));
        sites.add("eu", "store", &secret_store(provider));
        sites
    }

    fn write_key(&self, content: &[u8]) {
        std::fs::write(self.repo.temp_dir().join("new key.env"), content).unwrap();
    }

    /// Appends lines to a folder's kustomization, which ends with `resources` at first.
    fn append(&self, folder: &str, lines: &str) {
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
    fn add(&self, folder: &str, name: &str, object: &Value) {
        self.repo
            .write(&format!("{folder}/{name}.yaml"), &object.to_string());
        self.append(folder, &format!("- {name}.yaml"));
    }

    /// Adds a Flux `Kustomization` to a site.
    fn deploy(&self, site: &str, name: &str, mut spec: Value) {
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
    fn run(&self, flags: &[&str]) -> Run {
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

    fn report(&self, flags: &[&str]) -> Value {
        self.run(flags).json()
    }

    /// Returns one script per delivery, with `eu` first. Asserts that a delivery without commands
    /// has a note.
    fn scripts(&self) -> Vec<String> {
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
    fn folders_of_eu(&self) -> Vec<String> {
        let report = self.report(&["--cluster", "eu:shop/db"]);
        report["places"]
            .as_array()
            .unwrap()
            .iter()
            .map(|place| place["path"].as_str().unwrap().to_owned())
            .collect()
    }

    /// Runs a script with shell functions in place of the clients, and returns their input.
    fn capture_input(&self, script: &str) -> String {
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
fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "`{part}` is not in `{text}`");
}

#[test]
fn commands_store_exactly_the_tested_key() {
    let sites = SitesWithSecrets::with_store(extract_spec("db"), &vault_provider("kv"));
    let unrelated =
        "AWS_REGION=x\n# AWS_ACCESS_KEY_ID=a\nAWS_ACCESS_KEY_ID_OLD=b\nAWS_SESSION_TOKEN=\n";

    for content in [KEY, KEY.trim_end(), &format!("{unrelated}{KEY}")] {
        sites.write_key(content.as_bytes());
        let scripts = sites.scripts();
        // `eu` stores each value with one call of `vault`. `us` passes the lines to `kubectl`.
        assert_eq!(sites.capture_input(&scripts[EU]), "sesame-id|sesame/+=|");
        assert_eq!(sites.capture_input(&scripts[US]), KEY);
    }

    sites.write_key(format!("{KEY}AWS_SESSION_TOKEN=t\n").as_bytes());
    assert_eq!(
        sites.capture_input(&sites.scripts()[EU]),
        "sesame-id|sesame/+=|t|"
    );
}

#[test]
fn a_key_file_that_commands_would_misread_gets_advice() {
    let sites = SitesWithSecrets::with_store(extract_spec("db"), &vault_provider("kv"));
    let cases = [
        (KEY.replace('\n', "\r\n"), "CRLF"),
        (format!("AWS_ACCESS_KEY_ID=old\n{KEY}"), "only one line"),
        (KEY.repeat(2), "only one line"),
        (format!("\u{feff}{KEY}"), "byte order mark"),
        (KEY.replace('\n', " \n"), "a line of its own"),
        (
            format!("{KEY}export AWS_ACCESS_KEY_ID=later\n"),
            "a line of its own",
        ),
        (format!("{KEY}AWS_SESSION_TOKEN='t'\n"), "without quotes"),
        (
            "AWS_ACCESS_KEY_ID=YWJj\nAWS_SECRET_ACCESS_KEY=ZGVm\n".to_owned(),
            "Base64",
        ),
        (
            format!("[default]\n{}", KEY.replace('/', "\\")),
            "special character",
        ),
    ];

    for (content, advice) in cases {
        sites.write_key(content.as_bytes());
        assert_eq!(sites.scripts(), ["", ""], "{content}");
        assert_contains(&sites.run(&[]).stderr, advice);
    }
}

#[test]
fn a_key_file_of_an_earlier_release_still_works() {
    let sites = SitesWithSecrets::new();
    let content = include_str!("../../fixtures/key-a4733b46.txt");
    sites.write_key(content.as_bytes());

    let report = sites.report(&[]);
    assert_contains(report["next"].as_str().unwrap(), "--key-expires 2026-12-22");
    assert!(
        !report["warnings"].to_string().contains("OLD_ACCESS_KEY_ID"),
        "{report}"
    );
    assert_eq!(
        sites.capture_input(&sites.scripts()[EU]),
        content.split_inclusive('\n').take(2).collect::<String>()
    );
}

#[test]
fn kubectl_names_each_site_or_is_not_printed() {
    let sites = SitesWithSecrets::new();
    let scripts = sites.scripts();
    assert_contains(&scripts[EU], "| kubectl --context eu apply ");
    assert_contains(&scripts[US], "| kubectl --context us apply ");

    // Without configured contexts, a command could reach the wrong site, so both scripts are empty.
    sites.repo.write("leeward.yaml", "version: 1\n");
    assert_eq!(sites.scripts(), ["", ""]);
    assert!(
        !sites
            .run(&["--context", "eu"])
            .stdout
            .contains("kubectl --context")
    );
}

#[test]
fn each_site_gets_the_file_that_is_deployed_to_it() {
    let sites = SitesWithSecrets::new();
    sites.add("secrets/one", "keys", &encrypted_secret("age1us"));
    sites.deploy("us", "secrets", json!({"path": "secrets/one"}));
    assert_eq!(sites.scripts()[EU], "");

    sites.add("secrets/two", "keys", &encrypted_secret("age1eu"));
    sites.deploy("eu", "secrets", json!({"path": "secrets/two"}));
    let scripts = sites.scripts();
    assert_contains(&scripts[EU], "--age age1eu ");
    assert_contains(&scripts[EU], "--output secrets/two/keys.yaml");
    assert_contains(&scripts[US], "--output secrets/one/keys.yaml");
    assert_eq!(sites.folders_of_eu(), ["backups/eu"]);
}

#[test]
fn a_shared_base_widens_the_key_until_an_overlay_overrides_it() {
    let sites = SitesWithSecrets::new();
    sites.add("base", "keys", &encrypted_secret("age1base"));
    for site in SITES {
        sites.append(site, "- ../base");
    }
    assert_eq!(sites.folders_of_eu(), ["backups/eu", "backups/us"]);

    sites
        .repo
        .write("eu/patch.yaml", &encrypted_secret("age1eu").to_string());
    sites.append(
        "eu",
        "patches: [{path: patch.yaml, target: {kind: Secret}}]",
    );
    assert_eq!(sites.folders_of_eu(), ["backups/eu"]);
    assert_contains(&sites.scripts()[EU], "--value-stdin eu/patch.yaml");
}

#[test]
fn the_key_covers_every_cluster_that_reads_the_secret_or_its_store_entry() {
    let sites = SitesWithSecrets::with_store(extract_spec("db"), &vault_provider("kv"));
    sites.add("eu", "second", &cluster("second", "second"));
    assert_eq!(sites.folders_of_eu(), ["backups/eu", "backups/second"]);

    // `kv/data/db` is another spelling of the Vault entry that `eu` reads.
    sites.add("us", "keys", &external_secret(extract_spec("kv/data/db")));
    sites.add("us", "store", &secret_store(&vault_provider("kv")));
    assert!(sites.folders_of_eu().contains(&"backups/us".to_owned()));
}

#[test]
fn a_secret_that_also_serves_another_server_gets_no_command() {
    let sites = SitesWithSecrets::new();
    sites.add("eu", "second", &cluster("second", "second"));
    sites
        .repo
        .replace("eu/second.yaml", &ENDPOINT, "https://other.example");

    let delivery = &sites.report(&["--cluster", "eu:shop/db"])["deliveries"][EU];
    assert_eq!(delivery["commands"], json!([]));
    assert_contains(delivery["note"].as_str().unwrap(), "other.example");
}

#[test]
fn a_secret_that_git_creates_is_never_applied_with_kubectl() {
    let cases = [
        (
            "secretGenerator: [{name: keys, envs: [keys.env], options: {disableNameSuffixHash: true}}]",
            "plain-text",
        ),
        (
            "secretGenerator: [{name: keys, files: [keys.env], options: {disableNameSuffixHash: true}}]",
            "generator",
        ),
        ("- item.yaml", "other"),
    ];

    for (lines, kept_by) in cases {
        let sites = SitesWithSecrets::new();
        sites.repo.write("eu/keys.env", KEY);
        sites.append("eu", lines);
        sites.repo.write(
            "eu/item.yaml",
            "apiVersion: onepassword.com/v1\nkind: OnePasswordItem\nmetadata: {name: keys}\n",
        );

        let delivery = &sites.report(&[])["deliveries"][EU];
        assert_eq!(delivery["kept_by"], kept_by);
        assert_eq!(delivery["commands"], json!([]));
    }
}

#[test]
fn sops_never_overwrites_other_objects_or_writes_plain_text() {
    let sites = SitesWithSecrets::new();
    for site in SITES {
        sites.add(site, "keys", &encrypted_secret("a"));
    }
    // The file of `eu` also holds another object, and the values of `us` are not encrypted.
    let config_map = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: other}";
    sites.repo.write(
        "eu/keys.yaml",
        &format!("{config_map}\n---\n{}", encrypted_secret("a")),
    );
    sites.repo.replace("us/keys.yaml", "ENC[a]", "sesame");

    assert_eq!(sites.scripts(), ["sops edit eu/keys.yaml", ""]);
}

#[test]
fn a_new_secret_is_encrypted_like_the_others_and_overwrites_no_file() {
    let sites = SitesWithSecrets::new();
    sites.add("eu", "keys", &encrypted_secret("age1eu"));
    sites.add("us", "keys", &sealed_secret());
    let plan = |secret: &str| {
        let target = json!({
            "type": "s3",
            "endpoint": *ENDPOINT,
            "bucket": "second",
            "credentialsSecret": secret,
        });
        sites.repo.write(
            "leeward.yaml",
            &format!("{CONTEXTS}targets: {{dr: {target}}}\n"),
        );
        sites.repo.commit("add a target");

        sites
            .repo
            .leeward(&["key", "--to", "dr", "--credentials", "../new key.env"])
            .stdout
    };

    let output = plan("dr-keys");
    assert_contains(&output, "--output eu/dr-keys.yaml");
    assert_contains(&output, "--sealed-secret-file us/dr-keys.yaml");
    assert_contains(&plan("db"), "`eu/db.yaml` exists");
}

#[test]
fn kubeseal_uses_the_certificate_or_controller_of_its_own_site() {
    let sites = SitesWithSecrets::new();
    for site in SITES {
        sites.add(site, "keys", &sealed_secret());
    }

    sites
        .repo
        .write("flux/us/pub-sealed-secrets.pem", CERTIFICATE);
    sites.repo.write("sealed-secrets.pem", CERTIFICATE);
    let scripts = sites.scripts();
    assert_contains(
        &scripts[EU],
        "kubeseal --context eu --format yaml --merge-into eu/keys.yaml",
    );
    assert_contains(
        &scripts[US],
        "--cert flux/us/pub-sealed-secrets.pem --merge-into us/keys.yaml",
    );

    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "x"},
        "spec": {
            "chart": {"spec": {"chart": "sealed-secrets"}},
            "releaseName": "sealed-secrets",
            "targetNamespace": "tools",
        },
    });

    sites.add("infra", "release", &release);
    sites.deploy("eu", "infra", json!({"path": "infra"}));
    assert_contains(
        &sites.scripts()[EU],
        "--controller-namespace tools --controller-name sealed-secrets ",
    );

    sites.repo.write("leeward.yaml", "version: 1\n");
    assert_eq!(sites.scripts()[EU], "");
}

#[test]
fn a_file_of_two_sites_is_not_sealed_for_one() {
    let sites = SitesWithSecrets::new();
    sites.add("base", "keys", &sealed_secret());
    for site in SITES {
        sites.append(site, "- ../base");
    }

    assert_eq!(sites.scripts(), ["", ""]);
}

#[test]
fn a_store_is_read_as_each_site_deploys_it() {
    let sites = SitesWithSecrets::new();
    sites.add("infra", "store", &secret_store(&vault_provider("${SITE}")));
    for site in SITES {
        sites.add(site, "keys", &external_secret(extract_spec("db")));
    }
    let infra = |site| json!({"path": "infra", "postBuild": {"substitute": {"SITE": site}}});

    sites.deploy("us", "infra", infra("us"));
    assert_eq!(sites.scripts()[EU], "");

    sites.deploy("eu", "infra", infra("eu"));
    let scripts = sites.scripts();
    assert_contains(&scripts[EU], "-mount=eu db ");
    assert_contains(&scripts[US], "-mount=us db ");
    assert_contains(
        &scripts[US],
        "kubectl --context us annotate externalsecret keys -n shop ",
    );

    for (field, value) in [
        ("targetNamespace", json!("other")),
        ("patches", json!([{"target": {"kind": "SecretStore"}}])),
    ] {
        let mut spec = infra("eu");
        spec[field] = value;
        sites.deploy("eu", "infra", spec);
        assert_eq!(sites.scripts()[EU], "", "{field}");
    }
}

#[test]
fn commands_name_the_whole_address() {
    let mut templated = extract_spec("db");
    templated["target"]["template"]["data"] =
        json!({"AWS_ACCESS_KEY_ID": "{{ .id }}", "AWS_SECRET_ACCESS_KEY": "{{.pw}}"});
    let without_mount = json!({"vault": {"server": "https://vault.example", "namespace": "team"}});
    let aws =
        json!({"aws": {"service": "SecretsManager", "region": "eu-west-3", "prefix": "live/"}});

    let cases = [
        (
            extract_spec("kv/data/a/b"),
            vault_provider("kv"),
            "-address=https://vault.example -mount=kv a/b ",
        ),
        (extract_spec("kv/a"), vault_provider("kv"), "-mount=kv a "),
        (
            extract_spec("kv2/a"),
            vault_provider("kv"),
            "-mount=kv kv2/a ",
        ),
        (
            extract_spec("x/y/data/a"),
            without_mount,
            "-namespace=team -mount=x/y a ",
        ),
        (templated, vault_provider("kv"), "-mount=kv db pw=-"),
        (
            two_entry_spec(),
            aws,
            "--region eu-west-3 --secret-id live/id ",
        ),
        (
            two_entry_spec(),
            json!({"gcpsm": {"projectID": "live"}}),
            "add secret --project live ",
        ),
    ];

    for (spec, provider, address) in cases {
        assert_contains(
            &SitesWithSecrets::with_store(spec, &provider).scripts()[EU],
            address,
        );
    }
}

#[test]
fn an_uncertain_address_gets_no_command() {
    let mut computed = extract_spec("db");
    computed["target"]["template"]["data"] = json!({"AWS_ACCESS_KEY_ID": "{{ .id | upper }}"});
    let mut half_known = two_entry_spec();
    half_known["data"][1]["remoteRef"]["property"] = "value".into();

    let cases = [
        // The mount is an unresolved variable.
        (extract_spec("db"), vault_provider("${MOUNT}")),
        // The server is reachable only inside the cluster.
        (
            extract_spec("db"),
            json!({"vault": {"server": "http://vault.tools.svc:8200", "path": "kv"}}),
        ),
        (extract_spec("db"), json!({"onepassword": {}})),
        (computed, vault_provider("kv")),
        // Either entry may hold the key.
        (
            json!({"dataFrom": [{"extract": {"key": "a"}}, {"extract": {"key": "b"}}]}),
            vault_provider("kv"),
        ),
        // A pinned version would not see the update.
        (
            json!({"dataFrom": [{"extract": {"key": "a", "version": "3"}}]}),
            vault_provider("kv"),
        ),
        (
            json!({"dataFrom": [{"extract": {"key": "a", "decodingStrategy": "Base64"}}]}),
            vault_provider("kv"),
        ),
        (
            json!({
                "dataFrom": [{"extract": {"key": "a"}, "sourceRef": {"storeRef": {"name": "b"}}}],
            }),
            vault_provider("kv"),
        ),
        (half_known, json!({"gcpsm": {"projectID": "live"}})),
        // The project is not known.
        (two_entry_spec(), json!({"gcpsm": {}})),
        // The role may belong to another account.
        (
            two_entry_spec(),
            json!({
                "aws": {"service": "SecretsManager", "region": "eu-west-3", "role": "arn:other"},
            }),
        ),
    ];

    for (spec, provider) in cases {
        assert_eq!(
            SitesWithSecrets::with_store(spec.clone(), &provider).scripts()[EU],
            "",
            "{spec} {provider}"
        );
    }
}

#[test]
fn no_refresh_is_printed_if_the_operator_would_ignore_it() {
    for (field, value) in [
        ("refreshPolicy", "CreatedOnce"),
        ("refreshInterval", "0h0m"),
    ] {
        let mut spec = extract_spec("db");
        spec[field] = value.into();

        let delivery = &SitesWithSecrets::with_store(spec, &vault_provider("kv")).report(&[])["deliveries"]
            [EU];
        assert!(
            !delivery["commands"].to_string().contains("force-sync"),
            "{delivery}"
        );
        assert_contains(delivery["note"].as_str().unwrap(), field);
    }
}

#[test]
fn the_key_covers_further_installations_and_helm_releases() {
    let sites = SitesWithSecrets::new();
    sites
        .repo
        .replace("eu/db.yaml", "backups/eu", "backups/${SITE}");
    for site in ["eu", "uk"] {
        sites.deploy(
            site,
            "db",
            json!({"path": "eu", "postBuild": {"substitute": {"SITE": site}}}),
        );
    }

    assert_eq!(sites.folders_of_eu(), ["backups/eu", "backups/uk"]);

    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "second"},
        "spec": {
            "chart": {"spec": {"chart": "pxc-db"}},
            "values": cluster("second", "helm")["spec"],
        },
    });

    sites.add("eu", "release", &release);
    assert_eq!(
        sites.folders_of_eu(),
        ["backups/eu", "backups/uk", "backups/helm"]
    );
    assert_contains(
        &sites.run(&[]).stderr,
        "uses the same endpoint, and leeward cannot check it",
    );
}
