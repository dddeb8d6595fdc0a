//! Checks that source files and folders do not import each other in a cycle.

use std::collections::BTreeSet;
use std::path::Path;

use super::import_graph::{ImportGraph, import_graph, module_path};
use super::sources::{CRATES, SourceFile, source_files};

/// The name under which a folder's own module counts as one of its children.
const FOLDER_MODULE: &str = "mod";

/// Returns each group of nodes that import each other, directly or through other nodes.
fn find_cycles<Node: Ord + Clone>(graph: &ImportGraph<Node>) -> BTreeSet<Vec<Node>> {
    let reachable: ImportGraph<&Node> = graph
        .keys()
        .map(|node| (node, list_reachable(graph, node)))
        .collect();

    let groups = reachable.iter().map(|(node, others)| {
        let in_cycle = others
            .iter()
            .filter(|other| reachable[*other].contains(node));
        in_cycle.map(|&other| other.clone()).collect::<Vec<_>>()
    });
    groups.filter(|group| !group.is_empty()).collect()
}

fn list_reachable<'a, Node: Ord>(graph: &'a ImportGraph<Node>, start: &Node) -> BTreeSet<&'a Node> {
    let mut visited = BTreeSet::new();
    let mut pending = Vec::from_iter(&graph[start]);
    while let Some(node) = pending.pop() {
        if visited.insert(node) {
            pending.extend(&graph[node]);
        }
    }
    visited
}

/// Returns the cycles between the children of `folder`: its files and its subfolders.
fn find_cycles_in(files: &[SourceFile], folder: &str) -> BTreeSet<Vec<String>> {
    let parent = module_path(Path::new(folder));
    let child_of = |module: &[String]| {
        let below = module.strip_prefix(parent.as_slice())?;
        Some(
            below
                .first()
                .map_or(FOLDER_MODULE, String::as_str)
                .to_owned(),
        )
    };
    let root = CRATES
        .iter()
        .find(|root| folder.starts_with(*root))
        .unwrap();

    let mut children = ImportGraph::new();
    for (module, imported) in import_graph(&files_of(files, root)) {
        if let Some(child) = child_of(&module) {
            let others = imported.iter().filter_map(|other| child_of(other));
            let imports = children.entry(child.clone()).or_default();
            imports.extend(others.filter(|other| *other != child));
        }
    }
    assert!(
        children.contains_key(FOLDER_MODULE),
        "{folder} is no module"
    );
    find_cycles(&children)
}

fn files_of<'a>(files: &'a [SourceFile], root: &str) -> Vec<&'a SourceFile> {
    let is_in_library = |file: &&SourceFile| file.path.starts_with(root) && file.module != "main";
    files.iter().filter(is_in_library).collect()
}

#[test]
fn no_more_than_two_files_import_each_other() {
    let files = source_files();
    for root in CRATES {
        let mut cycles = find_cycles(&import_graph(&files_of(&files, root)));
        cycles.retain(|group| group.len() > 2);
        assert!(
            cycles.is_empty(),
            "move what these files of {root} share into a file of its own: {cycles:?}"
        );
    }
}

#[test]
fn the_children_of_the_main_folders_form_no_cycle() {
    let files = source_files();
    for folder in [
        "src/state",
        "src/workflow",
        "crates/core/src/discovery",
        "crates/core/src/discovery/helm",
        "crates/core/src/discovery/secret",
    ] {
        let cycles = find_cycles_in(&files, folder);
        assert!(cycles.is_empty(), "{folder}: {cycles:?}");
    }
}

#[test]
fn the_steps_of_a_diagnosis_are_in_folders() {
    let folder = Path::new("crates/core/src/diagnose");
    let files = source_files();
    let loose_files: BTreeSet<&str> = files
        .iter()
        .filter(|file| file.path.parent() == Some(folder))
        .map(|file| file.path.file_name().unwrap().to_str().unwrap())
        .collect();

    assert_eq!(
        loose_files,
        BTreeSet::from(["diagnosis.rs", "evidence.rs", "mod.rs"]),
        "put a new file into the folder for its job; `diagnose/mod.rs` lists them"
    );
}

/// Returns whether there is a cycle if `first` imports `second`, and `second::inner` has `code`.
fn closes_cycle(folder_module: &str, code: &str) -> bool {
    let code = format!("{code}\nstruct Inner(First, Other, Shared);");
    let files = [
        ("src/top/mod.rs", folder_module),
        (
            "src/top/first.rs",
            "use super::second::Second;\nstruct First(Second);",
        ),
        ("src/top/second/mod.rs", "struct Second;"),
        ("src/top/second/inner.rs", &code),
    ]
    .map(|(path, text)| SourceFile {
        path: path.into(),
        module: "top".to_owned(),
        text: text.to_owned(),
    });
    !find_cycles_in(&files, "src/top").is_empty()
}

#[test]
fn finds_a_cycle_through_every_form_of_import() {
    for code in [
        "use super::super::first::First;",
        "use crate::top::{\n    first::{self, First},\n    second,\n};",
        "fn f() { crate::top::first::run() }",
        "use crate::top::First;",
        "use super::super::Renamed as Other;",
    ] {
        assert!(
            closes_cycle("pub use first::{First, Item as Renamed};", code),
            "{code}"
        );
    }
}

#[test]
fn ignores_comments_and_modules_of_the_same_name() {
    for code in [
        "// crate::top::first",
        "use super::first::First;",
        "use crate::first::First;",
    ] {
        assert!(!closes_cycle("", code), "{code}");
    }
}

#[test]
fn a_folder_module_is_in_a_cycle_only_if_it_uses_a_child() {
    let code = "use crate::top::Shared;";
    assert!(!closes_cycle("pub use first::First;\nstruct Shared;", code));
    assert!(closes_cycle(
        "pub use first::First;\nstruct Shared(First);",
        code
    ));
}
