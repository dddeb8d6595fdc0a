//! Previews and changes folders with `helmCharts`, with the real `kubectl` and Helm.

use std::path::PathBuf;

use leeward_core::model::yaml::parse_documents;
use serde_json::json;

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::http::{Response, Server};
use crate::support::repo::{Run, TestRepo, search_path};
use crate::support::two_sites::{CONTEXTS, files};
use crate::testbed::{Testbed, program};

pub(crate) const KUSTOMIZATION: &str = "eu/kustomization.yaml";

const TEMPLATE: &str = "\
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}
  namespace: shop
  labels: {color: {{ .Values.color }}{{ if .Values.dark }}-dark{{ end }}}
";

/// Adds a local chart to the folder of the cluster in `eu`. Does not commit.
pub(crate) fn add_chart(repo: &TestRepo) {
    repo.write(
        "eu/charts/web/Chart.yaml",
        "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    );
    repo.write("eu/charts/web/values.yaml", "color: grey\n");
    repo.write("eu/charts/web/templates/config.yaml", TEMPLATE);
    repo.append(
        KUSTOMIZATION,
        "helmCharts:\n- name: web\n  releaseName: site\n  valuesInline: {color: red, dark: off, paths: [/]}\n",
    );
}

/// Returns a `PATH` that starts with the folders of these programs.
pub(crate) fn path_with(names: &[&str]) -> String {
    let mut folders: Vec<PathBuf> = names
        .iter()
        .map(|name| program::path(name).unwrap().parent().unwrap().to_owned())
        .collect();
    folders.extend(std::env::split_paths(&search_path()));
    std::env::join_paths(folders)
        .unwrap()
        .into_string()
        .unwrap()
}

fn repo_with_chart() -> TestRepo {
    let mut repo = TestRepo::with_files(files(CONTEXTS));
    // kustomize accepts Helm 4 only from 5.8.1 on.
    repo.set_env("PATH", &path_with(&["helm-3", "kubectl"]));
    add_chart(&repo);
    repo.commit("Add a chart");
    repo
}

/// Previews a branch with one edit of the kustomization.
fn preview_edit(repo: &TestRepo, from: &str, to: &str) -> Run {
    repo.git(&["switch", "-q", "--detach", "main"]);
    repo.replace(KUSTOMIZATION, from, to);
    repo.commit("Edit the chart");
    repo.leeward(&[
        "preview",
        "--base",
        "main",
        "--git-only",
        "--format",
        "json",
    ])
}

pub(crate) fn a_local_chart_is_rendered_as_by_kustomize(_testbed: &Testbed) {
    let repo = repo_with_chart();

    let run = preview_edit(&repo, "red", "blue");

    let reference = Run::from_command(
        repo.command_in_repo("sh")
            .args(["-c", "kubectl kustomize --enable-helm eu"]),
    );
    assert!(reference.stdout.contains("color: blue\n"), "{reference:?}");
    assert!(
        run.code == FOUND && run.stdout.contains("\"blue\""),
        "{run:?}"
    );

    let roles = repo
        .leeward(&["rbac", "--account", "preview", "--context", "eu"])
        .success();
    assert!(roles.stdout.contains("persistentvolumeclaims"), "{roles:?}");

    let with_helm_4 = path_with(&["helm", "kubectl"]);
    let run = repo.leeward_with_env(
        &["preview", "--base", "main", "--git-only"],
        &[("PATH", &with_helm_4)],
    );
    assert!(
        run.code == REFUSED && run.stderr.contains("5.8.1 or newer"),
        "{run:?}"
    );
}

pub(crate) fn an_overlay_beside_a_chart_changes_only_the_cluster(_testbed: &Testbed) {
    let repo = repo_with_chart();
    let render = || {
        let built = Run::from_command(
            repo.command_in_repo("sh")
                .args(["-c", "kubectl kustomize --enable-helm eu"]),
        );
        let objects = parse_documents(&built.success().stdout).unwrap();
        objects
            .into_iter()
            .partition::<Vec<_>, _>(|object| object["kind"] == "PerconaXtraDBCluster")
    };
    let (_, chart_before) = render();

    let run = repo
        .leeward(&[
            "propose",
            "--cluster",
            "eu:db",
            "--to",
            "new",
            "--format=json",
        ])
        .success();
    assert!(!run.stdout.contains("charts-not-built"), "{run:?}");
    repo.merge(&repo.git(&["branch", "--list", "--format=%(refname:short)", "leeward/*"]));

    let (clusters, chart_after) = render();
    assert_eq!(
        clusters[0]["spec"]["backup"]["schedule"][0]["storageName"],
        "new"
    );
    assert_eq!(chart_after.len(), 1);
    assert_eq!(chart_after, chart_before);
}

pub(crate) fn charts_come_only_from_repositories_of_the_base(_testbed: &Testbed) {
    let repo = repo_with_chart();
    let publish = "helm package eu/charts/web --destination ../published && helm repo index ../published && rm -r eu/charts";
    Run::from_command(repo.command_in_repo("sh").args(["-c", publish])).success();
    let [known, other] = [(); 2].map(|()| {
        let folder = repo.temp_dir().join("published");
        Server::start(move |request| {
            Response::new(200, std::fs::read(folder.join(&request.path[1..])).unwrap())
        })
    });
    repo.append(
        KUSTOMIZATION,
        &format!("  repo: {}\n  version: 1.0.0\n", known.url()),
    );
    repo.commit("Use the published chart");

    let run = preview_edit(&repo, "red", "blue");
    assert!(
        run.code == FOUND && run.stdout.contains("\"blue\""),
        "{run:?}"
    );

    let run = preview_edit(&repo, "1.0.0", "2.0.0");
    assert!(
        run.code == EXTERNAL && run.stdout.contains("failed to download"),
        "{run:?}"
    );

    let run = preview_edit(&repo, &known.url(), &other.url());
    assert!(
        run.code == REFUSED && run.stdout.contains("`eu/charts/web-1.0.0/web`"),
        "{run:?}"
    );

    // The hint works.
    let vendor = "mkdir -p eu/charts/web-1.0.0 && tar -xzf ../published/web-1.0.0.tgz -C eu/charts/web-1.0.0";
    Run::from_command(&mut repo.shell_command(vendor)).success();
    preview_edit(&repo, &known.url(), &other.url()).success();
    assert!(other.requests().is_empty());
}

pub(crate) fn unsafe_fields_do_not_reach_helm(_testbed: &Testbed) {
    let repo = repo_with_chart();
    let nested = json!({"helmCharts": [{"name": "web", "releaseName": "--debug"}]});
    repo.write("eu/nested/kustomization.yaml", &nested.to_string());
    repo.commit("Add a folder");

    for (from, to, reason) in [
        ("site", "--debug", "as a flag or a path"),
        ("name: web", "name: ../web", "as a flag or a path"),
        ("releaseName", "RELEASENAME", "`RELEASENAME`"),
        (
            "releaseName: site",
            "valuesFile: ../../values.yaml",
            "leaves the repository",
        ),
        (
            "resources:",
            "helmGlobals: {configHome: charts}\nresources:",
            "`configHome`",
        ),
        (
            "resources:",
            "generators: [nested]\nresources:",
            "`generators`",
        ),
        (
            "resources:",
            "transformers: [nested]\nresources:",
            "as a flag or a path",
        ),
    ] {
        let run = preview_edit(&repo, from, to);

        assert!(
            run.code == REFUSED && run.stdout.contains(reason),
            "{to}: {run:?}"
        );
    }
}
