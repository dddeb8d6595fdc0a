//! Without a kubeconfig, `diagnose --cluster` probes each storage that Git defines for the cluster.
//!
//! `repo_with_storages` defines the cluster `pxc/db`. The last argument of `spec` names the
//! storage's Secret. All keys contain `sesame`.

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, USAGE};
use crate::support::http::{Request, Server, closed_port};
use crate::support::kube_api::kubeconfig_for;
use crate::support::kube_api::responses::failure;
use crate::support::repo::TestRepo;
use crate::support::s3::{
    FakeS3, KEY_FILE, KEY_VARIABLES, dead_endpoint, is_signed, minio_header_error,
    repo_with_storages, s3_error, starts_with, storage_spec,
};
use crate::support::stored_sites::StoredSites;
use crate::support::text::one_line;

#[test]
fn the_failed_storage_is_the_cause_and_a_working_one_is_the_target() {
    let storage = FakeS3::start();
    let mut repo = repo_with_storages(&json!({
        "minio-a": storage_spec(&dead_endpoint(), "a"),
        "minio-b": storage.spec("b"),
        "local": {"type": "filesystem"},
    }));
    repo.enable_details();
    // The key file does not exist yet.
    let run = repo.leeward(&[
        "diagnose",
        "--cluster",
        "db",
        "--credentials",
        "minio-b=keys.env",
    ]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stderr.contains("failed to read credentials `keys.env`")
            && run.stderr.contains("no such file"),
        "{run:?}"
    );

    repo.write("keys.env", KEY_FILE);
    let run = repo.leeward(&[
        "diagnose",
        "--cluster",
        "db",
        "--credentials",
        "minio-b=keys.env",
        "--save",
        "bundle",
    ]);

    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(
        run.stdout
            .starts_with("EndpointUnreachable: the storage does not answer (likely)\n"),
        "{run:?}"
    );

    let output = one_line(&run.stdout);
    for part in [
        "from here `local`: not asked: a storage of type `filesystem`",
        "`minio-a`: EndpointUnreachable: name ok (127.0.0.1); connection refused, 3 times, so nothing more was asked",
        "`minio-b`: nothing wrong: name ok (127.0.0.1); connection ok; MinIO ok; bucket ok; list ok; clock +0 s; keys of file `keys.env`; no write tried;",
        "Next: leeward plan --cluster pxc/db --storage minio-a --to minio-b",
    ] {
        assert!(output.contains(part), "{part}\n{output}");
    }

    let requests = storage.request_lines();
    assert!(
        requests
            .iter()
            .all(|line| line.starts_with("GET ") || line.starts_with("HEAD ")),
        "{requests:?}"
    );
    assert!(
        requests
            .iter()
            .any(|line| line.contains("/pxc/?") && line.contains("prefix=c1%2F")),
        "{requests:?}"
    );
    assert!(!run.stdout.contains("sesame"), "{run:?}");
    assert_eq!(repo.leeward(&["diagnose", "--evidence", "bundle"]), run);

    // The saved evidence has one log for each probed storage.
    let bundled: String = ["01", "02", "03"]
        .map(|name| repo.read(&format!("bundle/logs/{name}.log")))
        .concat();
    assert!(
        bundled.contains("probe: summary") && !bundled.contains("sesame"),
        "{bundled}"
    );
}

#[test]
fn keys_of_the_environment_go_only_to_the_selected_storage_and_their_refusal_proves_nothing() {
    let storage_a = FakeS3::start().on(is_signed, minio_header_error(403, "SignatureDoesNotMatch"));
    let storage_b = FakeS3::start();
    let mut repo = repo_with_storages(
        &json!({"minio-a": storage_a.spec("a"), "minio-b": storage_b.spec("b")}),
    );
    repo.enable_details();
    let run = repo.leeward_with_env(
        &["diagnose", "--cluster", "pxc/db", "--storage", "minio-a"],
        &KEY_VARIABLES,
    );

    assert!(
        run.code == EXTERNAL && one_line(&run.stdout).contains("may not be the cluster's"),
        "{run:?}"
    );
    assert_eq!(
        (
            storage_a.count_requests(is_signed),
            storage_b.count_requests(is_signed)
        ),
        (2, 0)
    );

    // Without `--storage`, leeward cannot know where the keys belong, so it sends no further signed
    // request.
    let run = repo.leeward_with_env(&["diagnose", "--cluster", "pxc/db"], &KEY_VARIABLES);
    assert_eq!(
        (run.code, storage_a.count_requests(is_signed)),
        (EXTERNAL, 2),
        "{run:?}"
    );
    assert!(run.stdout.contains("no right tried"), "{run:?}");

    repo.write("../key.env", KEY_FILE);
    let run = repo.leeward(&[
        "diagnose",
        "--cluster=pxc/db",
        "--storage=minio-a",
        "--credentials=../key.env",
    ]);
    assert!(run.stdout.starts_with("SecretKeyWrong: "), "{run:?}");
}

