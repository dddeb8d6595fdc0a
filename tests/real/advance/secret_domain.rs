//! Takes an incident to cleanup while the forge, the storage and the target share a domain. Flux fills
//! that domain and a folder into the storage's location from a Secret.
//!
//! Hiding those values must not damage anything else. So Gitea has to serve each link, and a shell
//! has to run each command.

use std::collections::BTreeSet;
use std::process::Output;
use std::time::Duration;

use regex::Regex;
use serde_json::{Value, json};

use super::advance_to_cleanup_with;
use super::environment::{SECRET_FOLDER, SECRET_VARIABLES, TwoSiteEnv, Variation};
use super::sites::{BUCKET, fail_backup};
use crate::testbed::Testbed;
use crate::testbed::domain::{FORGE_HOST, STORAGE_HOST, TARGET_HOST};
use crate::testbed::http_client::request;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::s3_server::KeyAndSize;
use crate::testbed::wait::wait_until;
use crate::verify_failures::recovery::GitOpsController;

/// The start of the only command that a pull request offers for the time before its merge.
const WITHDRAW: &str = "leeward withdraw ";
/// The only hint that is no command. The testbed's storages use plain HTTP.
const USE_HTTPS: &str = "give the target an `https://` endpoint";
/// The exit code for an unsafe plan.
const REFUSED: i32 = 3;

pub(crate) fn every_link_opens_and_every_command_runs(testbed: &Testbed) {
    let variation = Variation {
        has_secret_domain: true,
        ..Variation::default()
    };
    let storages = ["domain-a", "domain-b"];
    let mut env = TwoSiteEnv::start_with(testbed, GitOpsController::Flux, storages, variation);
    env.grant_rights();
    env.run_schedules("before");
    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);

    let mut reader = Reader::default();
    // The reader also runs the deletions.
    advance_to_cleanup_with(&mut env, "after", |env| reader.advance(env), |_, _| {});
    assert_eq!(env.storage_b.objects(BUCKET, "").unwrap(), []);

    let history =
        env.run_script("git fetch -q origin '+refs/pull/*:refs/pull/*' && git log --patch --all");
    reader.read(&env, &history);

    let is_guarded_deletion = |command: &String| {
        command.contains("\ndelete_data ") && command.contains("${SECRET_FOLDER:?}")
    };
    assert!(
        reader.commands.iter().any(is_guarded_deletion),
        "{:#?}",
        reader.commands
    );
    for (port, host) in [
        (env.repository.server.port(), FORGE_HOST),
        (env.storage_b.port(), TARGET_HOST),
        (env.storage_a.port(), "s3.${SECRET_DOMAIN}"),
    ] {
        assert_eq!(reader.find_hosts(port), BTreeSet::from([host.to_owned()]));
    }
}

/// A user who reads all that leeward writes, opens its links and runs its commands.
#[derive(Default)]
struct Reader {
    /// The texts so far.
    texts: BTreeSet<String>,
    /// The commands that have run.
    commands: BTreeSet<String>,
    /// The commands of the last pull request that are meant for the time after its merge.
    after_merge: Vec<String>,
}

impl Reader {
    /// Runs `advance` in both formats, follows its output and its pull requests, and returns the report.
    fn advance(&mut self, env: &TwoSiteEnv<'_>) -> Value {
        let text = String::from_utf8(env.run_advance(&["--details"]).stdout).unwrap();
        let report = env.advance();

        let mut commands = Vec::new();
        for text in [text, format!("{report:#}")] {
            self.read(env, &text);
            commands.extend(find_all(r"(?m)^ *(?:hint|Next): (.+)", &text));
            for block in find_all(r"(?m)^Next:\n((?:  .+\n)+)", &text) {
                commands.extend(block.lines().map(|line| line.trim().to_owned()));
            }
        }
        commands.extend(find_hints(&report));
        commands.append(&mut self.after_merge);

        for post in read_posts(env) {
            if self.read(env, &post) {
                commands.extend(find_all("Hint: `(.+?)`", &post));
                for command in find_all(r"(?s)```sh\n(.+?)\n```", &post) {
                    if command.starts_with(WITHDRAW) {
                        commands.push(command);
                    } else {
                        self.after_merge.push(command);
                    }
                }
            }
        }

        for command in commands {
            if command != USE_HTTPS && self.commands.insert(command.clone()) {
                self.run(env, &command, &report);
            }
        }
        report
    }

