//! `plan` and `propose` take a JSON diagnosis with `--diagnosis`. They record its cause and check
//! that the action fits.

use serde_json::Value;

use crate::support::diagnose::logs::UNKNOWN_KEY_LOG;
use crate::support::exit_code::REFUSED;
use crate::support::repo::TestRepo;

/// Returns the example repository, with the diagnosis of this log in `../diagnosis.json`.
fn repo_with_diagnosis(log: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    std::fs::write(repo.temp_dir().join("pod.log"), log).unwrap();
    let run = repo.leeward(&["diagnose", "--log", "../pod.log", "--format", "json"]);
    std::fs::write(repo.temp_dir().join("diagnosis.json"), run.stdout).unwrap();
    repo
}

const UNREACHABLE_LOG: &str =
    "Connect timeout on endpoint URL: \"https://u:sesame@minio.a.example:9000/pxc-a\"\n";
const FAILOVER_FLAGS: [&str; 7] = [
    "--all",
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--diagnosis",
    "../diagnosis.json",
];

#[test]
fn the_cause_and_its_log_line_are_committed_and_survive_a_rerun() {
    let repo = repo_with_diagnosis(UNREACHABLE_LOG);
    let run = repo.leeward(&[&["propose"], &FAILOVER_FLAGS[..]].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

    let branch = "leeward/minio-a-1122/protect";
    let incident = repo.show(
        branch,
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
    );
    assert!(
        incident.contains("  name: \"EndpointUnreachable\"\n"),
        "{incident}"
    );

    let reason = "diagnosed EndpointUnreachable (likely), ../pod.log:1: Connect timeout on endpoint URL: \"https://***@minio.a.example:9000/pxc-a\"";
    let message = repo.git(&["log", "-1", "--format=%B", branch]);
    assert_eq!(message.lines().nth(2), Some(reason));

    let again = repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);
    assert!(again.stdout.starts_with("already proposed: "), "{again:?}");

    // A reason from the user comes before the diagnosed one.
    let markdown = repo.leeward(
        &[
            &["plan", "--format", "markdown", "--reason", "called at 3"],
            &FAILOVER_FLAGS[..],
        ]
        .concat(),
    );

    assert!(
        markdown
            .stdout
            .contains("  reason    called at 3; diagnosed EndpointUnreachable (likely), "),
        "{markdown:?}"
    );
}

#[test]
fn secrets_in_an_edited_diagnosis_are_not_committed() {
    let mut repo = repo_with_diagnosis(UNREACHABLE_LOG);
    repo.enable_details();
    let file = repo.temp_dir().join("diagnosis.json");
    let mut value: Value = serde_json::from_str(&std::fs::read_to_string(&file).unwrap()).unwrap();
    value["evidence"][0]["text"] =
        "AWS_SECRET_ACCESS_KEY=sesame1 mc admin user add r bob sesame2 https://u:sesame3@h/".into();
    value["evidence"][0]["source"] = "token: sesame4".into();
    std::fs::write(file, value.to_string()).unwrap();
    let reason = ["--reason", "after MYSQL_PWD=sesame5 leaked"];
    let plan =
        repo.leeward(&[&["plan", "--format", "json"], &FAILOVER_FLAGS[..], &reason].concat());
    let run = repo.leeward(&[&["propose"], &FAILOVER_FLAGS[..], &reason].concat());

    assert_eq!((run.code, plan.code), (0, 0), "{run:?} {plan:?}");

    let branch = "leeward/minio-a-1122/protect";
    let commit = repo.git(&["show", "--format=%B", branch]);
    assert!(
        commit.contains(
            "after MYSQL_PWD=*** leaked; diagnosed EndpointUnreachable (likely), token: ***"
        ),
        "{commit}"
    );

    for text in [commit, run.stdout, run.stderr, plan.stdout, plan.stderr] {
        assert!(!text.contains("sesame"), "{text}");
    }
}

#[test]
fn an_action_that_the_cause_does_not_call_for_is_a_finding() {
    let unreachable = repo_with_diagnosis(UNREACHABLE_LOG);
    let unknown_key = repo_with_diagnosis(UNKNOWN_KEY_LOG);
    // Returns `LEVEL ID HINT` for each finding about the diagnosis. The hint may be empty.
    let findings = |repo: &TestRepo, args: &[&str]| {
        let run = repo.leeward(&[&["plan", "--format", "json"], args].concat());
        assert_eq!(run.code, 0, "{run:?}");

        let plan = run.json();
        let level_id_and_hint = |finding: &Value| {
            [&finding["level"], &finding["id"], &finding["hint"]]
                .map(|part| part.as_str().unwrap_or("").to_owned())
        };
        let findings = plan["findings"]
            .as_array()
            .unwrap()
            .iter()
            .map(level_id_and_hint);

        findings
            .filter(|[_, id, _]| id.starts_with("diagnosis"))
            .map(|parts| parts.join(" "))
            .collect::<Vec<_>>()
    };

    // An unreachable storage needs a failover, and an unknown key needs a rotation.
    assert_eq!(
        findings(&unreachable, &FAILOVER_FLAGS),
        Vec::<String>::new()
    );
    assert_eq!(
        findings(&unknown_key, &FAILOVER_FLAGS),
        ["warn diagnosis-contradicts --action rotate"]
    );
    // No action fixes a missing permission, so this finding has no hint.
    assert_eq!(
        findings(&repo_with_diagnosis("Access Denied.\n"), &FAILOVER_FLAGS),
        ["warn diagnosis-contradicts "]
    );
    assert_eq!(
        findings(&repo_with_diagnosis("quiet\n"), &FAILOVER_FLAGS),
        ["note diagnosis-open leeward diagnose --log FILE --format json"]
    );

    let rotate = [
        "--all",
        "--storage",
        "minio-a",
        "--action",
        "rotate",
        "--diagnosis",
        "../diagnosis.json",
    ];

    assert_eq!(findings(&unknown_key, &rotate), Vec::<String>::new());
    assert_eq!(
        findings(&unreachable, &rotate),
        ["warn diagnosis-contradicts --action failover --to TARGET"]
    );
}

#[test]
fn a_file_that_is_not_a_diagnosis_is_refused() {
    let repo = TestRepo::gitops();
    let error_for = |text: &str| {
        std::fs::write(repo.temp_dir().join("diagnosis.json"), text).unwrap();
        let run = repo.leeward(&[&["plan"], &FAILOVER_FLAGS[..]].concat());
        assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
        run.stderr
    };
    let prefix = "error: failed to read diagnosis `../diagnosis.json`\ncaused by: it is ";
    let hint = "\nhint: leeward diagnose --log FILE --format json\n";

    assert_eq!(
        error_for("{\"version\": 1, \"kind\": \"Plan\"}"),
        format!("{prefix}`Plan` of version `1`, not `Diagnosis` of version `1`{hint}")
    );
    assert!(error_for("nonsense").starts_with(&format!("{prefix}not a diagnosis: ")));
    assert!(
        error_for("{\"version\": 1, \"kind\": \"Diagnosis\", \"cause\": \"Moon\"}")
            .starts_with(&format!("{prefix}not a diagnosis: "))
    );
}
