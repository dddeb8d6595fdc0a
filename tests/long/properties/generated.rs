//! Runs `leeward propose` on generated repositories and checks three properties:
//!
//! - Repeatable: the same input gives the same commit.
//! - Bounded: the commit changes only overlay folders and the lines that activate them.
//! - Proven: the real kustomize builds the intended backup settings from it.
//!
//! leeward may refuse a case only for a reason that the generator put into it, and must then write
//! nothing.
//!
//! A root is a deployed folder, and an overlay is the folder `recovery/INCIDENT` that leeward adds.

use leeward_core::model::incident::Stage;
use serde_json::Value;

use crate::properties::case::{CaseKind, GeneratedCase, GeneratedRoot, generate_case};
use crate::properties::expected_build::{
    ExpectedRecovery, assert_recovered, writes_to_failed_endpoint,
};
use crate::properties::proposal::{
    ActivatedBy, ProposedCommit, leeward_branches, snapshot_user_state,
};
use crate::properties::verdict::write_verdicts;
use crate::properties::{case_count, for_each_seed, run_hint};
use crate::reference_build::build_root;
use crate::run_without_suggestion_check;
use crate::support::exit_code::REFUSED;
use crate::support::repo::Run;

const TWO_DAYS_LATER: &str = "2026-11-24T10:00:00Z";

/// The number of cases with each outcome.
#[derive(Debug, Default)]
struct CaseCounts {
    accepted: u64,
    /// Accepted, with an overlay listed in `components`.
    by_component: u64,
    /// Accepted, with an overlay listed in `patches`.
    by_patch: u64,
    /// Accepted, and followed by the stage `resume`.
    resumed: u64,
    /// Refused because a field of the root would override the overlay.
    overridden: u64,
    /// Refused for one of the reasons in [`is_justified_refusal`].
    refused: u64,
}

/// Checks cases of one kind. At least half must have the outcome that `count_expected` counts, so
/// that refusing everything fails. A single seed that is being reproduced is exempt.
fn check_cases(kind: CaseKind, count_expected: impl Fn(&CaseCounts) -> u64) {
    let mut counts = CaseCounts::default();
    let total = for_each_seed(0..case_count(), |seed| {
        check_case(&generate_case(seed, kind), &mut counts);
    });

    println!("{kind:?}: {counts:?}");
    assert!(
        total == 1 || count_expected(&counts) * 2 >= total,
        "{counts:?}"
    );
}

fn check_case(case: &GeneratedCase, counts: &mut CaseCounts) {
    let repo = case.create_repo();
    let base = repo.git(&["rev-parse", "HEAD"]);
    let before = snapshot_user_state(&repo);

    let run = repo.leeward_with_env(&case.args(), &[("LEEWARD_FORMAT", "json")]);
    assert!(
        before == snapshot_user_state(&repo),
        "the work tree, the index or a ref of the user changed"
    );

    if run.code == REFUSED && is_justified_refusal(case, &run) {
        assert_eq!(leeward_branches(&repo), []);
        counts.refused += 1;
        return;
    }

    if case.final_override.is_some() {
        assert_refusal_names_override(case, &run);
        assert_eq!(leeward_branches(&repo), []);
        counts.overridden += 1;
        return;
    }

    assert_eq!(
        run.code,
        0,
        "{:?}\n{}\n{}",
        case.args(),
        run.stdout,
        run.stderr
    );

    let [(branch, tip)] = leeward_branches(&repo).try_into().unwrap();
    let (incident, _) = branch
        .strip_prefix("leeward/")
        .unwrap()
        .split_once('/')
        .unwrap();
    let proposal = ProposedCommit {
        repo: &repo,
        base: &base,
        tip: &tip,
        incident,
    };

    assert_repeatable(case, &proposal, &branch);

    let activations = check_commit(case, &proposal, Stage::Protect);
    counts.accepted += 1;
    counts.by_component += u64::from(activations.contains(&ActivatedBy::Component));
    counts.by_patch += u64::from(activations.contains(&ActivatedBy::Patch));

    let report = run.json();
    let mut clusters = report["clusters"].as_array().unwrap().iter();
    let has_resume_stage = clusters.any(|cluster| cluster["stage_number"][1] == 2);
    if has_resume_stage {
        check_resume(case, &proposal, &branch);
        counts.resumed += 1;
    }
}

