//! The life of a key on a real MinIO: refused, diagnosed, replaced, proven, and the old one disabled once no Secret of a real
//! cluster has it; and a server that dies after each connection. The secret key is searched wherever it must not be.

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;

use serde_json::{Value, json};

use crate::bed::Bed;
use crate::minio::{Minio, ROOT, ROOT_SECRET, Setup};
use crate::operator;

/// The namespace of the cluster.
const NAMESPACE: &str = "keyed";
/// The user whose key the storage has at first.
const OLD: [&str; 2] = ["old-backups", "sesame-only-on-loopback"];

/// A server, a repository with one cluster that backs up to it, and the keys of the server's administrator in a file.
struct Scene<'a> {
    bed: &'a Bed,
    minio: Minio,
    folder: PathBuf,
}

impl<'a> Scene<'a> {
    fn new(bed: &'a Bed, name: &'static str) -> Self {
        let minio = bed.minio(name, Setup::default());
        let folder = bed.folder(&format!("{name}-git/repo"));
        minio.bucket("pxc-a").unwrap();
        let scene = Self { bed, minio, folder };
        std::fs::write(scene.folder.join("cluster.yaml"), scene.cluster().to_string()).unwrap();
        std::fs::write(scene.folder.join("kustomization.yaml"), "resources: [cluster.yaml]\n").unwrap();
        let admin = format!("MINIO_ROOT_USER={ROOT}\nMINIO_ROOT_PASSWORD={ROOT_SECRET}\n");
        std::fs::write(scene.beside("admin.env"), admin).unwrap();
        scene.git(&["init", "-q", "-b", "main"]);
        scene.git(&["add", "-A"]);
        scene.git(&["-c", "user.name=bot", "-c", "user.email=bot@example.test", "commit", "-q", "-m", "first"]);
        scene
    }

    /// Returns the cluster.
    fn cluster(&self) -> Value {
        let storage = |bucket: &str| {
            let mut storage = operator::storage(&self.minio.endpoint());
            (storage["s3"]["bucket"], storage["s3"]["region"]) = (bucket.into(), "us-east-1".into());
            storage
        };
        let mut cluster = operator::sample(NAMESPACE);
        cluster["spec"]["backup"] = json!({
            "image": "backup",
            "storages": {"minio-a": storage("pxc-a/c1"), "minio-a-binlogs": storage("pxc-a/c1-binlogs")},
            "schedule": [{"name": "daily", "schedule": "0 3 * * *", "storageName": "minio-a"}],
            "pitr": {"enabled": true, "storageName": "minio-a-binlogs"},
        });
        cluster
    }

    /// Returns a file beside the repository.
    fn beside(&self, name: &str) -> PathBuf {
        self.folder.parent().unwrap().join(name)
    }

    fn git(&self, words: &[&str]) -> Output {
        let output = self.bed.tool("git").current_dir(&self.folder).args(words).output().unwrap();
        assert!(output.status.success(), "git {words:?}: {output:?}");
        output
    }

    /// Runs `key` and returns its exit code with all that it said; no secret key is among that.
    fn key(&self, mut command: Command, file: &str, more: &[&str]) -> (Option<i32>, String) {
        let own = ["key", "-v", "--storage", "minio-a", "--credentials", file, "--admin-credentials", "../admin.env"];
        let output = command.current_dir(&self.folder).args(own).args(more).output().unwrap();
        let said = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap()).concat();
        for secret in [ROOT_SECRET, OLD[1]].map(str::to_owned).into_iter().chain(self.secret(file)) {
            assert!(!said.contains(&secret), "{said}");
        }
        (output.status.code(), said)
    }

    /// Returns the secret key of a file, where it has one.
    fn secret(&self, file: &str) -> Option<String> {
        let text = std::fs::read_to_string(self.folder.join(file)).ok()?;
        text.lines().find_map(|line| line.strip_prefix("AWS_SECRET_ACCESS_KEY=")).map(str::to_owned)
    }

    /// Returns the keys that leeward made, as the server has them.
    fn made(&self) -> BTreeSet<String> {
        let said = self.minio.mc(&["admin", "accesskey", "ls", "it", "--all", "--json"]).unwrap();
        let users = said.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let keys = users.flat_map(|user| user["svcaccs"].as_array().cloned().unwrap_or_default());
        keys.map(|key| key["accessKey"].as_str().unwrap().to_owned()).filter(|key| key.starts_with("leeward")).collect()
    }
}

