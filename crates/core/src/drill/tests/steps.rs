//! The order of steps and clusters, and what a drill may delete.

use serde_json::json;

use super::fixture::*;
use crate::drill::*;
use crate::model::drill::{DrillFailure, Fault, NAME};

const DAY: i64 = 24 * 60;

fn removed_uids(site: &Site) -> Vec<String> {
    match site.step(31) {
        Step::CleanUp(removals) => removals.into_iter().map(|removal| removal.uid).collect(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_object_waits_for_the_one_before_it() {
    assert_eq!(
        Site::empty().step(0),
        Step::Act(CLUSTER, Action::CreateCopy)
    );
    assert!(matches!(
        Site::with_copy("initializing").step(9),
        Step::Wait { .. }
    ));
    assert!(matches!(
        Site::with_copy("ready").step(9),
        Step::Act(_, Action::CreateRestore { .. })
    ));
    assert!(matches!(
        Site::with_restore("Starting Cluster").step(19),
        Step::Wait { .. }
    ));
    assert!(matches!(
        Site::with_restore("Succeeded").step(19),
        Step::Act(_, Action::CreateCheck { expectation, .. }) if expectation.gtids == GTIDS
    ));
}

#[test]
fn a_cleanup_continues_after_a_stop_at_any_object() {
    let mut site = Site::with_verdict("missing:\npassed");
    site.record(CLUSTER, Some("copy"), Ok(proven()), 30);
    let unrelated = json!({"metadata": {"name": "unrelated", "uid": "unrelated"}});
    site.objects.jobs.push(unrelated.clone());
    site.objects.claims.push(unrelated);

    let all = removed_uids(&site);
    assert_eq!(
        (all.len(), all[0].as_str(), all[6].as_str()),
        (7, "copy", "claim")
    );
    for (index, uid) in all.iter().enumerate() {
        assert_eq!(removed_uids(&site), all[index..]);
        let DrillObjects {
            clusters,
            restores,
            jobs,
            claims,
            ..
        } = &mut site.objects;
        for objects in [clusters, restores, jobs, claims] {
            objects.retain(|object| object["metadata"]["uid"] != *uid);
        }
    }

    assert!(matches!(site.step(31), Step::Wait { cluster: None, .. }));
    assert!(matches!(site.step(61), Step::LeftBehind { kind, .. } if kind == "Pod"));
    site.objects.pods.clear();
    assert_eq!(site.step(61), Step::Idle);
}

#[test]
fn only_the_operators_finalizer_is_removed() {
    let mut site = Site::empty();
    let mut job = Site::with_restore("Restoring").objects.jobs.remove(0);
    job["metadata"]["deletionTimestamp"] = json!(minute(20));
    job["metadata"]["finalizers"]
        .as_array_mut()
        .unwrap()
        .push(json!("audit"));
    site.objects.jobs.push(job);

    let Step::CleanUp(removals) = site.step(21) else {
        panic!("the Job stays")
    };

    assert_eq!(
        removals[0].release.as_ref().unwrap()["metadata"]["finalizers"],
        json!(["audit"])
    );
}

#[test]
fn objects_of_another_drill_prove_nothing() {
    let changes: [fn(&mut DrillObjects); 4] = [
        |objects| objects.clusters[0]["metadata"]["uid"] = json!("next"),
        |objects| objects.restores[0]["metadata"]["uid"] = json!("next"),
        |objects| objects.jobs[3]["metadata"]["ownerReferences"][0]["uid"] = json!("earlier"),
        |objects| {
            objects.restores.clear();
            objects.jobs.drain(..3);
        },
    ];
    for change in changes {
        let mut site = Site::with_verdict("missing:\npassed");
        change(&mut site.objects);
        assert!(matches!(site.step(30), Step::CleanUp(_)));
    }
}

#[test]
fn an_excluded_cluster_is_cancelled_at_once_and_an_unknown_one_at_its_timeout() {
    let mut site = Site::with_restore("Succeeded");
    site.queue = Queue::default();
    assert!(matches!(site.step(240), Step::Wait { .. }));
    assert!(matches!(site.step(241), Step::Cancel(CLUSTER, _)));

    site.queue.excluded.insert(CLUSTER.to_owned());
    assert!(matches!(site.step(20), Step::Cancel(CLUSTER, _)));
}

#[test]
fn refuses_a_namespace_with_foreign_objects() {
    let changes: [fn(&mut DrillObjects); 5] = [
        |objects| objects.clusters.push(production()),
        |objects| objects.clusters[0]["metadata"]["annotations"] = json!({}),
        |objects| objects.restores[0]["metadata"]["name"] = json!("real"),
        |objects| objects.jobs[3]["metadata"]["annotations"] = json!({}),
        |objects| objects.claims[0]["metadata"]["labels"] = json!({}),
    ];
    for change in changes {
        let mut site = Site::with_verdict("");
        change(&mut site.objects);
        assert!(decide(&site.objects, &site.queue, &settings(""), minute(30)).is_err());
    }
}

#[test]
fn accepts_only_an_operator_that_watches_no_other_namespace() {
    for (mut variable, is_accepted) in [
        (json!({"value": "drills"}), true),
        (
            json!({"valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}}),
            true,
        ),
        (json!({"value": "drills,shop"}), false),
        (json!({}), false),
    ] {
        variable["name"] = json!("WATCH_NAMESPACE");
        let mut site = Site::empty();
        site.objects.pods.push(json!({
            "metadata": {"labels": {"app.kubernetes.io/name": "pxc-operator"}},
            "spec": {"containers": [{"env": [variable]}]},
        }));
        let step = decide(&site.objects, &site.queue, &settings(""), minute(0));
        assert_eq!(step.is_ok(), is_accepted, "{variable}");
    }
}

#[test]
fn the_oldest_attempt_goes_first_and_a_run_ends_with_one_result() {
    let mut site = Site::empty();
    site.queue.clusters = ["a/db", "b/db", "c/db"].map(str::to_owned).into();
    site.record("a/db", None, Err(DrillFailure::rejected("quota")), -1);
    site.record("b/db", Some("old"), Ok(proven()), -8 * DAY);

    for expected in ["c/db", "b/db", "a/db"] {
        site.queue.initial_records = site.objects.records.clone();
        assert_eq!(site.step(0), Step::Act(expected, Action::CreateCopy));
        site.record(expected, Some("new"), Ok(proven()), 0);
        assert_eq!(site.step(0), Step::Idle);
    }
}

#[test]
fn a_failure_is_due_sooner_and_a_request_at_once() {
    for (result, due) in [
        (Ok(proven()), 7 * DAY),
        (Err(DrillFailure::rejected("quota")), DAY),
    ] {
        let mut site = Site::empty();
        site.record(CLUSTER, Some("copy"), result, 0);
        site.queue.initial_records = site.objects.records.clone();
        assert_eq!(site.step(due - 1), Step::Idle);
        assert_ne!(site.step(due), Step::Idle);

        site.queue.is_requested = true;
        assert_ne!(site.step(1), Step::Idle);
        site.record(CLUSTER, Some("next"), Ok(proven()), 2);
        assert_eq!(site.step(3), Step::Idle);
    }
}

#[test]
fn every_stage_times_out_but_a_late_verdict_counts() {
    for (site, fault) in [
        (Site::with_copy("initializing"), Fault::Setup),
        (Site::with_copy("ready"), Fault::Setup),
        (Site::with_restore("Restoring"), Fault::Unknown),
        (Site::with_restore("Succeeded"), Fault::Setup),
    ] {
        assert_eq!(
            summarize(&site.result(241).unwrap_err()),
            ("timeout", fault)
        );
    }
    assert_eq!(
        Site::with_verdict("missing:\npassed").result(DAY),
        Ok(proven())
    );
}

#[test]
fn a_lasting_obstacle_ends_the_drill_early() {
    let mut unscheduled = Site::with_copy("initializing");
    let condition = json!({"type": "PodScheduled", "status": "False", "message": "no node"});
    unscheduled.objects.pods.push(pod(
        NAME,
        0,
        &json!({"phase": "Pending", "conditions": [condition]}),
    ));

    for (site, limit, cause) in [
        (Site::with_copy(""), 3, "namespace-unwatched"),
        (Site::with_copy("error"), 20, "pod-not-started"),
        (Site::with_restore("Starting"), 10, "storage-unreadable"),
        (unscheduled, 20, "pod-not-started"),
        (
            with_rejection(Site::with_copy("initializing"), 1),
            4,
            "object-rejected",
        ),
    ] {
        assert!(matches!(site.step(limit), Step::Wait { .. }));
        assert_eq!(
            summarize(&site.result(limit + 1).unwrap_err()),
            (cause, Fault::Setup)
        );
    }
}

#[test]
fn an_unwatched_namespace_gets_an_operator_without_rights_elsewhere() {
    let failure = Site::with_copy("").result(4).unwrap_err();

    assert_eq!(
        failure.hint.unwrap().to_string(),
        "install a second operator of the same version, and set no chart value that selects namespaces: \
         `helm install drill-operator pxc-operator --repo https://percona.github.io/percona-helm-charts/ \
         --version VERSION --skip-crds --namespace drills --kube-context CONTEXT`"
    );
}

#[test]
fn a_copy_that_is_lost_after_the_replay_may_have_a_changed_password() {
    let mut unready = Site::with_restore("Starting Cluster");
    assert!(matches!(unready.step(37), Step::Wait { .. }));

    for site in [&unready, &Site::with_verdict("error 2005\nerror 2005")] {
        let hint = site.result(38).unwrap_err().hint.unwrap().to_string();
        assert!(hint.contains("password of `monitor`"), "{hint}");
    }

    // Without a replay, this state includes the first start on the restored data.
    unready.objects.jobs.pop();
    assert!(matches!(unready.step(200), Step::Wait { .. }));
}

#[test]
fn the_progress_shows_a_rejection_at_once() {
    let site = with_rejection(Site::with_copy("initializing"), 1);
    assert!(matches!(site.step(1), Step::Wait { event, .. } if event.contains("exceeded quota")));
}

#[test]
fn a_rejection_that_has_passed_is_no_obstacle() {
    let mut recovered = with_rejection(Site::with_copy("initializing"), 1);
    recovered.objects.pods.push(pod(NAME, 2, &json!({})));

    for site in [
        recovered,
        with_rejection(Site::with_copy("initializing"), -10),
        with_rejection(Site::with_restore("Stopping Cluster"), 1),
    ] {
        assert!(matches!(site.step(10), Step::Wait { .. }));
    }
}

fn with_rejection(mut site: Site, time: i64) -> Site {
    site.objects.events.push(json!({
        "metadata": {"creationTimestamp": minute(time)},
        "involvedObject": {"name": "leeward-drill-pxc"},
        "reason": "FailedCreate",
        "message": "exceeded quota",
    }));
    site
}
