//! `advance` notices that a proposed key is gone, and deletes a key only if nothing uses it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::refused_key::{ADMINS, BRANCH, RefusedKey, set_sops};
use crate::support::exit_code::REFUSED;
use crate::support::http::Response;
use crate::support::kube_api::responses::failure;
use crate::support::minio_keys::ADMIN_PASSWORD;
use crate::support::s3::{minio_header_error, starts_with, url_contains};

const KEY_COMMAND: &str = "leeward key --storage old --pr";

/// Returns a case whose only key is in a closed pull request that still has its branch.
fn with_closed_pull() -> RefusedKey {
    let mut case = RefusedKey::start(|_| {});
    case.world.advance().assert_reasons(["approval"; 2]);
    case.world.close(&case.world.only_open_pull());
    case
}

fn has_warning_comment(case: &RefusedKey) -> bool {
    let comments = case.world.hosted.forge.state().comments;
    format!("{comments:?}").contains("deleted or disabled")
}

fn count_keys_after_run(case: &mut RefusedKey, flags: &[&str]) -> usize {
    case.world.advance_with(flags);
    case.keys.access_keys().len()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_that_is_deleted_during_the_review_stops_the_merge() {
    for is_by_person in [false, true] {
        let mut case = RefusedKey::start(|_| {});
        if is_by_person {
            case.world.follow(KEY_COMMAND).success();
        }
        case.world.advance().assert_reasons(["approval"; 2]);
        let deleted = case.keys.access_keys();
        case.keys.delete_all();

        let hints = case.world.advance().assert_reasons(["refused"; 2]).hints();
        assert!(has_warning_comment(&case));
        assert_eq!(case.world.follow(KEY_COMMAND).code, REFUSED);

        case.world.follow(&hints[0]).success();
        case.world.follow(KEY_COMMAND).success();
        case.world.advance().assert_reasons(["approval"; 2]);
        assert!(!has_warning_comment(&case));
        let keys = case.keys.access_keys();
        assert!(keys.len() == 1 && keys != deleted);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_that_cannot_be_checked_is_not_called_deleted() {
    let mut case = RefusedKey::start(|_| {});
    case.world.advance();
    let account = format!("//other:{ADMIN_PASSWORD}@");
    let other_user = case.minio.endpoint().replace("//", &account);

    for admins in ["", &other_user] {
        case.world.hosted.local.set_env(ADMINS, admins);
        let report = case.world.advance();
        report.assert_reasons(["approval"; 2]);
        assert!(report.0.to_string().contains("was not checked again"));
    }

    // The listing is encrypted for another password.
    let wrong = other_user.replace(ADMIN_PASSWORD, "wrong");
    case.world.hosted.local.set_env(ADMINS, &wrong);
    case.world.advance().assert_reasons(["request-failed"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_key_of_a_closed_pull_request_stays_as_long_as_any_branch_has_it() {
    let mut case = with_closed_pull();
    case.world.pass_minutes(61);
    assert_eq!(count_keys_after_run(&mut case, &[]), 1);

    let origin = &case.world.hosted.origin;
    origin.git(&["branch", "-m", BRANCH, "saved"]);
    assert_eq!(count_keys_after_run(&mut case, &[]), 1);

    let origin = &case.world.hosted.origin;
    let commit = origin.rev_parse("saved");
    origin.git(&["branch", "-D", "saved"]);
    assert_eq!(count_keys_after_run(&mut case, &["--dry-run"]), 1);
    let run = case.world.run(&["advance"]);
    assert!(
        run.stdout.contains("Note: deleted the unused key"),
        "{run:?}"
    );
    assert!(case.keys.access_keys().is_empty());

    // A person restores the branch and reopens the pull request.
    let hosted = &case.world.hosted;
    hosted.origin.git(&["branch", BRANCH, &commit]);
    hosted.forge.edit(|state| state.pulls[0].is_open = true);
    case.world.advance().assert_reasons(["refused"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_stays_while_it_is_young_in_a_live_secret_or_possibly_in_one() {
    let mut case = with_closed_pull();
    case.world.delete_branch(&case.world.pulls()[0]);
    case.world.pass_minutes(59);
    assert_eq!(count_keys_after_run(&mut case, &[]), 1);

    case.world.pass_minutes(2);
    case.world.sites[1].api.set_down(true);
    assert!(case.world.advance().warnings().contains(&"key-unused"));
    case.world.sites[1].api.set_down(false);
    assert_eq!(count_keys_after_run(&mut case, &["--context", "eu"]), 1);

    case.world.sites[1].store_key(&case.keys.access_keys()[0]);
    assert_eq!(count_keys_after_run(&mut case, &[]), 1);

    case.world.sites[1].store_key("by-hand");
    assert_eq!(count_keys_after_run(&mut case, &[]), 0);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_stays_if_its_secret_may_have_been_copied_from_the_branch() {
    let mut case = with_closed_pull();
    let secret = case.world.hosted.origin.show(BRANCH, "eu/keys.yaml");
    case.world.delete_branch(&case.world.pulls()[0]);
    case.world.person.write("eu/keys.yaml", &secret);
    case.world.person.commit("Take the Secret from the branch");
    case.world.push();
    case.world.pass_minutes(61);

    assert_eq!(count_keys_after_run(&mut case, &[]), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_stays_if_a_cluster_outside_git_uses_it_under_another_host_name() {
    let mut case = with_closed_pull();
    case.world.delete_branch(&case.world.pulls()[0]);
    case.world.pass_minutes(61);

    let site = &case.world.sites[1];
    let s3 =
        json!({"endpointUrl": "http://127.0.0.1:1", "bucket": "b", "credentialsSecret": "copy"});
    let mut clone = site.cluster();
    clone["metadata"] = json!({"name": "clone", "namespace": "shop"});
    clone["spec"]["backup"] = json!({"storages": {"alias": {"type": "s3", "s3": s3}}});
    site.api.put(clone);
    let key = STANDARD.encode(&case.keys.access_keys()[0]);
    site.api.put(json!({"apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "copy", "namespace": "shop"}, "data": {"AWS_ACCESS_KEY_ID": key}}));

    assert_eq!(count_keys_after_run(&mut case, &[]), 1);

    // Its Secret cannot be read.
    let forbidden = failure(403, "Forbidden", "secrets \"copy\" is forbidden");
    (case.world.sites[1].api).respond_once("/api/v1/namespaces/shop/secrets/copy", forbidden);
    assert!(case.world.advance().warnings().contains(&"key-unused"));
    assert_eq!(case.keys.access_keys().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_that_a_proposed_key_leaves_out_gets_its_own() {
    let mut case = RefusedKey::start(|_| {});
    (case.world.follow(&format!("{KEY_COMMAND} --cluster eu:db"))).success();

    case.world.advance().assert_reasons(["approval"; 2]);

    assert_eq!(case.world.open_pulls().len(), 2);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_stays_after_its_merge_was_reverted() {
    let mut case = RefusedKey::start(|_| {});
    case.world.advance();
    let pull = case.world.only_open_pull();
    let before = case.world.person.rev_parse("HEAD");
    case.world.merge(&pull);
    assert_eq!(
        case.world.hosted.origin.git(&["branch", "--list", BRANCH]),
        ""
    );
    let key = case.keys.access_keys().remove(0);

    let person = &case.world.person;
    person.git(&["read-tree", "--reset", "-u", &before]);
    person.commit("Revert the rotation");
    case.world.push();
    case.world.pass_minutes(61);
    case.world.advance();

    assert!(case.keys.access_keys().contains(&key));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_loser_of_a_race_deletes_its_key_and_continues_with_the_other() {
    let mut case = RefusedKey::start(|_| {});
    case.world.advance();
    let winner = case.keys.access_keys();
    let origin = &case.world.hosted.origin;
    let commit = origin.rev_parse(BRANCH);
    origin.git(&["branch", "-D", BRANCH]);

    // The winner's branch appears while the loser encrypts its key.
    let sops = case.world.hosted.local.read("../sops");
    let path = origin.path();
    let push = format!("git -C {} branch -f {BRANCH} {commit}", path.display());
    set_sops(&case.world, &format!("{push}\n{sops}"));
    let run = case.world.follow(KEY_COMMAND).success();

    assert!(run.stderr.contains("another run has proposed"), "{run:?}");
    assert_eq!(case.minio.count_requests(url_contains("/add-service")), 2);
    assert_eq!(case.keys.access_keys(), winner);
    let secret = |revision| case.world.hosted.origin.show(revision, "eu/keys.yaml");
    assert_eq!(secret(BRANCH), secret(&commit));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_older_minio_gets_the_wider_policy_without_an_update() {
    let mut creations = 0;
    let mut case = RefusedKey::start_with_rule(
        move |request| -> Option<Response> {
            creations += usize::from(request.path.ends_with("/add-service-account"));
            (request.method == "HEAD" && creations == 1)
                .then(|| minio_header_error(403, "AccessDenied"))
        },
        |_| {},
    );

    case.world.advance().assert_reasons(["approval"; 2]);

    assert_eq!(case.keys.access_keys().len(), 1);
    let count = |start| case.minio.count_requests(starts_with(start));
    assert_eq!(count("PUT /minio/admin/v3/add-"), 2);
    assert_eq!(count("POST /minio/admin/v3/update-"), 0);
}
