//! Replaces a key that is disabled on MinIO, with nothing but `leeward advance`, merges and the printed
//! revocation. Flux decrypts the Secrets, and the job's MinIO user has the policy from
//! docs/reference/keys.md.
//!
//! The pods are simulated, so `mc` tries the key of each live Secret before they may upload.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::MAX_ROUNDS;
use super::environment::TwoSiteEnv;
use super::sites::{BUCKET, fail_backup_with_log};
use crate::support::two_sites::SITES;
use crate::testbed::gitea::FileTree;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::testbed::{Testbed, program};
use crate::verify_failures::recovery::GitOpsController;

const OLD_KEY: [&str; 2] = ["old-backup-user", "old-backup-password"];
const KEY_MAKER: [&str; 2] = ["key-maker", "key-maker-password"];
const REFUSAL: &str = "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: \
    The Access Key Id you provided does not exist in our records.";
/// Defines `advance`, which runs in a fresh clone with the rights of `leeward rbac`.
const JOB: &str = r#"advance() (
    clone=$(mktemp -d "$WORK/job.XXXXXX") && git clone -q "$(git remote get-url origin)" "$clone" && cd "$clone" &&
    KUBECONFIG="$WORK/account-kubeconfig" leeward advance --format json 2>&1
    true
)"#;
/// Runs `advance` with a `git` that kills it in place of pushing.
const KILLED_JOB: &str = r#"mkdir "$WORK/bin"
printf '#!/bin/sh\ncase " $* " in *" push "*) kill -9 $PPID; exit 1;; esac\nexec %s "$@"\n' "$(command -v git)" >"$WORK/bin/git"
chmod +x "$WORK/bin/git"
PATH="$WORK/bin:$PATH"
advance"#;
/// Runs `advance` twice, with a `git` that pushes only when both runs have created their keys.
const RACING_JOBS: &str = r#"mkdir "$WORK/race" "$WORK/ready"
cat >"$WORK/race/git" <<END
#!/bin/sh
case " \$* " in *" push "*)
    touch "$WORK/ready/\$PPID"
    for _ in \$(seq 200); do [ "\$(ls "$WORK/ready" | wc -l)" = 2 ] && break; sleep 0.1; done;;
esac
exec $(command -v git) "\$@"
END
chmod +x "$WORK/race/git"
PATH="$WORK/race:$PATH"
advance >"$WORK/first" & advance >"$WORK/second"; wait
cat "$WORK/first" "$WORK/second"
[ "$(ls "$WORK/ready" | wc -l)" = 2 ]"#;
/// Runs `advance` with the right to read the Secrets of the clusters of other tests, which share the
/// API servers. Without it, leeward cannot show that a key is unused.
const JOB_THAT_READS_ALL_SECRETS: &str = r"role=refused-secret-reader
for site in eu us; do
    kubectl --context $site create clusterrole $role --verb get --resource secrets
    kubectl --context $site create clusterrolebinding $role --clusterrole $role --serviceaccount leeward-bot-refused-a:leeward-advance
done
advance
for site in eu us; do
    kubectl --context $site delete clusterrolebinding,clusterrole $role
done";

