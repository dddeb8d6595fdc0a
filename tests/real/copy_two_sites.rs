//! Copies the backups of two sites to one storage. Their clusters and backups have the same names,
//! and must not mix.
//!
//! A site (`eu` or `us`) is a Kubernetes cluster. Here one API server plays both in turn.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::copy_script::{run_copy_script, storage};
use crate::copy_site::{backup_with, upload};
use crate::support::stored_backup::chunk_key;
use crate::support::two_sites::{SITES, succeeded_backup};
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::{Testbed, pxc_objects};

const NAMESPACE: &str = "copied-sites";
const ACCESS_KEY: &str = "prefix-only";
const SECRET_KEY: &str = "secret-on-loopback";
/// The folder that earlier releases copied to.
const LEGACY_FOLDER: &str = "new/copies/copied-sites/db/old";

/// Writes a backup and a binlog whose content is the name of the site.
fn write_backup(minio: &S3Server, folder: &str, site: &str) {
    let mut objects = backup_with("db-1-full", &[("ibdata1", site)]);
    objects.extend(["binlog_1", "binlog_1-gtid-set"].map(|key| (key.to_owned(), site.into())));
    upload(minio, &format!("pxc/{folder}"), objects);
}

/// Creates the Secret `keys`. Its credentials allow `eu/*`, `us/*` and `new/*`, but not the
/// object `eu` itself, for example.
fn create_restricted_credentials(testbed: &Testbed, minio: &S3Server) {
    let folders = ["eu", "us", "new"].map(|folder| format!("arn:aws:s3:::pxc/{folder}/*"));
    let statements = json!([
        {"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": ["arn:aws:s3:::pxc"]},
        {"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": folders},
    ]);
    minio.set_policy("folders", &statements).unwrap();
    minio
        .create_user(ACCESS_KEY, SECRET_KEY, "folders")
        .unwrap();

    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": NAMESPACE},
        "stringData": {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY},
    });
    testbed.kubernetes().apply(&secret.to_string()).unwrap();
}

/// Creates the cluster of a site, copies its backups, and deletes it. Returns the folder with its
/// restore manifests, and the output of the script.
fn copy_site(testbed: &Testbed, minio: &S3Server, site: &str, folder: &Path) -> (PathBuf, String) {
    let kubernetes = testbed.kubernetes();
    let mut cluster = pxc_objects::sample_cluster(NAMESPACE);
    cluster["spec"]["backup"]["storages"] = json!({
        "old": storage(minio, &format!("pxc/{site}"), "keys"),
        "new": storage(minio, "pxc/new", "keys"),
    });
    kubernetes.apply(&cluster.to_string()).unwrap();

    let old_folder = site;
    write_backup(minio, old_folder, site);
    pxc_objects::create_backup(kubernetes, &succeeded_backup(&cluster, "old"));

    // `bed` is the context in the testbed's kubeconfig.
    let line =
        format!("backups --cluster {NAMESPACE}/db --context bed --storage old --copy-to new");
    let printed = testbed
        .leeward(folder)
        .args(line.split(' '))
        .output()
        .unwrap();

    assert!(printed.status.success(), "{printed:?}");
    std::fs::write(folder.join("copy.sh"), printed.stdout).unwrap();
    let copied = run_copy_script(testbed, folder);
    assert!(copied.status.success(), "{copied:?}");

    let uid = kubernetes
        .kubectl(&[
            "get",
            "pxc/db",
            "-n",
            NAMESPACE,
            "-o=jsonpath={.metadata.uid}",
        ])
        .unwrap();

    kubernetes
        .kubectl(&["delete", "pxc/db", "pxc-backup/old", "-n", NAMESPACE])
        .unwrap();
    (
        folder.join(format!("restores/{NAMESPACE}/db/{uid}")),
        String::from_utf8(copied.stdout).unwrap(),
    )
}

fn read_field(file: &Path, pointer: &str) -> String {
    let manifest: Value = serde_yaml::from_slice(&std::fs::read(file).unwrap()).unwrap();
    manifest
        .pointer(pointer)
        .unwrap()
        .as_str()
        .unwrap()
        .to_owned()
}

pub(crate) fn each_restore_reads_the_data_of_its_own_cluster(testbed: &Testbed) {
    pxc_objects::install_crds(testbed.kubernetes());

    testbed.kubernetes().create_namespace(NAMESPACE).unwrap();
    let minio = testbed.start_s3("copied-sites-minio", S3Options::default());
    minio.create_bucket("pxc").unwrap();
    create_restricted_credentials(testbed, &minio);

    // An earlier release has already copied the backup of `us`. Only `us` may reuse that copy.
    write_backup(&minio, LEGACY_FOLDER, "us");

    let copies = SITES.map(|site| copy_site(testbed, &minio, site, &testbed.folder(NAMESPACE)));

    for (site, (restore_folder, output)) in SITES.into_iter().zip(copies) {
        let backup = read_field(
            &restore_folder.join("old.yaml"),
            "/spec/backupSource/destination",
        )
        .replace("s3://", "");
        // The output ends with the command that checks the copy.
        let (_, binlogs) = output
            .trim_end()
            .rsplit_once(&format!("--binlogs-url {}/", minio.endpoint()))
            .unwrap();

        // `it` is the alias under which `mc` knows the server.
        for object in [
            format!("it/{}", chunk_key(&backup, "ibdata1", 0)),
            format!("it/{binlogs}/binlog_1"),
        ] {
            assert!(
                minio.mc(&["cat", &object]).unwrap().ends_with(site),
                "{object}"
            );
            let should_reuse_legacy_copy = site == "us";
            assert_eq!(
                object.contains(LEGACY_FOLDER),
                should_reuse_legacy_copy,
                "{object}"
            );
        }
    }
}
