//! The commands that need no server, in a copy of `overlays/gitops`.

use std::path::Path;

use super::transcript::{Format, Transcript, assert_recorded};
use crate::support::repo::{TestRepo, copy_dir};

fn start(format: Format) -> Transcript {
    let repo = TestRepo::gitops();
    let live_files = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/live");
    copy_dir(&live_files, &repo.temp_dir().join("live"));
    Transcript::new(&repo, format)
}

/// Proposes a stage for one cluster, merges it, and records the status.
fn merge_stage(transcript: &mut Transcript, flags: &str) {
    transcript
        .run(&format!("propose --cluster pxc-a/cluster1 {flags}"))
        .success();

    let repo = &transcript.repo;
    let branch = repo.git(&["branch", "--list", "leeward/*", "--format=%(refname:short)"]);
    repo.fast_forward(&branch);
    repo.git(&["branch", "-q", "-d", &branch]);

    transcript.event("it is merged");
    transcript.run("status");
}

#[test]
fn without_servers() {
    assert_recorded("without_servers", |format| {
        let mut transcript = start(format);
        transcript.run_as_text("");
        transcript.run("build clusters/prod-a/pxc");
        transcript.run("check --git-only");
        transcript.run("diagnose ../live/backup.log");
        transcript.run("plan");
        transcript.run("plan --storage unknown --to minio-b");
        transcript.run("plan --storage minio-a --to unknown");
        transcript.run_as_text("plan --storage minio-a --to minio-b --details");

        let diagnose = ["diagnose", "../live/backup.log", "--format", "json"];
        let diagnosis = transcript.repo.leeward(&diagnose).stdout;
        transcript.repo.write("../diagnosis.json", &diagnosis);
        transcript.run("propose --storage minio-a --to minio-b --diagnosis ../diagnosis.json");
        transcript.run("preview --head leeward/minio-a-1122/protect --cluster pxc-a/cluster1 --live ../live/prod-a.yaml");
        transcript.run("preview --head leeward/minio-a-1122/protect --git-only");
        transcript.run("withdraw minio-a-1122");

        transcript.run_as_text("schema advance");
        transcript.run_as_text("completions bash");
        transcript.run_as_text("man");
        transcript
    });
}

#[test]
fn other_actions() {
    assert_recorded("other_actions", |format| {
        let mut transcript = start(format);
        let first_commit = transcript.repo.rev_parse("HEAD");
        let mut incident = |description: &str, stages: &[&str]| {
            transcript
                .repo
                .git(&["reset", "-q", "--hard", &first_commit]);
            transcript.event(description);
            for flags in stages {
                merge_stage(&mut transcript, flags);
            }
        };

        incident(
            "a buffer",
            &[
                "--storage minio-a --to nas",
                "--stage failback --confirmed-backup on-a",
            ],
        );
        incident(
            "a move",
            &[
                "--storage minio-a --to minio-b --action move",
                "--stage resume --confirmed-backup on-b",
                "--stage cleanup",
            ],
        );
        incident(
            "a rotation to a key that expires",
            &[
                "--storage minio-a --action rotate --key-expires 2026-12-01",
                "--stage cleanup",
            ],
        );
        incident(
            "a repair",
            &["--storage minio-a --action repair --region eu-2"],
        );
        transcript
    });
}
