//! Saving a cluster's objects with `--save`, replaying them with `--evidence`, and combining a
//! cluster with log files. `api.folder()` is the working directory of each run.

use serde_json::json;

use crate::support::diagnose::live::{diagnose_with_api, field, run_leeward, run_leeward_with_env};
use crate::support::exit_code::REFUSED;
use crate::support::http::Response;
use crate::support::kube_api::FakeKubeApi;
use crate::support::kube_api::responses::discovery_routes;
use crate::support::live_cluster::{COLLECTOR_LOG, LiveCluster};

#[test]
fn saved_evidence_gives_the_same_report_and_contains_no_secret() {
    let mut live = LiveCluster::during_outage();
    live.cluster["status"]["message"] =
        json!(["Get https://u:sesame-street@minio/: token: sesame-street"]);
    live.logs[0].text += "\nlast line without end, password=sesame-street";
    let api = live.start_api();
    for format in ["text", "markdown", "json"] {
        // Each format saves to a folder of its own name.
        let folder = format;
        let first = diagnose_with_api(
            &api,
            &[
                "--cluster",
                "pxc/cluster1",
                "--format",
                format,
                "--save",
                folder,
            ],
        );

        assert_eq!(first.code, 0, "{first:?}");
        assert_eq!(
            live.diagnose(&["--format", format]).stdout,
            first.stdout,
            "saving changes nothing"
        );

        let again = run_leeward(
            &api,
            &["diagnose", "--format", format, "--evidence", folder],
        );
        assert_eq!(again.code, 0, "{again:?}");
        // Only the commands differ, because the evidence has no kubeconfig and no context.
        let without_kubeconfig = (first.stdout.replace(" --kubeconfig kubeconfig", ""))
            .replace("]' --context here", "]' --context CONTEXT")
            .replace(",\n      \"--kubeconfig\",\n      \"kubeconfig\"", "");
        // Only a live cluster can be diagnosed again, so the other command names the cause. The
        // length of a command decides whether it gets a line of its own.
        let expected =
            without_kubeconfig.replace("--diagnosis live", "--reason EndpointUnreachable");
        let unwrap_next = |text: &str| text.replace("Next:\n  ", "Next: ");
        assert_eq!(unwrap_next(&again.stdout), unwrap_next(&expected));

        let copy = format!("{format}-copy");
        let copied = run_leeward(
            &api,
            &[
                "diagnose",
                "--format",
                format,
                "--evidence",
                folder,
                "--save",
                &copy,
            ],
        );

        assert_eq!(copied.stdout, again.stdout);

        for file in [
            "objects.json",
            "evidence.json",
            "logs/01.log",
            "logs/04.log",
        ] {
            let [saved, saved_again] = [folder, &copy]
                .map(|name| std::fs::read_to_string(api.folder().join(name).join(file)).unwrap());
            assert_eq!(saved, saved_again, "{file}");
            assert!(!saved.contains("sesame"), "{file}: {saved}");
        }

        assert!(!first.stdout.contains("sesame"), "{first:?}");
    }
}

#[test]
fn saved_objects_are_refused_if_invalid_missing_or_combined_with_a_cluster() {
    let api = LiveCluster::during_outage().start_api();
    assert_eq!(
        diagnose_with_api(&api, &["--cluster", "pxc/cluster1", "--save", "bundle"]).code,
        0
    );

    let file = api.folder().join("bundle/objects.json");
    let valid = std::fs::read_to_string(&file).unwrap();
    let assert_refused = |text: &str| {
        std::fs::write(&file, text).unwrap();
        let run = run_leeward(&api, &["diagnose", "--evidence", "bundle"]);
        assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
        assert!(
            run.stderr
                .starts_with("error: failed to read evidence `bundle`\ncaused by: ")
                && run.error_text().ends_with("\nhint: --evidence DIR\n"),
            "{run:?}"
        );
    };

    assert_refused("{");
    assert_refused("[]");
    // An unknown field in place of a required one, and an invalid time.
    assert_refused(&valid.replace(
        "\"namespace\": \"pxc\",\n  \"name\"",
        "\"more\": 1,\n  \"name\"",
    ));
    assert_refused(&valid.replace("\"at\": \"2026-11-22T10:00:00Z\"", "\"at\": \"soon\""));

    std::fs::remove_file(&file).unwrap();
    let run = run_leeward(&api, &["diagnose", "--evidence", "bundle"]);
    assert!(
        run.code == REFUSED && run.stderr.contains("it has no file `objects.json`"),
        "{run:?}"
    );

    std::fs::write(&file, valid).unwrap();
    // Valid saved objects cannot be combined with a live cluster.
    let run = diagnose_with_api(&api, &["--evidence", "bundle"]);
    let expected = "error: two parts of the evidence have the objects of a cluster\nhint: leave out --evidence\n";
    assert_eq!((run.code, run.stderr.as_str()), (REFUSED, expected));
}

#[test]
fn with_a_log_file_the_cluster_is_read_only_if_a_flag_names_the_kubeconfig() {
    let api = FakeKubeApi::with_routes(discovery_routes());
    std::fs::write(api.folder().join("pod.log"), COLLECTOR_LOG).unwrap();
    let kubeconfig = api.kubeconfig_path();
    let variables = [("LEEWARD_KUBECONFIG", kubeconfig.to_str().unwrap())];
    let run = run_leeward_with_env(
        &api,
        &["diagnose", "--log", "pod.log", "--cluster", "pxc/cluster1"],
        &variables,
    );

    assert!(
        run.code == 0
            && run
                .stdout
                .starts_with("EndpointUnreachable in the binlog collector: "),
        "{run:?}"
    );
    assert_eq!(api.sorted_requests(), Vec::<String>::new());

    // With `--kubeconfig`, both the cluster and the log file count.
    let api = LiveCluster::during_outage().start_api();
    std::fs::write(
        api.folder().join("pod.log"),
        "An error occurred (XMinioStorageFull) when calling the PutObject operation: full\n",
    )
    .unwrap();
    let run = diagnose_with_api(
        &api,
        &[
            "--cluster",
            "pxc/cluster1",
            "--log",
            "pod.log",
            "--format",
            "json",
        ],
    );

    assert_eq!(field(&run, "/others/0/cause"), "StorageFull", "{run:?}");
}

#[test]
fn an_api_server_without_clusters_is_refused() {
    let empty_list = Response::json(
        200,
        &json!({
            "kind": "PerconaXtraDBClusterList",
            "apiVersion": "pxc.percona.com/v1",
            "items": [],
        }),
    );

    let api = LiveCluster::during_outage()
        .with_route(
            "/apis/pxc.percona.com/v1/perconaxtradbclusters?limit=500",
            empty_list,
        )
        .start_api();
    let run = diagnose_with_api(&api, &[]);

    assert_eq!(
        (run.code, run.error_text()),
        (
            REFUSED,
            "error: there is no cluster\nhint: --cluster NAMESPACE/NAME\n"
        )
    );
}
