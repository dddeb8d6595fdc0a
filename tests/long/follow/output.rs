//! Tests of the warnings and the suggested commands of a recovery by hand.

use super::situation::{Night, Recovery, Setup};
use super::{merge_first_stage, propose};
use crate::support::exit_code::REFUSED;
use crate::support::follower::Surroundings as _;
use crate::support::repo::{TestRepo, kustomize_build};
use crate::support::two_sites::MANIFEST;

fn start() -> Night {
    Night::start(Setup::OneSite, Recovery::SecondStorage)
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_live_diagnosis_puts_the_cause_into_the_incident() {
    let mut night = start();
    let line = propose(&night, Setup::OneSite) + " --incident night --diagnosis live";

    night.run_in_shell(&line).success();

    let local = &night.world.hosted.local;
    let incident = local.show("leeward/night/protect", "eu/recovery/night/incident.yaml");
    assert!(incident.contains("EndpointUnreachable"), "{incident}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_context_that_does_not_exist_is_a_warning() {
    let mut night = start();

    let line = "leeward plan --storage old --size 1Gi --context ue";
    let run = night.run_in_shell(line).success();

    assert!(run.stdout.contains("  warning   read-failed: "), "{run:?}");
    assert!(run.stdout.contains("hint: --context eu\n"), "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn status_says_what_the_clone_lacks_and_that_point_in_time_recovery_is_off() {
    let mut night = start();
    merge_first_stage(&mut night, Setup::OneSite);

    let run = night.run_in_shell("leeward status --show-pr --forge gitea");
    assert!(run.stdout.contains("clone-incomplete"), "{run:?}");

    let run = night.run_in_shell("git fetch -q && leeward status --show-pr --forge gitea");
    assert!(!run.stdout.contains("clone-incomplete"), "{run:?}");
    assert!(run.stdout.contains("pitr-gap"), "{run:?}");

    let resume = "leeward propose --stage resume --confirmed-backup checked && leeward status";
    let run = night.run_in_shell(resume).success();
    let (_, status) = run.stdout.split_once("INCIDENT").unwrap();
    assert!(status.contains("pitr-gap"), "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_terminal_shows_a_refusal_once() {
    let run = start().run_in_shell("leeward plan --storage olt --size 1Gi --cluster db 2>&1");

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(run.stdout.matches("`olt`").count(), 1, "{run:?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_flag_without_an_effect_is_a_warning() {
    let line = "leeward advance --context eu --forge gitea --dry-run --wait-timeout 5m";
    let run = start().run_in_shell(line);

    let warning = "`--wait-timeout` has no effect without `--wait`";
    assert!(run.stderr.contains(warning), "{run:?}");
}

/// Pushes an edit of the folder of `eu`, and returns the recovery that a diagnosis then suggests.
fn suggest_after(edit: impl FnOnce(&TestRepo)) -> (Night, String) {
    let mut night = start();
    edit(&night.world.person);
    night.world.person.commit("Change the folder");
    night.world.push();

    let line = "git fetch -q && leeward diagnose --context eu --cluster shop/db";
    let text = night.run_in_shell(line).success().stdout;
    let (_, advice) = text.split_once("Next:").unwrap();
    let command = advice.trim().lines().next().unwrap();
    (night, command.replace("SIZE", "1Gi"))
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_outside_the_repository_gets_a_manual_plan() {
    let (mut night, command) =
        suggest_after(|repo| repo.replace(MANIFEST, "name: db", "name: crm"));

    assert!(command.contains(" --manual"), "{command}");
    night.run_in_shell(&command).success();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_recovery_of_a_plain_folder_creates_its_kustomization() {
    let (mut night, command) = suggest_after(|repo| {
        repo.write("eu/db.yaml", &kustomize_build(&repo.path().join("eu")));
        repo.git(&["rm", "-rq", "base", "eu/kustomization.yaml"]);
        repo.write(
            "flux.yaml",
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\n\
             metadata: {name: eu, namespace: flux-system}\n\
             spec: {path: ./eu, sourceRef: {kind: GitRepository, name: flux-system}}\n",
        );
    });

    assert!(command.contains(" --create-kustomization"), "{command}");
    night.run_in_shell(&command).success();
}
