//! The unattended commands on live sites, when a part of the repository or a site is unusual.

use leeward_adapters::forge::ForgeKind;

use super::estate::Estate;
use super::layouts::Layout;
use crate::support::exit_code::{EXTERNAL, SUCCESS};
use crate::support::http::Response;
use crate::support::two_sites::CLUSTER;

#[test_with::executable(kustomize || kubectl)]
#[test]
fn broken_values_fail_each_run_but_do_not_stop_the_rescue_of_others() {
    let estate = Estate::healthy([Layout::Manifest, Layout::DeclaredValues], ForgeKind::Gitea);
    estate.change(|repo| repo.append("us/values.yaml", "\tsize: 3\n"));
    let run_and_fail = |args: &[&str]| {
        let run = estate.run(args);
        assert_eq!(run.code, EXTERNAL, "{run:?}");
        assert!(run.stdout.contains("us/values.yaml"), "{run:?}");
        run.json()
    };

    // The site still shows the cluster and its backups.
    assert_eq!(
        run_and_fail(&["backups", "--verify"])["clusters"][1]["verdict"],
        "passed"
    );
    run_and_fail(&["advance"]);

    estate.start_outage();
    assert_eq!(
        run_and_fail(&["advance"])["clusters"][0]["reason"],
        "approval"
    );
    assert!(
        estate
            .hosted
            .forge
            .only_pull()
            .body
            .contains("us/values.yaml")
    );
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_site_that_may_have_generated_clusters_has_to_be_listed() {
    let estate = Estate::healthy([Layout::Manifest; 2], ForgeKind::Gitea);
    estate.change(|repo| repo.write("db.yaml.j2", CLUSTER));
    let report = estate.run(&["advance"]).success().json();
    assert_eq!(report["findings"][0]["id"], "cluster-not-watched");

    let assert_exit_code = |expected| {
        for args in [&["check"][..], &["backups", "--verify"]] {
            let run = estate.run(args);
            assert_eq!(run.code, expected, "{run:?}");
        }
    };
    assert_exit_code(SUCCESS);

    let site = estate.stored.site("us");
    site.api.server.intercept(|request| {
        let is_list = request.path.ends_with("/perconaxtradbclusters");
        is_list.then_some(Response::Disconnect)
    });
    assert_exit_code(EXTERNAL);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_root_with_colons_fails_over() {
    const ROOT: &str = "arn:aws:eks:us-east-1:1:cluster/us";

    let estate = Estate::healthy([Layout::Manifest; 2], ForgeKind::Gitea);
    estate.change(|repo| {
        std::fs::create_dir_all(repo.path().join(ROOT)).unwrap();
        std::fs::rename(repo.path().join("us"), repo.path().join(ROOT)).unwrap();
        repo.git(&["rm", "-q", "-r", "flux"]);
        repo.replace("leeward.yaml", "'us:", &format!("'{ROOT}:"));
    });
    let cluster = format!("{ROOT}:shop/db");

    let report = estate
        .run(&["check", "--cluster", &cluster])
        .success()
        .json();
    assert_eq!(report["clusters"][0]["context"], "us");
    estate
        .run(&["backups", "--verify", "--cluster", &cluster])
        .success();

    estate.start_outage();
    for _ in 0..2 {
        let report = estate.run(&["advance"]).success().json();
        assert_eq!(report["clusters"][0]["cluster"], cluster);
        assert_eq!(report["clusters"][0]["reason"], "approval");
        estate.hosted.forge.assert_one_pull();
    }
}