    /// Checks a text, and returns whether it is new.
    fn read(&mut self, env: &TwoSiteEnv<'_>, text: &str) -> bool {
        let is_new = self.texts.insert(text.to_owned());
        if is_new {
            for value in [STORAGE_HOST, SECRET_FOLDER] {
                assert!(!text.contains(value), "{value}: {text}");
            }
            assert_links_open(env, text);
        }
        is_new
    }

    /// Runs a command so that the incident stays on its way to the failback, and reads the output.
    fn run(&mut self, env: &TwoSiteEnv<'_>, command: &str, report: &Value) {
        assert_needs_its_variables(env, command);
        let run = |line: &str| run_in_shell(env, line, &SECRET_VARIABLES);
        let is = |name: &str, stage: &str| {
            command.starts_with(&format!("leeward {name} "))
                && command.contains(&format!("--stage {stage}"))
        };

        let (output, exit_code) = if command.starts_with(WITHDRAW) {
            (withdraw_and_reopen(env, command, report), 0)
        } else if is("propose", "cleanup") {
            // This decides to stay on B, so its branch must not leave the clone.
            (run(&command.replace(" --pr", "")), 0)
        } else if is("propose", "failback") {
            // This undoes a stage, which leeward refuses while A is down.
            (run(command), REFUSED)
        } else if is("verify", "failback") {
            // This starts no backup, and needs one from after the merge.
            env.run_schedules("nightly");
            (run(command), 0)
        } else {
            (run(command), 0)
        };

        assert_eq!(
            output.status.code(),
            Some(exit_code),
            "{command}: {output:?}"
        );
        for stream in [output.stdout, output.stderr] {
            let text = String::from_utf8(stream).unwrap();
            self.read(env, &text);
            if text.starts_with("#!/bin/sh\n") && self.commands.insert(text.clone()) {
                self.run(env, &text, report);
            }
        }
    }

    /// Returns each spelling that the texts have for the host at `port`.
    fn find_hosts(&self, port: u16) -> BTreeSet<String> {
        let pattern = format!(r"([\w.${{}}*-]+):{port}\b");
        (self.texts.iter())
            .flat_map(|text| find_all(&pattern, text))
            .collect()
    }
}

/// Returns the first group of each match.
fn find_all(pattern: &str, text: &str) -> Vec<String> {
    let pattern = Regex::new(pattern).unwrap();
    (pattern.captures_iter(text))
        .map(|found| found[1].to_owned())
        .collect()
}

/// Returns the commands that the clusters and the findings of a report suggest.
fn find_hints(report: &Value) -> Vec<String> {
    let [clusters, findings] = ["clusters", "findings"].map(|key| report[key].as_array().unwrap());
    (clusters.iter())
        .flat_map(|cluster| cluster["hints"].as_array().unwrap())
        .chain(findings.iter().map(|finding| &finding["hint"]))
        .filter_map(|hint| hint.as_str().map(str::to_owned))
        .collect()
}

/// Returns the title and the body of each pull request, and each comment.
fn read_posts(env: &TwoSiteEnv<'_>) -> Vec<String> {
    let mut posts = Vec::new();
    for list in ["pulls?state=all", "issues/comments"] {
        let path = format!("{}/{list}", env.repository.api_path());
        let items = env.repository.server.api("GET", &path, None).unwrap();
        for item in items.as_array().unwrap() {
            let fields = ["title", "body"].map(|key| item[key].as_str());
            posts.extend(fields.into_iter().flatten().map(str::to_owned));
        }
    }
    posts
}

/// Asserts that Gitea serves each link with its port or with the name of the repository.
fn assert_links_open(env: &TwoSiteEnv<'_>, text: &str) {
    let gitea = env.repository.server;
    let origin = gitea.public_url(&gitea.origin());
    let marks = [
        format!(":{}", gitea.port()),
        format!("/{}", env.repository.name),
    ];

    for link in find_all(r#"(https?://[^\s"`)<>\\]*[^\s"`)<>\\.,:;])"#, text) {
        if marks.iter().any(|mark| link.contains(mark)) {
            let path = link
                .strip_prefix(&origin)
                .unwrap_or_else(|| panic!("{link}: {text}"));
            let response = request(gitea.port(), "GET", path, None, None).unwrap();
            assert_eq!(response.status, 200, "{link}");
        }
    }
}

