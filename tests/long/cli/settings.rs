//! Tests `context` and `readSecrets` of `leeward.yaml`.

use crate::support::repo::Run;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::{CONTEXTS, SITES};

/// The requests that one run sent.
struct Traffic {
    sites: Vec<&'static str>,
    has_read_secret: bool,
    run: Run,
}

/// Returns two sites after a failover, each with a backup. `settings` replace their contexts.
fn sites_with(settings: &str) -> StoredSites {
    let stored = StoredSites::failed_over();
    for site in SITES {
        stored.site(site).add_backup("b", "10:00", 100);
    }
    if settings != CONTEXTS {
        stored.sites.edit("leeward.yaml", CONTEXTS, settings);
    }
    stored
}

fn observe(stored: &StoredSites, line: &str, variables: &[(&str, &str)]) -> Traffic {
    let requests = || SITES.map(|site| stored.site(site).api.requests());
    let before = requests();
    let args: Vec<&str> = line.split_whitespace().collect();
    let variables = [variables, &[("KUBECONFIG", "../kubeconfig")]].concat();
    // The usual helpers also follow hints such as `--secrets metadata`, which adds requests.
    let mut command = stored.sites.repo.leeward_command(&args);
    let run = Run::from_output(command.envs(variables).output().unwrap());

    let mut traffic = Traffic {
        sites: Vec::new(),
        has_read_secret: false,
        run,
    };
    for (index, received) in requests().iter().enumerate() {
        let new_requests = &received[before[index].len()..];
        traffic
            .sites
            .extend((!new_requests.is_empty()).then_some(SITES[index]));
        traffic.has_read_secret |= new_requests.iter().any(|request| {
            // `plan` needs no permission to check that a Secret exists.
            let accept = request.header("accept").unwrap_or_default();
            let is_existence_check = args[0] == "plan" && accept.contains("PartialObjectMetadata");
            request.path.contains("/secrets/") && !is_existence_check
        });
    }
    traffic
}

/// Commits a change of the cluster in `us` on a branch that is not the base.
fn check_out_pull_request(stored: &StoredSites) {
    let repo = &stored.sites.repo;
    repo.git(&["switch", "-q", "--detach"]);
    stored
        .sites
        .edit("us/db.yaml", "image: backup", "image: newer");
}

const VERIFY: &str = "verify --cluster us:shop/db --backup b --wait-timeout 0";

const COMMANDS: [&str; 5] = [
    "diagnose --cluster us:shop/db",
    "backups --cluster us:shop/db",
    VERIFY,
    "plan --cluster us:shop/db --stage resume",
    "status --cluster us:shop/db",
];

#[test]
fn the_default_context_applies_unless_a_flag_or_a_variable_names_another() {
    // The current context is `eu`.
    let stored = sites_with("context: us\n");
    check_out_pull_request(&stored);

    for line in COMMANDS.into_iter().chain(["preview"]) {
        let traffic = observe(&stored, line, &[]);
        assert_eq!(traffic.sites, ["us"], "{line}: {:?}", traffic.run);
        assert!(!traffic.has_read_secret, "{line}");

        let with_flag = observe(&stored, &format!("{line} --context eu"), &[]);
        assert_eq!(with_flag.sites, ["eu"], "{line}: {:?}", with_flag.run);
    }

    let with_variable = observe(&stored, COMMANDS[0], &[("LEEWARD_CONTEXT", "eu")]);
    assert_eq!(with_variable.sites, ["eu"]);
}

#[test]
fn read_secrets_applies_unless_a_flag_or_a_variable_forbids_it() {
    let stored = sites_with("context: us\nreadSecrets: true\n");
    let forbidding = [("LEEWARD_READ_SECRETS", "false")];

    for line in COMMANDS {
        let traffic = observe(&stored, line, &[]);
        assert!(traffic.has_read_secret, "{line}: {:?}", traffic.run);
        let traffic = observe(&stored, line, &forbidding);
        assert!(!traffic.has_read_secret, "{line}: {:?}", traffic.run);
    }

    assert!(!observe(&stored, VERIFY, &[("LEEWARD_SECRETS", "none")]).has_read_secret);

    let offline = "plan --cluster us:shop/db --stage resume --confirmed-backup b";
    assert!(observe(&stored, offline, &[]).sites.is_empty());
}

