//! `diagnose --log` reads log files or stdin, and reports one cause with the lines that show it.

use std::io::Write as _;

use serde_json::Value;

use crate::support::diagnose::logs::{UNKNOWN_KEY_LOG, repo_with_log, run_with_stdin};
use crate::support::exit_code::{EXTERNAL, REFUSED, USAGE};
use crate::support::repo::TestRepo;

#[test]
fn the_report_shows_the_cause_the_log_line_and_the_next_command() {
    let repo = repo_with_log(UNKNOWN_KEY_LOG);
    let run = repo.leeward(&[
        "diagnose",
        "--log",
        "pod.log",
        "--cluster",
        "pxc/cluster1",
        "--storage",
        "minio-a",
    ]);

    assert_eq!((run.code, run.stderr.as_str()), (0, ""));
    insta::assert_snapshot!(run.stdout, @r#"
    AccessKeyUnknown: the access key is unknown to the storage, or disabled (likely)
      job       not shown by the text
      where     ListObjectsV2
      evidence  pod.log:2
                  An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The
                  AWS Access Key Id you provided does not exist in our records.
      to do     rotate: if `endpointUrl` names the server that issued the key, first make a new key with
                `leeward key` and put it into the Secret; until its Secret has one that works, old
                backups can be neither restored nor deleted
    Next:
      leeward plan --cluster pxc/cluster1 --storage minio-a --action rotate --reason AccessKeyUnknown
    Or, if the new key is in another Secret:
      leeward plan --cluster pxc/cluster1 --storage minio-a --reason AccessKeyUnknown --action rotate --credentials-secret SECRET
    "#);

    let markdown = repo.leeward(&["diagnose", "--log", "pod.log", "--format", "markdown"]);
    insta::assert_snapshot!(markdown.stdout, @r#"
    ## AccessKeyUnknown

    ```text
    AccessKeyUnknown: the access key is unknown to the storage, or disabled (likely)
      job       not shown by the text
      where     ListObjectsV2
      evidence  pod.log:2
                  An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The
                  AWS Access Key Id you provided does not exist in our records.
      to do     rotate: if `endpointUrl` names the server that issued the key, first make a new key with
                `leeward key` and put it into the Secret; until its Secret has one that works, old
                backups can be neither restored nor deleted
    Next: leeward plan --storage STORAGE --action rotate
    Or, if the new key is in another Secret:
      leeward plan --storage STORAGE --action rotate --credentials-secret SECRET
    ```

    <details><summary>Details</summary>

    ```text
    AccessKeyUnknown: the access key is unknown to the storage, or disabled (likely)
      job       not shown by the text
      where     ListObjectsV2
      evidence  pod.log:2
                  An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The
                  AWS Access Key Id you provided does not exist in our records.
      read      pod.log, 4 lines
      to do     rotate: if `endpointUrl` names the server that issued the key, first make a new key with
                `leeward key` and put it into the Secret; until its Secret has one that works, old
                backups can be neither restored nor deleted
    Next: leeward plan --storage STORAGE --action rotate
    Or, if the new key is in another Secret:
      leeward plan --storage STORAGE --action rotate --credentials-secret SECRET
    ```

    </details>
    "#);
}

#[test]
fn the_json_report_has_all_fields_that_its_schema_requires() {
    let repo = repo_with_log(UNKNOWN_KEY_LOG);
    let run = repo.leeward(&["diagnose", "--log", "pod.log", "--format", "json"]);
    let report = run.json();
    let field = |field: &str| report[field].clone();
    assert_eq!(field("version"), 1);
    assert_eq!(field("kind"), "Diagnosis");
    assert_eq!(field("cause"), "AccessKeyUnknown");
    assert_eq!(field("confidence"), "likely");
    assert_eq!(field("calls_for"), "rotate");
    assert_eq!(field("side"), "storage");
    assert_eq!(report["evidence"][0]["source"], "pod.log");
    assert_eq!(report["evidence"][0]["line"], 2);

    let schema: Value = repo.leeward(&["schema", "diagnosis"]).json();
    for field in schema["required"].as_array().unwrap() {
        assert!(report.get(field.as_str().unwrap()).is_some(), "{field}");
    }
}

#[test]
fn the_default_schema_is_that_of_the_config_and_not_of_a_diagnosis() {
    let repo = TestRepo::empty();
    assert_eq!(
        repo.leeward(&["schema", "config"]),
        repo.leeward(&["schema"])
    );
}

#[test]
fn stdin_can_be_combined_with_files_but_only_once() {
    let repo = repo_with_log("quiet\n");
    let run = run_with_stdin(
        &repo,
        &["diagnose", "--log", "pod.log", "--log", "-"],
        UNKNOWN_KEY_LOG.as_bytes(),
    );
    assert_eq!(run.code, 0, "{run:?}");
    assert!(run.stdout.contains("stdin:2\n"), "{run:?}");

    let run = run_with_stdin(&repo, &["diagnose", "--log", "-", "--log", "-"], b"");
    let expected = "error: stdin is given twice\nhint: --log -\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn never_shows_a_secret() {
    let log = UNKNOWN_KEY_LOG.replace(
        "ListObjectsV2 operation:",
        "ListObjectsV2 operation: https://u:sesame-street@minio/ Signature=sesame-street",
    );
    let mut repo = repo_with_log(&log);
    repo.enable_details();

    for format in ["text", "markdown", "json"] {
        let run = repo.leeward(&["diagnose", "--log", "pod.log", "--format", format]);
        assert!(
            run.stdout.contains("***") && !run.stdout.contains("sesame"),
            "{run:?}"
        );
    }
}

#[test]
fn a_log_without_a_known_error_exits_with_4() {
    let repo = repo_with_log("all quiet\n");
    let run = repo.leeward(&["diagnose", "--log", "pod.log"]);
    assert_eq!(run.code, EXTERNAL, "{run:?}");
    assert!(
        run.stdout
            .starts_with("CannotTell: the evidence names no cause\n"),
        "{run:?}"
    );
    assert!(
        run.stderr
            .starts_with("error: the evidence names no cause\nhint: leeward diagnose --context "),
        "{run:?}"
    );
}

#[test]
fn a_missing_compressed_or_unreadable_log_is_refused() {
    let repo = repo_with_log("x");
    std::fs::write(repo.path().join("pod.log.gz"), [0x1f, 0x8b, 8, 0]).unwrap();
    std::fs::write(repo.path().join("wide.log"), b"x\0".repeat(8)).unwrap();
    std::fs::create_dir(repo.path().join("logs")).unwrap();
    for (file, expected) in [
        (
            "none.log",
            "error: failed to read log `none.log`\ncaused by: no such file\nhint: --log FILE\n",
        ),
        (
            "logs",
            "error: failed to read log `logs`\ncaused by: it is a folder\nhint: --log FILE\n",
        ),
        (
            "pod.log.gz",
            "error: failed to read log `pod.log.gz`\ncaused by: it is compressed\nhint: gzip -dc pod.log.gz | leeward diagnose --log -\n",
        ),
        (
            "wide.log",
            "error: failed to read log `wide.log`\ncaused by: it has text in UTF-16, but does not start with a byte order mark\nhint: convert the log to UTF-8; if it mixes encodings, convert each part separately\n",
        ),
    ] {
        let run = repo.leeward(&["diagnose", "--log", file]);
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", expected)
        );
    }
}

#[test]
fn a_run_without_evidence_is_a_usage_error() {
    let run = TestRepo::empty().leeward(&["diagnose"]);
    let expected = "error: there is no evidence: name a site with `--context`, or a log with `--log`\nhint: --context NAME\n";
    assert_eq!((run.code, run.error_text()), (USAGE, expected));
}

#[test]
fn a_log_can_be_an_argument_or_stdin_without_the_flag() {
    let repo = repo_with_log(UNKNOWN_KEY_LOG);
    let expected = repo.leeward(&["diagnose", "--log", "pod.log"]);
    assert_eq!(expected.code, 0, "{expected:?}");
    assert_eq!(repo.leeward(&["diagnose", "pod.log"]), expected);

    // The argument overrides the variable.
    let variable = [("LEEWARD_LOG", "other.log")];
    assert_eq!(
        repo.leeward_with_env(&["diagnose", "pod.log"], &variable),
        expected
    );

    let run = run_with_stdin(&repo, &["diagnose"], UNKNOWN_KEY_LOG.as_bytes());
    assert_eq!(
        (run.code, run.stdout),
        (0, expected.stdout.replace("pod.log", "stdin"))
    );

    let empty = run_with_stdin(&repo, &["diagnose"], b"");
    assert_eq!(
        (empty.code, empty.stderr.lines().next()),
        (USAGE, Some("error: stdin is empty"))
    );
}

#[test]
fn a_log_of_fifty_megabytes_is_read_in_little_memory() {
    let repo = TestRepo::empty();
    let mut file =
        std::io::BufWriter::new(std::fs::File::create(repo.path().join("pod.log")).unwrap());
    // The file name in this harmless line must not be taken for an S3 error.
    let line = "261122 03:01:10 xbcloud: [1] successfully uploaded chunk: c1-full/app/AccessDenied.ibd.00000000000000000017, size: 10485760\n";
    let lines = 50_000_000 / line.len();
    for number in 0..lines {
        file.write_all(line.as_bytes()).unwrap();
        if number == lines / 2 {
            file.write_all(b"\xff\xfe\n").unwrap();
        }
    }

    file.write_all(
        b"261122 03:06:31 xbcloud: S3 error message: Bucket quota exceeded\n261122 03:06:33 xbcloud: Upload failed.\n",
    )
    .unwrap();
    file.into_inner().unwrap();
    // Limit the address space to about 400 MB.
    let run = repo.leeward_through(
        &["sh", "-c", "ulimit -v 400000; exec \"$@\"", "sh"],
        &["diagnose", "--log", "pod.log"],
        &[],
    );

    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout.starts_with("QuotaExceeded in the backup: "),
        "{run:?}"
    );
    // The error follows the filler lines and the one line of invalid UTF-8.
    assert!(
        run.stdout.contains(&format!("pod.log:{}\n", lines + 2)),
        "{run:?}"
    );
}

#[test]
fn a_signature_error_suggests_testing_the_key_before_rotating_it() {
    let mut repo = TestRepo::empty();
    repo.enable_details();
    let refused =
        "An error occurred (SignatureDoesNotMatch) when calling the ListObjectsV2 operation: x\n";
    repo.write("pod.log", refused);
    let run = repo.leeward(&["diagnose", "--log", "pod.log"]);

    assert!(
        run.stdout.starts_with("SecretKeyWrong: ")
            && run
                .stdout
                .contains("to do     look further: a proxy that changes requests"),
        "{run:?}"
    );

    let next = "Next: leeward diagnose --probe https://HOST:PORT/BUCKET --credentials FILE\n";
    assert!(run.stdout.ends_with(next), "{run:?}");

    // If only a write has a bad signature, the key is not the likely cause.
    repo.write("pod.log", &refused.replace("ListObjectsV2", "PutObject"));
    let run = repo.leeward(&["diagnose", "--log", "pod.log"]);
    assert!(
        run.stdout.starts_with("RequestRefused in the backup: ")
            && run.stdout.contains("A proxy that"),
        "{run:?}"
    );
}