/// Runs `command` without each variable that it reads, and with a wrong value. It has to fail before it
/// changes anything.
fn assert_needs_its_variables(env: &TwoSiteEnv<'_>, command: &str) {
    for (name, _) in SECRET_VARIABLES
        .iter()
        .filter(|(name, _)| command.contains(name))
    {
        let mut unset = SECRET_VARIABLES.to_vec();
        unset.retain(|(other, _)| other != name);
        let wrong = [unset.as_slice(), &[(name, "wrong")]].concat();

        for (variables, expected_error) in [(unset, *name), (wrong, "condition not met")] {
            let before = list_backups_and_objects(env);
            let output = run_in_shell(env, command, &variables);
            assert!(!output.status.success(), "{command}: {output:?}");
            assert!(
                String::from_utf8_lossy(&output.stderr).contains(expected_error),
                "{command}: {output:?}"
            );
            assert_eq!(list_backups_and_objects(env), before, "{command}");
        }
    }
}

/// Returns the Backups of both sites that are not being deleted, and the objects on the running storages.
fn list_backups_and_objects(env: &TwoSiteEnv<'_>) -> (Vec<String>, Vec<KeyAndSize>) {
    let backups = [env.eu.pxc.backups(), env.us.backups()].concat();
    let names = (backups.iter())
        .filter(|backup| backup["metadata"]["deletionTimestamp"].is_null())
        .map(|backup| object_name(backup).to_owned());
    let objects = [&env.storage_a, &env.storage_b]
        .into_iter()
        .filter(|server| server.is_running())
        .flat_map(|server| server.objects(BUCKET, "").unwrap());
    (names.collect(), objects.collect())
}

/// Runs `command` in a fresh clone. The pods run meanwhile, because it may wait for a backup.
fn run_in_shell(env: &TwoSiteEnv<'_>, command: &str, variables: &[(&str, &str)]) -> Output {
    let mut shell = env.shell_with_rclone(command);
    env.use_fresh_clone(&mut shell);
    shell.envs(variables.iter().copied());

    std::thread::scope(|scope| {
        let run = scope.spawn(|| shell.output().unwrap());
        while command.contains("leeward verify ") && !run.is_finished() {
            env.run_pods();
            std::thread::sleep(Duration::from_secs(1));
        }
        run.join().unwrap()
    })
}

/// Runs a command that withdraws the pull request of `report`, and then restores that pull request.
fn withdraw_and_reopen(env: &TwoSiteEnv<'_>, command: &str, report: &Value) -> Output {
    let mut clusters = report["clusters"].as_array().unwrap().iter();
    let number = clusters
        .find_map(|cluster| cluster["pull_request"]["number"].as_u64())
        .unwrap();
    let gitea = env.repository.server;
    let path = format!("{}/pulls/{number}", env.repository.api_path());
    let read_pull = || gitea.api("GET", &path, None).unwrap();
    let branch = read_pull()["head"]["ref"].as_str().unwrap().to_owned();
    env.run_script(&format!("git fetch -q origin {branch}"));

    let output = run_in_shell(env, command, &[]);
    assert_eq!(read_pull()["state"], "closed", "{command}: {output:?}");

    // Gitea closes the pull requests of a deleted branch in the background, also a reopened one.
    let feed_path = format!("{}/activities/feeds", env.repository.api_path());
    let find_deletion = || {
        let feed = gitea.api("GET", &feed_path, None)?;
        let is_deletion = |entry: &Value| {
            entry["op_type"] == "delete_branch"
                && entry["ref_name"]
                    .as_str()
                    .is_some_and(|name| name.ends_with(&branch))
        };
        let is_found = feed.as_array().unwrap().iter().any(is_deletion);
        is_found.then_some(()).ok_or_else(|| feed.to_string())
    };
    wait_until(Duration::from_mins(1), find_deletion).unwrap();

    env.run_script(&format!(
        "git push -q origin FETCH_HEAD:refs/heads/{branch}"
    ));
    let reopen = || gitea.api("PATCH", &path, Some(&json!({"state": "open"})));
    wait_until(Duration::from_mins(1), reopen).unwrap();
    output
}
