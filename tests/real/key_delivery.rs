//! Runs the commands that `leeward key` prints for putting a new key into a Secret, with the real
//! `sops`, `kubeseal` and `kubectl`. Flux and the Sealed Secrets controller then deliver the key to
//! the cluster.
//!
//! "Key" means the S3 credentials. The keys that SOPS encrypts with are "age keys".

use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::http_client::request;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::{ServerProcess, search_path};
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options};
use crate::testbed::sandbox::free_port;
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program, pxc_objects};

// One namespace, and a folder of the same name, for each way to manage a Secret.
const SOPS: &str = "kept-by-sops";
const SEALED: &str = "kept-by-sealed-secrets";
const UNMANAGED: &str = "kept-by-cluster";
const NAMESPACES: [&str; 3] = [SOPS, SEALED, UNMANAGED];
const CONTROLLER_NAMESPACE: &str = "sealed-secrets";
/// Runs a program with the service account files in `$ACCOUNT` at the path that they have in a pod.
const POD_WRAPPER: &str = r#"mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io/serviceaccount &&
    cp "$ACCOUNT"/* /run/secrets/kubernetes.io/serviceaccount && exec "$@""#;

/// Starts the Sealed Secrets controller and returns it with its certificate.
fn start_sealed_secrets(
    testbed: &Testbed,
    kubernetes: &ControlPlane,
) -> Result<(ServerProcess, String), String> {
    kubernetes.install_crds(&[&program::assets("sealed-secrets")
        .ok_or("no definitions")?
        .join("helm/sealed-secrets/crds")])?;
    kubernetes.create_namespace(CONTROLLER_NAMESPACE)?;
    let account = json!({
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": {"name": CONTROLLER_NAMESPACE, "namespace": CONTROLLER_NAMESPACE},
    });
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": CONTROLLER_NAMESPACE},
        "roleRef": {
            "apiGroup": "rbac.authorization.k8s.io",
            "kind": "ClusterRole",
            "name": "cluster-admin",
        },
        "subjects": [
            {
                "kind": "ServiceAccount",
                "name": CONTROLLER_NAMESPACE,
                "namespace": CONTROLLER_NAMESPACE,
            },
        ],
    });
    kubernetes.apply(&format!("{account}\n---\n{binding}"))?;

    let account_files = testbed.folder("account");
    std::fs::write(
        account_files.join("token"),
        kubernetes.kubectl(&[
            "create",
            "token",
            CONTROLLER_NAMESPACE,
            "-n",
            CONTROLLER_NAMESPACE,
        ])?,
    )
    .unwrap();

    std::fs::copy(kubernetes.ca_file(), account_files.join("ca.crt")).unwrap();

    let port = free_port();
    let mut pod = testbed.command("unshare");
    pod.args(["-m", "sh", "-c", POD_WRAPPER, "sh"])
        .arg(program::path("sealed-secrets").ok_or("no program")?);
    pod.args([
        format!("--listen-addr=127.0.0.1:{port}"),
        format!("--listen-metrics-addr=127.0.0.1:{}", free_port()),
    ]);
    pod.env("ACCOUNT", &account_files)
        .env("POD_NAMESPACE", CONTROLLER_NAMESPACE);
    pod.env("KUBERNETES_SERVICE_HOST", "127.0.0.1")
        .env("KUBERNETES_SERVICE_PORT", kubernetes.api_port().to_string());

    let mut controller = testbed.start_process("sealed-secrets", pod)?;
    let mut certificate = String::new();
    controller.wait_until_ready(Duration::from_secs(90), || {
        certificate = request(port, "GET", "/v1/cert.pem", None, None)?.body;
        if certificate.contains("BEGIN CERTIFICATE") {
            Ok(())
        } else {
            Err(certificate.clone())
        }
    })?;

    Ok((controller, certificate))
}

/// Runs a shell command with the testbed's programs in `PATH`, asserts success, and returns stdout
/// and stderr.
fn run_shell(testbed: &Testbed, folder: &Path, line: &str) -> String {
    let programs = ["kubectl", "sops", "age-keygen", "kubeseal"].map(program::path);
    let folders = programs
        .iter()
        .flatten()
        .filter_map(|program| program.parent())
        .map(Path::to_owned);
    let path: Vec<PathBuf> = folders
        .chain(std::env::split_paths(&search_path()))
        .collect();
    let mut shell = testbed.command("sh");
    shell
        .args(["-c", line])
        .current_dir(folder)
        .env("KUBECONFIG", testbed.kubernetes().kubeconfig());
    let output = shell
        .env("PATH", std::env::join_paths(path).unwrap())
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    assert!(output.status.success(), "{line}: {printed}");
    printed
}

/// Creates the namespaces. Returns a folder with a cluster for each, the SOPS rules and the sealing
/// certificate.
fn prepare_repository(
    testbed: &Testbed,
    endpoint: &str,
    recipient: &str,
    certificate: String,
) -> FileTree {
    let rule = json!({
        "path_regex": format!("{SOPS}/"),
        "encrypted_regex": "^(data|stringData)$",
        "age": recipient,
    });
    let mut files = FileTree::from([
        (
            ".sops.yaml".to_owned(),
            json!({"creation_rules": [rule]}).to_string(),
        ),
        (format!("{SEALED}/sealed-secrets.pem"), certificate),
    ]);

    for namespace in NAMESPACES {
        testbed.kubernetes().create_namespace(namespace).unwrap();
        let mut cluster = pxc_objects::sample_cluster(namespace);
        let storage = &mut cluster["spec"]["backup"]["storages"]["minio"];
        *storage = pxc_objects::storage(endpoint);
        storage["s3"]["bucket"] = json!(format!("backups/{namespace}"));
        cluster["spec"]["backup"]["schedule"] =
            json!([{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio"}]);
        let resources: &[&str] = if namespace == UNMANAGED {
            &["cluster.yaml"]
        } else {
            &["cluster.yaml", "keys.yaml"]
        };
        files.insert(format!("{namespace}/cluster.yaml"), cluster.to_string());

        files.insert(
            format!("{namespace}/kustomization.yaml"),
            serde_yaml::to_string(&json!({"resources": resources})).unwrap(),
        );
    }

    files
}

/// Waits until the Secret of every cluster holds `access_key`.
fn wait_for_key(kubernetes: &ControlPlane, access_key: &str) {
    for namespace in NAMESPACES {
        let result = wait_until(Duration::from_mins(1), || {
            let secret = kubernetes.get(&["secret", "keys", "-n", namespace])?;
            let has_key = secret["data"]["AWS_ACCESS_KEY_ID"] == STANDARD.encode(access_key);
            if has_key {
                Ok(())
            } else {
                Err("another key".to_owned())
            }
        });
        assert_eq!(result, Ok(()), "{namespace}");
    }
}

/// Stores the Secret with the old key in each of the three ways.
fn store_old_keys(testbed: &Testbed, work_tree: &Path) {
    let encrypt =
        format!("sops encrypt --filename-override {SOPS}/keys.yaml --output {SOPS}/keys.yaml");
    let seal =
        format!("kubeseal --format yaml --cert {SEALED}/sealed-secrets.pem > {SEALED}/keys.yaml");
    let apply = "kubectl apply -f -".to_owned();
    let literals =
        "--from-literal=AWS_ACCESS_KEY_ID=old --from-literal=AWS_SECRET_ACCESS_KEY=old-secret";

    for (namespace, store) in [(SOPS, encrypt), (SEALED, seal), (UNMANAGED, apply)] {
        let create = format!(
            "kubectl create secret generic keys {literals} -n {namespace} --dry-run=client -o yaml"
        );
        run_shell(testbed, work_tree, &format!("{create} | {store}"));
    }
}

/// Creates an age key, gives Flux its private half, and returns its public half.
fn create_age_key_for_flux(testbed: &Testbed, folder: &Path) -> String {
    let printed = run_shell(testbed, folder, "age-keygen -o age.agekey");
    run_shell(
        testbed,
        folder,
        "kubectl create secret generic sops-age -n flux-system --from-file=age.agekey",
    );
    printed.split_whitespace().last().unwrap().to_owned()
}

pub(crate) fn delivers_a_key_with_sops_sealed_secrets_and_kubectl(testbed: &Testbed) {
    let kubernetes = testbed.kubernetes();
    let flux = testbed.flux();
    pxc_objects::install_crds(kubernetes);

    let minio = testbed.start_s3("published", S3Options::default());
    minio.create_bucket("backups").unwrap();
    let (_controller, certificate) = start_sealed_secrets(testbed, kubernetes).unwrap();

    let folder = testbed.folder("published-keys");
    let recipient = create_age_key_for_flux(testbed, &folder);

    let repository = testbed.gitea().create_repository("published").unwrap();
    let work_tree = repository.folder();
    repository
        .push(
            &prepare_repository(testbed, &minio.endpoint(), &recipient, certificate),
            "three clusters",
        )
        .unwrap();
    store_old_keys(testbed, work_tree);

    let push_and_reconcile = |message: &str| {
        // `push` also commits the files that the commands wrote.
        let commit = repository.push(&FileTree::new(), message).unwrap();
        let applied = flux.reconcile(&repository, &commit).unwrap();
        assert!(applied.values().all(Result::is_ok), "{applied:?}");
    };
    let decryption = json!({"decryption": {"provider": "sops", "secretRef": {"name": "sops-age"}}});
    flux.deploy_folders(&repository, &NAMESPACES, &decryption)
        .unwrap();
    push_and_reconcile("the old keys");
    wait_for_key(kubernetes, "old");

    let new_key_file = folder.join("new.env");
    let mut leeward = testbed.leeward(work_tree);
    leeward
        .args([
            "key",
            "--storage",
            "minio",
            "--format",
            "json",
            "--credentials",
        ])
        .arg(&new_key_file);

    let output = leeward
        .env("MINIO_ROOT_USER", ROOT_USER)
        .env("MINIO_ROOT_PASSWORD", ROOT_SECRET)
        .output()
        .unwrap();
    let mut all_output =
        String::from_utf8_lossy(&[output.stdout.clone(), output.stderr].concat()).into_owned();

    assert!(output.status.success(), "{all_output}");

    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    let deliveries = report["deliveries"].as_array().unwrap();
    let managers: Vec<_> = deliveries
        .iter()
        .map(|delivery| [&delivery["namespace"], &delivery["kept_by"]])
        .collect();

    assert_eq!(
        managers,
        [
            [UNMANAGED, "cluster"],
            [SEALED, "sealed-secrets"],
            [SOPS, "sops"]
        ]
    );

    for command in deliveries
        .iter()
        .flat_map(|delivery| delivery["commands"].as_array().unwrap())
    {
        all_output += &run_shell(testbed, work_tree, command.as_str().unwrap());
    }

    push_and_reconcile("the new keys");

    let new_key_text = std::fs::read_to_string(&new_key_file).unwrap();
    let value = |name: &str| {
        new_key_text
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
            .unwrap()
    };
    wait_for_key(kubernetes, value("AWS_ACCESS_KEY_ID"));
    all_output += &repository.git(&["log", "-p", "--all"]).unwrap();
    let secret_key = value("AWS_SECRET_ACCESS_KEY");

    assert!(
        !all_output.contains(secret_key) && !all_output.contains(&STANDARD.encode(secret_key)),
        "a secret is shown"
    );

    deliver_through_pull_request(testbed, &repository, &folder.join("next.env"));
}

/// Replaces the key with `leeward key --pr`, a merge, and the command for the Secret outside Git.
fn deliver_through_pull_request(testbed: &Testbed, repository: &GiteaRepo<'_>, key_file: &Path) {
    let shell = |line: &str| run_shell(testbed, repository.folder(), line);
    shell("git config user.name bot && git config user.email bot@example.test");
    let output = shell(&format!(
        "GITEA_TOKEN={} MINIO_ROOT_USER={ROOT_USER} MINIO_ROOT_PASSWORD={ROOT_SECRET} \
         {} key --storage minio --pr --forge gitea --format json --credentials {}",
        testbed.gitea().token(),
        env!("CARGO_BIN_EXE_leeward"),
        key_file.display()
    ));
    let report: Value = serde_json::from_str(&output).expect(&output);
    assert_eq!(
        report["proposal"]["pull_request"]["operation"], "created",
        "{output}"
    );
    assert_eq!(
        report["deliveries"].as_array().unwrap().len(),
        1,
        "{output}"
    );
    shell(report["deliveries"][0]["commands"][0].as_str().unwrap());

    let commit = report["proposal"]["commit"].as_str().unwrap();
    repository
        .git(&["push", "-q", "origin", &format!("{commit}:main")])
        .unwrap();
    let applied = testbed.flux().reconcile(repository, commit).unwrap();
    assert!(applied.values().all(Result::is_ok), "{applied:?}");

    let visible = output + &repository.git(&["log", "-p", "--all"]).unwrap();
    let text = std::fs::read_to_string(key_file).unwrap();
    let entries: Vec<_> = text
        .lines()
        .filter(|line| line.starts_with("AWS_"))
        .filter_map(|line| line.split_once('='))
        .collect();
    wait_for_key(testbed.kubernetes(), entries[0].1);
    for (field, value) in entries {
        assert!(!visible.contains(value) && !visible.contains(&STANDARD.encode(value)));
        for namespace in NAMESPACES {
            let secret = testbed
                .kubernetes()
                .get(&["secret", "keys", "-n", namespace])
                .unwrap();
            assert_eq!(secret["data"][field], STANDARD.encode(value), "{namespace}");
        }
    }
}

/// A folder that deploys one cluster. Its Secret is encrypted in its own way, with its own age key.
struct SopsSite {
    name: &'static str,
    file: &'static str,
    /// The decrypted file, as `sops` prints it in JSON.
    content: Value,
    encrypted_regex: &'static str,
}

/// Returns one site for each form in which SOPS can hold the key.
fn list_sops_sites(access_key: &str, secret_key: &str) -> Vec<SopsSite> {
    let plain = json!({"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key});
    let encoded = json!({
        "AWS_ACCESS_KEY_ID": STANDARD.encode(access_key),
        "AWS_SECRET_ACCESS_KEY": STANDARD.encode(secret_key),
    });
    let secret = |section: &str, values: &Value| {
        json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "keys"},
            section: values,
        })
    };

    // This Secret has more than the key, and the rest must survive.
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
        SopsSite {
            name: "labelled",
            file: "keys.json",
            content: labelled,
            encrypted_regex: "^data$",
        },
        SopsSite {
            name: "strings",
            file: "keys.yaml",
            content: secret("stringData", &plain),
            encrypted_regex: "^stringData$",
        },
        SopsSite {
            name: "generated",
            file: "keys.env",
            content: plain,
            encrypted_regex: "^AWS_",
        },
    ]
}

/// Writes the folder of each site with the old key, and the site's age key next to the work tree.
fn write_encrypted_sites(testbed: &Testbed, work_tree: &Path, endpoint: &str) {
    let write = |path: &str, text: &str| std::fs::write(work_tree.join(path), text).unwrap();

    for SopsSite {
        name,
        file,
        content,
        encrypted_regex,
    } in list_sops_sites("old", "old-secret")
    {
        let mut cluster = pxc_objects::sample_cluster("shop");
        cluster["spec"]["backup"]["storages"] = json!({"minio": pxc_objects::storage(endpoint)});
        cluster["spec"]["backup"]["storages"]["minio"]["s3"]["bucket"] =
            format!("backups/{name}").into();
        // The last lines of the kustomization, which bring in the Secret.
        let secret_source = match file {
            "keys.env" => {
                "secretGenerator: [{name: keys, envs: [keys.env], options: {disableNameSuffixHash: true}}]".to_owned()
            }
            _ => format!("- {file}"),
        };

        run_shell(
            testbed,
            work_tree,
            &format!("mkdir {name} && age-keygen -o ../{name}.age"),
        );
        write(&format!("{name}/cluster.yaml"), &cluster.to_string());
        write(
            &format!("{name}/kustomization.yaml"),
            &format!("namespace: shop\nresources:\n- cluster.yaml\n{secret_source}\n"),
        );
        write(&format!("{name}/{file}"), &content.to_string());
        let sops_flags =
            format!("--age $(age-keygen -y ../{name}.age) --encrypted-regex '{encrypted_regex}'");

        run_shell(
            testbed,
            work_tree,
            &format!("sops encrypt {sops_flags} --input-type json --in-place {name}/{file}"),
        );
    }
}

pub(crate) fn sops_commands_change_only_the_key_in_the_file_of_each_site(testbed: &Testbed) {
    let access_key = "0123456789";
    let secret_key = "only/on+loopback=";
    let minio = testbed.start_s3("sops", S3Options::default());
    minio.create_bucket("backups").unwrap();
    minio
        .create_user(access_key, secret_key, "readwrite")
        .unwrap();

    let work_tree = testbed.folder("sops-sites/repo");
    let new_key = format!("AWS_ACCESS_KEY_ID={access_key}\nAWS_SECRET_ACCESS_KEY={secret_key}\n");
    std::fs::write(work_tree.join("../new.env"), new_key).unwrap();
    write_encrypted_sites(testbed, &work_tree, &minio.endpoint());

    // The printed commands must ignore this rule. It would encrypt `kind` and `metadata` too, and
    // only the site `strings` could decrypt the result.
    run_shell(
        testbed,
        &work_tree,
        r#"echo "creation_rules: [{age: $(age-keygen -y ../strings.age)}]" > .sops.yaml"#,
    );
    run_shell(
        testbed,
        &work_tree,
        "git init -qb main && git add -A && git -c user.name=bot -c user.email=bot@example.test commit -qm first",
    );

    let command = [
        "key",
        "--storage",
        "minio",
        "--credentials",
        "../new.env",
        "--format",
        "json",
    ];

    let output = testbed.leeward(&work_tree).args(command).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();

    for SopsSite {
        name,
        file,
        content,
        ..
    } in list_sops_sites(access_key, secret_key)
    {
        let delivery = report["deliveries"]
            .as_array()
            .unwrap()
            .iter()
            .find(|delivery| delivery["root"] == name)
            .unwrap();
        let export_age_key = format!("export SOPS_AGE_KEY_FILE=../{name}.age;");

        for command in delivery["commands"].as_array().unwrap() {
            // The Secret of `bare` holds nothing but the key, so replacing it needs no decryption.
            let setup = if name == "bare" { "" } else { &export_age_key };
            run_shell(
                testbed,
                &work_tree,
                &format!("{setup} {}", command.as_str().unwrap()),
            );
        }

        let decrypted = run_shell(
            testbed,
            &work_tree,
            &format!("{export_age_key} sops decrypt --output-type json {name}/{file}"),
        );
        assert_eq!(
            serde_json::from_str::<Value>(&decrypted).unwrap(),
            content,
            "{delivery}"
        );

        let file_and_build = run_shell(
            testbed,
            &work_tree,
            &format!("cat {name}/{file} && kubectl kustomize {name}"),
        );
        assert!(
            file_and_build.contains("\nkind: Secret\n"),
            "{file_and_build}"
        );
        assert!(
            !file_and_build.contains(secret_key)
                && !file_and_build.contains(&STANDARD.encode(secret_key)),
            "{name}"
        );
    }
}
