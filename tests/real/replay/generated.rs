//! Replays a generated [`history`], and checks the judge itself on it.

use std::path::Path;

use serde_json::{Value, json};

use super::commits::{self, Commit};
use super::history::{self, STEPS};
use super::preview::Preview;
use super::score::{Judge, Verdict, verdict};
use super::summary::print_totals;
use super::truth::Truth;
use super::{OWN_PROGRAM, Replay};
use crate::testbed::Testbed;

/// The folder of the cache, which both tests share.
const CACHE: &str = "replay-cache";

pub(crate) fn every_preview_is_right(testbed: &Testbed) {
    let clone = history::create(testbed.folder("replay-previews"));
    let replay = Replay {
        testbed,
        program: OWN_PROGRAM,
        cache_folder: &testbed.folder(CACHE),
    };

    let outcomes = replay.run(&clone, &oldest_first(&clone));
    print_totals("generated", &outcomes);

    let verdicts: Vec<Verdict> = outcomes.iter().map(|outcome| outcome.verdict).collect();
    assert_eq!(verdicts, [Verdict::Right; STEPS.len()]);
}

/// Scores reports that the test writes, so its result does not depend on leeward.
pub(crate) fn the_judge_detects_wrong_previews(testbed: &Testbed) {
    let clone = history::create(testbed.folder("replay-judge"));
    let truth = Truth::new(testbed, &clone, &testbed.folder(CACHE));
    let commits = oldest_first(&clone);

    for (step, commit) in STEPS.iter().zip(&commits) {
        assert_eq!(
            required_changes(&truth, commit),
            step.changes,
            "{}",
            step.subject
        );
    }

    let score = |step: usize, code: i32, findings: &[&Value], roots: &[&Value]| {
        let report = json!({"findings": findings, "roots": roots});
        let preview = Preview {
            code: Some(code),
            report: Ok(serde_json::from_value(report).unwrap()),
            cpu_seconds: 0.0,
        };
        let judge = Judge {
            truth: &truth,
            commit: &commits[step],
            expectation: &truth.expectation(&commits[step]),
            preview: &preview,
        };
        verdict(&judge.remarks())
    };

    // The second commit raises the replicas from 2 to 3, which a patch on `east` overrides.
    let scaled = web_root("/spec/replicas", &json!(2), &json!(3));
    let wrong_value = web_root("/spec/replicas", &json!(5), &json!(3));
    let wrong_field = web_root("/spec/paused", &json!(false), &json!(true));
    assert_eq!(score(1, 1, &[], &[&scaled]), Verdict::Right);
    assert_eq!(score(1, 0, &[], &[]), Verdict::SilentMiss);
    assert_eq!(
        score(1, 1, &[], &[&scaled, &wrong_value]),
        Verdict::FalseChange
    );
    assert_eq!(score(1, 1, &[], &[&wrong_field]), Verdict::FalseChange);

    let warning = json!({"id": "root-unsure", "level": "warn", "fact": "`apps/shop` may change"});
    let unrelated = json!({"id": "root-unsure", "level": "warn", "fact": "`tools` may change"});
    assert_eq!(score(1, 1, &[&warning], &[]), Verdict::NotKnown);
    assert_eq!(score(1, 0, &[&warning], &[]), Verdict::SilentMiss);
    assert_eq!(score(1, 1, &[&unrelated], &[]), Verdict::SilentMiss);

    // The first commit changes both sites, whose containers differ.
    let [east, west] = ["east", "west"].map(|region| {
        let containers = |image: &str| {
            json!([{"name": "web", "image": image, "args": [format!("--region={region}")]}])
        };
        let pointer = "/spec/template/spec/containers";
        web_root(pointer, &containers("shop:1"), &containers("shop:2"))
    });
    assert_eq!(score(0, 1, &[], &[&east, &west]), Verdict::Right);
    assert_eq!(score(0, 1, &[], &[&east]), Verdict::SilentMiss);

    // The last commit changes no object.
    assert_eq!(score(6, 0, &[], &[]), Verdict::Right);
    assert_eq!(score(6, 1, &[], &[&scaled]), Verdict::FalseChange);
}

fn oldest_first(clone: &Path) -> Vec<Commit> {
    let mut commits = commits::newest(clone, STEPS.len());
    assert_eq!(commits.len(), STEPS.len());
    commits.reverse();
    commits
}

fn required_changes(truth: &Truth<'_>, commit: &Commit) -> Vec<String> {
    let changes = truth.expectation(commit).changes;
    let mut lines: Vec<String> = changes
        .iter()
        .filter(|change| change.is_required)
        .map(|change| format!("{}: {}", change.place.site, change.id))
        .collect();
    lines.sort();
    lines
}

/// Returns an entry of `roots` that shows one changed field of the shop's Deployment.
fn web_root(pointer: &str, before: &Value, after: &Value) -> Value {
    json!({
        "path": "apps/shop",
        "owner": "Kustomization flux-system/shop",
        "findings": [],
        "objects": [{
            "id": {"group": "apps", "kind": "Deployment", "namespace": "shop", "name": "web"},
            "action": "change",
            "basis": "nothing",
            "intended": [{"pointer": pointer, "before": before, "after": after}],
            "unsure": [],
            "findings": [],
        }],
    })
}
