//! Compares `check` with a real rescue, under Gitea's branch rules and with sops and MinIO. The job
//! never has a key that decrypts a Secret. `gpg` has to be installed.

use serde_json::{Value, json};

use super::environment::CheckEnv;
use crate::advance::refused_key::documented_policy;
use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::readiness::{problems, result_about, site_entry};
use crate::support::repo::{Run, search_path_with_leeward};
use crate::support::two_sites::SITES;
use crate::testbed::gitea::GiteaRepo;
use crate::testbed::{Testbed, program};

const MAKER: [&str; 2] = ["key-maker", "sesame-maker"];
const BOT_ADDRESS: &str = "bot@example.test";
const CHECK: &str = "leeward check --format json";
const PROBE: &str = "leeward check --format json --write-probe";
const RESCUE: &str = "leeward key --storage old --pr";
const KEY_PROBLEM: &str = "key-replacement-failed";
/// Selects the keys of a person.
const AS_OWNER: &str = r#"export GNUPGHOME="$HOME/owner" SOPS_AGE_KEY_FILE="$HOME/age""#;

struct Job<'a> {
    env: CheckEnv<'a>,
    remote: GiteaRepo<'a>,
}

pub(crate) fn finds_branch_rules_and_what_a_new_key_lacks(testbed: &Testbed) {
    let job = Job {
        env: CheckEnv::start(testbed, ["rescue-old", "rescue-new"]),
        remote: testbed.gitea().create_repository("check-rescue").unwrap(),
    };
    job.deploy();

    missing_users_programs_and_recipients(&job);
    missing_rights(&job);
    required_signatures(&job);

    job.run(RESCUE).success();
    for site in SITES {
        let run = job.run(&format!(
            "{AS_OWNER}
            branch=$(git for-each-ref --format='%(refname)' 'refs/remotes/origin/leeward/old-*/*')
            git show $branch:{site}/keys.yaml >../new.yaml
            sops decrypt --output-type json ../new.yaml"
        ));
        let secret = run.success().json();
        assert_eq!(secret["metadata"], metadata());
        assert!(secret["data"]["AWS_ACCESS_KEY_ID"].is_string());
    }
}

fn missing_users_programs_and_recipients(job: &Job<'_>) {
    let workstation = job.run(&format!("unset LEEWARD_MINIO_ADMINS; {CHECK}"));
    assert_eq!(workstation.json()["state"], "cannot-tell");
    job.expect_problem(
        &format!("LEEWARD_MINIO_ADMINS= {CHECK}"),
        KEY_PROBLEM,
        "has no entry",
    );
    job.expect_problem(CHECK, KEY_PROBLEM, "refuses the admin credentials");

    job.env
        .old
        .create_user(MAKER[0], MAKER[1], "readonly")
        .unwrap();
    let without_sops = format!(
        "mkdir ../few; for name in git leeward; do ln -s $(command -v $name) ../few; done; PATH=$HOME/few {CHECK}"
    );
    job.expect_problem(&without_sops, KEY_PROBLEM, "failed to run `sops`");

    let hint = job.expect_problem(CHECK, KEY_PROBLEM, "us/keys.yaml");
    assert!(hint.contains("gpg --import"), "{hint}");
    assert_eq!(job.run(RESCUE).code, EXTERNAL);
    job.run(&format!(
        "({AS_OWNER}; gpg --export us@example.test) | gpg --batch --import"
    ))
    .success();
    job.expect_ready(CHECK);
}

fn missing_rights(job: &Job<'_>) {
    let minio = &job.env.old;
    let objects = minio.objects("pxc", "").unwrap();
    job.expect_problem(PROBE, KEY_PROBLEM, "deleted the key again");

    minio
        .set_policy("maker", &documented_policy("pxc"))
        .unwrap();
    minio.create_user(MAKER[0], MAKER[1], "maker").unwrap();
    let report = job.expect_ready(PROBE);

    for text in ["a new key", "test commit"] {
        assert_eq!(result_about(&report, "us", text)["state"], "ready");
    }
    let keys = minio.mc(&["admin", "user", "svcacct", "ls", "--json", "it", MAKER[0]]);
    assert_eq!(keys.unwrap().trim(), "");
    assert_eq!(minio.objects("pxc", "").unwrap(), objects);
    assert_eq!(job.count_branches(), 0);
}

