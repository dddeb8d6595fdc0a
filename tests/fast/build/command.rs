//! Tests `leeward build` and `--builder`: which builder runs, how that is reported, and the paths
//! in error messages.
//!
//! A shell script acts as `kustomize`, so that a test can choose its version and output.

use std::fs;
use std::os::unix::ffi::OsStrExt as _;

use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::repo::{Run, TestRepo, search_path};

/// The output of the fake kustomize.
const OBJECT: &str = "apiVersion: v1\nkind: A\nmetadata:\n  name: x\n";

/// Writes a fake `kustomize` into `../bin`. It reports `version`, and runs `script` for any other
/// command.
fn install_fake_kustomize(repo: &TestRepo, version: &str, script: &str) {
    let bin = repo.temp_dir().join("bin");
    fs::create_dir_all(&bin).unwrap();
    let text = format!("if [ \"$1\" = version ]; then echo '{version}'; exit; fi\n{script}");
    crate::support::script::write_script(&bin.join("kustomize"), &text);
}

/// Runs leeward with `bin` first in `PATH`.
fn leeward(repo: &TestRepo, bin: &str, args: &[&str]) -> Run {
    Run::from_command(
        repo.leeward_command(args)
            .env("PATH", format!("{bin}:/usr/bin:/bin")),
    )
}

fn find_kubectl() -> String {
    let found = std::env::split_paths(&search_path())
        .map(|bin| bin.join("kubectl"))
        .find(|path| path.is_file());
    found
        .expect("this test needs `kubectl` in PATH")
        .display()
        .to_string()
}

/// Returns a repository with the roots `plain`, which the built-in builder supports, and `rare`,
/// which it does not.
fn repo_with_two_roots() -> TestRepo {
    let repo = TestRepo::empty();
    repo.write("plain/kustomization.yaml", "resources: [x.yaml]\n");
    repo.write("plain/x.yaml", OBJECT);
    repo.write(
        "rare/kustomization.yaml",
        "buildMetadata: [originAnnotations]\n",
    );
    repo.commit("roots");
    repo
}

#[test]
fn a_build_by_the_external_program_is_noted_on_stderr() {
    let repo = repo_with_two_roots();
    install_fake_kustomize(
        &repo,
        "v5.6.0",
        &format!("printf '{}'", OBJECT.replace('\n', "\\n")),
    );
    let bin = repo.temp_dir().join("bin").display().to_string();

    // By default, the program runs only for what the built-in builder does not support.
    let plain = leeward(&repo, &bin, &["build", "plain"]);
    assert_eq!(
        plain,
        Run {
            code: 0,
            stdout: OBJECT.to_owned(),
            stderr: String::new()
        }
    );

    let rare = leeward(&repo, &bin, &["build", "rare"]);
    let folder = repo
        .path()
        .canonicalize()
        .unwrap()
        .join("rare")
        .display()
        .to_string();

    let note = format!(
        "note: built by kustomize v5.6.0, since unsupported: `{folder}/kustomization.yaml` uses `buildMetadata`, which the built-in builder does not support\n"
    );
    assert_eq!(
        rare,
        Run {
            code: 0,
            stdout: OBJECT.to_owned(),
            stderr: note
        }
    );

    let external = leeward(
        &repo,
        &bin,
        &["build", "plain", "--base", "HEAD", "--builder", "binary"],
    );
    assert_eq!(
        (external.code, external.stderr.as_str()),
        (0, "note: built by kustomize v5.6.0\n")
    );

    // `verify` runs both builders, and prints no note if they agree.
    let both = leeward(&repo, &bin, &["build", "plain", "--builder", "verify"]);
    assert_eq!(
        both,
        Run {
            code: 0,
            stdout: OBJECT.to_owned(),
            stderr: String::new()
        }
    );
}

