//! Lets `promtool` judge the metrics, and evaluate the alert rules with them.

use serde_json::{Value, json};

use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::TwoSites;
use crate::testbed::{Testbed, program};

const RULES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/overlays/prometheus/rules.yaml"
);
const RECORDING: &str = include_str!("../../../overlays/live/readiness.json");

pub(crate) fn pass_promtool_and_fire_the_alerts(_testbed: &Testbed) {
    // The name of the context needs escaping, and no kubeconfig has it.
    let sites = TwoSites::new("context: 'a\"b\\c'\n");
    let repo = &sites.repo;
    // The clock of `promtool test` starts at the Unix epoch.
    let metrics = |flags: &[&str]| {
        let args = [
            "check",
            "--format",
            "prometheus",
            "--now",
            "1970-01-01T00:00:00Z",
        ];
        repo.leeward(&[&args[..], flags].concat()).stdout
    };
    promtool(repo, &format!("check rules '{RULES}'"));

    let passed = metrics(&["--git-only"]);
    expect_alerts(repo, &passed, "25h", &[]);
    expect_alerts(repo, &passed, "28h", &[("LeewardCheckMissing", 1)]);
    expect_alerts(repo, "", "2h", &[("LeewardCheckMissing", 1)]);
    expect_alerts(repo, &metrics(&[]), "5m", &[("LeewardCannotTell", 2)]);

    sites.edit("leeward.yaml", "127.0.0.1:2", "127.0.0.1:1");
    expect_alerts(
        repo,
        &metrics(&["--git-only"]),
        "5m",
        &[("LeewardCannotFailOver", 2)],
    );

    let recorded: leeward::report::ReadinessReport = serde_json::from_str(RECORDING).unwrap();
    expect_alerts(
        repo,
        &recorded.metrics(),
        "5m",
        &[("LeewardCannotRestore", 1)],
    );
}

/// Lints `metrics`, and asserts how many alerts of each name fire after scraping them for `duration`.
#[track_caller]
fn expect_alerts(repo: &TestRepo, metrics: &str, duration: &str, expected: &[(&str, u32)]) {
    repo.write("../metrics.prom", metrics);
    promtool(repo, "check metrics <../metrics.prom");

    let series: Value = metrics
        .lines()
        .filter(|line| !line.starts_with('#'))
        .map(|line| line.rsplit_once(' ').unwrap())
        .map(|(series, value)| json!({"series": series, "values": format!("{value}+0x1800")}))
        .collect();
    let samples: Value = expected
        .iter()
        .map(|(name, count)| json!({"labels": format!("{{alertname='{name}'}}"), "value": count}))
        .collect();
    let query = json!({
        "expr": "count by (alertname) (ALERTS{alertstate='firing'})",
        "eval_time": duration,
        "exp_samples": samples,
    });
    let test = json!({"interval": "1m", "input_series": series, "promql_expr_test": [query]});

    repo.write(
        "../test.yaml",
        &json!({"rule_files": [RULES], "tests": [test]}).to_string(),
    );
    promtool(repo, "test rules ../test.yaml");
}

#[track_caller]
fn promtool(repo: &TestRepo, arguments: &str) {
    let script = format!(
        "'{}' {arguments}",
        program::path("promtool").unwrap().display()
    );
    Run::from_output(repo.shell_command(&script).output().unwrap()).success();
}
