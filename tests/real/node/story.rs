//! Follows the set-up guide, and lets the pods of the `CronJob` take a cluster through an incident.
//!
//! The workstation merges pull requests and runs the printed deletion, but never runs `advance`.

use std::time::{Duration, Instant};

use serde_json::Value;

use super::site::{JOBS_NAMESPACE, Site};
use crate::testbed::Testbed;

const INCIDENT_TIMEOUT: Duration = Duration::from_mins(20);
const PAUSE_BETWEEN_RUNS: Duration = Duration::from_secs(8);
const LIST_TARGET: &str = "mc ls --recursive minio-b/pxc-dr";

pub(crate) fn the_guide_sets_up_a_cronjob_that_handles_an_incident(testbed: &Testbed) {
    let site = Site::start();
    follow_guide(&site, testbed);
    let files_before = site.run("git rev-parse 'HEAD^{tree}'");

    // The test starts each run, so that it sees every report and need not wait five minutes.
    site.run(&format!(
        r#"kubectl patch cronjob/leeward-advance -n {JOBS_NAMESPACE} --patch '{{"spec": {{"suspend": true}}}}'
           kubectl set env cronjob/leeward-advance -n {JOBS_NAMESPACE} LEEWARD_FORMAT=json"#
    ));
    assert_eq!(advance(&site, "before")["state"], "idle");

    scale_storage(&site, 0);
    write_transaction(&site, "outage");
    let stages = handle_incident(&site);
    assert_eq!(stages, ["protect", "resume", "failback", "cleanup"]);

    assert_eq!(site.run(LIST_TARGET), "");
    assert_eq!(site.run("git rev-parse 'HEAD^{tree}'"), files_before);
    site.node.wait_for(
        r#"kubectl get pxc/db -n shop -o json |
               jq -e '.spec.backup | (.storages | keys) == ["minio", "minio-binlogs"] and .pitr.enabled'"#,
    );
    let storages = site.run("kubectl get pxc-backup -n shop -o 'jsonpath={..spec.storageName}'");
    assert!(!storages.contains("minio-b"), "{storages}");

    let report = advance(&site, "after");
    assert_eq!(report["state"], "idle", "{report:#}");
}

/// Runs the commands of the guide and of `init`. Each must succeed at the first attempt.
fn follow_guide(site: &Site, testbed: &Testbed) {
    let steps = site.generate_files(testbed);
    site.create_target_secret();
    site.run(&steps.push_image);
    site.let_bot_read_packages();

    let deployed = site.try_run_with_token(&steps.deploy);
    assert_eq!(deployed.code, Some(0), "{}", deployed.output);
    assert_is_ready(&deployed.output);
    assert!(
        deployed.output.contains("has passed"),
        "{}",
        deployed.output
    );

    site.run(&steps.push_files);
    let pull = site.node.read_json(
        r#"forge-api POST /repos/shop/gitops/pulls '{"title": "Set up leeward", "head": "set-up-leeward", "base": "main"}'"#,
    );
    site.merge(&pull);

    let created = site.run(&steps.check);
    let job = created.split(' ').next().unwrap();
    assert_is_ready(&site.wait_for_job(job));
}

#[track_caller]
fn assert_is_ready(log: &str) {
    let row = ["shop/db", "ready", "ready"];
    let is_row = |line: &str| line.split_whitespace().take(3).eq(row);
    assert!(log.lines().any(is_row), "{log}");
}

/// Does what each run asks of a person until the cleanup is merged. Returns the merged stages.
fn handle_incident(site: &Site) -> Vec<String> {
    let started = Instant::now();
    let mut stages = Vec::new();
    let mut has_deleted = false;

    for round in 0.. {
        let report = advance(site, &round.to_string());
        let cluster = &report["clusters"][0];
        assert!(started.elapsed() < INCIDENT_TIMEOUT, "{report:#}");

        if let [pull] = site.open_pull_requests().as_slice() {
            let body = pull["body"].as_str().unwrap();
            assert!(!body.contains("--base main"), "{body}");
            site.merge(pull);

            let branch = pull["head"]["ref"].as_str().unwrap();
            stages.push(branch.rsplit('/').next().unwrap().to_owned());
            if branch.ends_with("/cleanup") {
                break;
            }
        } else if cluster["reason"] == "original-storage" {
            // The storage returns only after binlogs have reached the target.
            write_transaction(site, &format!("round_{round}"));
            site.node
                .wait_for(&format!("{LIST_TARGET} | grep /binlog_"));
            scale_storage(site, 1);
        } else if let Some(deletion) = find_deletion(cluster) {
            run_deletion(site, deletion);
            has_deleted = true;
        }
        std::thread::sleep(PAUSE_BETWEEN_RUNS);
    }

    assert!(has_deleted, "no run has printed a deletion");
    stages
}

/// Prints the script, and runs it first with a wrong key, which must leave its Backups.
fn run_deletion(site: &Site, print_script: &str) {
    let list_backups = "kubectl get pxc-backup -n shop -o json |
        jq -r '.items[] | select(.spec.storageName == \"minio-b\") | .metadata.name'";
    let backups = site.run(list_backups);
    assert_ne!(site.run(LIST_TARGET), "");
    site.run(&format!(
        "git fetch -q origin && {print_script} >../deletion.sh"
    ));

    // Runbooks and CI steps often set `pipefail`.
    let refused = site.try_run_with_token(
        "sed 's/^    key=.*/    key=wrong/' ../deletion.sh >../wrong.sh && bash -o pipefail ../wrong.sh",
    );
    assert_ne!(refused.code, Some(0), "{}", refused.output);
    assert_eq!(site.run(list_backups), backups);

    site.run("bash -o pipefail ../deletion.sh");
}

/// Returns the command that prints the deletion script, if the run needs a person for that.
fn find_deletion(cluster: &Value) -> Option<&str> {
    let mut hints = cluster["hints"]
        .as_array()?
        .iter()
        .filter_map(Value::as_str);
    hints.find(|command| cluster["reason"] == "refused" && command.contains("--delete-script"))
}

/// Runs a Job of the `CronJob`, and returns its report.
fn advance(site: &Site, name: &str) -> Value {
    site.run(&format!(
        "kubectl create job advance-{name} --from cronjob/leeward-advance -n {JOBS_NAMESPACE}"
    ));
    let log = site.wait_for_job(&format!("job/advance-{name}"));

    // The log has stderr too, but only the report has lines that start with a brace or a space.
    let json: Vec<&str> = log
        .lines()
        .filter(|line| line.starts_with(['{', '}', ' ']))
        .collect();
    serde_json::from_str(&json.join("\n")).unwrap_or_else(|error| panic!("{error}: {log}"))
}

fn scale_storage(site: &Site, replicas: u8) {
    site.run(&format!(
        "kubectl scale deployment/minio -n storage --replicas {replicas}
         kubectl rollout status deployment/minio -n storage --timeout 3m"
    ));
}

fn write_transaction(site: &Site, name: &str) {
    site.run(&format!(
        "kubectl exec db-pxc-0 -n shop -c pxc -- mysql -u root -S /tmp/mysql.sock -e 'CREATE DATABASE {name}'"
    ));
}
