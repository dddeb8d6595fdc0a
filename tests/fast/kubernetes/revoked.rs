//! `key --revoke`: an old key ends once nothing has it any more. A Secret that nobody could read may have it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use serde_json::{Value, json};

use crate::diagnose::probe::{BASE64, plain, server, sound};
use crate::diagnose::storages::origin;
use crate::kubernetes::incident::{CLUSTER, Incident, backup, collector};
use crate::kubernetes::server::json;
use crate::kubernetes::setting::{Setting, kubeconfig, status};
use crate::support::repo::World;

/// Where the Secret is.
const SECRET: &str = "/api/v1/namespaces/pxc/secrets/keys";
/// What `sesame-old` and `sesame-new` are in base64.
const OLD: &str = "c2VzYW1lLW9sZA==";
const NEW: &str = "c2VzYW1lLW5ldw==";
/// `{"accounts":null}`, encrypted for the admin credentials.
const NO_ACCESS_KEYS: &str =
    "AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQECAgICAgICAgJUenv3Ji44i8PTuX7p/dfMVTGuXqpVuPFtT+hIQfriAzA=";
/// The file of the new key.
const FILE: &str = "AWS_ACCESS_KEY_ID=sesame-new\nAWS_SECRET_ACCESS_KEY=sesame-secret\nOLD_ACCESS_KEY_ID=\"sesame-old\" # of the user\n";

/// Returns the Secret with an access key, written at a time.
fn secret(access: &str, at: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "keys", "namespace": "pxc", "creationTimestamp": "2026-01-01T00:00:00Z",
            "managedFields": [{"manager": "kubectl", "operation": "Update", "time": at}]},
        "data": {"AWS_ACCESS_KEY_ID": access, "AWS_SECRET_ACCESS_KEY": "c2VzYW1lLXNlY3JldA==", "OLD_ACCESS_KEY_ID": OLD}})
}

/// An API server and a MinIO server whose old key is that of a user.
struct Scene {
    setting: Setting,
    world: World,
    /// Whether the old key is disabled.
    is_over: Arc<AtomicBool>,
}

impl Scene {
    /// Returns the scene, with other answers in front.
    fn of(change: impl FnOnce(&mut Incident)) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let seen = Arc::clone(&is_over);
        let (url, _) = server(Box::new(move |request| match request {
            _ if request.starts_with("GET /minio/admin/v3/user-info?accessKey=sesame-old ") => plain(200, "{}"),
            _ if request.starts_with("GET /minio/admin/v3/list-service-accounts?user=sesame-old ") => {
                plain(200, &format!("{BASE64}{NO_ACCESS_KEYS}"))
            }
            _ if request.contains(" /closed/") => plain(403, "<Error><Code>AccessDenied</Code></Error>"),
            _ if request.starts_with("PUT /minio/admin/v3/set-user-status?accessKey=sesame-old&status=disabled ") => {
                seen.store(true, SeqCst);
                plain(200, "")
            }
            // Asked with the old key and a wrong secret one.
            _ if request.starts_with("GET / ") => {
                let code = if seen.load(SeqCst) { "InvalidAccessKeyId" } else { "SignatureDoesNotMatch" };
                plain(403, &format!("<Error><Code>{code}</Code></Error>"))
            }
            _ if request.contains("?uploads=") => plain(200, "<X><UploadId>u</UploadId></X>"),
            _ => sound(request),
        }));
        let mut incident = Incident::new();
        for (_, storage) in incident.cluster["spec"]["backup"]["storages"].as_object_mut().unwrap() {
            storage["s3"]["endpointUrl"] = origin(&url).into();
        }
        incident.collectors =
            vec![collector(&json!({"restartCount": 0, "state": {"running": {"startedAt": "2026-11-22T09:00:00Z"}}}))];
        incident = incident.but(SECRET, json(200, &secret(NEW, "2026-11-22T08:00:00Z")));
        change(&mut incident);
        let world = World::empty();
        world.write("pxc/cluster.yaml", &incident.cluster.to_string());
        world.write("pxc/kustomization.yaml", "resources: [cluster.yaml]\n");
        world.commit("first");
        std::fs::write(world.top().join("new.env"), FILE).unwrap();
        Self { setting: incident.setting(), world, is_over }
    }
}

