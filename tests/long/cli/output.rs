//! Output is safe in every format: it has no secrets or control characters, and JSON and Markdown
//! stay well-formed. Suggested commands can be pasted into a shell.

use serde_json::Value;

use crate::support::exit_code::REFUSED;
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::{Run, TestRepo};

/// The manifest that both clusters share.
const MANIFEST: &str = "base/pxc/cluster.yaml";

/// Returns [`FAILOVER`] with `command` in place of `propose`, and with additional flags.
fn failover_as<'a>(command: &'a str, flags: &[&'a str]) -> Vec<&'a str> {
    let failover_flags = FAILOVER.strip_prefix(&["propose"]).unwrap();
    [&[command], failover_flags, flags].concat()
}

/// Returns the example repository with plain-text secrets in the manifest. Each secret contains
/// `sesame`.
fn repo_with_secrets() -> TestRepo {
    let repo = TestRepo::gitops();
    let options = "        nodeSelector:\n          workload: backup\n";
    let with_keys = format!(
        "{options}        containerOptions:\n          \
            env:\n          \
            - name: AWS_SECRET_ACCESS_KEY\n            \
            value: sesame-one\n          \
            - name: GPG_PASSPHRASE\n            \
            value: \"it's a: 'sesame-four'\"\n          \
            - name: MY_PWD\n            \
            value: \"sesame-five\\nsesame-six is long enough that the line which holds it is folded at sesame-seven\"\n          \
            args:\n            \
            xbcloud:\n            \
            - --s3-secret-key=sesame-two\n            \
            - --s3-secret-key\n            \
            - sesame-eight\n            \
            - \"--header=Authorization: Bearer sesame-nine\"\n"
    );

    repo.replace(MANIFEST, options, &with_keys);
    repo.replace(
        MANIFEST,
        "    storages:\n",
        "    annotations:\n      \
        x: y\n      \
        vault.example/token: sesame-ten\n    \
        storages:\n      \
        old:\n        \
        type: s3\n        \
        s3:\n          \
        bucket: old\n          \
        endpointUrl: https://key:sesame/three@old.example:9000\n",
    );

    repo.commit("keys in Git");
    repo
}

#[test]
fn no_format_prints_a_secret() {
    let repo = repo_with_secrets();
    for command in ["plan", "propose"] {
        for format in ["text", "markdown", "json"] {
            let args = failover_as(command, &["--format", format]);
            let default = repo.leeward(&args).success();
            assert!(!format!("{default:?}").contains("sesame"), "{default:?}");

            let run = repo.leeward_details(&args);
            assert_eq!(run.code, 0, "{run:?}");
            assert!(
                run.stdout.contains("secret-in-git"),
                "{command} {format}: {run:?}"
            );
            assert!(
                !run.stdout.contains("sesame") && !run.stderr.contains("sesame"),
                "{command} {format}: {}",
                run.stdout
            );
            assert!(
                run.stdout.contains("minio-b-credentials"),
                "the name of a Secret must be shown: {}",
                run.stdout
            );
        }
    }

    let message = repo.git(&["log", "-1", "--format=%B", "leeward/minio-a-1122/protect"]);
    assert!(!message.contains("sesame"), "{message}");
}

#[test]
fn json_is_one_flat_object() {
    let repo = TestRepo::gitops();
    for (command, has_proposal) in [("plan", false), ("propose", true)] {
        let run = repo.leeward(&failover_as(command, &["--format", "json"]));
        let report = run.json();
        assert_eq!(
            (&report["version"], &report["kind"]),
            (&1.into(), &"Plan".into())
        );
        assert_eq!(
            (&report["incident"], &report["stage"]),
            (&"minio-a-1122".into(), &"protect".into())
        );
        assert_eq!(report["proposal"].is_object(), has_proposal, "{command}");
        assert_eq!(report["clusters"][0]["is_refused"], false);
        assert_eq!(report["files"].as_array().unwrap().len(), 4);
    }
}

/// Asserts that code fences are closed and that every table row has as many columns as its header.
#[track_caller]
fn assert_well_formed(markdown: &str) {
    let mut fence = None::<String>;
    let mut columns = None;
    for line in markdown.lines() {
        let ticks: String = line.chars().take_while(|c| *c == '`').collect();
        match &fence {
            Some(open) if line == open => fence = None,
            Some(_) => {}
            None if ticks.len() >= 3 => fence = Some(ticks),
            None if line.starts_with('|') => {
                let cells = line.replace("\\|", "").matches('|').count();
                // The first row of a table is its header.
                let header_cells = *columns.get_or_insert(cells);
                assert_eq!(header_cells, cells, "{line}");
            }
            None => columns = None,
        }
    }

    assert_eq!(fence, None);
}

#[test]
fn markdown_stays_well_formed_with_fences_and_pipes_in_the_input() {
    let repo = TestRepo::gitops();
    repo.replace(
        MANIFEST,
        "    image: percona/percona-xtrabackup:8.0.35-34.1\n",
        "    image: percona/percona-xtrabackup:8.0.35-34.1\n    \
        annotations:\n      \
        note: |\n        \
        ```` a | b\n        \
        ```\n",
    );

    repo.commit("fences");

    let markdown_flags = [
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--format",
        "markdown",
    ];

    let reason = "a | b ``` <img> @team\n```\n# heading";
    let run = repo.leeward_details(&[&["plan", "--reason", reason], &markdown_flags[..]].concat());
    run.assert_clean_exit();
    assert_well_formed(&run.stdout);
    assert!(
        run.stdout
            .contains("\n  reason    a | b ``` <img> @team ``` # heading\n"),
        "{}",
        run.stdout
    );

    let refused =
        repo.leeward_details(&[&["plan", "--only-storage"], &markdown_flags[..]].concat());
    assert_eq!(refused.code, REFUSED);
    assert_well_formed(&refused.stdout);
}

#[test]
fn a_reason_is_sanitized_in_the_report_the_incident_and_the_commit() {
    for (reason, expected) in [
        (
            "the disk\nof minio-a  is\tfull",
            "the disk of minio-a is full",
        ),
        ("a\u{1b}[31mred\u{7f}\u{9b} b\u{202e}c", "a [31mred b c"),
        (
            "${cluster} */ }} {{ x }} \"'",
            "${cluster} */ }} {{ x }} \"'",
        ),
        ("Ausfall in Köln: 磁盘 💥", "Ausfall in Köln: 磁盘 💥"),
        ("kind: Secret\n---\n- a", "kind: Secret --- - a"),
        ("see https://key:sesame@minio", "see https://***@minio"),
    ] {
        let repo = TestRepo::gitops();
        let run = repo.leeward_details(&failover_with(&["--reason", reason]));
        assert_eq!(
            (run.code, run.stderr.as_str()),
            (0, ""),
            "{reason:?}: {run:?}"
        );
        assert!(
            run.stdout.contains(&format!("  reason    {expected}\n")),
            "{reason:?}: {run:?}"
        );

        let branch = "leeward/minio-a-1122/protect";
        let incident = repo.show(
            branch,
            "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
        );
        assert!(
            incident.contains(&format!("  reason: {}\n", Value::from(expected))),
            "{reason:?}: {incident}"
        );
        assert!(
            repo.git(&["log", "-1", "--format=%B", branch])
                .contains(expected),
            "{reason:?}"
        );
    }
}

#[test]
fn control_characters_from_the_repository_or_a_flag_are_escaped() {
    let repo = TestRepo::gitops();
    // The name tries to clear the screen and to forge a line of the report.
    repo.replace(
        MANIFEST,
        "- name: monthly\n",
        "- name: \"monthly\\u001b[2J\\nproven    forged\"\n",
    );
    repo.commit("forged");

    for format in ["text", "markdown", "json"] {
        let run = repo.leeward_details(&failover_as("plan", &["--format", format]));
        // U+202E reverses the direction of the text.
        let is_control = |c: char| (c.is_control() && c != '\n') || c == '\u{202e}';
        assert!(
            !run.stdout.contains(is_control) && !run.stderr.contains(is_control),
            "{format}: {run:?}"
        );
        assert!(
            !run.stdout
                .lines()
                .any(|line| line.trim_start().starts_with("proven    forged")),
            "{format}: {run:?}"
        );

        let escaped = match format {
            "json" => "u001b[2J",
            _ => "u{1b}[2J",
        };
        assert!(run.stdout.contains(escaped), "{format}: {run:?}");
    }

    let run = repo.leeward(&[
        "plan",
        "--cluster",
        "a\u{1b}[2J\nerror: b",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);

    assert!(
        !run.stderr.contains('\u{1b}') && !run.stderr.contains("\nerror: b"),
        "{run:?}"
    );
}

#[test]
fn next_commands_quote_paths_and_name_the_remote() {
    let repo = TestRepo::gitops();
    let next = |run: &Run| {
        run.stdout
            .lines()
            .last()
            .unwrap()
            .trim_start_matches("Next: ")
            .to_owned()
    };

    let branch = "leeward/minio-a-1122/protect";
    let run = repo.leeward(&FAILOVER);
    assert_eq!(next(&run), format!("git show {branch}"));

    let path_with_space = repo.temp_dir().join("a folder");
    repo.git(&[
        "clone",
        "-q",
        "-o",
        "up",
        "--branch",
        "main",
        ".",
        path_with_space.to_str().unwrap(),
    ]);

    let args = [
        &FAILOVER[..],
        &[
            "--incident",
            "other",
            "--repo",
            path_with_space.to_str().unwrap(),
        ],
    ]
    .concat();

    let run = repo.leeward(&args);
    assert_eq!(run.code, 0, "{run:?}");
    let push = format!(
        "git -C '{}' push -u up leeward/other/protect\n",
        path_with_space.display()
    );
    assert!(run.stdout.contains(&push), "{run:?}");
}

#[test]
fn the_next_command_repeats_a_sanitized_reason() {
    let repo = TestRepo::gitops();
    let reason = [
        "--reason",
        "the disk\nis full, see https://key:sesame@minio",
    ];
    let plan = repo.leeward_details(&failover_as("plan", &reason));
    let last = plan.stdout.lines().last().unwrap();

    assert!(
        last.starts_with("  leeward propose ") && last.contains("--reason 'the disk is full, see "),
        "{plan:?}"
    );
    assert!(!plan.stdout.contains("sesame"), "{plan:?}");

    repo.leeward(&[&FAILOVER[..], &reason].concat());
    let message = repo.git(&["log", "-1", "--format=%B", "leeward/minio-a-1122/protect"]);
    assert!(
        message.contains("\nthe disk is full, see https://***@minio\n"),
        "{message}"
    );
}

#[test]
fn an_error_about_an_overridden_patch_prints_no_secret() {
    let repo = TestRepo::gitops();
    let root = "clusters/prod-a/pxc/kustomization.yaml";
    // The replacement copies a storage with a secret over a field that leeward sets.
    let patch = "replacements:\n\
        - source: {kind: PerconaXtraDBCluster, fieldPath: spec.backup.storages.minio-a}\n  \
          targets:\n  \
          - select: {kind: PerconaXtraDBCluster}\n    \
            fieldPaths: [spec.backup.storages.minio-b-daily.s3]\n    \
            options: {create: true}\n";

    repo.append(root, patch);
    let options = "        nodeSelector:\n          workload: backup\n";
    let keys = "        containerOptions:\n          env:\n          - name: MY_KEY\n            value: sesame\n";
    repo.replace(MANIFEST, options, &format!("{options}{keys}"));
    repo.commit("replaced");

    let run = repo.leeward_details(&failover_as("plan", &[]));
    assert_ne!(run.code, 0, "{run:?}");
    assert!(
        !run.stdout.contains("sesame") && !run.stderr.contains("sesame"),
        "{run:?}"
    );
}

#[test]
fn the_error_of_a_refused_plan_shows_no_secret() {
    let repo = repo_with_secrets();
    // The refusal quotes the name of the missing storage, which is also the value of a secret.
    repo.replace(
        MANIFEST,
        "storageName: minio-a-binlogs",
        "storageName: sesame-one",
    );
    repo.commit("Paste a key into the wrong field");

    let run = repo.leeward(&failover_as("plan", &["--format", "json"]));

    assert!(run.stderr.contains("is refused"), "{run:?}");
    assert!(
        !run.stdout.contains("sesame") && !run.stderr.contains("sesame"),
        "{run:?}"
    );
}
