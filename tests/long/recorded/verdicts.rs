//! A verdict that passes every check, and the stage that it confirms.

use super::transcript::Format::{Json, Text};
use super::transcript::Transcript;
use crate::support::merged_incident::{flux_kustomization, flux_source};
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn passed_verdict() {
    let stored = StoredSites::start();
    let (repo, site) = (&stored.sites.repo, stored.site("eu"));
    for (name, root) in [("pxc-a", "eu"), ("pxc-b", "us")] {
        let owner = two_sites::flux_kustomization(name, root);
        repo.write(&format!("flux/{root}.yaml"), &owner.to_string());
    }
    repo.commit("Deploy with Flux");
    stored.fail_over();

    let merge = repo.rev_parse("main");
    let mut owner = flux_kustomization(&merge);
    owner["spec"]["path"] = "eu".into();
    site.api.put(owner);
    site.api.put(flux_source(&merge));
    site.add_backup("on-target", "10:20", 100);

    let mut transcript = Transcript::new(repo);
    transcript.repo.set_env("KUBECONFIG", "../kubeconfig");
    transcript
        .repo
        .set_env("LEEWARD_NOW", "2026-11-22T10:30:00Z");
    transcript.name_server("old", &site.old.s3.server);
    transcript.name_server("new", &stored.new.s3.server);
    transcript.name_server("eu", &site.api.server);

    let verify = "verify --cluster eu:db --secrets values --wait-timeout 0 \
                  --verdict-out ../verdict.json --restore-manifest ../restore.yaml";
    transcript.run_as(Json, verify).success();
    transcript.file("../restore.yaml");
    transcript.run_as(
        Text,
        "propose --cluster eu:db --stage resume --verdict ../verdict.json",
    );

    transcript.assert_recorded("passed_verdict");
}
