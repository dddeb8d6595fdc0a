//! Ways in which a secret can reach the output. Each secret contains [`CANARY`].

use serde_json::{Value, json};

use super::site::{
    FLUX, MANIFEST, application, cluster_with, encryption, helm_release, live_cluster_with, parse,
    read_fixture, repo_with, to_yaml, values_string,
};
use crate::support::exit_code::REFUSED;
use crate::support::kube_api::FakeKubeApi;
use crate::support::leaks::assert_no_file_contains;
use crate::support::repo::{NOW, Run, TestRepo, files_below};

const CANARY: &str = "Canary";
const PROPOSE: [&str; 5] = ["propose", "--storage", "main", "--incident", "main-1122"];
const BRANCH: &str = "leeward/main-1122/protect";
const MANUAL_CHANGE: &str = "effective-beyond-intended";
const SUBSTITUTION: &str = "  postBuild: {substituteFrom: [{kind: Secret, name: variables}]}\n";

fn repo_with_manifest(object: &Value) -> TestRepo {
    repo_with(|repo| repo.write(MANIFEST, &to_yaml(object)))
}

/// Previews the replacement of the manifest with `text`.
fn preview_change(text: &str, format: &str) -> Run {
    let repo = repo_with(|_| {});
    repo.git(&["branch", "change"]);
    repo.commit_on("change", MANIFEST, text);
    repo.leeward_details(&[
        "preview",
        "--head",
        "change",
        "--git-only",
        "--format",
        format,
    ])
}

/// Previews the proposed failover against these objects and the repository's Flux Kustomization.
fn preview_failover(repo: &TestRepo, live: &[Value], format: &str) -> Run {
    let mut documents: Vec<String> = live.iter().map(to_yaml).collect();
    documents.push(repo.read(FLUX));
    repo.write("../live.yaml", &documents.join("---\n"));

    let flags = [
        "--head",
        BRANCH,
        "--live",
        "../live.yaml",
        "--format",
        format,
    ];
    repo.leeward_details(&[&["preview"], &flags[..]].concat())
}

/// Returns the number of the first line that has a secret.
fn line_of_canary(text: &str) -> usize {
    text.lines().position(|line| line.contains(CANARY)).unwrap() + 1
}

#[track_caller]
fn assert_no_canary(run: &Run) {
    assert!(!format!("{run:?}").contains(CANARY), "{run:?}");
}

/// Asserts that the preview of a failover neither shows a live value nor calls it a manual change.
fn assert_value_is_hidden(repo: &TestRepo, live: &[Value]) {
    assert!(json!(live).to_string().contains(CANARY));
    repo.leeward(&PROPOSE).success();

    for format in ["text", "markdown", "json"] {
        let run = preview_failover(repo, live, format);

        assert_no_canary(&run);
        assert!(run.stdout.contains("spare-binlogs"), "{run:?}");
        assert!(!run.stdout.contains(MANUAL_CHANGE), "{run:?}");
    }
}

/// Asserts that the preview of a failover does compare the live value with the one in Git.
fn assert_value_is_a_manual_change(repo: &TestRepo, live: &[Value]) {
    repo.leeward(&PROPOSE).success();

    let run = preview_failover(repo, live, "json");

    assert!(run.stdout.contains(MANUAL_CHANGE), "{run:?}");
}

#[test]
fn a_substituted_value_is_neither_shown_nor_a_manual_change() {
    // Neither the name nor the value of `AUDIENCE` looks like a secret.
    let sidecar = |value: &str| {
        let env = json!([
            {"name": "DATA_SOURCE_NAME", "value": format!("monitor:{value}@(localhost:3306)/")},
            {"name": "AUDIENCE", "value": value},
        ]);
        json!({"spec": {"pxc": {"sidecars": [{"name": "exporter", "env": env}]}}})
    };
    let repo_with_value = |value: &str| {
        repo_with(|repo| {
            repo.write(MANIFEST, &to_yaml(&cluster_with(&sidecar(value))));
            repo.append(FLUX, SUBSTITUTION);
        })
    };
    let live = [live_cluster_with(&sidecar("Canary7substituted"))];

    assert_value_is_hidden(&repo_with_value("${MONITOR}"), &live);
    assert_value_is_a_manual_change(&repo_with_value("plain"), &live);
}