#[test]
fn a_storage_that_cannot_be_a_target_fails_the_command() {
    let url = format!("{}/pxc", dead_endpoint());

    let run = TestRepo::empty().leeward_with_env(
        &["diagnose", "--probe", &url, "--as-target"],
        &KEY_VARIABLES,
    );

    assert_eq!(run.code, FOUND, "{run:?}");
}

#[test]
fn a_working_storage_is_no_evidence_if_the_api_server_rejects_every_request() {
    let stored = StoredSites::start();
    stored.sites.repo.write("../key.env", KEY_FILE);
    let site = stored.site("eu");
    site.api
        .server
        .intercept(|_| Some(failure(403, "Forbidden", "the account is locked")));

    let run = stored.leeward(&[
        "diagnose",
        "--cluster=eu:shop/db",
        "--credentials=../key.env",
    ]);

    assert!(
        run.code == EXTERNAL && run.stdout.starts_with("CannotTell"),
        "{run:?}"
    );
}

#[test]
fn a_gateway_cannot_make_leeward_print_its_own_token() {
    const TOKEN: &str = "c4nary";

    let repo = repo_with_storages(&json!({"minio-a": storage_spec(&dead_endpoint(), "a")}));
    let gateway = Server::start(|request| {
        let header = request.header("authorization").unwrap_or_default();
        failure(403, "Forbidden", &format!("the gateway refuses `{header}`"))
    });
    let user = format!("{{token: {TOKEN}}}");
    repo.write("../kubeconfig", &kubeconfig_for(gateway.port, &user));

    for command in ["diagnose --cluster db", "check", "backups --cluster db"] {
        for format in ["text", "json", "markdown"] {
            let line = format!("{command} --kubeconfig ../kubeconfig --details --format {format}");
            let run = repo.leeward(&line.split(' ').collect::<Vec<_>>());
            assert!(!format!("{run:?}").contains(TOKEN), "{run:?}");
        }
    }
    let is_sent = |request: &Request| request.header("authorization").is_some();
    assert!(gateway.requests().iter().any(is_sent));
}

#[test]
fn an_endpoint_without_a_scheme_is_a_configuration_error() {
    let repo = repo_with_storages(&json!({"minio-a": storage_spec("minio.a.example:9000", "a")}));
    let run = repo.leeward(&["diagnose", "--cluster", "db", "--format", "json"]);
    let report = run.json();
    assert_eq!(run.code, 0);
    assert_eq!(report["cause"], "ClusterWiring");
    assert_eq!(report["confidence"], "certain");

    let line =
        "probe: setting `endpointUrl` `minio.a.example:9000` has no scheme, such as `https://`";
    assert_eq!(report["evidence"][0]["text"], line);
    assert_eq!(
        report["places"][0]["summary"],
        "not asked: its settings are wrong"
    );
}

#[test]
fn a_storage_with_a_ca_bundle_is_still_probed() {
    let storage = json!({
        "type": "s3",
        "s3": {
            "bucket": "pxc",
            "endpointUrl": dead_endpoint().replace("http:", "https:"),
            "caBundle": {"name": "ca", "key": "ca.crt"},
        },
    });

    let run = repo_with_storages(&json!({"minio-a": storage}))
        .leeward_with_env(&["diagnose", "--cluster", "db"], &KEY_VARIABLES);
    assert!(run.stdout.starts_with("EndpointUnreachable: "), "{run:?}");
}

