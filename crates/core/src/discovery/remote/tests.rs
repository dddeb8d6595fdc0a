//! Tests how remotes are copied into a tree, and which roots they add.

use std::collections::BTreeMap;
use std::sync::Arc;

use leeward_kustomize::{Cache, Entry, Memory, Options, build};

use super::{RemoteAddress, RemoteFiles, RemoteSource, localize};
use crate::discovery::{IndexedTree, Inventory};
use crate::failure::{Failure, external};
use crate::model::path::RepoPath;

const CLUSTER: &str = "{apiVersion: pxc.percona.com/v1, kind: PerconaXtraDBCluster, \
    metadata: {name: db}, spec: {crVersion: 1.20.0, pxc: {size: 3, image: pxc}}}";
const CONFIG_MAP: &str = "{apiVersion: v1, kind: ConfigMap, metadata: {name: addon}}";

/// Repositories by URL. Any URL of a file has its own name as its content.
struct Repositories(BTreeMap<&'static str, Memory>);

impl RemoteSource for Repositories {
    fn fetch(&self, address: &RemoteAddress) -> Result<Arc<RemoteFiles>, Failure> {
        let Some(base) = address.base() else {
            return Ok(Arc::new(RemoteFiles::from_file(address, b"text".to_vec())));
        };
        let files = self.0.get(base.repository.as_str());
        let files = files.ok_or_else(|| external(format!("`{address}` is down")))?;
        RemoteFiles::from_repository(&base.repository, files, &base.folder)
            .map(Arc::new)
            .map_err(|error| external(error.to_string()))
    }

    fn prefetch(&self, _: &[RemoteAddress]) {}
}

fn repositories() -> Repositories {
    let bases = Memory::from([
        ("db/kustomization.yaml", "resources: [../common]"),
        ("common/kustomization.yaml", "resources: [db.yaml]"),
        ("common/db.yaml", CLUSTER),
        ("addon/kustomization.yaml", "resources: [addon.yaml]"),
        ("addon/addon.yaml", CONFIG_MAP),
        ("escape/kustomization.yaml", "resources: [../../local]"),
        (
            "loop/kustomization.yaml",
            "resources: ['https://a.test/bases.git//loop']",
        ),
        ("broken/kustomization.yaml", "resources: [missing.yaml]"),
    ]);
    let wrapper = Memory::from([(
        "kustomization.yaml",
        "namePrefix: team-\nresources: ['https://a.test/bases.git//db']",
    )]);
    Repositories(BTreeMap::from([
        ("https://a.test/bases.git", bases),
        ("https://a.test/wrapper.git", wrapper),
    ]))
}

fn build_with_remotes(kustomization: &str) -> Result<String, String> {
    let files = Memory::from([("app/kustomization.yaml", kustomization)]);
    let root = RepoPath::parse("app").unwrap();
    let localized = localize(&files, &root, &repositories()).map_err(|failure| failure.message)?;
    let localized = localized.unwrap();
    build(&localized, "app", &Options::default(), &Cache::default())
        .map(|built| built.text)
        .map_err(|error| localized.restore_addresses(&error.to_string()))
}

fn inventory(files: &Memory) -> Inventory {
    let paths = files.0.keys();
    let paths: Vec<_> = paths
        .map(|path| (path.clone(), Entry::File { id: None }))
        .collect();
    let mut tree = IndexedTree::read(files, &paths, &[]).unwrap();
    tree.add_remote_clusters(&repositories());
    tree.inventory(&[]).unwrap()
}

#[test]
fn a_remote_base_can_use_another_one() {
    let text = build_with_remotes("resources: ['https://a.test/wrapper.git']").unwrap();
    assert!(text.contains("name: team-db"), "{text}");
}

#[test]
fn only_fields_for_files_name_a_remote_file() {
    let text = build_with_remotes(
        "configMapGenerator:
         - name: a
           files: ['https://a.test/x/my.cnf', 'key=https://a.test/y?v=1']
           literals: ['url=https://a.test/x/my.cnf']"
            .replace("\n         ", "\n")
            .as_str(),
    )
    .unwrap();

    for line in ["my.cnf: text", "key: text", "url: https://a.test/x/my.cnf"] {
        assert!(text.contains(line), "{text}");
    }
}

#[test]
fn errors_name_the_remote() {
    for (folder, expected) in [
        ("escape", "leaves the repository"),
        ("loop", "include each other"),
        (
            "broken",
            "`https://a.test/bases.git//broken/kustomization.yaml` is invalid",
        ),
    ] {
        let kustomization = format!("resources: ['https://a.test/bases.git//{folder}']");
        let error = build_with_remotes(&kustomization).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn the_number_of_remotes_is_limited() {
    let entries = vec!["https://a.test/bases.git//addon"; 101];
    let error = build_with_remotes(&format!("resources: {entries:?}")).unwrap_err();
    assert!(error.contains("more than 100 remotes"), "{error}");
}

#[test]
fn a_root_is_found_by_the_cluster_in_its_remote() {
    let inventory = inventory(&Memory::from([
        (
            "base/kustomization.yaml",
            "resources: ['https://a.test/wrapper.git']",
        ),
        ("eu/kustomization.yaml", "resources: [../base]"),
        ("us/kustomization.yaml", "resources: [../base]"),
        (
            "addon/kustomization.yaml",
            "resources: ['https://a.test/bases.git//addon']",
        ),
        (
            "down/kustomization.yaml",
            "resources: ['https://b.test/bases.git//db']",
        ),
    ]));

    let roots = inventory.discovery.roots.iter();
    assert_eq!(
        roots.map(|root| root.path.as_str()).collect::<Vec<_>>(),
        ["eu", "us"]
    );
    assert_eq!(inventory.unmanaged, []);
    let unread = inventory.gaps.unread_remotes.keys();
    assert_eq!(unread.map(RepoPath::as_str).collect::<Vec<_>>(), ["down"]);
}

#[test]
fn an_unreachable_remote_is_an_error_only_where_a_cluster_is_expected() {
    let down = "resources: ['https://b.test/bases.git//db']";
    let config = "version: 1\nclusters: {'named:shop/db': {context: eu}}\nnotClusters: [unused]";
    let inventory = inventory(&Memory::from([
        ("leeward.yaml", config),
        ("named/kustomization.yaml", down),
        ("other/kustomization.yaml", down),
        ("unused/kustomization.yaml", down),
    ]));

    let expected = inventory.gaps.possible_roots.iter();
    assert_eq!(
        expected.map(RepoPath::as_str).collect::<Vec<_>>(),
        ["named"]
    );
    let unread = inventory.gaps.unread_remotes.keys();
    assert_eq!(
        unread.map(RepoPath::as_str).collect::<Vec<_>>(),
        ["named", "other"]
    );
}
