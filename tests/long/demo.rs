//! Tests what `leeward demo` commits, and the pages that quote it.

use std::path::Path;

use crate::support::markdown::code_blocks;
use crate::support::repo::{TestRepo, kustomize_build};

/// With this clock, the incident has the same name as in the rest of the manual.
const CLOCK: (&str, &str) = ("LEEWARD_NOW", "2026-11-24T10:00:00Z");

fn read_page(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn kustomize_builds_a_failover_and_a_failback_from_the_commits() {
    let repo = TestRepo::empty();
    repo.leeward_with_env(&["demo", "--dir", "../demo"], &[CLOCK])
        .success();
    let demo = repo.sibling("demo");

    assert_eq!(demo.git(&["diff", "main~4", "main"]), "");
    assert!(demo.read("pull-request-4.md").starts_with("# Clean up"));
    assert!(demo.read("readiness.html").contains("2 of 2 clusters"));

    for (stage, commit, storage, collects_binlogs) in [
        ("protect", "main~3", "minio-b", false),
        ("resume", "main~2", "minio-b", true),
        ("failback", "main~1", "minio-a", true),
    ] {
        demo.git(&["switch", "-q", "--detach", commit]);
        for site in ["eu", "us"] {
            let manifest = kustomize_build(&demo.path().join(site));
            let cluster: serde_json::Value = serde_yaml::from_str(&manifest).unwrap();
            let backup = &cluster["spec"]["backup"];

            assert_eq!(backup["schedule"][0]["storageName"], storage, "{stage}");
            assert_eq!(backup["pitr"]["enabled"], collects_binlogs, "{stage}");
        }
    }
}

#[test]
fn the_pages_quote_the_demo_and_the_tutorial_works() {
    let repo = TestRepo::empty();
    let run = repo
        .leeward_with_env(&["demo", "--details", "--dir", "../demo"], &[CLOCK])
        .success();
    let demo = repo.sibling("demo");
    assert!(!run.stdout.contains("warning"), "{}", run.stdout);

    let [readme, tutorial] = ["README.md", "docs/guides/tutorial.md"].map(read_page);
    for page in [&readme, &tutorial] {
        let quotes = [code_blocks(page, "text"), code_blocks(page, "diff")].concat();
        assert!(!quotes.is_empty());
        for quote in quotes {
            assert!(run.stdout.contains(&quote), "{quote}");
        }
    }

    // The first block of the tutorial starts the demo, and changes into its folder.
    let script = code_blocks(&tutorial, "sh")[1..].concat();
    for line in script.lines() {
        let output = demo.shell_command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
}
