//! `key` prints the commands that write a new key to the store behind an `ExternalSecret`: Vault,
//! AWS Secrets Manager or Google Secret Manager. It prints none unless it is sure of the entry.

use serde_json::json;

use super::sites::{
    EU, NO_COMMAND, SITES, SitesWithSecrets, US, assert_contains, cluster, external_secret,
    extract_spec, secret_store, two_entry_spec, vault_provider,
};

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
fn a_store_is_read_as_each_site_deploys_it() {
    let sites = SitesWithSecrets::new();
    sites.add("infra", "store", &secret_store(&vault_provider("${SITE}")));
    for site in SITES {
        sites.add(site, "keys", &external_secret(extract_spec("db")));
    }
    let infra = |site| json!({"path": "infra", "postBuild": {"substitute": {"SITE": site}}});

    sites.deploy("us", "infra", infra("us"));
    assert_eq!(sites.scripts()[EU], NO_COMMAND);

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
        assert_eq!(sites.scripts()[EU], NO_COMMAND, "{field}");
    }
}

#[test]
fn commands_name_the_whole_address_of_the_store_entry() {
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
    let mut secret_key_in_property = two_entry_spec();
    secret_key_in_property["data"][1]["remoteRef"]["property"] = "value".into();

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
        (
            secret_key_in_property,
            json!({"gcpsm": {"projectID": "live"}}),
        ),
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
            NO_COMMAND,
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

        let sites = SitesWithSecrets::with_store(spec, &vault_provider("kv"));
        let delivery = &sites.report(&[])["deliveries"][EU];
        assert!(
            !delivery["commands"].to_string().contains("force-sync"),
            "{delivery}"
        );
        assert_contains(delivery["note"].as_str().unwrap(), field);
    }
}
