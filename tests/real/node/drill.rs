//! Sets up drills as the guide describes, beside a production operator that has only Percona's Role.
//!
//! Both operators, the collector, the recoverer, MySQL, MinIO and the check Job are real, and run in
//! pods. These are stand-ins:
//!
//! - MySQL has no Galera, and a backup has only its GTID set. So all rows come from the binlogs.
//! - `scripts/restore-image` replaces the download, the preparation and the readiness probe.
//! - Percona's `deploy` folder replaces its chart, which no registry has. Its `rbac.yaml` grants the
//!   Role of the chart's defaults, and its `cw-rbac.yaml` the `ClusterRole` of `watchNamespace`.

use serde_json::{Value, json};

use super::environment::{CLUSTER_MANIFEST, Node, image_archive};
use crate::testbed::Testbed;

const SETTINGS: &str = r#"
version: 1
forge: gitea
readSecrets: true
targets:
  minio-b: {type: s3, endpoint: "http://minio-b.dr.svc:9000", bucket: pxc-dr, region: us-east-1, credentialsSecret: minio-b}
clusters:
  "prod:shop/db": {context: prod}
drill:
  namespace: drills
  every: 7d
  pxc:
    resources: {requests: {cpu: 0.1}, limits: {memory: 1Gi}}
    nodeSelector: {kubernetes.io/hostname: node}
    tolerations: [{key: batch, operator: Exists}]
  sql:
    - name: has-orders
      query: SELECT COUNT(*) > 0 FROM shop.orders
"#;
const JOBS_NAMESPACE: &str = "leeward-shop-gitops";
const SCRIPT: &str = "cd gitops; export LEEWARD_TOKEN=$(<../bot.token); leeward rbac --script | sh";
const OPERATOR: &str = "deployment/percona-xtradb-cluster-operator";
const WIDE_ROLES: &str =
    r#"sed 's/"pxc-operator"/drills/' /run/programs/pxc-operator-manifests/cw-rbac.yaml"#;

pub(crate) fn drills_run_in_pods_and_spare_the_operator_of_production(testbed: &Testbed) {
    let node = Node::start();
    start_production(&node);
    set_up_drills(&node, testbed);

    refuses_an_operator_with_wider_rights(&node);
    node.run("add-operator drills");
    node.run(SCRIPT);
    push(&node, "Set up drills");

    passes_in_the_cronjob(&node);
    // This also shows that production still accepts a change, and that its operator applies it.
    change_the_password_of_monitor(&node);
    names_the_changed_password(&node);
}

/// Leaves a cluster with a backup, and with an order in its binlogs.
fn start_production(node: &Node) {
    let mut cluster: Value = serde_yaml::from_str(CLUSTER_MANIFEST).unwrap();
    cluster["spec"]["initContainer"] = json!({"image": "localhost/restore:1"});
    cluster["spec"]["pxc"]["volumeSpec"] =
        json!({"persistentVolumeClaim": {"resources": {"requests": {"storage": "1Gi"}}}});

    node.run(
        "add-minio storage minio; add-minio dr minio-b; add-forge; add-operator shop; add-restores 3
         mc mb minio/backups minio-b/pxc-dr",
    );
    node.write(
        "gitops/prod/db.yaml",
        serde_yaml::to_string(&cluster).unwrap(),
    );
    node.write("gitops/prod/kustomization.yaml", "resources: [db.yaml]\n");
    node.run(
        "for name in minio minio-b; do
             kubectl create secret generic $name --namespace shop \
                 --from-literal AWS_ACCESS_KEY_ID=$name-root --from-literal AWS_SECRET_ACCESS_KEY=$name-sesame
         done
         kubectl apply --kustomize gitops/prod",
    );
    push(node, "Add a database");
    node.wait_for("mc find minio/backups/binlogs --name '*-gtid-set' | grep .");

    node.apply(
        "{apiVersion: pxc.percona.com/v1, kind: PerconaXtraDBClusterBackup,
          metadata: {name: nightly, namespace: shop}, spec: {pxcCluster: db, storageName: minio}}",
    );
    wait_for_state(node, "shop", "pxc-backup/nightly", "Succeeded");
    node.run(&sql(
        "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY); INSERT INTO shop.orders VALUES (1)",
    ));
    wait_for_binlogs(node);
}