/// Returns the files below a folder that hold a text.
fn holding(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut folders = vec![folder.to_owned()];
    let mut found = Vec::new();
    while let Some(next) = folders.pop() {
        for entry in std::fs::read_dir(&next).unwrap().flatten() {
            let path = entry.path();
            if path.is_dir() && !path.is_symlink() {
                folders.push(path);
            } else if std::fs::read(&path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text)) {
                found.push(path);
            }
        }
    }
    found
}

/// Plays a backup with a key, as xbcloud makes it: the data, then the mark that it is complete. Then deletes it, as retention does.
fn backed_up(minio: &Minio, [access, secret]: [&str; 2]) {
    let played = |words: &str| {
        let mut client = minio.client(access, secret).unwrap();
        client.args(words.split(' ')).stdin(Stdio::null()).output().unwrap().status.success()
    };
    for object in ["db-full/ibdata1.00000000000000000000", "db-full.md5"] {
        assert!(played(&format!("pipe it/pxc-a/c1/{object}")) && played(&format!("cat it/pxc-a/c1/{object}")));
    }
    assert!(!played("pipe it/pxc-a/c2/x") && !played("ls it/pxc-a/c2/"));
    assert!(played("rm --recursive --force it/pxc-a/c1/") && minio.objects("pxc-a", "").unwrap().is_empty());
}

pub(crate) fn a_refused_key_is_replaced_and_ends_once_no_secret_has_it(bed: &Bed) {
    let cluster = bed.kubernetes();
    if !operator::defined(cluster, "a_refused_key_is_replaced_and_ends_once_no_secret_has_it") {
        return;
    }
    let scene = Scene::new(bed, "keys");
    let minio = &scene.minio;
    minio.user(OLD[0], OLD[1], "readwrite").unwrap();
    let secret = |access: &str, secret: &str| {
        let data = json!({"AWS_ACCESS_KEY_ID": access, "AWS_SECRET_ACCESS_KEY": secret});
        let object = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": NAMESPACE}, "stringData": data});
        cluster.apply(&object.to_string()).unwrap();
    };
    cluster.namespace(NAMESPACE).unwrap();
    secret(OLD[0], OLD[1]);
    cluster.apply(&scene.cluster().to_string()).unwrap();
    let kubeconfig = cluster.kubeconfig().display().to_string();
    let run =
        |file: &str, more: &str| scene.key(bed.leeward(&scene.folder), file, &[more, "--kubeconfig", &kubeconfig]);
    let live = |more: &str| run("../new.env", more);

    minio.mc(&["admin", "user", "disable", "it", OLD[0]]).unwrap();
    let diagnose = ["diagnose", "--cluster", "keyed/db", "--read-secrets", "--kubeconfig", &kubeconfig];
    let output = bed.leeward(&scene.folder).args(diagnose).output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(said.contains("AccessKeyUnknown: ") && said.contains("`leeward key --credentials FILE`"), "{output:?}");
    minio.mc(&["admin", "user", "enable", "it", OLD[0]]).unwrap();

    let (code, said) = live("--read-secrets");
    assert!(code == Some(0) && said.contains("Made a key and wrote it to ../new.env"), "{said}");
    let (code, said) = scene.key(bed.tool(env!("CARGO_BIN_EXE_leeward")), "../new.env", &["--details"]);
    assert!(code == Some(0) && said.contains("The key in ../new.env works"), "{said}");
    let allowed = said.lines().filter(|line| line.ends_with("  allowed")).count();
    assert!(allowed == 9 && said.contains("ListObjectsV2 elsewhere  refused, as it should be"), "{said}");
    assert_eq!(scene.made().len(), 1);
    assert_eq!(minio.objects("pxc-a", "").unwrap(), [], "the test removes what it writes");

    let (code, said) = live("--revoke");
    assert!(code == Some(3) && said.contains("Secret `keyed/keys` still has the old key"), "{said}");
    let access = scene.made().pop_first().unwrap();
    let new = scene.secret("../new.env").unwrap();
    secret(&access, &new);
    backed_up(minio, [&access, &new]);
    let works = || minio.client(OLD[0], OLD[1]).unwrap().args(["ls", "it/pxc-a"]).output().unwrap().status.success();
    assert!(works(), "nothing was disabled yet");
    let (code, said) = live("--revoke");
    assert!(code == Some(0) && said.contains("Disabled the old key: minio-a. No Secret of 1 cluster has it"), "{said}");
    assert!(!works());
    let (code, said) = live("--revoke");
    assert!(code == Some(0) && said.contains("The old key was disabled already"), "{said}");

    // The next one replaces a key that leeward made, whose policy stays with it.
    assert_eq!(run("../next.env", "--read-secrets").0, Some(0));
    let next = scene.made().into_iter().find(|key| *key != access).unwrap();
    secret(&next, &scene.secret("../next.env").unwrap());
    let (code, said) = run("../next.env", "--revoke");
    assert!(code == Some(0) && said.contains("Disabled the old key"), "{said}");
    let account = minio.mc(&["admin", "accesskey", "info", "it", &access, "--json"]).unwrap();
    assert!(account.contains("\"off\"") && account.contains("pxc-a/c1/*"), "{account}");
    // A key that a person made replaces it as well.
    minio.user("by-hand", "made-by-hand-1", "readwrite").unwrap();
    secret("by-hand", "made-by-hand-1");
    let by_hand = |old: &str| {
        let text =
            format!("AWS_ACCESS_KEY_ID=by-hand\nAWS_SECRET_ACCESS_KEY=made-by-hand-1\nOLD_ACCESS_KEY_ID={old}\n");
        std::fs::write(scene.beside("by-hand.env"), text).unwrap();
        run("../by-hand.env", "--revoke")
    };
    minio.user("older", "made-by-hand-2", "readwrite").unwrap();
    for old in [&next, "older"] {
        let (code, said) = by_hand(old);
        assert!(code == Some(0) && said.contains("Disabled the old key"), "{said}");
    }
    // Nobody can disable the root user.
    let (code, said) = by_hand(ROOT);
    assert!(code == Some(4) && said.contains("the old key is that of the storage's root user"), "{said}");

    // In no file but its own, in no object of Git, in no temporary file.
    assert_eq!(holding(scene.folder.parent().unwrap(), &new), [scene.beside("new.env")]);
    assert!(holding(&bed.folder("tmp"), &new).is_empty());
    let objects = scene.git(&["cat-file", "--batch-all-objects", "--batch"]).stdout;
    assert!(!String::from_utf8_lossy(&objects).contains(&new));
}

