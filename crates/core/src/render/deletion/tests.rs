//! Tests of the text of deletion scripts. `tests/long/advance/leftovers` runs them.

use serde_json::{Value, json};

use super::*;
use crate::backups::fixture::{Case, complete};
use crate::suggestion::Subcommand;

/// The lines of a terminal that fills the screen of a laptop.
const SCREEN_HEIGHT: usize = 50;

fn render_on(case: &Case, uid: &str) -> String {
    let spec = case.spec();
    let mut plan = case.decide();
    let storage = &spec.storages["new-binlogs"];
    let hold = case.with_review(|review| review.hold_binlogs(storage, &plan));
    plan.binlogs.push((storage.clone(), hold));

    let access_flags = Arguments::new().flag(Flag::CONTEXT, "prod eu");
    let metadata = json!({"namespace": "shop", "name": "db", "uid": uid});
    let cluster = json!({"metadata": metadata, "spec": {"pause": case.is_stopped}, "status": {"state": "ready"}});
    let script = DeletionScript {
        plan: &plan,
        unread_sites: &[],
        cluster: &ClusterState::from_value(&cluster),
        spec: &spec,
        server: "context prod eu",
        access_flags: &access_flags,
        command: &SuggestedCommand::leeward(Subcommand::Backups)
            .append(&access_flags)
            .switch(Flag::DELETE_SCRIPT),
    };
    script.render().unwrap()
}

fn render(case: &Case) -> String {
    render_on(case, "uid-1")
}

/// Returns the lines after the last empty one.
fn steps(case: &Case) -> String {
    render(case).rsplit("\n\n").next().unwrap().to_owned()
}

fn digest(script: &str) -> &str {
    let (_, rest) = script.split_once("*'plan ").unwrap();
    &rest[..2 * DIGEST_BYTES]
}

/// Returns a case after an outage of a week, whose backups have all expired.
fn after_a_week() -> Case {
    let tested = Case::new().test_backup("new", 14, &complete());
    (15..=21)
        .fold(tested, |case, date| case.backup("new", date, &complete()))
        .test_backup("old", 22, &complete())
        .three_days_later()
}

#[test]
fn the_script_of_a_week_fits_on_a_screen() {
    let script = render(&after_a_week());

    assert!(script.lines().count() <= SCREEN_HEIGHT, "{script}");
    insta::assert_snapshot!(script);
}

#[test]
fn a_script_without_steps_says_what_stays() {
    let case = Case::new()
        .backup("new", 20, &complete())
        .of_schedule(None)
        .backup("new", 21, &complete())
        .backup("new", 22, &complete())
        .backup("new", 23, &complete())
        .of_schedule(Some("gone\nrm -rf /"))
        .backup("old", 24, &complete());

    insta::assert_snapshot!(render(&case));
}

#[test]
fn a_script_says_what_each_backup_that_is_given_up_was_promised() {
    let mut case = Case::new()
        .backup("new", 19, &complete())
        .of_schedule(None)
        .backup("new", 20, &complete())
        .of_schedule(Some("weekly-old-1121"))
        .backup("new", 21, &complete())
        .backup("new", 22, &complete())
        .backup("old", 24, &complete());
    case.selected = vec!["new".to_owned(), "old".to_owned()];
    case.given_up = vec!["all".to_owned()];

    let script = render(&case);

    let (summary, _) = script.split_once("set -eu").unwrap();
    insta::assert_snapshot!(summary);
}

#[test]
fn the_digest_follows_the_site_and_the_steps_but_not_what_stays() {
    let script = render(&after_a_week());

    let next_day = render(&after_a_week().backup("old", 26, &complete()));
    assert_eq!(digest(&next_day), digest(&script));

    let other_site = render_on(&after_a_week(), "uid-2");
    assert_ne!(digest(&other_site), digest(&script));

    let mut created_again = after_a_week();
    created_again.backups[1].meta.uid = "other".to_owned();
    assert_ne!(digest(&render(&created_again)), digest(&script));

    let mut paused = after_a_week();
    paused.is_stopped = true;
    assert!(render(&paused).contains("the cluster is paused"));
    assert_ne!(digest(&render(&paused)), digest(&script));

    let mut moved = after_a_week();
    moved.storages["new-binlogs"]["s3"]["bucket"] = "new/other".into();
    assert_ne!(digest(&render(&moved)), digest(&script));
}

#[test]
fn a_service_is_reached_only_through_the_site() {
    let connection = |url: &str, verifies_tls: bool| {
        let mut case = Case::new().three_days_later();
        let storage: &mut Value = &mut case.storages["new-binlogs"];
        storage["verifyTLS"] = verifies_tls.into();
        storage["s3"]["endpointUrl"] = url.into();
        storage["s3"]["caBundle"] = json!({"name": "ca", "key": "ca.crt"});

        let steps = steps(&case);
        let lines: Vec<&str> = steps.lines().collect();
        lines[1..lines.len() - 1].join("; ")
    };

    assert_eq!(
        connection("http://minio.dr.svc:9000", true),
        "forward_port http service/minio 9000 dr"
    );
    assert_eq!(
        connection("https://minio.storage", true),
        "trust_ca ca ca.crt; forward_if_service https service/minio 443 storage"
    );
    assert_eq!(
        connection("https://minio.b.example", false),
        "export RCLONE_NO_CHECK_CERTIFICATE=true"
    );
}
