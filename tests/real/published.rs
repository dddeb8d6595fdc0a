//! `leeward key` says how a new key gets into each Secret, the way the team keeps it. Its commands are typed here with the real
//! `sops`, `kubeseal` and `kubectl`; Flux and the controller of Sealed Secrets bring the key into the cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::bed::Bed;
use crate::gitea::Tree;
use crate::http::request;
use crate::kubernetes::Kubernetes;
use crate::minio::{ROOT, ROOT_SECRET, Setup};
use crate::process::{Process, search_path};
use crate::room::{free_port, until};
use crate::{operator, program};

/// The namespaces: each is a folder too, and says who keeps its Secret.
const SOPS: &str = "kept-by-sops";
const SEALED: &str = "kept-by-sealed-secrets";
const HERE: &str = "kept-by-cluster";
/// All of them.
const ALL: [&str; 3] = [SOPS, SEALED, HERE];
/// The namespace of the controller of Sealed Secrets.
const HOME: &str = "sealed-secrets";
/// Gives a program the files of a pod's service account where it looks for them.
const AS_A_POD: &str = r#"mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io/serviceaccount &&
    cp "$ACCOUNT"/* /run/secrets/kubernetes.io/serviceaccount && exec "$@""#;

/// Starts the controller of Sealed Secrets, and returns it with its certificate.
fn sealed_secrets(bed: &Bed, cluster: &Kubernetes) -> Result<(Process, String), String> {
    cluster.define(&[&program::beside("sealed-secrets").ok_or("no definitions")?.join("helm/sealed-secrets/crds")])?;
    cluster.namespace(HOME)?;
    let account = json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": HOME, "namespace": HOME}});
    let role = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": HOME},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"kind": "ServiceAccount", "name": HOME, "namespace": HOME}],
    });
    cluster.apply(&format!("{account}\n---\n{role}"))?;
    let files = bed.folder("account");
    std::fs::write(files.join("token"), cluster.kubectl(&["create", "token", HOME, "-n", HOME])?).unwrap();
    std::fs::copy(cluster.authority(), files.join("ca.crt")).unwrap();
    let port = free_port();
    let mut pod = bed.tool("unshare");
    pod.args(["-m", "sh", "-c", AS_A_POD, "sh"]).arg(program::path("sealed-secrets").ok_or("no program")?);
    pod.args([format!("--listen-addr=127.0.0.1:{port}"), format!("--listen-metrics-addr=127.0.0.1:{}", free_port())]);
    pod.env("ACCOUNT", &files).env("POD_NAMESPACE", HOME);
    pod.env("KUBERNETES_SERVICE_HOST", "127.0.0.1").env("KUBERNETES_SERVICE_PORT", cluster.api_port().to_string());
    let mut controller = bed.process("sealed-secrets", pod)?;
    let mut certificate = String::new();
    controller.ready(Duration::from_secs(90), || {
        certificate = request(port, "GET", "/v1/cert.pem", None, None)?.body;
        if certificate.contains("BEGIN CERTIFICATE") { Ok(()) } else { Err(certificate.clone()) }
    })?;
    Ok((controller, certificate))
}

/// Types a line in a folder and returns what is said; the `PATH` has the programs of the testbed.
fn typed(bed: &Bed, folder: &Path, line: &str) -> String {
    let programs = ["kubectl", "sops", "age-keygen", "kubeseal"].map(program::path);
    let folders = programs.iter().flatten().filter_map(|program| program.parent()).map(Path::to_owned);
    let path: Vec<PathBuf> = folders.chain(std::env::split_paths(&search_path())).collect();
    let mut shell = bed.tool("sh");
    shell.args(["-c", line]).current_dir(folder).env("KUBECONFIG", bed.kubernetes().kubeconfig());
    let output = shell.env("PATH", std::env::join_paths(path).unwrap()).output().unwrap();
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{line}: {said}");
    said
}

/// Returns the repository: a cluster in each folder, and what encrypts.
fn files(bed: &Bed, endpoint: &str, recipient: &str, certificate: String) -> Tree {
    let rule = json!({"path_regex": format!("{SOPS}/"), "encrypted_regex": "^(data|stringData)$", "age": recipient});
    let mut files = Tree::from([
        (".sops.yaml".to_owned(), json!({"creation_rules": [rule]}).to_string()),
        (format!("{SEALED}/sealed-secrets.pem"), certificate),
    ]);
    for namespace in ALL {
        bed.kubernetes().namespace(namespace).unwrap();
        let mut object = operator::sample(namespace);
        let storage = &mut object["spec"]["backup"]["storages"]["minio"];
        *storage = operator::storage(endpoint);
        storage["s3"]["bucket"] = json!(format!("backups/{namespace}"));
        let resources: &[&str] = if namespace == HERE { &["cluster.yaml"] } else { &["cluster.yaml", "keys.yaml"] };
        files.insert(format!("{namespace}/cluster.yaml"), object.to_string());
        files.insert(format!("{namespace}/kustomization.yaml"), json!({"resources": resources}).to_string());
    }
    files
}

/// Waits until the Secret of every cluster has an access key.
fn all_have(cluster: &Kubernetes, wanted: &str) {
    for namespace in ALL {
        let is_there = until(Duration::from_mins(1), || {
            let secret = cluster.get(&["secret", "keys", "-n", namespace])?;
            let is_it = secret["data"]["AWS_ACCESS_KEY_ID"] == STANDARD.encode(wanted);
            if is_it { Ok(()) } else { Err("another key".to_owned()) }
        });
        assert_eq!(is_there, Ok(()), "{namespace}");
    }
}

pub(crate) fn a_new_key_gets_into_each_secret_the_way_the_team_keeps_it(bed: &Bed) {
    let cluster = bed.kubernetes();
    let flux = bed.flux();
    if !operator::defined(cluster, "a_new_key_gets_into_each_secret_the_way_the_team_keeps_it") {
        return;
    }
    let minio = bed.minio("published", Setup::default());
    minio.bucket("backups").unwrap();
    let (_controller, certificate) = sealed_secrets(bed, cluster).unwrap();
    let folder = bed.folder("published-keys");
    let said = typed(bed, &folder, "age-keygen -o age.agekey");
    let recipient = said.split_whitespace().last().unwrap();
    typed(bed, &folder, "kubectl create secret generic sops-age -n flux-system --from-file=age.agekey");

    let repository = bed.gitea().repository("published").unwrap();
    let top = repository.folder();
    repository.push(&files(bed, &minio.endpoint(), recipient, certificate), "three clusters").unwrap();
    for (namespace, into) in [
        (SOPS, format!("sops encrypt --filename-override {SOPS}/keys.yaml --output {SOPS}/keys.yaml")),
        (SEALED, format!("kubeseal --format yaml --cert {SEALED}/sealed-secrets.pem > {SEALED}/keys.yaml")),
        (HERE, "kubectl apply -f -".to_owned()),
    ] {
        let keys = "--from-literal=AWS_ACCESS_KEY_ID=old --from-literal=AWS_SECRET_ACCESS_KEY=old-secret";
        let make = format!("kubectl create secret generic keys {keys} -n {namespace} --dry-run=client -o yaml");
        typed(bed, top, &format!("{make} | {into}"));
    }
    let settled = |message: &str| {
        let commit = repository.push(&Tree::new(), message).unwrap();
        let applied = flux.settle(&repository, &commit).unwrap();
        assert!(applied.values().all(Result::is_ok), "{applied:?}");
    };
    let decryption = json!({"decryption": {"provider": "sops", "secretRef": {"name": "sops-age"}}});
    flux.follow(&repository, &ALL, &decryption).unwrap();
    settled("the old keys");
    all_have(cluster, "old");

    let new = folder.join("new.env");
    let mut leeward = bed.leeward(top);
    leeward.args(["key", "--storage", "minio", "--format", "json", "--credentials"]).arg(&new);
    let output = leeward.env("MINIO_ROOT_USER", ROOT).env("MINIO_ROOT_PASSWORD", ROOT_SECRET).output().unwrap();
    let mut shown = String::from_utf8_lossy(&[output.stdout.clone(), output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{shown}");
    let answer: Value = serde_json::from_slice(&output.stdout).unwrap();
    let deliveries = answer["deliveries"].as_array().unwrap();
    let kept_by: Vec<_> = deliveries.iter().map(|one| (&one["namespace"], &one["kept_by"])).collect();
    let want = [(HERE, "cluster"), (SEALED, "sealed-secrets"), (SOPS, "sops")].map(|(a, b)| (json!(a), json!(b)));
    assert_eq!(kept_by, want.each_ref().map(|(a, b)| (a, b)));
    for command in deliveries.iter().flat_map(|delivery| delivery["commands"].as_array().unwrap()) {
        shown += &typed(bed, top, command.as_str().unwrap());
    }
    settled("the new keys");

    let text = std::fs::read_to_string(&new).unwrap();
    let value = |name: &str| text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).unwrap();
    all_have(cluster, value("AWS_ACCESS_KEY_ID"));
    shown += &repository.git(&["log", "-p", "--all"]).unwrap();
    let secret = value("AWS_SECRET_ACCESS_KEY");
    assert!(!shown.contains(secret) && !shown.contains(&STANDARD.encode(secret)), "a secret is shown");
}

/// A site whose Secret is encrypted in its own way, for its own recipient.
struct SopsSite {
    name: &'static str,
    file: &'static str,
    /// The decrypted file, as `sops` prints it in JSON.
    content: Value,
    encrypted_regex: &'static str,
}

fn list_sops_sites(access_key: &str, secret_key: &str) -> Vec<SopsSite> {
    let plain = json!({"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key});
    let encoded =
        json!({"AWS_ACCESS_KEY_ID": STANDARD.encode(access_key), "AWS_SECRET_ACCESS_KEY": STANDARD.encode(secret_key)});
    let secret = |section: &str, values: &Value| json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, section: values});

    let mut labelled = secret("data", &encoded);
    labelled["metadata"]["labels"] = json!({"team": "shop"});
    labelled["data"]["other"] = "eA==".into();

    vec![
        SopsSite {
            name: "bare",
            file: "keys.yaml",
            content: secret("data", &encoded),
            encrypted_regex: "^(data|stringData)$",
        },
        SopsSite { name: "labelled", file: "keys.json", content: labelled, encrypted_regex: "^data$" },
        SopsSite {
            name: "strings",
            file: "keys.yaml",
            content: secret("stringData", &plain),
            encrypted_regex: "^stringData$",
        },
        SopsSite { name: "generated", file: "keys.env", content: plain, encrypted_regex: "^AWS_" },
    ]
}

pub(crate) fn sops_commands_change_only_the_key_in_the_file_of_each_site(bed: &Bed) {
    let access_key = "0123456789";
    let secret_key = "only/on+loopback=";
    let minio = bed.minio("sops", Setup::default());
    minio.bucket("backups").unwrap();
    minio.user(access_key, secret_key, "readwrite").unwrap();

    let top = bed.folder("sops-sites/repo");
    let write = |path: &str, text: &str| std::fs::write(top.join(path), text).unwrap();
    write("../new.env", &format!("AWS_ACCESS_KEY_ID={access_key}\nAWS_SECRET_ACCESS_KEY={secret_key}\n"));

    for SopsSite { name, file, content, encrypted_regex } in list_sops_sites("old", "old-secret") {
        let mut cluster = operator::sample("shop");
        cluster["spec"]["backup"]["storages"] = json!({"minio": operator::storage(&minio.endpoint())});
        cluster["spec"]["backup"]["storages"]["minio"]["s3"]["bucket"] = format!("backups/{name}").into();
        let sources = match file {
            "keys.env" => {
                "secretGenerator: [{name: keys, envs: [keys.env], options: {disableNameSuffixHash: true}}]".to_owned()
            }
            _ => format!("- {file}"),
        };

        typed(bed, &top, &format!("mkdir {name} && age-keygen -o ../{name}.age"));
        write(&format!("{name}/cluster.yaml"), &cluster.to_string());
        write(
            &format!("{name}/kustomization.yaml"),
            &format!("namespace: shop\nresources:\n- cluster.yaml\n{sources}\n"),
        );
        write(&format!("{name}/{file}"), &content.to_string());
        let rules = format!("--age $(age-keygen -y ../{name}.age) --encrypted-regex '{encrypted_regex}'");
        typed(bed, &top, &format!("sops encrypt {rules} --input-type json --in-place {name}/{file}"));
    }

    // This rule would encrypt `kind` and `metadata`, and for one site only.
    typed(bed, &top, r#"echo "creation_rules: [{age: $(age-keygen -y ../strings.age)}]" > .sops.yaml"#);
    typed(
        bed,
        &top,
        "git init -qb main && git add -A && git -c user.name=bot -c user.email=bot@example.test commit -qm first",
    );

    let command = ["key", "--storage", "minio", "--credentials", "../new.env", "--format", "json"];
    let output = bed.leeward(&top).args(command).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();

    for SopsSite { name, file, content, .. } in list_sops_sites(access_key, secret_key) {
        let delivery = report["deliveries"].as_array().unwrap().iter().find(|one| one["root"] == name).unwrap();
        let private_key = format!("export SOPS_AGE_KEY_FILE=../{name}.age;");
        for command in delivery["commands"].as_array().unwrap() {
            let setup = if name == "bare" { "" } else { &private_key };
            typed(bed, &top, &format!("{setup} {}", command.as_str().unwrap()));
        }

        let decrypted = typed(bed, &top, &format!("{private_key} sops decrypt --output-type json {name}/{file}"));
        assert_eq!(serde_json::from_str::<Value>(&decrypted).unwrap(), content, "{delivery}");

        let stored = typed(bed, &top, &format!("cat {name}/{file} && kubectl kustomize {name}"));
        assert!(stored.contains("\nkind: Secret\n"), "{stored}");
        assert!(!stored.contains(secret_key) && !stored.contains(&STANDARD.encode(secret_key)), "{name}");
    }
}