/// Returns a Backup of a deleted cluster. Restoring it still needs the Secret.
fn orphaned_backup(namespace: &str, minio: &Minio) -> Value {
    let s3 = json!({"bucket": "earlier/2025", "endpointUrl": minio.endpoint(), "credentialsSecret": "keys", "region": "us-east-1"});
    json!({
        "apiVersion": "pxc.percona.com/v1", "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "earlier", "namespace": namespace}, "spec": {"pxcCluster": "gone", "storageName": "minio-a"},
        "status": {"state": "Succeeded", "destination": "s3://earlier/2025/db-full", "s3": s3},
    })
}

pub(crate) fn revoking_spares_earlier_backups_copies_and_other_keys_of_the_user(bed: &Bed) {
    let cluster = bed.kubernetes();
    if !operator::defined(cluster, "revoking_spares_earlier_backups_copies_and_other_keys_of_the_user") {
        return;
    }
    let namespace = "spared";
    let scene = Scene::new(bed, "keys-spared");
    let minio = &scene.minio;
    let succeeds = |key: [&str; 2], words: &[&str]| {
        minio.client(key[0], key[1]).unwrap().args(words).stdin(Stdio::null()).output().unwrap().status.success()
    };

    let child = ["child", "child-on-loopback"];
    let earlier = "it/earlier/2025/db-full.md5";
    let copy = "it/pxc-a/copies/spared/db/eu/old/db-full.md5";
    minio.bucket("earlier").unwrap();
    minio.user(OLD[0], OLD[1], "readwrite").unwrap();
    minio
        .mc(&["admin", "user", "svcacct", "add", "it", OLD[0], "--access-key", child[0], "--secret-key", child[1]])
        .unwrap();
    assert!(succeeds(OLD, &["pipe", earlier]) && succeeds(OLD, &["pipe", copy]));

    let manifest = scene.cluster().to_string().replace(NAMESPACE, namespace);
    let target =
        |bucket| json!({"type": "s3", "endpoint": minio.endpoint(), "bucket": bucket, "credentialsSecret": "keys"});
    let config = json!({"version": 1, "targets": {"dr": target("pxc-a"), "unused": target("never-created")}});
    std::fs::write(scene.folder.join("cluster.yaml"), &manifest).unwrap();
    std::fs::write(scene.folder.join("leeward.yaml"), config.to_string()).unwrap();
    scene.git(&["add", "-A"]);
    scene.git(&["-c", "user.name=bot", "-c", "user.email=bot@example.test", "commit", "-q", "-m", "targets"]);

    cluster.namespace(namespace).unwrap();
    cluster.apply(&manifest).unwrap();
    operator::create_backup(cluster, &orphaned_backup(namespace, minio));

    let kubeconfig = cluster.kubeconfig().display().to_string();
    let expect = |flag: &str, code: i32, message: &str| {
        let (actual, output) =
            scene.key(bed.leeward(&scene.folder), "../new.env", &[flag, "--kubeconfig", &kubeconfig]);
        assert!(actual == Some(code) && output.contains(message), "{output}");
    };

    // Without the cluster, leeward knows only the folders in Git.
    let (code, output) = scene.key(bed.leeward(&scene.folder), "../new.env", &[]);
    assert!(code == Some(0) && output.contains("the key may miss earlier folders"), "{output}");
    let access_key = scene.made().pop_first().unwrap();
    let secret_key = scene.secret("../new.env").unwrap();
    let new = [access_key.as_str(), secret_key.as_str()];
    assert!(succeeds(new, &["cat", copy]) && !succeeds(new, &["cat", earlier]));

    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys", "namespace": namespace},
        "stringData": {"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": secret_key},
    });
    cluster.apply(&secret.to_string()).unwrap();
    let mut file = std::fs::OpenOptions::new().append(true).open(scene.beside("new.env")).unwrap();
    writeln!(file, "OLD_ACCESS_KEY_ID={}", OLD[0]).unwrap();

    expect("--revoke", 3, "is not known to work in `earlier/2025`");
    expect("--read-secrets", 0, "added `earlier/2025` to the policy");
    assert!(succeeds(new, &["cat", earlier]) && succeeds(new, &["cat", copy]));
    assert!(!succeeds(new, &["pipe", "it/earlier/other/object"]));

    expect("--revoke", 3, "1 of its access keys would stop with it");
    assert!(succeeds(child, &["cat", earlier]) && succeeds(OLD, &["cat", earlier]));

    minio.mc(&["admin", "user", "svcacct", "disable", "it", child[0]]).unwrap();
    expect("--revoke", 0, "the whole user is disabled");
    assert!(!succeeds(OLD, &["cat", earlier]) && succeeds(new, &["rm", earlier]));
}