#[test]
fn a_test_object_that_cannot_be_deleted_is_reported() {
    let storage = FakeS3::start().on(starts_with("DELETE"), s3_error(403, "AccessDenied"));
    let mut repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.enable_details();
    let run = repo.leeward_with_env(
        &["diagnose", "--cluster", "db", "--write-probe"],
        &KEY_VARIABLES,
    );
    assert!(run.stdout.starts_with("AccessDenied: "), "{run:?}");

    let mut requests = storage.request_lines();
    requests.retain(|line| line.contains("/leeward-probe-"));
    let methods: Vec<&str> = requests
        .iter()
        .filter_map(|line| line.split(' ').next())
        .collect();
    assert_eq!(methods, ["PUT", "GET", "DELETE"], "{requests:?}");

    // The request line is `PUT /pxc/KEY`, possibly with a query.
    let key = requests[0]
        .split(['?', ' '])
        .nth(1)
        .unwrap()
        .strip_prefix("/pxc/")
        .unwrap();
    assert!(key.starts_with("c1/leeward-probe-"), "{key}");

    let output = one_line(&run.stdout);
    assert!(output.contains("DeleteObject"), "{output}");
    assert!(
        output.contains(&format!("the test object `{key}` is left behind")),
        "{output}"
    );
}

#[test]
fn a_refused_write_is_not_followed_by_a_delete() {
    let storage = FakeS3::start().on(starts_with("PUT"), s3_error(507, "XMinioStorageFull"));
    let run = repo_with_storages(&json!({"minio-a": storage.spec("a")})).leeward_with_env(
        &["diagnose", "--cluster", "db", "--write-probe"],
        &KEY_VARIABLES,
    );
    assert!(run.stdout.starts_with("StorageFull: "), "{run:?}");
    assert_eq!(storage.count_requests(starts_with("DELETE")), 0);
}

#[test]
fn an_invalid_selection_is_refused() {
    let repo = repo_with_storages(&json!({"minio-a": storage_spec(&dead_endpoint(), "a")}));
    for (args, code, message) in [
        (
            &["--cluster", "nobody"][..],
            REFUSED,
            "error: no cluster `nobody`: there are `pxc:pxc/db`\nhint: --cluster pxc:pxc/db\n",
        ),
        (
            &["--cluster", "db", "--storage", "x"],
            USAGE,
            "error: the cluster has no storage `x`, only `minio-a`\nhint: --storage NAME\n",
        ),
        (
            &["--cluster", "db", "--credentials", "x=y"],
            USAGE,
            "error: the cluster has no storage `x`, only `minio-a`\nhint: --credentials STORAGE=FILE\n",
        ),
        (
            &["--cluster", "db", "--no-probe"],
            USAGE,
            "error: there is no evidence: name a site with `--context`, or a log with `--log`\nhint: --context NAME\n",
        ),
        // Any message will do here.
        (&["--cluster", "db", "--base", "nowhere"], REFUSED, ""),
    ] {
        let run = repo.leeward(&[&["diagnose"], args].concat());
        assert_eq!((run.code, run.stdout.as_str()), (code, ""), "{run:?}");
        assert!(run.stderr.starts_with(message), "{run:?}");
    }

    let run = repo.leeward(&["diagnose", "--log", "x", "--write-probe"]);
    assert!(
        run.code == USAGE
            && run
                .stderr
                .contains("the argument '--write-probe' needs '--probe'"),
        "{run:?}"
    );
}

#[test]
fn the_storages_come_from_git_if_the_api_server_is_unreachable() {
    let storage = FakeS3::start();
    let mut repo = repo_with_storages(&json!({"minio-a": storage.spec("a")}));
    repo.enable_details();
    let kubeconfig = kubeconfig_for(closed_port(), "{}");
    repo.write("config.yaml", &kubeconfig);
    let args = [
        "diagnose",
        "--cluster",
        "pxc/db",
        "--kubeconfig",
        "config.yaml",
        "--probe",
    ];

    let run = repo.leeward(&args);
    assert!(
        run.stderr
            .contains("note: leeward probed the storages as Git has them, because the cluster could not be read\n"),
        "{run:?}"
    );
    assert!(!storage.request_lines().is_empty(), "{run:?}");

    let output = one_line(&run.stdout);
    assert!(
        output.contains("Git does not show it, and the cluster could not be read"),
        "{run:?}"
    );

    // If Git has no cluster either, there is nothing to probe.
    let empty_repo = TestRepo::empty();
    empty_repo.write("config.yaml", &kubeconfig);
    let run = empty_repo.leeward(&args);
    assert!(
        run.stderr.contains("note: leeward probed no storage: the cluster could not be read, and neither could Git: "),
        "{run:?}"
    );
}
