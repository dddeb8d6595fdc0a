//! A workstation that cannot resolve Services reaches MinIO in the cluster, with and without TLS.

use super::environment::{CLUSTER_MANIFEST, Node};
use crate::support::exit_code::{EXTERNAL, FOUND, SUCCESS};
use crate::testbed::Testbed;

/// One more storage for [`CLUSTER_MANIFEST`].
const TLS_STORAGE: &str = "      vault:
        type: s3
        s3:
          bucket: copies/own
          region: us-east-1
          credentialsSecret: vault
          endpointUrl: https://vault.storage.svc.cluster.local:9000
          caBundle: {name: storage-ca, key: ca.crt}
";

const CONFIG: &str = "version: 1
context: prod
readSecrets: true
targets:
  dr:
    type: s3
    endpoint: https://vault.storage:9000
    bucket: copies
    credentialsSecret: vault
    ca: {secret: storage-ca, key: ca.crt}
";

const DEPLOY: &str = r#"
add-minio storage minio
add-minio storage vault tls
add-operator shop
mc mb minio/backups vault/copies
kubectl create secret generic storage-ca -n shop --from-file "ca.crt=$NODE/pki/storage-ca.crt"
for name in minio vault; do
    printf 'AWS_ACCESS_KEY_ID=%s-root\nAWS_SECRET_ACCESS_KEY=%s-sesame\n' $name $name >$name.env
    kubectl create secret generic $name -n shop --from-env-file $name.env
done

cd gitops
git init --initial-branch main
git add .
git -c user.name=Test -c user.email=test@example.test commit --message 'Add the cluster'
kubectl apply --kustomize prod
kubectl wait pxc/db -n shop --for 'jsonpath={.status.state}=ready' --timeout 240s

for name in minio vault; do
    echo "{apiVersion: pxc.percona.com/v1, kind: PerconaXtraDBClusterBackup, metadata: {name: on-$name}, spec: {pxcCluster: db, storageName: $name}}" |
        kubectl create -n shop --filename -
    kubectl wait pxc-backup/on-$name -n shop --for 'jsonpath={.status.state}=Succeeded' --timeout 240s
done
"#;

/// Makes the default kubeconfig that of a user who may only view the namespace of the storages.
const DROP_RIGHT_TO_FORWARD: &str = r#"
kubectl create serviceaccount dba -n shop
kubectl create rolebinding dba -n shop --clusterrole cluster-admin --serviceaccount shop:dba
kubectl create rolebinding dba -n storage --clusterrole view --serviceaccount shop:dba
cp .kube/config admin.kubeconfig
kubectl config set-credentials admin --token "$(kubectl create token dba -n shop)"
"#;

const VERIFY: &str = "leeward backups --verify --cluster shop/db --read-secrets";
const FORWARD_NOTE: &str = "forwarded a port to Service `storage/minio` in context `prod`";

pub(crate) fn commands_forward_a_port_by_themselves(_: &Testbed) {
    let node = Node::start();
    node.write(
        "gitops/prod/cluster.yaml",
        [CLUSTER_MANIFEST, TLS_STORAGE].concat(),
    );
    node.write(
        "gitops/prod/kustomization.yaml",
        "resources: [cluster.yaml]\n",
    );
    node.write("gitops/leeward.yaml", CONFIG);
    node.run(DEPLOY);
    node.run("! getent hosts minio.storage.svc.cluster.local");

    verify_and_check(&node);
    create_keys(&node);
    complete_key_command(&node);
    copy_backup(&node);
    refuse_forward(&node);
    stop_storage(&node);
}

/// Runs a command in the repository, and checks its exit code and parts of its output.
#[track_caller]
fn expect(node: &Node, command: &str, code: i32, parts: &[&str]) {
    let run = node.try_run(&format!("cd gitops\n{command}"));
    let output = run.output.split_whitespace().collect::<Vec<_>>().join(" ");

    assert_eq!(run.code, Some(code), "{command}: {}", run.output);
    for part in parts {
        assert!(output.contains(part), "no `{part}` in:\n{}", run.output);
    }
}

