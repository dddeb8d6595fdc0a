//! The script of `leeward backups --copy-to` acts only on its own site, and reaches a Service only
//! through that site.
//!
//! No pod runs here, so a real port forward always fails. An HTTP proxy stands for a resolver that
//! leads every name to the server `new`.

use std::time::{Duration, Instant};

use serde_json::Value;

use crate::copy_site::{CLUSTER, CopySite, backup_with, upload};
use crate::support::script::write_script;
use crate::testbed::{Testbed, program};

fn add_backup(site: &CopySite, name: &str, content: &str) {
    let path = format!("db/{name}");
    upload(
        &site.old,
        "old",
        backup_with(&path, &[("ibdata1", content)]),
    );
    site.create_backup(name, &path, &Value::Null);
}

fn has_copies(site: &CopySite) -> bool {
    !site.new.objects("new", "db/").unwrap().is_empty()
}

fn kubectl(site: &CopySite, line: &str) {
    let arguments: Vec<&str> = line.split(' ').collect();
    site.testbed.kubernetes().kubectl(&arguments).unwrap();
}

fn assert_passes_shellcheck(site: &CopySite) {
    let mut shellcheck = site
        .testbed
        .command(&program::path("shellcheck").unwrap().display().to_string());
    let output = shellcheck
        .arg(site.folder.join("copy.sh"))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stdout)
    );
}

pub(crate) fn a_name_is_used_only_if_the_site_has_no_such_service(testbed: &Testbed) {
    let site = CopySite::start(
        testbed,
        "copy-names",
        ["names-old", "names-new"],
        |storages| {
            storages["new"]["s3"]["endpointUrl"] = "http://minio.offsite:9000".into();
        },
    );
    add_backup(&site, "daily", "pages");
    let proxy = site.new.endpoint();
    site.wrap_program(
        "rclone",
        &format!(r#"HTTP_PROXY={proxy} NO_PROXY='' exec "$real" "$@""#),
    );
    write_script(&site.folder.join("bin/getent"), "true");
    site.write_script(&[]);
    assert_passes_shellcheck(&site);
    let assert_stops = |reason: &str| {
        let output = site.run_script(1);
        assert!(
            output.contains(reason) && output.contains("--copy-endpoint"),
            "{output}"
        );
        assert!(!has_copies(&site), "{output}");
    };

    // A user without rights cannot tell.
    site.wrap_program(
        "kubectl",
        r#"case "$*" in *service/*) set -- "$@" --as=nobody;; esac; exec "$real" "$@""#,
    );
    assert_stops("cannot tell whether a storage is a Service");
    site.wrap_program("kubectl", r#"exec "$real" "$@""#);

    kubectl(&site, "create namespace offsite");
    kubectl(
        &site,
        "create service clusterip minio --tcp=9000 -n offsite",
    );
    assert_stops("cannot forward a port to service/minio");

    // The user's own address is not forwarded, even if it has the name of the Service.
    site.write_script(&["--copy-endpoint", "new=http://minio.offsite:9000"]);
    site.run_script(0);
    site.new
        .mc(&["rm", "--recursive", "--force", "it/new/db"])
        .unwrap();

    site.write_script(&[]);
    kubectl(&site, "delete service minio -n offsite");
    site.run_script(0);
    assert!(has_copies(&site));
}

pub(crate) fn a_forward_that_ends_stops_the_script(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-ends", ["ends-old", "ends-new"], |storages| {
        storages["new"]["s3"]["endpointUrl"] = "http://minio.dr.svc.cluster.local:9000".into();
    });
    add_backup(&site, "daily", &"x".repeat(1 << 20));
    site.write_script(&[]);
    assert_passes_shellcheck(&site);
    let forward_then = |ending: &str| {
        let port = site.new.port();
        let forward = format!("echo 'Forwarding from 127.0.0.1:{port} -> 9000'; {ending}");
        let lines = format!(r#"case "$*" in *port-forward*) {forward};; esac; exec "$real" "$@""#);
        site.wrap_program("kubectl", &lines);
    };

    // At this rate, the copy would take 17 minutes.
    site.wrap_program(
        "rclone",
        r#"[ "$1" != copy ] || : >copying; RCLONE_BWLIMIT=1k exec "$real" "$@""#,
    );
    forward_then("until [ -e copying ]; do sleep 1; done; echo lost connection to pod; exit 1");
    let started = Instant::now();
    let output = site.run_script(1);

    assert!(started.elapsed() < Duration::from_mins(1), "{output}");
    assert!(
        output.contains(
            "lost connection to pod\nthe port forward to service/minio has ended: run this again"
        ),
        "{output}"
    );
    assert!(!site.manifest_file("daily").exists());

    site.wrap_program("rclone", r#"exec "$real" "$@""#);
    forward_then("exec sleep 600");
    let output = site.run_script(0);
    assert!(
        output.contains("daily: complete") && !output.contains("has ended"),
        "{output}"
    );
}

pub(crate) fn only_the_site_of_the_script_is_copied(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-site", ["site-old", "site-new"], |_| {});
    add_backup(&site, "daily", "pages");
    site.write_script(&[]);
    assert_passes_shellcheck(&site);
    let kubernetes = testbed.kubernetes();
    let assert_stops = |advice: &str| {
        let output = site.run_script(1);
        assert!(
            output.contains("Nothing was changed") && output.contains(advice),
            "{output}"
        );
        assert!(!has_copies(&site) && !site.folder.join("restores").exists());
    };

    site.wrap_program("kubectl", "exit 1");
    assert_stops("Earlier copies do not need the site");
    site.wrap_program("kubectl", r#"exec "$real" "$@""#);

    // Another site has a cluster with the same name.
    let mut namesake = kubernetes
        .get(&["pxc", CLUSTER, "-n", "copy-site"])
        .unwrap();
    namesake["metadata"] = serde_json::json!({"name": CLUSTER, "namespace": "copy-site"});
    let delete_cluster = format!("delete pxc {CLUSTER} -n copy-site");
    kubectl(&site, &delete_cluster);
    kubernetes.apply(&namesake.to_string()).unwrap();
    assert_stops("leeward backups --cluster copy-site/");

    // Without a cluster, only the Backups of the script identify the site.
    kubectl(&site, &delete_cluster);
    site.run_script(0);
    assert!(site.manifest_file("daily").exists());

    kubectl(&site, "delete pxc-backup daily -n copy-site");
    add_backup(&site, "daily", "pages");
    assert!(site.run_script(1).contains("Nothing was changed"));
}