#[test]
fn a_decrypted_value_is_neither_shown_nor_a_manual_change() {
    let config_map = |value: &str| {
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": "reports", "namespace": "shop"},
            "data": {"EDITION": value},
        })
    };
    let repo_with_file = |text: &str| {
        repo_with(|repo| {
            repo.write("site/reports.yaml", text);
            repo.append("site/kustomization.yaml", "  - reports.yaml\n");
            repo.append(FLUX, "  decryption: {provider: sops}\n");
        })
    };
    let live = [
        live_cluster_with(&json!({})),
        config_map("Canary7decrypted"),
    ];

    let encrypted = read_fixture("encrypted-config-map.yaml");
    assert_value_is_hidden(&repo_with_file(&encrypted), &live);
    assert_value_is_a_manual_change(&repo_with_file(&to_yaml(&config_map("plain"))), &live);
}

#[test]
fn saved_evidence_gives_the_same_cause_without_the_address() {
    let on_endpoint = |url: &str| {
        let storage = json!({"s3": {"endpointUrl": url}});
        json!({"spec": {"backup": {"storages": {"main": storage, "binlogs": storage}}}})
    };
    let url = "https://s3.Canary.invalid:9000";
    let errors = [
        format!("Put \"{url}/pxc/full/a\": dial tcp: lookup s3.Canary.invalid: no such host"),
        "dial tcp: lookup s3.Canary.invalid: no such host".to_owned(),
    ];

    // Git has no variable for the last endpoint, as if a patch of Flux had replaced it.
    for in_git in [
        "https://s3.${DOMAIN}:9000",
        "${URL}",
        "https://other.invalid",
    ] {
        for error in &errors {
            let repo = repo_with(|repo| {
                repo.write(MANIFEST, &to_yaml(&cluster_with(&on_endpoint(in_git))));
                repo.append(FLUX, SUBSTITUTION);
            });
            let backup = json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterBackup",
                "metadata": {"name": "b", "namespace": "shop", "creationTimestamp": NOW},
                "spec": {"pxcCluster": "db", "storageName": "main"},
                "status": {"state": "Failed", "error": error, "s3": {"endpointUrl": url}},
            });
            let api = FakeKubeApi::start(vec![live_cluster_with(&on_endpoint(url)), backup]);
            repo.write("../kubeconfig", &api.kubeconfig());

            repo.write("../job.log", error);

            for flags in [
                "--log ../job.log --kubeconfig ../kubeconfig --no-probe --save ../saved",
                "--evidence ../saved",
            ] {
                let line = format!("diagnose --format json {flags}");
                let run = repo.leeward(&line.split(' ').collect::<Vec<_>>());

                assert_eq!(run.json()["cause"], "DnsFailure", "{in_git}: {run:?}");
                assert!(!run.stdout.to_lowercase().contains("canary"), "{run:?}");
            }
            assert_no_file_contains(&repo.temp_dir().join("saved"), &[CANARY, "canary"]);
        }
    }
}

#[test]
fn passwords_in_git_are_masked() {
    let manifest = to_yaml(&cluster_with(&parse(&read_fixture("passwords.yaml"))));

    for format in ["text", "markdown", "json"] {
        let run = preview_change(&manifest, format);

        assert_no_canary(&run);
        assert!(
            run.stdout.contains("monitor:***@(localhost:3306)/"),
            "{run:?}"
        );
        assert!(run.stdout.contains("max_connections=200"), "{run:?}");
        assert!(
            run.stdout.matches("***").count() >= manifest.matches(CANARY).count(),
            "{run:?}"
        );
    }
}

#[test]
fn passwords_in_a_log_are_not_saved() {
    let log = read_fixture("backup.txt");
    let repo = TestRepo::with_files([("job.log", &log)]);

    let run = repo.leeward(&["diagnose", "job.log", "--save", "../saved"]);

    assert_no_canary(&run);
    let folder = repo.temp_dir().join("saved");
    assert_no_file_contains(&folder, &[CANARY]);

    // Each line is saved, with a mask in place of its secret.
    let saved = files_below(&folder).into_values().flatten().collect();
    let saved = String::from_utf8(saved).unwrap();
    let masked_lines = saved.lines().filter(|line| line.contains("***"));
    assert_eq!(masked_lines.count(), log.matches(CANARY).count(), "{saved}");
}