#[test]
fn verify_reads_secrets_under_either_name_of_the_permission() {
    let stored = sites_with("context: us\n");

    for (flag, variable, is_allowed) in [
        ("", ("LEEWARD_READ_SECRETS", "true"), true),
        ("", ("LEEWARD_SECRETS", "keyed-digest"), false),
        ("", ("LEEWARD_SECRETS", "values"), true),
        ("--read-secrets", ("LEEWARD_SECRETS", "none"), true),
        ("--secrets values", ("LEEWARD_READ_SECRETS", "false"), true),
    ] {
        let traffic = observe(&stored, &format!("{VERIFY} {flag}"), &[variable]);
        assert_eq!(traffic.sites, ["us"], "{:?}", traffic.run);
        assert_eq!(traffic.has_read_secret, is_allowed, "{flag} {variable:?}");
    }

    let both = [
        ("LEEWARD_READ_SECRETS", "true"),
        ("LEEWARD_SECRETS", "none"),
    ];
    let traffic = observe(&stored, VERIFY, &both);
    assert_eq!(traffic.sites, ["us"], "{:?}", traffic.run);
    assert!(!traffic.has_read_secret);
}

#[test]
fn read_secrets_does_not_apply_to_a_preview() {
    let stored = sites_with("context: us\nreadSecrets: true\n");
    check_out_pull_request(&stored);
    let repo = &stored.sites.repo;
    let secret = "---\napiVersion: v1\nkind: Secret\nmetadata: {name: extra, namespace: shop}\nstringData: {key: sesame}\n";
    repo.append("us/db.yaml", secret);
    repo.commit("Add a Secret");

    let traffic = observe(&stored, "preview", &[]);
    assert!(
        traffic.run.stdout.contains("shop/extra"),
        "{:?}",
        traffic.run
    );
    assert!(!traffic.has_read_secret && !traffic.run.stdout.contains("sesame"));
    assert!(observe(&stored, "preview --secrets metadata", &[]).has_read_secret);
    assert!(observe(&stored, "preview --secrets values", &[]).has_read_secret);

    let for_other_commands = [
        ("LEEWARD_SECRETS", "values"),
        ("LEEWARD_READ_SECRETS", "true"),
        ("LEEWARD_DRY_RUN", "true"),
    ];
    let with_variables = observe(&stored, "preview", &for_other_commands);
    assert!(!with_variables.has_read_secret);
    assert_eq!(with_variables.run, traffic.run);
}

#[test]
fn a_pull_request_cannot_choose_a_context_or_allow_reading_secrets() {
    let stored = sites_with("context: us\n");
    check_out_pull_request(&stored);
    let repo = &stored.sites.repo;
    let assert_ignored = |line: &str| {
        let traffic = observe(&stored, line, &[]);
        assert_eq!(traffic.sites, ["us"], "{line}: {:?}", traffic.run);
        assert!(!traffic.has_read_secret, "{line}");
    };

    repo.replace(
        "leeward.yaml",
        "context: us",
        "context: eu\nreadSecrets: true",
    );
    COMMANDS.into_iter().for_each(assert_ignored);

    repo.commit("Grant access");
    COMMANDS.into_iter().for_each(assert_ignored);
    assert_ignored("preview");
    assert_ignored("plan --cluster us:shop/db --stage resume --config leeward.yaml");
}

#[test]
fn a_committed_config_that_is_not_pushed_is_not_called_uncommitted() {
    let stored = StoredSites::start();
    let repo = &stored.sites.repo;
    repo.git(&["rm", "-q", "leeward.yaml"]);
    repo.commit("Remove the configuration");
    repo.add_remote("origin");
    repo.git(&["revert", "--no-edit", "HEAD"]);

    let run = repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "old",
        "--action",
        "buffer",
        "--size",
        "10Gi",
    ]);
    assert!(run.stdout.contains("committed but not pushed"), "{run:?}");
}
