//! A refused key is replaced by `advance`, by `key --pr` or by hand.
//!
//! A script stands in for `sops`. `tests/real/advance/refused_key.rs` uses the program and MinIO.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leeward_core::redact::Redactor;
use leeward_core::suggestion::{Flag, Hint, Subcommand, SuggestedCommand, placeholder};
use serde_json::Value;

use super::rescue::refuse_key;
use crate::support::advance::site::FIRST_KEY;
use crate::support::advance::world::{World, list_backup};
use crate::support::exit_code::REFUSED;
use crate::support::http::{Request, Response};
use crate::support::minio_keys::{ADMIN_PASSWORD, MinioKeys};
use crate::support::repo::{TestRepo, search_path};
use crate::support::s3::{FakeS3, minio_header_error, s3_error, starts_with, url_contains};
use crate::support::two_sites::{CLUSTER, MANIFEST, SITES};

pub(super) const ADMINS: &str = "LEEWARD_MINIO_ADMINS";
pub(super) const BRANCH: &str = "leeward/old-1122/protect";
const ENCRYPTED_SECRET: &str = "\
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: shop}
data: {AWS_ACCESS_KEY_ID: 'ENC[old]', AWS_SECRET_ACCESS_KEY: 'ENC[old]'}
sops: {encrypted_regex: ^data, age: [{recipient: age1site}]}
";

/// Answers as MinIO does after [`FIRST_KEY`] was disabled.
pub(crate) fn refuse_first_key(request: &Request) -> Option<Response> {
    let is_first_key = request
        .header("authorization")?
        .contains(&format!("={FIRST_KEY}/"));
    let error = if request.method == "HEAD" {
        minio_header_error
    } else {
        s3_error
    };
    is_first_key.then(|| error(403, "InvalidAccessKeyId"))
}

/// Sets `createKeys`, and gives each site a SOPS Secret.
pub(super) fn allow_new_keys(repo: &TestRepo) {
    repo.append("leeward.yaml", "createKeys: true\n");
    add_encrypted_secrets(repo);
}

pub(crate) fn add_encrypted_secrets(repo: &TestRepo) {
    for site in SITES {
        repo.write(&format!("{site}/keys.yaml"), ENCRYPTED_SECRET);
        repo.append(&format!("{site}/kustomization.yaml"), "  - keys.yaml\n");
    }
}

/// Gives the job `sops`, and admin credentials for `endpoint`.
pub(crate) fn equip_job(world: &mut World, endpoint: &str) {
    let local = &mut world.hosted.local;
    let path = format!("{}:{}", local.temp_dir().display(), search_path().display());
    local.set_env("PATH", &path);
    let account = format!("//maker:{ADMIN_PASSWORD}@");
    local.set_env(ADMINS, &endpoint.replace("//", &account));

    // Like sops, the script gives another result each time.
    let output = ENCRYPTED_SECRET.replace("[old]", "[$$]");
    let script = format!("cat >\"$0.input-$$\"\necho \"$@\" >>\"$0.arguments\"\necho \"{output}\"");
    set_sops(world, &script);
}

pub(super) fn set_sops(world: &World, script: &str) {
    let path = world.hosted.local.temp_dir().join("sops");
    std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns the two parts of each key that sops has encrypted.
pub(super) fn encrypted_keys(world: &World) -> BTreeSet<[String; 2]> {
    let entries = world.hosted.local.temp_dir().read_dir().unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let inputs = paths.filter(|path| path.to_str().unwrap().contains("sops.input"));
    inputs.filter_map(|path| read_sops_input(&path)).collect()
}

/// Returns `None` if a killed run has left sops without input.
fn read_sops_input(path: &Path) -> Option<[String; 2]> {
    let secret: Value = serde_yaml::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    let data = secret.get("data")?;
    Some(["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].map(|field| {
        String::from_utf8(STANDARD.decode(data[field].as_str().unwrap()).unwrap()).unwrap()
    }))
}

