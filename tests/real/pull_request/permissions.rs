//! Gitea denies a push or an API request. leeward must show the reason and a matching hint.

use serde_json::{Value, json};

use super::{
    BRANCH, FAILOVER, ForgeRun, create_repository, leeward, list_pulls, parse_output, propose,
};
use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;

pub(crate) fn suggests_an_alternative_to_a_protected_branch(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-protected");
    let protect = |rule: &str| {
        let rule = json!({"rule_name": rule, "branch_name": rule, "enable_push": false});
        let path = format!("{}/branch_protections", repository.api_path());
        testbed.gitea().api("POST", &path, Some(&rule)).unwrap();
    };
    protect("main");
    let to_main = propose_without_pr(testbed, repository.folder(), &["--push-to", "main"]);

    assert_eq!(to_main.code, Some(EXTERNAL), "{to_main:?}");
    assert!(
        to_main.stderr.contains("protected branch")
            && to_main.stderr.contains("\nhint: --push --pr\n"),
        "{}",
        to_main.stderr
    );

    protect("leeward/*/*");
    let to_branch = propose(testbed, &repository, &[]);
    assert_eq!(to_branch.code, Some(EXTERNAL), "{to_branch:?}");
    assert!(
        to_branch.stderr.contains("protected branch")
            && to_branch.stderr.contains("\nhint: --push-to BRANCH\n"),
        "{}",
        to_branch.stderr
    );

    // The commit exists locally, and the remote is unchanged.
    assert_eq!(
        repository.git(&["ls-remote", "origin", BRANCH]).unwrap(),
        ""
    );
    assert_eq!(
        json!(repository.git(&["rev-parse", BRANCH]).unwrap()),
        to_branch.report["proposal"]["commit"]
    );
    assert_eq!(list_pulls(testbed, &repository).len(), 0);
}

/// Runs without `--pr`.
fn propose_without_pr(testbed: &Testbed, folder: &std::path::Path, args: &[&str]) -> ForgeRun {
    let flags: Vec<&str> = FAILOVER
        .into_iter()
        .filter(|flag| !["--pr", "--forge=gitea"].contains(flag))
        .collect();
    let args = [&flags[..], &["--format=json"], args].concat();
    parse_output(
        &leeward(testbed, folder, testbed.gitea().token(), &args)
            .output()
            .unwrap(),
    )
}

pub(crate) fn distinguishes_read_only_foreign_and_invalid_tokens(testbed: &Testbed) {
    let forge = testbed.gitea();
    let repository = create_repository(forge, "pull-rights");
    let private = json!({"private": true});
    forge
        .api("PATCH", &repository.api_path(), Some(&private))
        .unwrap();

    let read_only = forge
        .create_token(
            "bot",
            "reads",
            &["read:repository", "read:issue", "read:user"],
        )
        .unwrap();
    // `eve` has no access to the private repository.
    let foreign = forge.create_token("eve", "stranger", &["all"]).unwrap();
    let invalid = "0123456789012345678901234567890123456789";
    let args = [&FAILOVER[..], &["--format=json"]].concat();

    let writable = forge
        .create_token("bot", "writes", &["write:repository"])
        .unwrap();
    for (token, state) in [
        (writable.as_str(), "ready"),
        (&read_only, "not-ready"),
        (&foreign, "not-ready"),
        (invalid, "not-ready"),
    ] {
        let result = check_forge(testbed, repository.folder(), token);
        assert_eq!(result["state"], state, "{result}");
    }

    // The push works in each case, because the remote's URL has its own credentials.
    for (token, status) in [
        (read_only.as_str(), "403"),
        (&foreign, "404"),
        (invalid, "401"),
    ] {
        let run = parse_output(
            &leeward(testbed, repository.folder(), token, &args)
                .output()
                .unwrap(),
        );
        assert_eq!(
            (run.code, &run.report["proposal"]["pushed"]),
            (Some(EXTERNAL), &json!(true)),
            "{}",
            run.stderr
        );
        assert!(
            run.stderr.contains(&format!(" returned {status}")),
            "{}",
            run.stderr
        );

        let hint = if status == "401" {
            "hint: export GITEA_TOKEN=TOKEN"
        } else {
            "hint: give the token of `GITEA_TOKEN`"
        };
        assert!(
            run.stderr.contains(hint)
                && !run.stderr.contains(token)
                && !run.report.to_string().contains(token),
            "{}",
            run.stderr
        );
        assert!(
            run.report["proposal"]["compare_url"]
                .as_str()
                .unwrap()
                .ends_with(BRANCH),
            "{run:?}"
        );
    }

    assert_eq!(list_pulls(testbed, &repository).len(), 0);
}

/// Returns the result of the check `forge`. The site refuses connections.
fn check_forge(testbed: &Testbed, folder: &std::path::Path, token: &str) -> Value {
    let kubeconfig = testbed.folder("pull-rights-site").join("kubeconfig");
    let config = json!({
        "current-context": "down",
        "clusters": [{"name": "down", "cluster": {"server": "http://127.0.0.1:1"}}],
        "contexts": [{"name": "down", "context": {"cluster": "down"}}],
    });
    std::fs::write(&kubeconfig, config.to_string()).unwrap();

    let mut command = leeward(
        testbed,
        folder,
        token,
        &["check", "--format=json", "--kubeconfig"],
    );
    command
        .arg(kubeconfig)
        .env("GITEA_SERVER_URL", testbed.gitea().origin());
    let run = parse_output(&command.output().unwrap());
    let mut results = run.report["clusters"][0]["checks"]
        .as_array()
        .into_iter()
        .flatten();
    let result = results.find(|result| result["check"] == "forge");
    result.unwrap_or_else(|| panic!("{run:?}")).clone()
}
