//! Tests that `preview` asks the API servers for the Applications that Git does not settle.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::TestRepo;
use crate::support::two_sites::merge_kubeconfigs;

const APPLICATION: &str = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/web";

/// Deploys the folder that is named like the site. Only Argo CD knows that name.
fn application_set() -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "web", "namespace": "argocd"},
        "spec": {
            "generators": [{"clusters": {}}],
            "template": {"metadata": {"name": "web"}, "spec": application_spec("{{name}}")},
        },
    })
}

fn application_spec(site: &str) -> Value {
    json!({
        "project": "default",
        "source": {"path": format!("sites/{site}")},
        "destination": {
            "server": "https://kubernetes.default.svc",
            "namespace": format!("web-{site}"),
        },
        "syncPolicy": {"automated": {"prune": true}},
    })
}

fn settings(value: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "settings"},
        "data": {"value": value},
    })
}

fn start_site(site: &str) -> FakeKubeApi {
    let mut set = application_set();
    set["status"] = json!({"resources": [{"name": "web"}]});
    let application = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": "web",
            "namespace": "argocd",
            "ownerReferences": [{"kind": "ApplicationSet", "name": "web"}],
        },
        "spec": application_spec(site),
    });
    let mut live_settings = settings("one");
    live_settings["metadata"]["namespace"] = json!(format!("web-{site}"));
    FakeKubeApi::start(vec![set, application, live_settings])
}

/// Two sites, and a branch that changes the folder of `us`.
struct Sites {
    repo: TestRepo,
    eu: FakeKubeApi,
    us: FakeKubeApi,
}

impl Sites {
    fn new() -> Self {
        let repo = TestRepo::empty();
        repo.write("argocd/web.yaml", &application_set().to_string());
        repo.write(
            "leeward.yaml",
            "version: 1\nclusters: {db/eu: {context: eu}, db/us: {context: us}}\n",
        );
        for site in ["eu", "us"] {
            let file = |name: &str| format!("sites/{site}/{name}");
            repo.write(&file("kustomization.yaml"), "resources: [settings.yaml]\n");
            repo.write(&file("settings.yaml"), &settings("one").to_string());
        }
        repo.commit("Add the sites");

        repo.git(&["switch", "-q", "-c", "edit"]);
        repo.write("sites/us/settings.yaml", &settings("two").to_string());
        repo.commit("Change a setting");
        Self {
            repo,
            eu: start_site("eu"),
            us: start_site("us"),
        }
    }

    fn preview(&self, flags: &[&str]) -> Value {
        let kubeconfig = self.eu.folder().join("both");
        let text = merge_kubeconfigs([self.eu.kubeconfig(), self.us.kubeconfig()]);
        std::fs::write(&kubeconfig, text).unwrap();

        let command = ["preview", "--base", "main", "--format", "json"];
        let access = ["--kubeconfig", kubeconfig.to_str().unwrap()];
        let run = self.repo.leeward(&[&command[..], &access, flags].concat());
        assert_eq!(run.code, FOUND, "{run:?}");
        run.json()
    }
}

/// Returns the namespace and the action of the changed `ConfigMap`.
fn prediction(report: &Value) -> [&Value; 2] {
    let mut roots = report["roots"].as_array().unwrap().iter();
    let root = roots.find(|root| root["path"] == "sites/us").unwrap();
    let object = &root["objects"][0];
    [&object["id"]["namespace"], &object["action"]]
}

fn has_finding(findings: &Value, id: &str) -> bool {
    let mut findings = findings.as_array().unwrap().iter();
    findings.any(|finding| finding["id"] == id)
}

#[test]
fn a_folder_is_compared_with_the_site_that_has_its_application() {
    let sites = Sites::new();

    for flags in [&[][..], &["--context", "us"]] {
        let report = sites.preview(flags);

        assert_eq!(prediction(&report), ["web-us", "change"], "{report:#}");
        assert_eq!(report["roots"][0]["owner"], "Application argocd/web");
        assert!(!has_finding(&report["findings"], "root-unsure"));
    }
}

#[test]
fn the_folder_of_a_site_that_was_not_read_stays_unsure() {
    let report = Sites::new().preview(&["--context", "eu"]);

    assert_eq!(prediction(&report)[1], "cannot-tell");
    assert!(has_finding(&report["findings"], "root-unsure"));
}

#[test]
fn a_changed_set_is_not_settled_by_what_it_generates_today() {
    let sites = Sites::new();
    (sites.repo).replace("argocd/web.yaml", "web-{{name}}", "shop-{{name}}");
    sites.repo.commit("Move to another namespace");

    let report = sites.preview(&[]);

    assert_eq!(prediction(&report)[1], "cannot-tell");
    assert!(has_finding(&report["findings"], "root-unsure"));
}

#[test]
fn missing_rights_leave_the_difference_in_git() {
    let sites = Sites::new();

    sites.us.deny("get", "configmaps");
    let report = sites.preview(&[]);
    assert_eq!(prediction(&report), ["web-us", "cannot-tell"]);
    assert!(has_finding(
        &report["roots"][0]["findings"],
        "owner-generated"
    ));

    sites.us.deny("get", "applicationsets");
    let report = sites.preview(&[]);
    assert!(has_finding(&report["findings"], "root-unsure"));
    assert!(has_finding(&report["findings"], "owner-generated"));
}

#[test]
fn a_site_that_cannot_be_read_is_reported_beside_the_others() {
    let sites = Sites::new();
    let assert_partial = |report: Value| {
        assert_eq!(prediction(&report), ["web-us", "change"], "{report:#}");
        assert!(has_finding(&report["findings"], "owner-generated"));
    };

    sites.eu.set_down(true);
    assert_partial(sites.preview(&[]));

    // The settings of the base count, so the other context has to be renamed there.
    sites.repo.git(&["switch", "-q", "main"]);
    (sites.repo).replace("leeward.yaml", "context: eu", "context: missing");
    sites.repo.commit("Name a context that does not exist");
    sites.repo.git(&["switch", "-q", "edit"]);
    assert_partial(sites.preview(&[]));
}

#[test]
fn a_password_in_the_settings_of_a_live_application_is_not_shown() {
    let sites = Sites::new();
    sites.us.change(APPLICATION, |application| {
        let annotations = json!({"password": "sesame-1234", "region": "ohio"});
        application["spec"]["source"]["kustomize"] = json!({"commonAnnotations": annotations});
    });

    let report = sites.preview(&[]).to_string();

    assert!(report.contains("ohio"), "{report}");
    assert!(!report.contains("sesame"), "{report}");
}

#[test]
fn a_database_is_read_in_its_own_context_even_if_another_site_has_its_application() {
    let sites = Sites::new();
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "us", "namespace": "db"},
        "spec": {"crVersion": "1.18.0"},
    });
    let repo = &sites.repo;
    repo.git(&["switch", "-q", "main"]);
    repo.write("sites/us/db.yaml", &cluster.to_string());
    repo.replace("sites/us/kustomization.yaml", "]", ", db.yaml]");
    repo.commit("Add a database");
    repo.git(&["switch", "-q", "edit"]);
    repo.git(&["rebase", "-q", "main"]);
    sites.us.deny("get", "applicationsets");
    sites.eu.change(APPLICATION, |application| {
        application["spec"] = application_spec("us");
    });

    sites.preview(&[]);

    assert!(sites.us.received("perconaxtradbclusters/us"));
    assert!(!sites.eu.received("perconaxtradbclusters/us"));
}