fn required_signatures(job: &Job<'_>) {
    let gitea = job.env.testbed.gitea();
    let rule = json!({"rule_name": "**", "enable_push": true, "require_signed_commits": true});
    let rules = format!("{}/branch_protections", job.remote.api_path());
    gitea.api("POST", &rules, Some(&rule)).unwrap();

    let hint = job.expect_problem(PROBE, "push-rejected", "unverified commit");
    assert!(hint.contains("commit.gpgsign"), "{hint}");
    let failover =
        job.run("cp -r . ../copy; cd ../copy; leeward propose --all --storage old --to new --pr");
    assert!(
        failover.code == EXTERNAL && failover.stderr.contains("hint: --sign"),
        "{failover:?}"
    );

    let mut blocks = include_str!("../../../docs/reference/jobs.md").split("```");
    let documented = blocks.find(|block| block.contains("$SIGNING_KEY")).unwrap();
    let setup = documented
        .trim_start_matches("sh")
        .replace("ADDRESS", BOT_ADDRESS);
    job.run(&format!(
        "SIGNING_KEY=$({AS_OWNER}; gpg --export-secret-keys {BOT_ADDRESS} | base64 -w0){setup}"
    ))
    .success();
    job.expect_problem(PROBE, "push-rejected", "unverified commit");

    let public_key = job.run(&format!("gpg --armor --export {BOT_ADDRESS}"));
    let body = json!({"armored_public_key": public_key.stdout});
    gitea.api("POST", "/user/gpg_keys", Some(&body)).unwrap();
    for _ in 0..2 {
        let report = job.expect_ready(PROBE);
        assert_eq!(
            result_about(&report, "eu", "did not delete")["state"],
            "ready"
        );
        assert_eq!(job.count_branches(), 1);
    }

    // The branch that was left does not hide a later fault.
    job.run("git config commit.gpgsign false").success();
    job.expect_problem(PROBE, "push-rejected", "unverified commit");
    job.run("git config commit.gpgsign true").success();
}

/// Has values that YAML would read as other types.
fn metadata() -> Value {
    json!({
        "name": "keys",
        "namespace": "shop",
        "labels": {"since": "2024-01-01", "backup": "yes", "tier": "010"},
        "annotations": {"example.org/note": "für: #1\nsecond line"},
    })
}

impl Job<'_> {
    /// Pushes a Secret for age to `eu`, and one for PGP to `us`.
    fn deploy(&self) {
        let repo = &self.env.sites.repo;
        let secret = json!({
            "apiVersion": "v1", "kind": "Secret", "metadata": metadata(),
            "stringData": {"AWS_ACCESS_KEY_ID": "old", "AWS_SECRET_ACCESS_KEY": "old"},
        });
        for site in SITES {
            self.env.back_up(site, 60, 100);
            self.env.add_binlog(site, 50, "1-150");
            repo.write(&format!("{site}/keys.yaml"), &secret.to_string());
            repo.append(&format!("{site}/kustomization.yaml"), "  - keys.yaml\n");
        }
        repo.replace(
            "leeward.yaml",
            r#""version""#,
            r#""createKeys":true,"forge":"gitea","version""#,
        );

        let url = self.remote.git(&["remote", "get-url", "origin"]).unwrap();
        let script = format!(
            r#"{AS_OWNER}
            mkdir -m 700 "$GNUPGHOME"
            for address in us@example.test {BOT_ADDRESS}; do
                gpg --batch --passphrase '' --quick-generate-key "test <$address>" future-default
            done
            fingerprint=$(gpg --with-colons --list-keys us@example.test | grep -m1 ^fpr | cut -d: -f10)
            age-keygen -o ../age
            rule='^(data|stringData)$'
            sops encrypt --encrypted-regex "$rule" --age "$(age-keygen -y ../age)" -i eu/keys.yaml
            sops encrypt --encrypted-regex "$rule" --pgp "$fingerprint" -i us/keys.yaml
            git config user.name leeward
            git config user.email leeward@localhost
            git add -A
            git commit -qm 'Add the Secrets'
            git remote add origin {url}
            git push -qu origin main"#
        );
        self.run(&script).success();
        self.remote.wait_until_not_empty().unwrap();
    }

    fn run(&self, script: &str) -> Run {
        let testbed = self.env.testbed;
        let repo = &self.env.sites.repo;
        let mut path = search_path_with_leeward();
        for name in ["sops", "age-keygen"] {
            path.push(":");
            path.push(program::path(name).unwrap().parent().unwrap());
        }
        let account = format!("//{}@", MAKER.join(":"));
        let admins = self.env.old.endpoint().replace("//", &account);

        let mut shell = testbed.command("sh");
        shell
            .args(["-ec", script])
            .current_dir(repo.path())
            .env("PATH", path)
            .env("HOME", repo.temp_dir())
            .env("KUBECONFIG", repo.temp_dir().join("kubeconfig"))
            .env("GITEA_TOKEN", testbed.gitea().token())
            .env("LEEWARD_MINIO_ADMINS", admins);
        let run = Run::from_output(shell.output().unwrap());
        for secret in [MAKER[1], testbed.gitea().token()] {
            assert!(!format!("{run:?}").contains(secret), "{run:?}");
        }
        run
    }

    #[track_caller]
    fn expect_ready(&self, script: &str) -> Value {
        self.env.write_gtid_caches();
        let report = self.run(script).success().json();
        assert_eq!(report["state"], "ready", "{report:#}");
        report
    }

    /// Asserts that both sites have only this problem, and returns its hint.
    #[track_caller]
    fn expect_problem(&self, script: &str, problem: &str, text: &str) -> String {
        self.env.write_gtid_caches();
        let run = self.run(script);
        assert_eq!(run.code, FOUND, "{}{}", run.stdout, run.stderr);
        let report = run.json();
        for site in SITES {
            assert_eq!(problems(site_entry(&report, site)), [problem], "{report:#}");
        }
        let result = result_about(&report, "eu", text);
        result["hint"].to_string()
    }

    fn count_branches(&self) -> usize {
        let listing = self.remote.git(&["ls-remote", "origin", "leeward/*"]);
        listing.unwrap().lines().count()
    }
}
