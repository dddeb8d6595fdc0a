//! Runs the script of the generated `CronJob` against each fake forge. `tests/real/advance/cronjob.rs`
//! runs it with a real service account.

use leeward_adapters::forge::ForgeKind;
use serde_json::Value;

use crate::support::advance::world::World;
use crate::support::forge::fake::endpoints::project_path;
use crate::support::forge::fixture::CANARY;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::repo::{isolated_command, search_path_with_leeward};

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_script_opens_a_pull_request_on_a_forge_under_a_path_prefix() {
    for (kind, server_variable) in [
        (ForgeKind::Gitea, "GITEA_SERVER_URL"),
        (ForgeKind::GitLab, "CI_SERVER_URL"),
        (ForgeKind::GitHub, "GITHUB_SERVER_URL"),
    ] {
        let mut world = World::on_forge(kind, |_| {});
        world.run_schedules();
        world.start_outage();
        let local = &world.hosted.local;
        let server = world.hosted.forge.server.under_prefix("/code").url() + "/code";
        let remote = format!("{server}/{}.git", project_path(kind));
        local.git(&["remote", "set-url", "origin", &remote]);
        local
            .leeward_with_env(
                &["init", "--cronjob", "leeward:1"],
                &[(server_variable, &server)],
            )
            .success();

        let manifests = local.read(".leeward/cronjob/base/cronjob.yaml");
        let cronjob = &leeward_core::model::yaml::parse_documents(&manifests).unwrap()[0];
        let container =
            &cronjob["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0];
        let home = tempfile::tempdir().unwrap();
        let localize = |text: &Value| {
            text.as_str()
                .unwrap()
                .replace("/tmp/", &format!("{}/", home.path().display()))
        };

        let mut shell = isolated_command("sh", home.path());
        for variable in container["env"].as_array().unwrap() {
            let value = match variable["valueFrom"]["secretKeyRef"]["key"].as_str() {
                Some("token") => CANARY.to_owned(),
                Some(_) => continue,
                None => localize(&variable["value"]),
            };
            shell.env(variable["name"].as_str().unwrap(), value);
        }
        // The fake API server has no service accounts, so leeward gets another kubeconfig.
        shell
            .args(["-ec", &localize(&container["args"][0])])
            .env("PATH", search_path_with_leeward())
            .env("API_SERVER", "127.0.0.1:1")
            .env("LEEWARD_KUBECONFIG", local.temp_dir().join("kubeconfig"))
            .env("LEEWARD_CONTEXT", "eu")
            .env("LEEWARD_NOW", world.now.to_string());

        run_without_leak(&mut shell).success();

        assert!(world.only_open_pull().head.ends_with("/protect"));
    }
}