/// Takes all steps of the guide, except for the second operator and the merge.
fn set_up_drills(node: &Node, testbed: &Testbed) {
    node.run(&format!("add-image {}", image_archive(testbed).display()));
    node.write("gitops/leeward.yaml", SETTINGS);
    node.run(
        "cd gitops; LEEWARD_TOKEN=$(<../bot.token) leeward init --cronjob localhost/leeward:test",
    );
    node.run(SCRIPT);
    // A scheduled run could overtake the steps of this test.
    node.run(&format!(
        r#"kubectl patch cronjob leeward-advance leeward-check leeward-drill --namespace {JOBS_NAMESPACE} --patch '{{"spec": {{"suspend": true}}}}'"#
    ));

    let policy = json!({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::backups"]},
        {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::backups/*"]},
    ]});
    node.write("policy.json", policy.to_string());
    node.write(
        "drill.env",
        "AWS_ACCESS_KEY_ID=drill\nAWS_SECRET_ACCESS_KEY=drill-sesame\n",
    );
    node.run(
        "mc admin policy create minio drill policy.json
         mc admin user add minio drill drill-sesame
         mc admin policy attach minio drill --user drill
         kubectl create secret generic leeward-drill-key --context prod --namespace drills --from-env-file drill.env",
    );
}

/// Also follows the printed repair, up to the new installation.
fn refuses_an_operator_with_wider_rights(node: &Node) {
    node.run(&format!(
        "{WIDE_ROLES} | kubectl apply --namespace drills --filename -; add-operator drills"
    ));
    node.wait_for("kubectl get validatingwebhookconfigurations --output name | grep .");

    let refusal = node.try_run(SCRIPT);

    assert_eq!(refusal.code, Some(1), "{}", refusal.output);
    let reason =
        "drills:percona-xtradb-cluster-operator may create validatingwebhookconfigurations";
    assert!(refusal.output.contains(reason), "{}", refusal.output);

    node.run(&format!(
        "kubectl delete {OPERATOR} --namespace drills --cascade=foreground
         {WIDE_ROLES} | kubectl delete --namespace drills --filename -"
    ));
    let change = "kubectl annotate pxc db --namespace shop --overwrite changed=$RANDOM";
    node.wait_for(&format!(
        "({change} 2>&1 || true) | grep 'failed calling webhook'"
    ));

    let mut lines = refusal.output.lines();
    node.run(lines.find(|line| line.starts_with("  kubectl ")).unwrap());
    node.run(&format!(
        "kubectl rollout restart {OPERATOR} --namespace shop"
    ));
    node.wait_for(change);
}

fn passes_in_the_cronjob(node: &Node) {
    run_cronjob(node, "copy");
    wait_for_state(node, "drills", "pxc/leeward-drill", "ready");
    let pod =
        node.read_json("kubectl get pod leeward-drill-pxc-0 --namespace drills --output json");
    assert_eq!(
        pod["spec"]["containers"][0]["resources"]["limits"],
        json!({"memory": "1Gi"})
    );
    assert_eq!(
        pod["spec"]["nodeSelector"]["kubernetes.io/hostname"],
        "node"
    );

    run_cronjob(node, "restore");
    wait_for_state(node, "drills", "pxc-restore/leeward-drill", "Succeeded");
    run_cronjob(node, "check");
    node.wait_for("kubectl wait job/leeward-drill --namespace drills --for condition=Complete");
    let verdict = node.run("kubectl logs job/leeward-drill --namespace drills");
    assert_eq!(verdict, "missing:\npassed\n");
    run_cronjob(node, "result");

    let record = read_record(node);
    let proven = &record["last_success"];
    assert_eq!(proven["backup"], "nightly", "{record:#}");
    assert_eq!(proven["limitations"], json!([]), "{record:#}");
    node.run("cd gitops; leeward drill --wait");
}

fn change_the_password_of_monitor(node: &Node) {
    node.run(
        r#"kubectl patch secret db-secrets --namespace shop --patch '{"stringData": {"monitor": "changed-sesame"}}'"#,
    );
    node.wait_for(&format!(
        "kubectl logs {OPERATOR} --namespace shop | grep 'Old password discarded'"
    ));
    wait_for_binlogs(node);
}

/// Runs the drill on the workstation, which reaches the storage only through the API server.
fn names_the_changed_password(node: &Node) {
    node.run("cd gitops; leeward drill --cluster prod:shop/db");
    wait_for_state(node, "drills", "pxc/leeward-drill", "ready");
    node.run("cd gitops; leeward drill");
    wait_for_state(node, "drills", "pxc-restore/leeward-drill", "Succeeded");
    // The probes fail within the ten minutes between two runs of the CronJob.
    node.wait_for(
        "kubectl wait pod/leeward-drill-pxc-0 --namespace drills --for condition=Ready=false",
    );

    let run = node.try_run("cd gitops; leeward drill --wait");

    assert_eq!(run.code, Some(1), "{}", run.output);
    let record = read_record(node);
    let failure = &record["last_attempt"]["failure"];
    assert_eq!(failure["cause"], "check-incomplete", "{record:#}");
    let hint = failure["hint"].as_str().unwrap();
    assert!(hint.contains("password of `monitor`"), "{hint}");
    assert!(!format!("{record}{}", run.output).contains("sesame"));

    let remaining =
        node.run("kubectl get pxc,pxc-restore,jobs,pvc --namespace drills --output name");
    assert_eq!(remaining, "");
    wait_for_state(node, "shop", "pxc/db", "ready");
}

fn push(node: &Node, message: &str) {
    node.run(&format!(
        "cd gitops; git add --all; git commit --message '{message}'; git push"
    ));
}

/// Runs the drills' `CronJob` once, in a Job with this name.
fn run_cronjob(node: &Node, name: &str) {
    node.run(&format!(
        "kubectl create job {name} --from cronjob/leeward-drill --namespace {JOBS_NAMESPACE}"
    ));
    node.wait_for(&format!(
        "kubectl logs job/{name} --namespace {JOBS_NAMESPACE}
         kubectl wait job/{name} --namespace {JOBS_NAMESPACE} --for condition=Complete --timeout 5s"
    ));
}

fn read_record(node: &Node) -> Value {
    node.read_json(
        r"kubectl get configmap leeward-drill --namespace drills --output 'jsonpath={.data.shop\.db}'",
    )
}

#[track_caller]
fn wait_for_state(node: &Node, namespace: &str, object: &str, state: &str) {
    node.wait_for(&format!(
        "kubectl wait {object} --namespace {namespace} --for 'jsonpath={{.status.state}}={state}'"
    ));
}

/// Returns the command that runs statements in production.
fn sql(statements: &str) -> String {
    format!(
        "kubectl exec db-pxc-0 --namespace shop --container pxc -- \
         mysql --user=root --socket=/tmp/mysql.sock --skip-column-names --execute '{statements}'"
    )
}

/// Waits until the collector has uploaded production's newest transaction.
fn wait_for_binlogs(node: &Node) {
    let executed = node.run(&sql("SELECT @@gtid_executed"));
    let newest = executed.trim().rsplit([':', '-']).next().unwrap();
    node.wait_for(&format!(
        "mc find minio/backups/binlogs --name 'last-binlog-set-*' --exec 'mc cat {{}}' | grep -E '[:-]{newest}$'"
    ));
}
