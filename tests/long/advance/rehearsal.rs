//! `check` rehearses the push and the new key of `advance`. `tests/real/check/rescue.rs` does the
//! same with Gitea, sops and MinIO.

use serde_json::Value;

use super::refused_key::{ADMINS, RefusedKey, encrypted_keys, set_sops};
use crate::support::advance::world::World;
use crate::support::readiness::result_about;
use crate::support::repo::Run;
use crate::support::s3::url_contains;
use crate::support::script::write_script;
use crate::support::two_sites::SITES;

const PROBE_BRANCH: &str = "leeward/write-probe-of-branch-rules/protect";
const CHECK: [&str; 3] = ["check", "--format=json", "--read-secrets"];
const PROBE: [&str; 4] = ["check", "--format=json", "--read-secrets", "--write-probe"];

#[track_caller]
fn assert_state(report: &Value, text: &str, state: &str) {
    for site in SITES {
        let result = result_about(report, site, text);
        assert_eq!(result["state"], state, "{result}");
    }
}

fn list_branches(world: &World) -> String {
    world.hosted.origin.git(&["branch", "--list", "leeward/*"])
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_test_push_fails_exactly_if_that_of_advance_does() {
    let mut world = World::in_outage();
    let hooks = world.hosted.origin.path().join("hooks");
    std::fs::create_dir_all(&hooks).unwrap();
    write_script(
        &hooks.join("pre-receive"),
        "echo protected from unverified commit; exit 1",
    );

    assert_state(&world.run(&CHECK).json(), "test push", "not-checked");
    assert_state(&world.run(&PROBE).json(), "unverified", "not-ready");
    world.advance().assert_reasons(["request-failed"; 2]);

    std::fs::remove_file(hooks.join("pre-receive")).unwrap();
    assert_state(&world.run(&PROBE).json(), "test commit", "ready");
    assert_eq!(list_branches(&world), "");
    world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_branch_that_cannot_be_deleted_is_reused_and_is_no_incident() {
    let mut world = World::healthy();
    world
        .hosted
        .origin
        .git(&["config", "receive.denyDeletes", "true"]);

    let mut commands = [(); 3].map(|()| world.command(&PROBE));
    std::thread::scope(|scope| {
        for command in &mut commands {
            scope
                .spawn(|| assert_state(&Run::from_command(command).json(), "test commit", "ready"));
        }
    });
    assert_state(&world.run(&PROBE).json(), "did not delete", "ready");

    assert_eq!(list_branches(&world).trim(), PROBE_BRANCH);
    let report = world.advance();
    assert_eq!((report.state(), report.warnings()), ("idle", vec![]));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_test_push_neither_publishes_nor_deletes_the_commits_of_a_user() {
    let mut world = World::healthy();
    let local = &world.hosted.local;
    local.write("draft", "private");
    let draft = local.commit("Add a draft");

    let run = local.leeward(&[&PROBE[..], &["--base", &draft]].concat());
    assert_state(&run.json(), "would publish", "not-checked");

    world.person.write("notes", "keep");
    let commit = world.person.commit("Add notes");
    world
        .person
        .git(&["push", "origin", &format!("HEAD:{PROBE_BRANCH}")]);
    assert_state(&world.run(&PROBE).json(), "test commit", "not-checked");
    assert_eq!(world.hosted.origin.rev_parse(PROBE_BRANCH), commit);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn each_key_is_rehearsed_once_and_created_only_on_request() {
    let mut case = RefusedKey::start(|_| {});
    let count_created = || case.minio.count_requests(url_contains("/add-service"));

    assert_state(
        &case.world.run(&CHECK).json(),
        "can be encrypted",
        "not-checked",
    );
    assert_eq!((encrypted_keys(&case.world).len(), count_created()), (1, 0));

    case.world.sites[1].store_key("another-key");
    let report = case.world.run(&PROBE).json();
    assert_state(&report, "a new key", "ready");
    assert_eq!(count_created(), 2);
    assert!(case.keys.access_keys().is_empty() && case.world.pulls().is_empty());
    for part in encrypted_keys(&case.world).iter().flatten() {
        assert!(!report.to_string().contains(part));
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn what_a_run_lacks_is_a_problem_only_if_it_stands_for_advance() {
    let mut world = RefusedKey::start(|_| {}).world;
    set_sops(&world, "echo no such recipient >&2; exit 1");
    assert_state(&world.run(&CHECK).json(), "no such recipient", "not-ready");

    let job = Run::from_command(world.command(&CHECK).env(ADMINS, ""));
    assert_state(&job.json(), ADMINS, "not-ready");
    let workstation = Run::from_command(world.command(&CHECK).env_remove(ADMINS));
    assert_state(&workstation.json(), ADMINS, "not-checked");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_that_advance_would_leave_alone_is_not_checked() {
    let mut world = RefusedKey::start(|_| {}).world;
    let report = world.run(&[&CHECK[..], &["--context=eu"]].concat()).json();
    assert_eq!(
        result_about(&report, "eu", "may use the key")["state"],
        "not-checked"
    );

    world.advance().assert_reasons(["approval"; 2]);
    assert_state(&world.run(&CHECK).json(), "is open", "not-checked");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn only_encrypted_labels_need_a_private_key() {
    let case = RefusedKey::start(|repo| {
        for (site, team) in [("eu", "shop"), ("us", "ENC[team]")] {
            let labels = format!("labels: {{team: '{team}'}}, name:");
            repo.replace(&format!("{site}/keys.yaml"), "name:", &labels);
        }
    });
    let mut world = case.world;
    let script = r#"[ "$3" = encrypt ] && grep -q '"team":"shop"' && echo AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"#;
    set_sops(&world, script);

    let report = world.run(&CHECK).json();

    let hint = &result_about(&report, "us", "us/keys.yaml")["hint"];
    assert!(hint.as_str().unwrap().contains("private key"), "{hint}");
}