pub(crate) fn replaces_a_disabled_key_through_sops_and_flux(testbed: &Testbed) {
    let env = TwoSiteEnv::start(testbed, GitOpsController::Flux, ["refused-a", "refused-b"]);
    let minio = &env.storage_a;
    minio
        .create_user(OLD_KEY[0], OLD_KEY[1], "readwrite")
        .unwrap();
    let read_only =
        json!([{"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::*"]}]);
    minio.set_policy("key-maker", &read_only).unwrap();
    minio
        .create_user(KEY_MAKER[0], KEY_MAKER[1], "key-maker")
        .unwrap();
    deploy_encrypted_secrets(&env);
    env.grant_rights();
    env.run_schedules("before");

    // Only `eu` tries a backup with the disabled key.
    minio
        .mc(&["admin", "user", "disable", "it", OLD_KEY[0]])
        .unwrap();
    fail_backup_with_log(&env.eu.pxc, "during", REFUSAL);

    let mut output = run(&env, "advance");
    assert!(output.contains("deleted the key again"), "{output}");
    assert!(list_created_keys(&env).is_empty());

    minio
        .set_policy("key-maker", &documented_policy(BUCKET))
        .unwrap();
    output += &run(&env, KILLED_JOB);
    assert_eq!(list_created_keys(&env).len(), 1, "{output}");
    assert_eq!(run(&env, "git ls-remote origin 'refs/heads/leeward/*'"), "");
    let killed_key = list_created_keys(&env).remove(0);
    let race = run(&env, RACING_JOBS);
    assert_eq!(race.matches(r#""reason": "approval""#).count(), 4, "{race}");
    output += &race;
    assert_eq!(list_pulls(&env).as_array().unwrap().len(), 1, "{output}");
    assert_eq!(list_created_keys(&env).len(), 2, "{output}");

    // Only the key of the killed run is unused.
    age_keys(&env);
    output += &run(&env, JOB_THAT_READS_ALL_SECRETS);
    let proposed = list_created_keys(&env);
    assert!(proposed.len() == 1 && proposed[0] != killed_key, "{output}");

    replace_deleted_key(&env, &proposed[0], &mut output);
    age_keys(&env);
    let revocation = finish_incident(&env, &mut output);
    assert_eq!(list_created_keys(&env).len(), 1);
    let key = live_key(&env, "eu");
    assert_eq!(key, live_key(&env, "us"));
    assert_eq!(
        env.eu.pxc.wait_until_reconciled()["spec"]["backup"]["pitr"]["enabled"],
        true
    );

    // Otherwise the revocation would have nothing to do.
    minio
        .mc(&["admin", "user", "enable", "it", OLD_KEY[0]])
        .unwrap();
    assert!(can_write(&env, &OLD_KEY.map(str::to_owned), "eu/full"));
    let admin = format!("MINIO_ROOT_USER={ROOT_USER}\nMINIO_ROOT_PASSWORD={ROOT_SECRET}\n");
    let admin_file = testbed.folder("refused-admin").join("admin.env");
    std::fs::write(&admin_file, admin).unwrap();
    output += &run(
        &env,
        &revocation.replacen("FILE", admin_file.to_str().unwrap(), 1),
    );
    assert!(!can_write(&env, &OLD_KEY.map(str::to_owned), "eu/full"));
    assert!(can_write(&env, &key, "eu/full") && !can_write(&env, &key, "elsewhere"));

    assert!(!output.contains("root user"), "{output}");

    output += &run(&env, "git log -p --all");
    output += &list_pulls(&env).to_string();
    for secret in [&key[0], &key[1], OLD_KEY[0], OLD_KEY[1], KEY_MAKER[1]] {
        assert!(
            !output.contains(secret) && !output.contains(&STANDARD.encode(secret)),
            "{secret}"
        );
    }
}

/// Deletes the proposed key, and follows the hints until another key is proposed.
fn replace_deleted_key(env: &TwoSiteEnv<'_>, deleted: &str, output: &mut String) {
    let remove = ["admin", "user", "svcacct", "rm", "it", deleted];
    env.storage_a.mc(&remove).unwrap();

    for reason in ["refused", "declined"] {
        let text = run(env, "advance");
        let report: Value = serde_json::from_str(&text).expect(&text);
        let cluster = &report["clusters"][0];
        assert!(
            report["state"] == "needs-person" && cluster["reason"] == reason,
            "{text}"
        );
        output.push_str(&text);
        output.push_str(&run(env, cluster["hints"][0].as_str().unwrap()));
    }
    let keys = list_created_keys(env);
    assert!(keys.len() == 1 && keys[0] != deleted, "{output}");
}

/// Makes each key look two hours older. MinIO would refuse the requests of a run with a later clock.
fn age_keys(env: &TwoSiteEnv<'_>) {
    let svcacct = |args: &[&str]| {
        let command = [&["admin", "user", "svcacct"], args].concat();
        env.storage_a.mc(&command).unwrap()
    };
    for key in list_created_keys(env) {
        let info: Value = serde_json::from_str(&svcacct(&["info", "--json", "it", &key])).unwrap();
        let description = info["description"].as_str().unwrap();
        let time = description.split(' ').nth(2).unwrap();
        let earlier = time.parse::<i64>().unwrap() - 2 * 3600;
        let description = description.replace(time, &earlier.to_string());

        // An edit without a policy would remove it.
        let policy = env.testbed.folder("refused-policy").join("policy.json");
        std::fs::write(&policy, info["policy"].to_string()).unwrap();
        let policy = policy.to_str().unwrap();
        svcacct(&[
            "edit",
            "it",
            &key,
            "--description",
            &description,
            "--policy",
            policy,
        ]);
    }
}

/// Runs `advance` and merges until it is idle. Returns the printed revocation.
fn finish_incident(env: &TwoSiteEnv<'_>, output: &mut String) -> String {
    let mut merged_stages = Vec::new();
    let mut revocation = None;
    for round in 0.. {
        let text = run(env, "advance");
        let report: Value = serde_json::from_str(&text).expect(&text);
        output.push_str(&text);
        if report["state"] == "idle" {
            break;
        }
        assert!(round < MAX_ROUNDS && report["state"] == "waiting", "{text}");

        let clusters = report["clusters"].as_array().unwrap();
        let hints = clusters
            .iter()
            .flat_map(|cluster| cluster["hints"].as_array().unwrap());
        let printed = hints
            .filter_map(Value::as_str)
            .find(|hint| hint.contains("--revoke"));
        revocation = printed.map(str::to_owned).or(revocation);

        if let Some(number) = clusters
            .iter()
            .find_map(|cluster| cluster["pull_request"]["number"].as_u64())
        {
            merged_stages.push(env.merge_and_apply(number));
            for site in SITES {
                let key = live_key(env, site);
                for folder in ["full", "binlogs"] {
                    assert!(can_write(env, &key, &format!("{site}/{folder}")));
                }
            }
        } else {
            env.run_pods();
        }
    }

    // `us` has no collector to resume, so its cleanup may be a pull request of its own.
    merged_stages.dedup();
    assert_eq!(merged_stages, ["protect", "resume", "cleanup"]);
    revocation.unwrap()
}

/// Runs a script in the work tree, with the programs and variables of the job.
fn run(env: &TwoSiteEnv<'_>, script: &str) -> String {
    let folders = ["sops", "age-keygen"].map(|name| {
        program::path(name)
            .unwrap()
            .parent()
            .unwrap()
            .display()
            .to_string()
    });
    let path = folders.join(":");
    let admins = env
        .storage_a
        .endpoint()
        .replace("//", &format!("//{}@", KEY_MAKER.join(":")));
    env.run_script(&format!(
        r#"WORK=$(dirname "$KUBECONFIG")
        export PATH="{path}:$PATH" LEEWARD_MINIO_ADMINS={admins}
        export GIT_AUTHOR_NAME=bot GIT_AUTHOR_EMAIL=bot@example.test
        export GIT_COMMITTER_NAME=bot GIT_COMMITTER_EMAIL=bot@example.test
        {JOB}
        {script}"#
    ))
}

/// Moves the old key into Git, with an age key for each site. The Secret of `us` has a label.
fn deploy_encrypted_secrets(env: &TwoSiteEnv<'_>) {
    let write = |path: &str, value: &Value| {
        std::fs::write(
            env.repository.folder().join(path),
            serde_yaml::to_string(value).unwrap(),
        )
        .unwrap();
    };
    let mut config: Value = serde_json::from_str(&env.read_file("leeward.yaml")).unwrap();
    config["createKeys"] = json!(true);
    write("leeward.yaml", &config);

    for site in SITES {
        let mut secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "minio-keys", "namespace": env.us.namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": OLD_KEY[0], "AWS_SECRET_ACCESS_KEY": OLD_KEY[1]},
        });
        if site == "us" {
            secret["metadata"]["labels"] = json!({"team": "shop"});
        }
        write(&format!("{site}/keys.yaml"), &secret);
        run(
            env,
            &format!(
                r#"key="$WORK/{site}.agekey" && age-keygen -o "$key" &&
            kubectl --context {site} create secret generic refused-age -n flux-system --from-file="$key" &&
            sops encrypt --age "$(age-keygen -y "$key")" --encrypted-regex '^(data|stringData)$' -i {site}/keys.yaml &&
            echo '  - keys.yaml' >>{site}/kustomization.yaml"#
            ),
        );
    }
    // `advance` would wait for a Secret that has just changed.
    run(
        env,
        "git add -A && GIT_COMMITTER_DATE=2020-01-01T00:00:00Z git commit -qm 'Add the Secrets'",
    );

    let readme = FileTree::from([("README.md".to_owned(), "Two sites\n".to_owned())]);
    let commit = env.repository.push(&readme, "Add a README").unwrap();
    let decryption =
        json!({"decryption": {"provider": "sops", "secretRef": {"name": "refused-age"}}});
    for (flux, site) in [env.testbed.operator_flux(), env.testbed.flux()]
        .iter()
        .zip(SITES)
    {
        flux.deploy_folders(&env.repository, &[site], &decryption)
            .unwrap();
        assert_eq!(
            flux.reconcile(&env.repository, &commit).unwrap()[site],
            Ok(())
        );
        assert_eq!(live_key(env, site), OLD_KEY);
    }
}