#[test]
fn build_notes_an_unknown_kustomize_version() {
    let repo = repo_with_two_roots();
    let bin = repo.temp_dir().join("bin").display().to_string();
    for (version, description) in [
        (
            "{Version:kustomize/v3.8.1 GitCommit:0b35}",
            "kustomize v3.8.1",
        ),
        ("(devel)", "kustomize of unknown version"),
    ] {
        install_fake_kustomize(
            &repo,
            version,
            &format!("printf '{}'", OBJECT.replace('\n', "\\n")),
        );
        for builder in ["binary", "verify"] {
            let run = leeward(&repo, &bin, &["build", "plain", "--builder", builder]);
            let note = format!(
                "note: built by {description}, but leeward knows only the output of 5.5 to 5.8\n"
            );
            assert_eq!(
                run,
                Run {
                    code: 0,
                    stdout: OBJECT.to_owned(),
                    stderr: note
                }
            );
        }
    }
}

#[test_with::executable(kubectl)]
#[test]
fn a_plan_warns_of_a_version_that_leeward_does_not_know() {
    let repo = TestRepo::gitops();
    // The fake reports an old version. It drops the argument `build` and lets kubectl do the work.
    let kubectl = find_kubectl();
    install_fake_kustomize(
        &repo,
        "v3.8.1",
        &format!("shift; exec {kubectl} kustomize \"$@\""),
    );
    let bin = repo.temp_dir().join("bin").display().to_string();
    let args = [
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--format",
        "json",
        "--builder",
        "binary",
    ];

    for subcommand in ["plan", "propose"] {
        let run = leeward(&repo, &bin, &[&[subcommand][..], &args].concat());
        let report: serde_json::Value = serde_json::from_str(&run.stdout).unwrap();
        let finding = report["findings"]
            .as_array()
            .unwrap()
            .iter()
            .find(|finding| finding["id"] == "builder-version")
            .unwrap();

        let message = "built by kustomize v3.8.1, but leeward knows only the output of 5.5 to 5.8";
        assert_eq!(
            (&finding["level"], &finding["fact"]),
            (&"warn".into(), &message.into()),
            "{subcommand}"
        );
        assert_eq!(run.code, 0, "{subcommand}: {run:?}");
    }
}

#[test_with::executable(kubectl)]
#[test]
fn a_branch_with_manual_commits_costs_only_one_more_build() {
    let kubectl = find_kubectl();
    let repo = TestRepo::gitops();
    // Each build adds one line to the log.
    let log = repo.temp_dir().join("log");
    install_fake_kustomize(
        &repo,
        "v5.6.0",
        &format!(
            "echo >> {}; shift; exec {kubectl} kustomize \"$@\"",
            log.display()
        ),
    );

    let bin = repo.temp_dir().join("bin").display().to_string();
    let args = [
        "--cluster",
        "pxc-a/cluster1",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--builder",
        "binary",
    ];

    let count_builds = |subcommand: &str, extra_args: &[&str]| {
        fs::write(&log, "").unwrap();
        let run = leeward(
            &repo,
            &bin,
            &[&[subcommand, "--details"][..], &args, extra_args].concat(),
        );

        assert_eq!(run.code, 0, "{run:?}");
        assert!(
            run.stdout.contains("built by kustomize v5.6.0\n"),
            "{run:?}"
        );

        fs::read_to_string(&log).unwrap().lines().count()
    };

    let plan_builds = count_builds("plan", &[]);
    assert_eq!(count_builds("propose", &[]), plan_builds);

    // A manual commit on the branch has to be merged with the new proposal. Only the merge result
    // needs another build.
    repo.git(&["switch", "-q", "leeward/minio-a-1122/protect"]);
    repo.write("NOTES.md", "by hand\n");
    repo.commit("notes");
    repo.git(&["switch", "-q", "main"]);
    assert_eq!(
        count_builds("propose", &["--retention", "3"]),
        plan_builds + 1
    );
}

#[test]
fn kustomize_is_found_through_a_relative_path_entry() {
    let repo = repo_with_two_roots();
    install_fake_kustomize(
        &repo,
        "v5.6.0",
        &format!("printf '{}'", OBJECT.replace('\n', "\\n")),
    );
    let run = leeward(&repo, "../bin", &["build", "rare"]);
    assert_eq!((run.code, run.stdout.as_str()), (0, OBJECT), "{run:?}");
}