#[test]
fn a_syntax_error_names_the_line_but_not_the_password() {
    // Without quotes, a password that starts with `*` is an alias of an unknown anchor.
    let mut release = helm_release();
    release["spec"]["values"]["secrets"] = json!({"passwords": {"root": "PASSWORD"}});
    let release = to_yaml(&release).replace("PASSWORD", "*Canary7alias");
    let manifest = format!("{}---\n{release}", to_yaml(&cluster_with(&json!({}))));

    let run = preview_change(&manifest, "text");

    assert_no_canary(&run);
    assert!(run.stderr.contains("`site/db.yaml`"), "{run:?}");
    let line = format!("line {} ", line_of_canary(&manifest));
    assert!(run.stderr.contains(&line), "{run:?}");
}

#[test]
fn the_name_of_a_restore_stays_text_in_the_heading() {
    let restore = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "restore-<date>", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "backupName": "daily"},
    });
    let documents = [cluster_with(&json!({})), restore].map(|object| to_yaml(&object));

    let run = preview_change(&documents.join("---\n"), "markdown");

    let heading = run.stdout.lines().find(|line| line.starts_with("## "));
    assert!(
        heading.unwrap().contains(" `site:shop/restore-<date>`"),
        "{run:?}"
    );
}

#[test]
fn a_failover_keeps_the_variable_of_an_encryption_key() {
    let repo = repo_with(|repo| {
        repo.write(
            MANIFEST,
            &to_yaml(&cluster_with(&encryption("${BACKUP_KEY}"))),
        );
        repo.append(FLUX, SUBSTITUTION);
    });

    let run = repo.leeward(&PROPOSE).success();

    assert!(!run.stdout.contains("secret-in-git"), "{run:?}");
    let patch = repo.git(&["show", BRANCH]);
    assert!(patch.contains("--encrypt-key=${BACKUP_KEY}"), "{patch}");

    // kubectl would take the name of the variable for the key.
    let script = repo.leeward(&["plan", "--storage", "main", "--direct"]);
    let source = r#""from":"/spec/backup/storages/main/containerOptions""#;
    assert!(script.stdout.contains(source), "{script:?}");
    assert!(!script.stdout.contains("BACKUP_KEY"), "{script:?}");
}

#[test]
fn a_values_string_is_refused_only_for_a_password() {
    // These options only mention a password or a key.
    let options = "[mysqld]\n\
        default_authentication_plugin=mysql_native_password\n\
        ssl-key=/etc/mysql/certs/server.key\n";
    let harmless = values_string(json!({"configuration": options}));
    let repo = repo_with_manifest(&application(&harmless));
    repo.leeward(&PROPOSE).success();
    let patch = repo.git(&["show", BRANCH]);
    assert!(patch.contains("mysql_native_password"), "{patch}");

    let env = json!([{"name": "DATABASE_URL", "value": "mysql://orders:Canary7url@db/orders"}]);
    let values = values_string(json!({"sidecars": [{"name": "worker", "env": env}]}));

    let run = repo_with_manifest(&application(&values)).leeward(&PROPOSE);

    assert_no_canary(&run);
    assert_eq!(run.code, REFUSED, "{run:?}");
    let line = format!("in its line {}", line_of_canary(&values));
    assert!(format!("{run:?}").contains(&line), "{run:?}");
}

#[test]
fn a_failover_names_the_encryption_that_it_cannot_carry_over() {
    // Only the live cluster has the options, which come from the Secret of the release.
    let repo = repo_with_manifest(&helm_release());
    let mut cluster = live_cluster_with(&encryption("Canary7encryption"));
    cluster["metadata"]["annotations"] =
        json!({"meta.helm.sh/release-name": "db", "meta.helm.sh/release-namespace": "shop"});
    let api = FakeKubeApi::start(vec![cluster, helm_release(), parse(&repo.read(FLUX))]);
    repo.write("../kubeconfig", &api.kubeconfig());

    let run = repo.leeward(&[&PROPOSE[..], &["--kubeconfig", "../kubeconfig"]].concat());

    assert_no_canary(&run);
    let words = run.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        words.contains("`storages.main.containerOptions` has `--encrypt`"),
        "{run:?}"
    );
}