pub(crate) fn documented_policy(bucket: &str) -> Value {
    let (_, rest) = include_str!("../../../docs/reference/keys.md")
        .split_once("```json")
        .unwrap();
    let (policy, _) = rest.split_once("```").unwrap();
    serde_json::from_str::<Value>(&policy.replace("BUCKET", bucket)).unwrap()["Statement"].take()
}

fn live_key(env: &TwoSiteEnv<'_>, site: &str) -> [String; 2] {
    let get = format!(
        "kubectl --context {site} get secret minio-keys -n {} -o json",
        env.us.namespace
    );
    let secret: Value = serde_json::from_str(&env.run_script(&get)).unwrap();
    ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].map(|field| {
        String::from_utf8(
            STANDARD
                .decode(secret["data"][field].as_str().unwrap())
                .unwrap(),
        )
        .unwrap()
    })
}

fn can_write(env: &TwoSiteEnv<'_>, key: &[String; 2], folder: &str) -> bool {
    let object = format!("{folder}/written");
    let mut mc = env.storage_a.client(&key[0], &key[1]).unwrap();
    mc.args(["pipe", &format!("it/{BUCKET}/{object}")]);
    let is_written = mc.output().unwrap().status.success();
    if is_written {
        env.storage_a.remove(BUCKET, &object).unwrap();
    }
    is_written
}

fn list_created_keys(env: &TwoSiteEnv<'_>) -> Vec<String> {
    let listing = env.storage_a.mc(&[
        "admin",
        "user",
        "svcacct",
        "ls",
        "--json",
        "it",
        KEY_MAKER[0],
    ]);
    let listing = listing.unwrap();
    let keys = listing
        .lines()
        .map(|line| serde_json::from_str::<Value>(line).unwrap());
    keys.map(|key| key["accessKey"].as_str().unwrap().to_owned())
        .collect()
}

fn list_pulls(env: &TwoSiteEnv<'_>) -> Value {
    let path = format!("{}/pulls?state=all", env.repository.api_path());
    env.testbed.gitea().api("GET", &path, None).unwrap()
}