/// Returns whether the error names a problem that the case can really have, and gives a hint.
fn is_justified_refusal(case: &GeneratedCase, run: &Run) -> bool {
    let reports = |message: &str| run.stderr.contains(message) && run.stderr.contains("hint: ");

    // A line added after a block scalar without a final line break would change the value of that
    // scalar.
    let has_unterminated_scalar = |root: &GeneratedRoot| {
        let text = String::from_utf8_lossy(&case.files[&root.kustomization]);
        !text.ends_with('\n') && text.contains("patch: |")
    };

    let shares_location = has_binlogs_on_target(case) && reports("is refused: place-shared: ");
    let shares_backup_name = case.is_buffer && reports("is refused: backup-name-shared: ");
    let cannot_append = case.roots.iter().any(has_unterminated_scalar)
        && reports("cannot add a line to `patches`")
        && reports("hint: end the last line of the file with a line break");
    shares_location || shares_backup_name || cannot_append
}

fn has_binlogs_on_target(case: &GeneratedCase) -> bool {
    case.args().contains(&"archive")
        && case.any_file_contains("enabled: true\n      storageName: archive")
}

/// Asserts that the error names the overriding field and its file.
fn assert_refusal_names_override(case: &GeneratedCase, run: &Run) {
    assert_eq!(
        run.code,
        REFUSED,
        "{:?}\n{}\n{}",
        case.args(),
        run.stdout,
        run.stderr
    );

    let field = case.final_override.unwrap().field_name();
    let is_named = case.roots.iter().any(|root| {
        run.stderr
            .contains(&format!("`{field}` ({}", root.kustomization))
    });
    assert!(is_named, "{field} is not named:\n{}", run.stderr);
}

/// Asserts that a second clone gives the same commit, and that a later run after an unrelated
/// commit keeps it.
fn assert_repeatable(case: &GeneratedCase, proposal: &ProposedCommit, branch: &str) {
    let ProposedCommit {
        repo, base, tip, ..
    } = *proposal;
    let expected_branches = [(branch.to_owned(), tip.to_owned())];

    let clone = case.create_repo();
    assert_eq!(clone.git(&["rev-parse", "HEAD"]), base);
    assert_eq!(
        run_without_suggestion_check(&mut clone.leeward_command(&case.args())).code,
        0
    );
    assert_eq!(leeward_branches(&clone), expected_branches);

    repo.write("docs/unrelated.md", "An unrelated change.\n");
    repo.commit("unrelated");
    let rerun = run_without_suggestion_check(
        repo.leeward_command(&case.args())
            .env("LEEWARD_NOW", TWO_DAYS_LATER),
    );

    assert_eq!(rerun.code, 0, "{}", rerun.stderr);
    assert!(
        rerun
            .stdout
            .contains(&format!("already proposed: {} on {branch}", &tip[..7])),
        "{}",
        rerun.stdout
    );
    assert_eq!(leeward_branches(repo), expected_branches);
}

/// Checks the changed files and the build of every root. Returns how each overlay was activated.
fn check_commit(case: &GeneratedCase, proposal: &ProposedCommit, stage: Stage) -> Vec<ActivatedBy> {
    let paths = proposal.changed_paths();
    for path in &paths {
        let root = case
            .root_of(path)
            .unwrap_or_else(|| panic!("`{path}` is in no root"));
        let overlay_folder = format!("{}/recovery/{}/", root.folder, proposal.incident);
        let is_in_overlay = path.starts_with(overlay_folder.trim_start_matches('/'));
        assert!(
            is_in_overlay || *path == root.kustomization,
            "`{path}` must not change"
        );
    }

    let expected = ExpectedRecovery {
        incident: proposal.incident,
        is_buffer: case.is_buffer,
        is_resumed: stage == Stage::Resume,
    };
    let mut activations = Vec::new();

    for root in &case.roots {
        let is_selected = |cluster: &Value| match &case.selected_root {
            Some(selected) => {
                selected.folder == root.folder
                    && cluster["metadata"]["name"] == selected.cluster_name
            }
            None => writes_to_failed_endpoint(cluster),
        };
        let before = build_root(proposal.repo, proposal.base, &root.folder);
        let after = build_root(proposal.repo, proposal.tip, &root.folder);
        assert_recovered(&expected, &before, &after, is_selected);

        if paths.contains(&root.kustomization) {
            activations.extend(proposal.check_edit(&root.folder, &root.kustomization));
        }
    }

    activations
}

