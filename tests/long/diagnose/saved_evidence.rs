//! `diagnose --save DIR` writes redacted evidence to a folder, and `--evidence DIR` diagnoses it
//! again.

use serde_json::Value;

use crate::support::diagnose::logs::{UNKNOWN_KEY_LOG, repo_with_log, run_with_stdin};
use crate::support::exit_code::REFUSED;
use crate::support::repo::{TestRepo, files_below};

#[test]
fn a_pasted_log_is_saved_without_quote_marks_and_line_wraps() {
    let repo = TestRepo::empty();
    let line = "2026/11/22 03:00:01 ERROR: new collector: Head \"https://minio.a.example:9000/pxc-a/\": x509: certificate has expired";
    let (first, last) = line.split_at(80);
    repo.write("pod.log", &format!("> x\n> {first}\n> {last}\n"));
    let run = repo.leeward(&["diagnose", "--log", "pod.log", "--save", "kept"]);
    assert!(
        run.stdout
            .starts_with("TlsExpired in the binlog collector: ")
            && run.stdout.contains("pod.log:2\n"),
        "{run:?}"
    );
    assert_eq!(repo.read("kept/logs/01.log"), format!("x\n{line}\n\n"));
    assert_eq!(repo.leeward(&["diagnose", "--evidence", "kept"]), run);
    assert_eq!(repo.leeward(&["diagnose", "--log", "pod.log"]), run);
}

/// Parses a report and removes its prose, which may change between releases.
fn without_prose(report: &str) -> Value {
    let mut report: Value = serde_json::from_str(report).unwrap();
    for field in ["claim", "advice"] {
        report[field] = Value::Null;
    }

    // The release that wrote the fixtures did not have these fields.
    for field in ["next_step", "peer"] {
        report.as_object_mut().unwrap().remove(field);
    }
    for citation in report["evidence"].as_array_mut().unwrap() {
        citation.as_object_mut().unwrap().remove("error");
    }
    report
}

#[test]
fn evidence_from_an_earlier_release_gives_the_same_report() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/evidence");
    // Each of these folders has saved evidence, and the report of that release in `answer.json`.
    for name in ["sound", "full"] {
        let saved = folder.join(name);
        let run = TestRepo::empty().leeward(&[
            "diagnose",
            "--evidence",
            saved.to_str().unwrap(),
            "--format",
            "json",
        ]);

        let expected = std::fs::read_to_string(saved.join("answer.json")).unwrap();
        assert_eq!(
            (run.code, without_prose(&run.stdout)),
            (0, without_prose(&expected)),
            "{name}"
        );
    }
}

#[test]
fn a_failed_save_leaves_no_files_that_block_a_retry() {
    let repo = TestRepo::empty();
    repo.write("pod.log", "(InvalidAccessKeyId)\n");
    std::fs::create_dir(repo.path().join("kept")).unwrap();
    for folder in ["new", "kept"] {
        let run = repo.leeward(&[
            "diagnose",
            "--log",
            "pod.log",
            "--log",
            "nosuch.log",
            "--save",
            folder,
        ]);

        assert!(
            run.code == REFUSED && run.stderr.contains("failed to read log `nosuch.log`"),
            "{run:?}"
        );
        // leeward removes a folder that it created, and keeps one that already existed.
        assert_eq!(repo.path().join(folder).exists(), folder == "kept");

        let run = repo.leeward(&["diagnose", "--log", "pod.log", "--save", folder]);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        assert_eq!(repo.leeward(&["diagnose", "--evidence", folder]), run);
    }
}

#[test]
fn saved_evidence_gives_an_identical_report_and_contains_no_secret() {
    let mut repo = repo_with_log(UNKNOWN_KEY_LOG);
    repo.enable_details();
    let utf16_log: Vec<u8> = [0xff, 0xfe]
        .into_iter()
        .chain(
            "password: sesame-street\r\nAccess Denied.\r\n"
                .encode_utf16()
                .flat_map(u16::to_le_bytes),
        )
        .collect();

    std::fs::write(repo.path().join("wide.log"), utf16_log).unwrap();
    let sources = [
        "--log",
        "pod.log",
        "--log",
        "wide.log",
        "--log",
        "-",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ];

    for format in ["text", "markdown", "json"] {
        let bundle = format!("bundle-{format}");
        let args = [
            &["diagnose", "--format", format, "--save", &bundle],
            &sources[..],
        ]
        .concat();
        // Stdin has a colour code, a secret in nested JSON, and a truncated last line.
        let input =
            b"\x1b[31m{\"msg\": \"{\\\"secretKey\\\": \\\"sesame-street\\\"}\"}\n(SignatureDoesN";
        let first = run_with_stdin(&repo, &args, input);
        assert_eq!(first.code, 0, "{first:?}");

        let again = repo.leeward(&["diagnose", "--format", format, "--evidence", &bundle]);
        assert_eq!(again, first);

        let saved = files_below(&repo.path().join(&bundle));
        // The index and the three logs.
        assert_eq!(saved.len(), 4);

        for (path, bytes) in saved {
            let text = String::from_utf8(bytes).unwrap();
            assert!(!text.contains("sesame"), "{}: {text}", path.display());
        }

        let copy = repo.leeward(&[
            "diagnose",
            "--format",
            format,
            "--evidence",
            &bundle,
            "--save",
            &format!("{bundle}-copy"),
        ]);

        assert_eq!(copy, first);
    }

    // Saved evidence is never overwritten.
    let run = repo.leeward(&["diagnose", "--log", "pod.log", "--save", "bundle-text"]);
    let expected = "error: failed to save the evidence to `bundle-text`\ncaused by: the folder is not empty\nhint: --save DIR\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn an_index_that_is_invalid_or_points_outside_its_folder_is_refused() {
    let repo = repo_with_log(UNKNOWN_KEY_LOG);
    let index = |file: &str| {
        format!(
            r#"{{"version": 1, "kind": "Evidence", "subject": {{"clusters": [], "storage": null, "to": null}}, "logs": [{{"name": "x", "file": "{file}"}}]}}"#
        )
    };
    let error_for = |index: &str| {
        repo.write("bundle/evidence.json", index);
        let run = repo.leeward(&["diagnose", "--evidence", "bundle"]);
        assert_eq!((run.code, run.stdout.as_str()), (REFUSED, ""), "{run:?}");
        run.stderr
    };

    assert!(error_for(&index("../pod.log")).contains("`../pod.log`"));
    assert!(
        error_for(&index("none.log"))
            .contains("caused by: it has no file `none.log`\nhint: --evidence DIR\n")
    );
    assert!(
        error_for(&index("x").replace("\"version\": 1", "\"version\": 3"))
            .contains("is `Evidence` of version `3`, not `Evidence` of version `1` or `2`")
    );
    assert!(error_for("{").contains("caused by: `evidence.json`: "));

    std::os::unix::fs::symlink(
        repo.path().join("pod.log"),
        repo.path().join("bundle/link.log"),
    )
    .unwrap();
    assert!(error_for(&index("link.log")).contains("caused by: `link.log` is a link\n"));

    let run = repo.leeward(&["diagnose", "--evidence", "nowhere"]);
    assert!(
        run.code == REFUSED && run.stderr.contains("it has no file `evidence.json`"),
        "{run:?}"
    );
}