/// Asserts that every run of sops got the same key, and returns its two parts.
pub(crate) fn only_encrypted_key(world: &World) -> [String; 2] {
    let mut keys = encrypted_keys(world);
    assert_eq!(keys.len(), 1);
    keys.pop_first().unwrap()
}

/// Deploys the Secrets of `main` that the job has encrypted.
pub(crate) fn apply_secrets(world: &World) {
    for site in &world.sites {
        let secret = world.person.read(&format!("{}/keys.yaml", site.name));
        if secret != ENCRYPTED_SECRET {
            // In place of the ciphertext, the script writes the number of its input file.
            let number = secret.split(['[', ']']).nth(1).unwrap();
            let folder = world.hosted.local.temp_dir();
            let [access_key, _] =
                read_sops_input(&folder.join(format!("sops.input-{number}"))).unwrap();
            site.store_key(&access_key);
        }
    }
}

pub(crate) struct RefusedKey {
    pub(crate) world: World,
    pub(crate) minio: FakeS3,
    pub(crate) keys: MinioKeys,
}

impl RefusedKey {
    /// Starts two sites with SOPS Secrets, whose last backups have failed.
    pub(crate) fn start(edit: impl FnOnce(&TestRepo)) -> Self {
        Self::start_with_rule(|_| None, edit)
    }

    /// Like [`Self::start`], with a rule that sees every request to the storage first.
    pub(super) fn start_with_rule(
        rule: impl FnMut(&Request) -> Option<Response> + Send + 'static,
        edit: impl FnOnce(&TestRepo),
    ) -> Self {
        let keys = MinioKeys::default();
        let server_keys = keys.clone();
        let minio = FakeS3::start()
            .with_rule(rule)
            .with_rule(move |request| server_keys.respond(request))
            .with_rule(|request| refuse_first_key(request).or_else(|| list_backup(request)));
        let mut world = World::without_backups(|repo| {
            repo.write(
                MANIFEST,
                &CLUSTER.replace("http://127.0.0.1:1", &minio.endpoint()),
            );
            repo.append("leeward.yaml", "readSecrets: true\n");
            allow_new_keys(repo);
            edit(repo);
        });
        equip_job(&mut world, &minio.endpoint());

        let mut case = Self { world, minio, keys };
        for site in &case.world.sites {
            site.schedule_backup(case.world.now);
        }
        case.complete_backups();
        refuse_key(&case.world);
        case.world.pass_minutes(1);
        case
    }

    fn complete_backups(&mut self) {
        for site in &self.world.sites {
            site.run_backups(self.world.now, |_| None);
        }
        self.world.pass_minutes(5);
    }

    fn proposed_secrets(&self) -> [String; 2] {
        SITES.map(|site| {
            self.world
                .hosted
                .origin
                .show(BRANCH, &format!("{site}/keys.yaml"))
        })
    }

    fn push_comment(&self, path: &str) {
        self.world.person.append(path, "# edited\n");
        self.world.person.commit("Edit a file");
        self.world.push();
    }

    #[track_caller]
    fn assert_nothing_created(&self) {
        assert_eq!(self.minio.count_requests(url_contains("/add-service")), 0);
        assert!(self.world.pulls().is_empty());
    }
}

