//! Tests the verbose log of `leeward propose --pr`. Each external call logs `[N] CALL` and later
//! `[N] took TIME`.

use crate::support::forge::fake::endpoints;
use crate::support::forge::fixture::CANARY;
use crate::support::forge::hosted_repo::{HostedRepo, PROPOSE_PR};

/// Returns the `N` of each log line that starts with `[N] ` and `prefix`.
fn call_numbers<'a>(log: &'a str, prefix: &str) -> Vec<&'a str> {
    let entries = log
        .lines()
        .filter_map(|line| line.strip_prefix('[')?.split_once("] "));
    entries
        .filter(|(_, text)| text.starts_with(prefix))
        .map(|(number, _)| number)
        .collect()
}

#[test]
fn logs_the_start_and_end_of_each_call_without_the_token() {
    for repo in HostedRepo::on_each_forge() {
        let port = repo.forge.server.port;
        let url = format!(
            "http://oauth2:{CANARY}@127.0.0.1:{port}/{}.git",
            endpoints::project_path(repo.forge.kind)
        );
        repo.local.git(&["remote", "set-url", "origin", &url]);

        // The run fails the test if the output contains the token.
        let log = repo
            .leeward_with_env(&PROPOSE_PR, &[("LEEWARD_VERBOSE", "1")])
            .success()
            .stderr;

        let ended = call_numbers(&log, "took ");
        for call in [
            "git push ",
            "git ls-remote ",
            "forge `POST ",
            "forge `GET ",
            "build ",
        ] {
            let started = call_numbers(&log, call);
            assert!(
                !started.is_empty() && started.iter().all(|number| ended.contains(number)),
                "{call}: {log}"
            );
        }
    }
}
