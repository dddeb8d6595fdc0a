//! The commands that need no server, in a copy of `overlays/gitops`.

use std::path::Path;

use super::transcript::Format::{Json, Text};
use super::transcript::Transcript;
use crate::support::repo::{TestRepo, copy_dir};

#[test]
fn without_servers() {
    let repo = TestRepo::gitops();
    let live_files = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/live");
    copy_dir(&live_files, &repo.temp_dir().join("live"));
    let mut transcript = Transcript::new(&repo);

    transcript.run_as(Text, "");
    transcript.run_as(Text, "build clusters/prod-a/pxc");
    transcript.run("check --git-only");
    let diagnosis = transcript.run_as(Json, "diagnose ../live/backup.log");
    transcript.run("plan");
    transcript.run_as(Json, "plan --storage unknown --to minio-b");
    transcript.run("plan --storage minio-a --to unknown");
    transcript.run_as(Text, "plan --storage minio-a --to minio-b");

    repo.write("../diagnosis.json", &diagnosis.stdout);
    transcript.run("propose --storage minio-a --to minio-b --diagnosis ../diagnosis.json");

    let preview = "preview --head leeward/minio-a-1122/protect";
    let live = "--cluster pxc-a/cluster1 --live ../live/prod-a.yaml";
    transcript.run_as(Text, &format!("{preview} {live}"));
    transcript.run(&format!("{preview} --git-only"));
    transcript.run_as(Text, "withdraw minio-a-1122");
    transcript.run_as(Text, "schema advance");

    transcript.assert_recorded("without_servers");
}