impl Scene {
    /// Starts the API server of a second site, as context `us`.
    fn start_site(&self, manifest: &str, access_key: &str) -> Setting {
        let incident =
            Incident { cluster: serde_json::from_str(manifest).unwrap(), collectors: Vec::new(), ..Incident::new() };
        let site = incident.but(SECRET, json(200, &secret(access_key, "2026-11-22T08:00:00Z"))).setting();

        let server = format!("clusters: [{{name: us, cluster: {{server: 'http://127.0.0.1:{}'}}}}, ", site.server.port);
        let config = kubeconfig(self.setting.server.port, "{}")
            .replace("clusters: [", &server)
            .replace("contexts: [", "contexts: [{name: us, context: {cluster: us, user: u}}, ");
        std::fs::write(self.setting.kubeconfig(), config).unwrap();
        site
    }

    /// Revokes the old key.
    fn revoked(&self) -> crate::support::repo::Run {
        let kubeconfig = self.setting.kubeconfig();
        let file = ["key", "--credentials", "../new.env", "--storage", "minio-a", "--revoke", "--kubeconfig"];
        let admin = [("MINIO_ROOT_USER", "sesame-root"), ("MINIO_ROOT_PASSWORD", "sesame-password")];
        let run = self.world.leeward_with(&[&file[..], &[kubeconfig.to_str().unwrap()]].concat(), &admin);
        assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
        run
    }

    /// Asserts that the old key stays, and why.
    #[track_caller]
    fn stays(&self, why: &str) {
        let run = self.revoked();
        assert!(run.code == 3 && run.stderr.contains(why), "{why}: {run:?}");
        assert!(!self.is_over.load(SeqCst), "{run:?}");
    }
}

#[test]
fn an_old_key_that_nothing_has_ends_once() {
    let scene = Scene::of(|_| {});
    let run = scene.revoked();
    let said = "Disabled the old key: minio-a. No Secret of 1 cluster has it\n";
    assert!(run.code == 0 && run.stdout.starts_with(said), "{run:?}");
    assert!(scene.is_over.load(SeqCst));
    assert!(run.stdout.contains("the whole user is disabled"), "{run:?}");
    let run = scene.revoked();
    assert!(run.code == 0 && run.stdout.starts_with("The old key was disabled already: minio-a."), "{run:?}");
    let secrets = scene.setting.server.lines().into_iter().filter(|line| line.contains("/secrets"));
    assert_eq!(secrets.collect::<Vec<_>>(), [format!("GET {SECRET}"), format!("GET {SECRET}")], "no list");
}

#[test]
fn a_key_that_git_would_restore_stays() {
    let scene = Scene::of(|_| {});
    scene.world.write("pxc/kustomization.yaml", "resources: [cluster.yaml, keys.yaml]\n");

    for (field, value) in [("data", OLD), ("stringData", "sesame-old")] {
        let head = "apiVersion: v1\nkind: Secret\nmetadata: {name: keys, namespace: pxc}";
        scene.world.write("pxc/keys.yaml", &format!("{head}\n{field}: {{AWS_ACCESS_KEY_ID: {value}}}\n"));
        scene.world.commit("Keep the Secret in Git");

        scene.stays("`pxc/keys.yaml` still has the old key");
    }
}

