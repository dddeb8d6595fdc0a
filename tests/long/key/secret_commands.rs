//! `key` prints the commands that store a new key in each Secret: with kubectl, SOPS, kubeseal or
//! an external store. `external_secrets.rs` has the details of external stores.
//!
//! Each site (Kubernetes cluster) gets its own commands, which the report calls a delivery. If
//! leeward is not sure where a Secret comes from, it prints a note instead.

use serde_json::json;

use super::sites::{
    CONTEXTS, ENDPOINT, EU, KEY, NO_COMMAND, SITES, SitesWithSecrets, US, assert_contains, cluster,
    encrypted_secret, extract_spec, sealed_secret, vault_provider,
};
use crate::support::exit_code::REFUSED;

const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\n";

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
        assert_eq!(sites.scripts(), [NO_COMMAND, NO_COMMAND], "{content}");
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
    assert_eq!(sites.scripts(), [NO_COMMAND, NO_COMMAND]);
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
    assert_eq!(sites.scripts()[EU], NO_COMMAND);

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

    assert_eq!(sites.scripts(), ["sops edit eu/keys.yaml", NO_COMMAND]);
}

#[test]
fn a_new_secret_is_encrypted_like_the_others_and_overwrites_no_file() {
    let sites = SitesWithSecrets::new();
    sites.add("eu", "keys", &encrypted_secret("age1eu"));
    sites.add("us", "keys", &sealed_secret());
    let output_for_secret = |secret: &str| {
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

    let output = output_for_secret("dr-keys");
    assert_contains(&output, "--output eu/dr-keys.yaml");
    assert_contains(&output, "--sealed-secret-file us/dr-keys.yaml");
    assert_contains(&output_for_secret("db"), "`eu/db.yaml` exists");
}

#[test]
fn kubeseal_uses_the_certificate_or_controller_of_its_own_site() {
    let sites = SitesWithSecrets::new();
    for site in SITES {
        sites.add(site, "keys", &sealed_secret());
    }

    // The first certificate belongs to `us`. The second belongs to no site, so it is not used.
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

    // The release tells kubeseal where the controller of `eu` runs.
    sites.add("infra", "release", &release);
    sites.deploy("eu", "infra", json!({"path": "infra"}));
    assert_contains(
        &sites.scripts()[EU],
        "--controller-namespace tools --controller-name sealed-secrets ",
    );

    // Without a certificate or a context, kubeseal could ask the wrong site.
    sites.repo.write("leeward.yaml", "version: 1\n");
    assert_eq!(sites.scripts()[EU], NO_COMMAND);
}

#[test]
fn a_file_of_two_sites_is_not_sealed_for_one() {
    let sites = SitesWithSecrets::new();
    sites.add("base", "keys", &sealed_secret());
    for site in SITES {
        sites.append(site, "- ../base");
    }

    assert_eq!(sites.scripts(), [NO_COMMAND, NO_COMMAND]);
}

#[test]
fn the_key_covers_each_site_that_deploys_a_folder_and_helm_releases() {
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
        ["backups/eu", "backups/helm", "backups/uk"]
    );

    // leeward cannot predict the cluster of another chart.
    let mut fork = release;
    fork["spec"]["chart"]["spec"]["chart"] = json!("mysql");
    fork["metadata"]["name"] = json!("third");
    sites.add("eu", "fork", &fork);
    assert_contains(
        &sites.run(&[]).stderr,
        "uses the same endpoint, and leeward cannot check it",
    );
}

#[test]
fn clusters_from_helm_get_commands_unless_the_chart_owns_the_secret() {
    let sites = SitesWithSecrets::new();
    let values =
        |site| json!({"fullnameOverride": "db", "backup": cluster("db", site)["spec"]["backup"]});
    let mut release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db"},
        "spec": {"chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}}, "values": values("eu")},
    });
    sites.repo.write("eu/db.yaml", &release.to_string());
    sites.add("eu", "keys", &encrypted_secret("age1eu"));

    for path in ["us", "flux/us"] {
        std::fs::remove_dir_all(sites.repo.path().join(path)).unwrap();
    }
    sites
        .repo
        .write("us/values.yaml", &values("us").to_string());
    let entry = "helmValues: [{file: us/values.yaml, release: db, namespace: shop}]\n";
    let config = CONTEXTS.replace("'us:", "'us/values:") + entry;
    sites.repo.write("leeward.yaml", &config);

    let scripts = sites.scripts();
    assert_contains(&scripts[EU], "eu/keys.yaml");
    assert_contains(&scripts[US], "| kubectl --context us apply ");
    assert_eq!(sites.capture_input(&scripts[US]), KEY);

    let s3 = &mut release["spec"]["values"]["backup"]["storages"]["main"]["s3"];
    s3.as_object_mut().unwrap().remove("credentialsSecret");
    s3["credentialsAccessKey"] = "sesame-old".into();
    s3["credentialsSecretKey"] = "sesame-older".into();
    sites.repo.write("eu/db.yaml", &release.to_string());
    sites.repo.commit("Move the key into the values");
    let run = (sites.repo).leeward(&[
        "key",
        "--storage",
        "main",
        "--credentials",
        "../new key.env",
    ]);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
}
