//! Breaks one thing at a time that the jobs need. The script of `rbac` must fail, and show both the
//! cause and its remedy.

use std::time::{Duration, Instant};

use super::site::{JOBS_NAMESPACE, Site};
use crate::testbed::Testbed;

const CRONJOB_FILE: &str = ".leeward/cronjob/base/cronjob.yaml";
/// Kubernetes kills a pod that ignores SIGTERM after this time.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

pub(crate) fn the_script_says_why_the_check_does_not_pass(testbed: &Testbed) {
    let site = Site::start();
    let steps = site.generate_files(testbed);
    let assert_fails = |preparation: &str, expected: &[&str]| {
        let run = site.try_run_with_token(&format!("{preparation}\n{}", steps.deploy));
        assert_eq!(run.code, Some(1), "{}", run.output);
        for text in expected {
            assert!(run.output.contains(text), "{text}: {}", run.output);
        }
    };

    assert_fails(&steps.push_image, &["cannot pull the image", "team"]);
    site.let_bot_read_packages();

    // This run finds the forge's CA, and then that the target's Secret is missing.
    assert_fails("", &["company-ca.crt", "Not ready", "`minio-b`"]);
    site.create_target_secret();

    let quota = format!("quota no-pods -n {JOBS_NAMESPACE}");
    assert_fails(
        &format!("kubectl create {quota} --hard pods=0"),
        &["exceeded quota", "refuses the pod"],
    );
    site.run(&format!("kubectl delete {quota}"));

    assert_fails(
        "kubectl cordon node; export LEEWARD_CHECK_SECONDS=10",
        &["were unschedulable", "no node accepts"],
    );
    site.run("kubectl uncordon node");

    assert_fails(
        &format!("sed -i 's/leeward-forge, key: token/other, key: token/' {CRONJOB_FILE}"),
        &["secret \"other\" not found", "Create any other Secret"],
    );
    site.run(&format!(
        "sed -i 's/other, key: token/leeward-forge, key: token/' {CRONJOB_FILE}"
    ));

    assert_fails(
        "export GIT_SSL_CAINFO=$NODE/pki/cluster-ca.crt",
        &["certificate verification failed", "export GIT_SSL_CAINFO"],
    );
    assert_fails(
        "export GIT_SSL_CAINFO=$NODE/pki/company-ca.crt LEEWARD_TOKEN=wrong",
        &["Authentication failed", "export a LEEWARD_TOKEN"],
    );

    // The script leaves no Job that would fire an alert.
    let jobs = site.run(&format!("kubectl get jobs -n {JOBS_NAMESPACE} -o name"));
    assert!(!jobs.contains("leeward-check"), "{jobs}");

    site.run("kill -STOP $(</run/gitea.pid)");
    assert_unfinished_check_can_be_stopped(&site, &steps.deploy);

    // Git's limit does not cover a TLS handshake, which ends only after five minutes.
    let edit = format!(
        "cp {CRONJOB_FILE} ~/cronjob.yaml
         sed -i -e '/GIT_HTTP_LOW_SPEED_TIME/{{n;s/120/5/}}' \\
             -e 's|https://git.example.test/shop|http://git.example.test:443/shop|' {CRONJOB_FILE}"
    );
    assert_fails(&edit, &["Operation too slow", "does not answer"]);
    site.run(&format!(
        "cp ~/cronjob.yaml {CRONJOB_FILE}; kill -CONT $(</run/gitea.pid)"
    ));

    let run = site.try_run_with_token(&steps.deploy);
    assert_eq!(run.code, Some(0), "{}", run.output);
    assert!(run.output.contains("has passed"), "{}", run.output);
}

fn assert_unfinished_check_can_be_stopped(site: &Site, deploy: &str) {
    let run = site.try_run_with_token(&format!("export LEEWARD_CHECK_SECONDS=20; {deploy}"));
    assert_eq!(run.code, Some(1), "{}", run.output);
    assert!(run.output.contains("has no result"), "{}", run.output);
    assert!(!run.output.contains("has passed"), "{}", run.output);

    let started = Instant::now();
    site.run(&format!("kubectl delete pods --all -n {JOBS_NAMESPACE}"));
    assert!(started.elapsed() < GRACE_PERIOD);
}