#[test]
fn a_key_that_something_has_or_may_have_stays() {
    Scene::of(|incident| incident.instead[0].1 = json(200, &secret(OLD, "2026-11-22T08:00:00Z")))
        .stays("Secret `pxc/keys` still has the old key");
    Scene::of(|incident| incident.instead[0].1 = json(200, &secret(NEW, "2026-11-22T09:30:00Z")))
        .stays("the binlog collector of pxc/cluster1 may use the old key: it started before its Secret changed");
    let denied = status(403, "Forbidden", "secrets \"keys\" is forbidden", json!({}));
    Scene::of(|incident| incident.instead[0].1 = denied).stays("a Secret in `pxc` may still have the old key: ");
    Scene::of(|incident| incident.backups.push(backup("now", "minio-a", "2026-11-22T09:00:00Z", "Running")))
        .stays("Backup `pxc/now` is not finished, and may use the old key");
    let gone = status(
        404,
        "NotFound",
        "not found",
        json!({"name": "cluster1", "group": "pxc.percona.com", "kind": "perconaxtradbclusters"}),
    );
    Scene::of(|incident| incident.instead.push((CLUSTER.to_owned(), gone)))
        .stays("pxc/cluster1 may still use the old key: it is in none of the clusters that were read");
    // A Backup can name a Secret of its own.
    Scene::of(|incident| {
        incident.backups[1]["status"]["s3"] = json!({"credentialsSecret": "others"});
        let path = SECRET.replace("keys", "others");
        let other = secret(OLD, "2026-11-22T08:00:00Z").to_string().replace("\"keys\"", "\"others\"");
        incident.instead.push((path, json(200, &other)));
    })
    .stays("still has the old key");
}

#[test]
fn the_old_key_is_read_from_its_secret_only_where_that_is_asked_for() {
    let scene = Scene::of(|incident| incident.instead[0].1 = json(200, &secret(OLD, "2026-11-22T08:00:00Z")));
    let kubeconfig = scene.setting.kubeconfig();
    let admin = [("MINIO_ROOT_USER", "sesame-root"), ("MINIO_ROOT_PASSWORD", "sesame-password")];
    for (file, more) in
        [("../a.env", &[][..]), ("../b.env", &["--read-secrets", "--kubeconfig", kubeconfig.to_str().unwrap()])]
    {
        let run =
            scene.world.leeward_with(&[&["key", "--credentials", file, "--storage", "minio-a"], more].concat(), &admin);
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        let text = std::fs::read_to_string(scene.world.repo().join(file)).unwrap();
        assert_eq!(text.contains("\nOLD_ACCESS_KEY_ID=sesame-old\n"), !more.is_empty(), "{file}");
        assert_eq!(run.stdout.contains("--revoke needs the old access key"), more.is_empty(), "{run:?}");
    }
}

#[test]
fn the_old_key_is_added_to_an_existing_file_while_a_secret_has_it() {
    let new_key = "AWS_ACCESS_KEY_ID=sesame-new\nAWS_SECRET_ACCESS_KEY=sesame-secret";

    for (stored, added) in [(OLD, "\nOLD_ACCESS_KEY_ID=sesame-old\n"), (NEW, "")] {
        let scene = Scene::of(|incident| incident.instead[0].1 = json(200, &secret(stored, "2026-11-22T08:00:00Z")));
        let file = scene.world.top().join("new.env");
        std::fs::write(&file, new_key).unwrap();
        let kubeconfig = scene.setting.kubeconfig();
        let command = [
            "key",
            "--credentials",
            "../new.env",
            "--storage",
            "minio-a",
            "--read-secrets",
            "--kubeconfig",
            kubeconfig.to_str().unwrap(),
        ];

        for _ in 0..2 {
            let run = scene.world.leeward(&command);
            assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("{new_key}{added}"));
            assert_eq!(run.stderr.contains("the Secrets have the new key already"), stored == NEW, "{run:?}");
        }
    }
}

#[test]
fn the_old_key_stays_if_the_stored_key_is_not_the_tested_one() {
    for field in ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"] {
        let mut stored = secret(NEW, "2026-11-22T08:00:00Z");
        stored["data"][field] = "eA==".into();

        Scene::of(|incident| incident.instead[0].1 = json(200, &stored)).stays("not exactly the key that was tested");
    }
}

#[test]
fn the_old_key_stays_if_the_new_one_cannot_reach_a_backup() {
    let scene = Scene::of(|incident| incident.backups[1]["status"]["destination"] = "s3://closed/2025/full".into());

    scene.stays("is not known to work in `closed/2025`");
}

