//! Tests that a node leaves this machine as it was.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use super::environment::Node;
use crate::testbed::Testbed;

/// The folders with the settings that Kubernetes changes on an ordinary node.
const SETTINGS: [&str; 8] = [
    "/proc/sys/fs",
    "/proc/sys/kernel",
    "/proc/sys/kernel/keys",
    "/proc/sys/net/ipv4",
    "/proc/sys/net/netfilter",
    "/proc/sys/vm",
    "/sys/module/nf_conntrack/parameters",
    "/sys/kernel/mm/transparent_hugepage",
];
/// A counter, which every new process changes.
const LAST_PID: &str = "/proc/sys/kernel/ns_last_pid";
/// The paths that an ordinary node creates or edits.
const NODE_PATHS: [&str; 10] = [
    "/etc/cni",
    "/etc/hosts",
    "/etc/resolv.conf",
    "/etc/ssl/certs/ca-certificates.crt",
    "/opt/containerd",
    "/run/containerd",
    "/sys/fs/cgroup/memory/kubepods",
    "/var/lib/containerd",
    "/var/lib/kubelet",
    "/var/log/pods",
];

pub(crate) fn two_nodes_leave_the_machine_unchanged(_: &Testbed) {
    let before = read_machine_state();

    let nodes = [Node::start(), Node::start()];
    nodes[0].run("add-minio storage minio");
    nodes[0].run("mc mb minio/backups");
    assert_eq!(nodes[1].run("kubectl get pods -A -o name"), "");

    // A pod resolves the Service, and the workstation does not. Neither has a way out.
    let lookup = "getent hosts minio.storage.svc.cluster.local";
    nodes[0].run(&format!("kubectl exec -n storage deploy/minio -- {lookup}"));
    assert_eq!(nodes[0].try_run(lookup).code, Some(2));
    assert_eq!(nodes[0].run("ip route show default"), "");
    assert_eq!(read_machine_state(), before);

    let mut owned = Vec::new();
    for node in &nodes {
        let cgroups = std::fs::read_to_string(node.folder().join("cgroups")).unwrap();
        owned.extend(cgroups.lines().map(PathBuf::from));
        owned.push(node.folder());
    }
    assert!(owned.iter().all(|path| path.exists()), "{owned:?}");

    drop(nodes);

    // The kernel removes only a cgroup without processes.
    owned.retain(|path| path.exists());
    assert_eq!(owned, Vec::<PathBuf>::new());
    assert_eq!(read_machine_state(), before);
}

/// Returns the global settings, the mounts, the routes, and the times of [`NODE_PATHS`].
fn read_machine_state() -> BTreeMap<PathBuf, String> {
    let settings = SETTINGS
        .iter()
        .flat_map(std::fs::read_dir)
        .flatten()
        .map(|entry| entry.unwrap().path())
        .filter(|path| is_setting(path));
    let tables = ["/proc/self/mountinfo", "/proc/self/net/route"].map(PathBuf::from);

    let mut state = BTreeMap::new();
    for path in settings.chain(tables) {
        let content = std::fs::read_to_string(&path).unwrap_or_default();
        state.insert(path, content);
    }
    for path in NODE_PATHS.map(PathBuf::from) {
        let modified = path.metadata().and_then(|metadata| metadata.modified());
        state.insert(path, format!("{:?}", modified.ok()));
    }

    assert!(state.contains_key(Path::new("/proc/sys/vm/overcommit_memory")));
    state
}

/// Returns whether everyone can read a file and root can write it, unlike a statistic or a trigger.
fn is_setting(path: &Path) -> bool {
    let mode = path.metadata().unwrap().permissions().mode();
    path.is_file() && mode & 0o204 == 0o204 && path != Path::new(LAST_PID)
}
