//! The commands that read the objects of backups, and those that set up a repository.

use leeward::forge::ForgeKind;

use super::transcript::{Format, Transcript, assert_recorded};
use crate::reads::estate::Estate;
use crate::reads::layouts::Layout;
use crate::support::s3::KEY_FILE;

fn start(format: Format) -> (Estate, Transcript) {
    let estate = Estate::healthy([Layout::Manifest, Layout::Application], ForgeKind::GitHub);
    let mut transcript = Transcript::new(&estate.hosted.local, format);
    transcript.repo.set_env("KUBECONFIG", "../kubeconfig");
    for (name, server) in estate.servers() {
        transcript.name_server(name, server);
    }
    (estate, transcript)
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn stored_backups() {
    assert_recorded("stored_backups", |format| {
        let (estate, mut transcript) = start(format);
        transcript.run("check");
        transcript.run_as_text("check --details");
        for format in ["markdown", "html", "prometheus"] {
            transcript.run_as_text(&format!("check --format {format}"));
        }
        transcript.run("backups --verify");
        transcript.run("backups --cluster eu:shop/db --context eu --copy-to new");

        transcript.event("the newest backup of `eu` loses a chunk");
        let site = estate.stored.site("eu");
        site.add_backup("newest", "08:00", 120).lose_a_chunk();
        transcript.run("backups --cluster eu:shop/db --context eu --verify --deep");
        transcript.repo.write("../key.env", KEY_FILE);
        transcript.run(&format!(
            "backups --verify --url {}/pxc/eu/full --credentials ../key.env --cluster shop/db \
             --restore-manifest ../restore.yaml",
            site.old.endpoint()
        ));
        transcript.file("../restore.yaml");
        transcript.run("check");
        transcript.run("advance");
        transcript
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn setup() {
    assert_recorded("setup", |format| {
        let (estate, mut transcript) = start(format);
        transcript.run("rbac --context eu");
        transcript.run("rbac --script");

        transcript.event("the repository has no configuration");
        estate.change(|repo| std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap());
        transcript.repo.git(&["fetch", "-q"]);
        transcript.run("init --forge github --ci github");
        for path in transcript.repo.git(&["ls-files", "--others"]).lines() {
            transcript.file(path);
        }
        transcript
    });
}