#[test]
fn the_old_key_stays_until_each_site_was_read() {
    let scene = Scene::of(|_| {});
    let manifest = scene.world.read("pxc/cluster.yaml").replace("pxc-a", "pxc-us");
    scene.world.write("us/cluster.yaml", &manifest);
    scene.world.write("us/kustomization.yaml", "resources: [cluster.yaml]\n");
    scene.world.commit("add a site");
    scene.stays("us:pxc/cluster1 may still use the old key");

    scene.world.write("leeward.yaml", "version: 1\nclusters: {'us:pxc/cluster1': {context: us}}\n");
    scene.world.commit("name its context");

    let _before = scene.start_site(&manifest, OLD);
    scene.stays("still has the old key in context `us`");

    let _after = scene.start_site(&manifest, NEW);
    let run = scene.revoked();
    assert!(run.stdout.contains("No Secret of 2 clusters has it") && scene.is_over.load(SeqCst), "{run:?}");
}

#[test]
fn one_api_server_does_not_vouch_for_a_folder_that_two_sites_deploy() {
    let scene = Scene::of(|_| {});
    let deployment = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": "db", "namespace": "flux-system"},
        "spec": {"path": "pxc", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
    });
    for site in ["eu", "us"] {
        scene.world.write(&format!("flux/{site}/db.yaml"), &deployment.to_string());
    }
    scene.world.commit("deploy twice");

    scene.stays("`pxc` is deployed 2 times, and leeward found 1");
}

#[test]
fn a_named_site_is_checked_even_if_git_does_not_show_it() {
    let scene = Scene::of(|_| {});
    let manifest = scene.world.read("pxc/cluster.yaml").replace("\"bucket\":\"", "\"bucket\":\"us-");
    let _site = scene.start_site(&manifest, OLD);
    let kubeconfig = scene.setting.kubeconfig();

    let command = ["key", "--credentials", "../new.env", "--storage", "minio-a", "--revoke", "--context", "here,us"];
    let run = scene.world.leeward_with(&command, &[("KUBECONFIG", kubeconfig.to_str().unwrap())]);
    assert!(run.code == 3 && run.stderr.contains("still has the old key in context `us`"), "{run:?}");
}

#[test]
fn the_old_key_stays_while_discovery_skips_a_folder_with_a_cluster() {
    let scene = Scene::of(|_| {});
    scene.world.write("us/kustomization.yaml", "resources: [../pxc/cluster.yaml, 'https://git.example/base']\n");
    scene.world.commit("add a site with a remote base");

    scene.stays("a cluster that Git has may still use the old key: `us`");
}

#[test]
fn a_key_stays_if_git_does_not_show_the_endpoint_of_a_helm_release() {
    let scene = Scene::of(|_| {});
    let commit_release = |mut spec: Value| {
        spec["chart"] = json!({"spec": {"chart": "pxc-db"}});
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease",
            "metadata": {"name": "wiki", "namespace": "wiki"}, "spec": spec,
        });
        scene.world.write("wiki.yaml", &serde_yaml::to_string(&release).unwrap());
        scene.world.commit("Install a chart");
    };
    let on_endpoint = |url: &str| {
        let storage = json!({"type": "s3", "s3": {"bucket": "wiki", "endpointUrl": url}});
        json!({"values": {"backup": {"storages": {"s3": storage}}}})
    };

    for spec in [json!({"valuesFrom": [{"kind": "Secret", "name": "values"}]}), on_endpoint("${S3_URL}")] {
        commit_release(spec);
        scene.stays("wiki.yaml");
    }

    commit_release(on_endpoint("https://other.example"));
    assert_eq!(scene.revoked().code, 0);
}

#[test]
fn a_key_stays_if_a_plain_folder_with_an_unknown_controller_may_use_it() {
    let scene = Scene::of(|_| {});
    scene.world.write("us/cluster.yaml", &scene.world.read("pxc/cluster.yaml"));
    scene.world.commit("Add a site");

    scene.stays("us/cluster.yaml");
}
