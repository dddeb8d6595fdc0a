//! Lets `promtool` judge the printed metrics, and evaluate the alert rules with them.

use crate::support::drill_records::{config_map, drilled_sites, failed, passed};
use crate::support::two_sites::TwoSites;
use crate::testbed::Testbed;
use crate::testbed::alerts::Alerts;

const RECORDING: &str = include_str!("../../../overlays/live/readiness.json");

pub(crate) fn pass_promtool_and_fire_the_alerts(testbed: &Testbed) {
    // The name of the context needs escaping, and no kubeconfig has it.
    let sites = TwoSites::new("context: 'a\"b\\c'\n");
    let check = |flags: &[&str]| {
        let args = [&["check", "--format", "prometheus"], flags].concat();
        Alerts::from_metrics(testbed, sites.repo.leeward(&args).stdout)
    };

    check(&["--git-only"]).assert_firing("5m", &[("LeewardNothingChecked", 1)]);
    check(&[]).assert_firing(
        "5m",
        &[("LeewardCannotTell", 2), ("LeewardNothingChecked", 1)],
    );

    sites.edit("leeward.yaml", "127.0.0.1:2", "127.0.0.1:1");
    check(&["--git-only"]).assert_firing("5m", &[("LeewardCannotFailOver", 2)]);

    let recorded: leeward_core::report::ReadinessReport = serde_json::from_str(RECORDING).unwrap();
    Alerts::from_metrics(testbed, recorded.metrics())
        .assert_firing("5m", &[("LeewardCannotRestore", 1)]);

    let stored = drilled_sites("");
    let check_with = |record| {
        stored.site("eu").api.put(config_map(Some(record)));
        Alerts::from_metrics(
            testbed,
            stored.leeward(&["check", "--format", "prometheus"]).stdout,
        )
    };
    check_with(passed("21")).assert_firing("5m", &[]);
    check_with(failed()).assert_firing("5m", &[("LeewardCannotRestore", 1)]);

    Alerts::from_metrics(testbed, String::new()).assert_firing(
        "2h",
        &[("LeewardAdvanceStopped", 1), ("LeewardCheckMissing", 1)],
    );
}
