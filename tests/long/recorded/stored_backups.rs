//! The commands that read the objects of backups, and those that set up a repository.

use leeward_adapters::forge::ForgeKind;

use super::transcript::Format::{Json, Text};
use super::transcript::Transcript;
use crate::reads::estate::Estate;
use crate::reads::layouts::Layout;
use crate::support::s3::KEY_FILE;
use crate::support::stored_sites::operator_pod;
use crate::support::two_sites::SITES;

fn start() -> (Estate, Transcript) {
    let estate = Estate::healthy([Layout::Manifest, Layout::Application], ForgeKind::GitHub);
    for site in SITES {
        estate.stored.site(site).api.put(operator_pod("1.20.0"));
    }
    let mut transcript = Transcript::new(&estate.hosted.local);
    transcript.repo.set_env("KUBECONFIG", "../kubeconfig");
    for (name, server) in estate.servers() {
        transcript.name_server(name, server);
    }
    (estate, transcript)
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn stored_backups() {
    let (estate, mut transcript) = start();
    transcript.run_as(Json, "check");
    transcript.run_as(Text, "backups --verify");
    transcript.run_as(Json, "backups --cluster eu:shop/db --context eu");

    transcript.event("the newest backup of `eu` loses a chunk");
    let site = estate.stored.site("eu");
    site.add_backup("newest", "08:00", 120).lose_a_chunk();
    transcript.run_as(
        Json,
        "backups --cluster eu:shop/db --context eu --verify --deep",
    );
    transcript.repo.write("../key.env", KEY_FILE);
    transcript.run(&format!(
        "backups --verify --url {}/pxc/eu/full --credentials ../key.env --cluster shop/db \
             --restore-manifest ../restore.yaml",
        site.old.endpoint()
    ));
    transcript.file("../restore.yaml");
    transcript.run_as(Text, "check");
    transcript.run("advance");

    transcript.assert_recorded("stored_backups");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn setup() {
    let (estate, mut transcript) = start();
    transcript.run_as(Text, "rbac --context eu");

    transcript.event("the repository has no configuration");
    estate.change(|repo| std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap());
    transcript.repo.git(&["fetch", "-q"]);
    let init = "init --forge github --ci github";
    transcript.run_as(Json, init);
    for path in transcript.repo.git(&["ls-files", "--others"]).lines() {
        transcript.file(path);
    }

    transcript.event("the new files are deleted");
    transcript.repo.git(&["clean", "-q", "-d", "--force"]);
    transcript.run_as(Text, init);

    transcript.assert_recorded("setup");
}