/// What stands before a server and dies at a connection: before the server hears of it, or when it has answered.
struct Dying {
    port: u16,
    /// How many connections are left, and whether the server hears the last one.
    left: Arc<Mutex<(usize, bool)>>,
}

impl Dying {
    fn before(port: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let dying = Self { port: listener.local_addr().unwrap().port(), left: Arc::default() };
        let left = Arc::clone(&dying.left);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let is_heard = {
                    let mut left = left.lock().unwrap();
                    let is_last = left.0 == 1;
                    let is_heard = if is_last { left.1 } else { left.0 > 0 };
                    left.0 = left.0.saturating_sub(1);
                    (is_heard, !is_last)
                };
                if let (true, is_answered) = is_heard {
                    thread::spawn(move || passed(&client, port, is_answered));
                }
            }
        });
        dying
    }
}

/// Hands a connection on; the answer comes back, or is lost.
fn passed(client: &TcpStream, port: u16, is_answered: bool) {
    let server = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let mut from = client.try_clone().unwrap();
    let mut to = server.try_clone().unwrap();
    thread::spawn(move || {
        drop(std::io::copy(&mut from, &mut to));
        drop(to.shutdown(Shutdown::Write));
    });
    let mut server = server;
    let mut client = client;
    let mut bytes = [0; 4096];
    while let Ok(count @ 1..) = server.read(&mut bytes) {
        if !is_answered || client.write_all(&bytes[..count]).is_err() {
            break;
        }
    }
    drop(client.shutdown(Shutdown::Both));
}

pub(crate) fn a_server_that_dies_at_any_step_gets_one_key_in_the_end(bed: &Bed) {
    let scene = Scene::new(bed, "keys-dying");
    let dying = Dying::before(scene.minio.port());
    let endpoint = format!("http://127.0.0.1:{}", dying.port);
    let leeward = || bed.tool(env!("CARGO_BIN_EXE_leeward"));
    let mut runs = 0;
    let mut reported = String::new();
    for is_heard in [false, true] {
        for step in 1.. {
            *dying.left.lock().unwrap() = (step, is_heard);
            let file = format!("../{is_heard}-{step}.env");
            let (code, said) = scene.key(leeward(), &file, &["--endpoint", &endpoint, "--timeout", "5"]);
            reported += &said;
            let (again, said) = scene.key(leeward(), &file, &[]);
            assert_eq!(again, Some(0), "{file}: {said}");
            runs += 1;
            assert_eq!(scene.made().len(), runs, "{file}: one key for each file");
            if code == Some(0) {
                break;
            }
        }
    }
    assert!(runs > 8, "{runs}");
    for (key, _) in scene.minio.objects("pxc-a", "").unwrap() {
        assert!(reported.contains(&format!("pxc-a/{key}")), "{key}: {reported}");
    }
}