fn verify_and_check(node: &Node) {
    expect(
        node,
        VERIFY,
        SUCCESS,
        &["2 of 2 backups complete", FORWARD_NOTE],
    );
    expect(
        node,
        &format!("{VERIFY} --deep"),
        SUCCESS,
        &["2 of 2 backups complete"],
    );
    expect(
        node,
        "leeward check --write-probe --details",
        SUCCESS,
        &[
            "`minio` accepts the key (through a port forward)",
            "`dr` stored and deleted a test object",
        ],
    );

    // The certificate is verified, although the connection goes to this machine.
    let by_url = "leeward backups --verify --url https://vault.storage.svc:9000/copies --credentials ../vault.env";
    expect(node, by_url, EXTERNAL, &["--context NAME"]);
    expect(
        node,
        &format!("{by_url} --context prod"),
        EXTERNAL,
        &["UnknownIssuer"],
    );
    expect(
        node,
        &format!("{by_url} --context prod --ca-file $NODE/pki/storage-ca.crt"),
        SUCCESS,
        &["1 of 1 backup complete"],
    );
}

fn create_keys(node: &Node) {
    for (server, selection) in [
        ("minio", "--storage minio"),
        ("vault", "--to dr --ca-file $NODE/pki/storage-ca.crt"),
    ] {
        let files =
            format!("--credentials ../new-{server}.env --admin-credentials ../{server}.env");
        expect(
            node,
            &format!("leeward key {selection} {files}"),
            SUCCESS,
            &["forwarded a port"],
        );

        node.run(&format!(
            "source new-{server}.env\nmc admin user svcacct info {server} $AWS_ACCESS_KEY_ID"
        ));
    }
}

/// Each error names the flag that the command lacks, and the proposal needs the CA too.
fn complete_key_command(node: &Node) {
    // The repository would supply the context.
    let command = "cd ~ && leeward key --to other --endpoint https://vault.storage:9000 \
                   --bucket other --credentials other.env --admin-credentials vault.env";
    expect(node, command, EXTERNAL, &["add `--context NAME`"]);

    let command = format!("{command} --context prod");
    expect(node, &command, EXTERNAL, &["add `--ca-file FILE`"]);

    let command = format!("{command} --ca-file $NODE/pki/storage-ca.crt");
    let proposal = ["--ca-secret CA_SECRET/ca.crt", "--context prod"];
    expect(node, &command, SUCCESS, &proposal);
    node.run("mc ls vault/other");
}

fn copy_backup(node: &Node) {
    let print_script = "leeward backups --cluster shop/db --storage minio --copy-to dr >../copy.sh";
    expect(node, print_script, SUCCESS, &[]);
    node.run("sh copy.sh");

    node.run("mc mirror minio/backups original --exclude 'binlogs/*'");
    node.run("mc mirror vault/copies/copies/shop/db copy --exclude '*.restore.yaml'");
    node.run("test -s original/*-full.md5 && diff --recursive original copy/*/minio");
    node.wait_for("! pgrep kubectl");
}

fn refuse_forward(node: &Node) {
    node.run(DROP_RIGHT_TO_FORWARD);

    let right = "may not `get` `pods/portforward` in namespace `storage`";
    expect(
        node,
        VERIFY,
        EXTERNAL,
        &["0 of 2 backups complete, 2 unchecked", right],
    );
    expect(node, "leeward check", EXTERNAL, &["Cannot tell", right]);
    expect(
        node,
        "leeward key --storage minio --credentials ../new-minio.env",
        EXTERNAL,
        &[right],
    );
    expect(node, "sh ../copy.sh", 1, &["pods/portforward"]);

    node.run("cp admin.kubeconfig .kube/config");
}

fn stop_storage(node: &Node) {
    node.run("kubectl scale deployment/minio -n storage --replicas 0");
    node.run("kubectl wait pods -n storage --selector app=minio --for delete --timeout 120s");

    expect(
        node,
        "leeward check",
        FOUND,
        &["EndpointUnreachable: `minio`"],
    );
    expect(
        node,
        VERIFY,
        EXTERNAL,
        &["1 of 2 backups complete", "has no ready pod"],
    );
}