#[test]
fn errors_show_the_users_paths_instead_of_temporary_ones() {
    let repo = repo_with_two_roots();
    install_fake_kustomize(
        &repo,
        "v5.6.0",
        "echo \"Error: $2/nope.yaml is not there\" >&2; exit 1",
    );
    let bin = repo.temp_dir().join("bin").display().to_string();
    let top = repo.path().canonicalize().unwrap().display().to_string();

    let run = leeward(&repo, &bin, &["build", "plain", "--builder", "binary"]);
    let expected = format!(
        "error: failed to build `{top}/plain`\ncaused by: {top}/plain/nope.yaml is not there\nhint: kustomize build {top}/plain\n"
    );
    assert_eq!(
        run,
        Run {
            code: REFUSED,
            stdout: String::new(),
            stderr: expected
        }
    );

    // With `--base`, the files are not on disk, so there is no command to suggest.
    let run = leeward(
        &repo,
        &bin,
        &["build", "plain", "--base", "HEAD", "--builder", "binary"],
    );
    assert_eq!(
        run.stderr,
        "error: failed to build `plain`\ncaused by: plain/nope.yaml is not there\n"
    );

    // The built-in builder shows the user's paths too.
    repo.write("plain/kustomization.yaml", "resources: [y.yaml]\n");
    let run = leeward(&repo, &bin, &["build", "plain"]);
    assert!(
        run.stderr
            .contains(&format!("`{top}/plain/kustomization.yaml` is invalid: ")),
        "{run:?}"
    );
}

#[test]
fn folders_that_cannot_be_built_are_refused_by_name() {
    let repo = repo_with_two_roots();
    for (dir, cause) in [
        ("plain/nope/deeper", "no such folder\nhint: ls plain\n"),
        (
            "plain/x.yaml",
            "it is not a folder\nhint: leeward build plain\n",
        ),
    ] {
        let stderr = format!("error: failed to build `{dir}`\ncaused by: {cause}");
        assert_eq!(
            repo.leeward(&["build", dir]),
            Run {
                code: REFUSED,
                stdout: String::new(),
                stderr
            }
        );
    }

    let non_utf8 = repo.path().join(std::ffi::OsStr::from_bytes(b"odd\xff"));
    fs::create_dir(&non_utf8).unwrap();
    for args in [&["build"][..], &["build", "--base", "HEAD"]] {
        let mut command = repo.command(env!("CARGO_BIN_EXE_leeward"));
        let run = Run::from_command(
            command
                .current_dir(repo.path())
                .args(args)
                .arg(std::ffi::OsStr::from_bytes(b"odd\xff")),
        );

        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.stderr.contains("odd\\xff") && run.stderr.contains("is not UTF-8"),
            "{run:?}"
        );
    }
}

#[test]
fn an_unsupported_format_or_timeout_is_a_usage_error() {
    let repo = TestRepo::empty();
    // `build` and the other commands that have a single output format.
    for args in [
        &["build", "."][..],
        &["schema"],
        &["man"],
        &["completions", "bash"],
        &["demo"],
    ] {
        let run = repo.leeward(&[args, &["--format", "markdown"]].concat());
        let expected = format!(
            "error: `{}` has only one format, so `--format markdown` does not work\nhint: --format text\n",
            args[0]
        );
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (USAGE, "", expected.as_str())
        );
    }

    // The error itself is printed in the requested format.
    let run = repo.leeward(&["schema", "--format", "json"]);
    let failure: serde_json::Value = serde_json::from_str(&run.stdout).unwrap();
    assert_eq!((run.code, &failure["kind"]), (USAGE, &"Failure".into()));

    // The second timeout is `u64::MAX`.
    for seconds in ["0", "18446744073709551615"] {
        let run = repo.leeward(&["build", ".", "--timeout", seconds]);
        assert!(
            run.code == USAGE && run.stderr.contains("--timeout"),
            "{run:?}"
        );
    }
}