#[test]
fn a_secret_that_is_part_of_a_name_does_not_alter_a_command() {
    let command = SuggestedCommand::leeward(Subcommand::Key)
        .flag(Flag::STORAGE, "minio-a")
        .flag(Flag::CREDENTIALS, placeholder("FILE"))
        .flag(Flag::ENDPOINT, "https://user:word@host");
    let redactor = Redactor::new(["minio", "FILE"]);

    let line = Hint::from(command)
        .redacted(|text| redactor.redact(text))
        .to_string();

    assert!(
        line.starts_with("leeward key --storage minio-a --credentials FILE "),
        "{line}"
    );
    assert!(!line.contains("word"), "{line}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_collector_stays_off_until_its_secret_has_the_new_key() {
    let mut case = RefusedKey::start(|_| {});
    case.world
        .advance_with(&["--dry-run"])
        .assert_reasons(["dry-run"; 2]);
    case.assert_nothing_created();

    let report = case.world.advance();
    report.assert_reasons(["approval"; 2]);
    let key = only_encrypted_key(&case.world);
    let arguments = case.world.hosted.local.read("../sops.arguments");
    let commits = case.world.hosted.origin.git(&["log", "-p", "--all"]);
    let contents = case.world.contents();
    let visible = format!("{}{arguments}{commits}{contents}", report.0);
    for part in &key {
        assert!(!visible.contains(part) && !visible.contains(&STANDARD.encode(part)));
    }
    let body = case.world.only_open_pull().body;
    assert!(
        body.contains("@@ Secret keys in eu/keys.yaml")
            && body.contains("+AWS_SECRET_ACCESS_KEY: (new"),
        "{body}"
    );
    case.world.advance().assert_reasons(["approval"; 2]);
    assert_eq!(case.world.contents(), contents);

    case.world.merge(&case.world.only_open_pull());
    case.world.apply();
    case.world.advance().assert_reasons(["rollout"; 2]);
    case.world.sites[0].store_key(&key[0]);
    case.world.advance().assert_reasons(["backup", "rollout"]);
    for site in &case.world.sites {
        assert_eq!(site.backup_spec()["pitr"]["enabled"], false);
    }

    let again = case.world.follow("leeward key --storage old --pr");
    assert_eq!(again.code, REFUSED, "{again:?}");
    assert!(
        again.stderr.contains("--credentials FILE") && !again.stderr.contains("leeward propose"),
        "{again:?}"
    );
    assert_eq!(
        case.minio
            .count_requests(starts_with("PUT /minio/admin/v3/add-")),
        1
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_secrets_survive_repeated_proposals() {
    let mut case = RefusedKey::start(|_| {});
    let key = "leeward key --storage old --pr";
    case.world.follow(key).success();
    let secrets = case.proposed_secrets();
    assert!(secrets.iter().all(|secret| !secret.contains("[old]")));

    let propose = "leeward propose --storage old --action rotate --pr";
    for command in [key, propose] {
        case.push_comment("eu/kustomization.yaml");
        case.world.follow(command).success();
        assert_eq!(case.proposed_secrets(), secrets);
    }
    only_encrypted_key(&case.world);

    case.push_comment("us/keys.yaml");
    for command in [key, propose] {
        let run = case.world.follow(command);
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(run.stderr.contains("leeward withdraw old-1122"), "{run:?}");
    }
    assert_eq!(case.world.pulls().len(), 1);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_closed_proposal_returns_only_on_request_and_keeps_the_key_of_its_branch() {
    let mut case = RefusedKey::start(|_| {});
    case.world.advance();

    for (deletes_branch, key_count) in [(false, 1), (true, 2)] {
        let pull = case.world.only_open_pull();
        case.world.close(&pull);
        if deletes_branch {
            case.world.delete_branch(&pull);
        }

        let hints = case.world.advance().assert_reasons(["declined"; 2]).hints();
        case.world.follow(&hints[0]).success();

        case.world.advance().assert_reasons(["approval"; 2]);
        assert_eq!(encrypted_keys(&case.world).len(), key_count);
    }

    case.world.pass_minutes(61);
    case.world
        .follow("leeward key --storage old --pr")
        .success();
    assert_eq!(case.keys.access_keys().len(), 1);
    case.world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn admin_credentials_go_only_to_their_server() {
    let mut case = RefusedKey::start(|_| {});
    let other_port = case.world.new.url().replace("//", "//maker:password@");
    let other_scheme = case
        .minio
        .endpoint()
        .replace("http://", "https://maker:password@");
    case.world.hosted.local.set_env("MINIO_ROOT_USER", "root");
    case.world
        .hosted
        .local
        .set_env("MINIO_ROOT_PASSWORD", "password");

    for admins in ["", &other_port, &other_scheme, "maker:password"] {
        case.world.hosted.local.set_env(ADMINS, admins);
        let report = case.world.advance();
        report.assert_reasons(["refused"; 2]);
        assert!(!report.0.to_string().contains("password"));
        assert_eq!(case.minio.count_requests(url_contains("/minio/admin/")), 0);
        case.assert_nothing_created();
    }

    let own_variable = case
        .minio
        .endpoint()
        .replace("//", &format!("//maker:{ADMIN_PASSWORD}@"));
    let local = &mut case.world.hosted.local;
    local.set_env(ADMINS, &other_port);
    local.set_env(&format!("{ADMINS}_OLD"), &own_variable);
    let report = case.world.advance();
    report.assert_reasons(["approval"; 2]);
    assert!(!format!("{}{}", report.0, case.world.contents()).contains(ADMIN_PASSWORD));
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_key_is_created_if_it_cannot_be_encrypted() {
    let mut case = RefusedKey::start(|_| {});
    for (script, reason) in [
        ("cat", "refused"),
        ("true", "request-failed"),
        ("cat >&2; false", "request-failed"),
    ] {
        set_sops(&case.world, script);
        let report = case.world.advance();
        report.assert_reasons([reason; 2]);
        assert!(!report.0.to_string().contains(&STANDARD.encode("leewar")));
        case.assert_nothing_created();
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn no_key_is_created_while_a_site_is_down_or_a_secret_is_on_its_way() {
    let mut case = RefusedKey::start(|_| {});
    case.world.sites[1].api.set_down(true);
    case.world.advance().assert_reasons(["request-failed"; 2]);

    case.world.sites[1].api.set_down(false);
    case.push_comment("us/keys.yaml");
    case.world.advance().assert_reasons(["rollout"; 2]);
    case.assert_nothing_created();

    case.world.pass_minutes(31);
    case.world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn without_permission_a_person_runs_one_command() {
    let mut case = RefusedKey::start(|repo| {
        repo.replace("leeward.yaml", "createKeys: true\n", "");
        repo.replace("us/kustomization.yaml", "  - keys.yaml\n", "");
        std::fs::remove_file(repo.path().join("us/keys.yaml")).unwrap();
    });
    let hints = case
        .world
        .advance()
        .assert_reasons(["diagnosis"; 2])
        .hints();
    let without_file = case.world.follow("leeward key --storage old --pr");
    assert!(
        without_file.stderr.contains("--credentials FILE"),
        "{without_file:?}"
    );
    case.assert_nothing_created();

    let run = case
        .world
        .follow(&hints[0].replace("FILE", "../new.env"))
        .success();

    assert!(
        run.stdout.contains("kubectl --context us apply") && !run.stdout.contains("sops "),
        "{run:?}"
    );
    let body = case.world.only_open_pull().body;
    assert!(
        body.contains("eu/keys.yaml") && body.contains("does not update Secret"),
        "{body}"
    );
    case.world.advance().assert_reasons(["approval"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_that_a_person_has_replaced_gets_its_rotation() {
    let mut case = RefusedKey::start(|_| {});
    case.world.sites[0].store_key("by-hand");
    case.world.sites[1].store_key("by-hand");

    case.world.advance().assert_reasons(["approval"; 2]);
    assert!(
        case.proposed_secrets()
            .iter()
            .all(|secret| secret.contains("[old]"))
    );
    case.world.merge(&case.world.only_open_pull());
    case.world.apply();
    case.world.advance().assert_reasons(["backup"; 2]);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_site_with_a_working_key_keeps_it() {
    let mut case = RefusedKey::start(|_| {});
    case.world.sites[1].store_key("by-hand");

    case.world.advance().assert_reasons(["approval"; 2]);

    assert_eq!(
        case.proposed_secrets()
            .map(|secret| secret.contains("[old]")),
        [false, true]
    );
    assert_eq!(case.world.open_pulls().len(), 2);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_printed_command_leaves_out_a_site_with_a_working_key() {
    let mut case = RefusedKey::start(|repo| repo.replace("leeward.yaml", "createKeys: true\n", ""));
    case.world.sites[1].store_key("by-hand");

    let hints = case.world.advance().hints();
    let command = hints[0].replace("FILE", "../new.env");
    case.world.follow(&command).success();

    assert!(
        command.contains("eu:shop/db") && !command.contains("us:shop/db"),
        "{command}"
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_replaced_key_without_a_collector_gets_one_backup() {
    let mut case =
        RefusedKey::start(|repo| repo.replace(MANIFEST, "enabled: true", "enabled: false"));
    case.world.sites[0].store_key("by-hand");
    case.world.sites[1].store_key("by-hand");

    for _ in 0..2 {
        case.world.advance().assert_reasons(["backup"; 2]);
    }
    case.complete_backups();

    case.world.advance().assert_reasons(["no-failure"; 2]);
    assert!(
        case.world
            .sites
            .iter()
            .all(|site| site.test_backups().len() == 1)
    );
    case.assert_nothing_created();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_key_is_replaced_at_an_address_with_variables() {
    let mut case = RefusedKey::start(|_| {});
    let manifest = CLUSTER.replace("127.0.0.1:1", "${HOST}:${PORT}");
    case.world.person.write(MANIFEST, &manifest);
    case.push_comment(MANIFEST);

    case.world.advance().assert_reasons(["approval"; 2]);
    let [access_key, _] = only_encrypted_key(&case.world);
    assert_eq!(case.keys.access_keys(), [access_key]);

    let again = case.world.advance();
    again.assert_reasons(["approval"; 2]);
    assert!(
        !again.0.to_string().contains("was not checked again"),
        "{:#}",
        again.0
    );
}

/// `mail` sends its binlogs to the server that refuses the key, and shares a dead server with `wiki`.
#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_refused_key_does_not_cancel_the_failover_of_another_cluster() {
    const DEAD: &str = "http://127.0.0.1:1";
    let mut case = RefusedKey::start(|repo| {
        let manifest = repo.read(MANIFEST);
        let url = manifest.split('\'').nth(1).unwrap();
        for (name, dead_storages, binlogs) in [("mail", 1, "old"), ("wiki", 2, "logs")] {
            let cluster = manifest
                .replacen(url, DEAD, dead_storages)
                .replace("old", "nas")
                .replace("nas-binlogs", binlogs)
                .replace("name: db", &format!("name: {name}"))
                .replace("pxc/", &format!("pxc/{name}/"));
            repo.write(&format!("us/{name}.yaml"), &cluster);
            repo.append("us/kustomization.yaml", &format!("  - {name}.yaml\n"));
            repo.replace(
                "leeward.yaml",
                "clusters:\n",
                &format!("clusters:\n  'us:shop/{name}': {{context: us}}\n"),
            );
        }
    });
    let world = &mut case.world;
    let site = &world.sites[1];
    site.schedule_backup(world.now);
    site.delete_backup(&format!("cron-db-{}", world.now.as_second()));
    site.run_backups(world.now, |_| {
        Some(format!(
            "Could not connect to the endpoint URL: \"{DEAD}/pxc?list-type=2\"\n"
        ))
    });

    let report = world.advance();

    // The key cannot be replaced, because its Secret also serves the dead server.
    assert_eq!(
        report.reasons(),
        ["refused", "refused", "refused", "approval"],
        "{:#}",
        report.0
    );
    assert_eq!(
        report.clusters()[3]["pull_request"]["number"],
        world.only_open_pull().number
    );
}