/// Merges the stage `protect`, proposes `resume`, and checks the result against the first commit.
fn check_resume(case: &GeneratedCase, protect: &ProposedCommit, branch: &str) {
    let ProposedCommit { repo, incident, .. } = *protect;
    repo.git(&["merge", "-q", "--no-ff", "--no-edit", branch]);

    let mut args = vec!["propose", "--stage", "resume", "--incident", incident];
    let verdict_flags;
    if case.selected_root.is_some() {
        // The value of `--cluster` has the form `ROOT:NAME`.
        let cluster = case
            .args()
            .into_iter()
            .find(|arg| arg.contains(':'))
            .unwrap();
        args.extend(["--confirmed-backup", "cron-full-1", "--cluster", cluster]);
    } else {
        verdict_flags = write_verdicts(repo, incident);
        args.extend(verdict_flags.iter().map(String::as_str));
        args.push("--all");
    }

    let mut run = repo.leeward(&args);
    if run.code == REFUSED && run.stdout.contains("stage-unknown") {
        // One of the clusters has no binlog collection to resume. The hint selects the others.
        let hint = run
            .stderr
            .lines()
            .find_map(|line| line.strip_prefix("hint: "))
            .unwrap();
        run = run_hint(repo, hint);
    }

    assert_eq!(run.code, 0, "{args:?}\n{}\n{}", run.stdout, run.stderr);

    // Remove the file that `assert_repeatable` added, so that only leeward's changes remain.
    repo.git(&[
        "checkout",
        "-q",
        "--detach",
        &format!("leeward/{incident}/resume"),
    ]);
    repo.git(&["rm", "-q", "docs/unrelated.md"]);
    repo.git(&["commit", "-q", "-m", "Remove the unrelated file"]);

    let resume = ProposedCommit {
        tip: "HEAD",
        ..*protect
    };
    check_commit(case, &resume, Stage::Resume);
}

/// Checks the first generated case that has a combination too rare for a short run.
fn check_rare_case(kind: CaseKind, is_wanted: impl Fn(&GeneratedCase) -> bool) -> CaseCounts {
    let case = (0..10_000)
        .map(|seed| generate_case(seed, kind))
        .find(is_wanted)
        .unwrap();
    let mut counts = CaseCounts::default();
    check_case(&case, &mut counts);
    counts
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn unusual_kustomizations_get_a_component() {
    check_cases(CaseKind::NoOverride, |counts| counts.by_component);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn roots_with_overriding_patches_get_an_appended_patch() {
    check_cases(CaseKind::OverridingPatch, |counts| counts.by_patch);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_field_that_overrides_every_patch_is_refused_by_name() {
    check_cases(CaseKind::FinalOverride, |counts| counts.overridden);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn two_clusters_under_a_flux_target_namespace_are_recovered() {
    let counts = check_rare_case(CaseKind::OverridingPatch, |case| {
        case.selected_root.is_none()
            && !case.is_buffer
            && case.files.contains_key("base/pxc/shop.yaml")
            && case.any_file_contains("targetNamespace")
            && case.any_file_contains("enabled: true\n      storageName: minio-a")
    });

    assert_eq!((counts.accepted, counts.resumed), (1, 1));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_target_that_already_stores_the_binlogs_is_accepted() {
    let counts = check_rare_case(CaseKind::NoOverride, has_binlogs_on_target);

    assert_eq!(counts.accepted, 1);
}
