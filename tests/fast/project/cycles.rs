//! Finds import cycles between the children of a folder: its files and its subfolders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

use super::sources::{SourceFile, imported_paths, searchable_lines, source_files};

/// The name under which a folder's own module counts as one of its children.
const FOLDER_MODULE: &str = "mod";

/// Matches a path such as `super::tree::IndexedTree`.
static RUST_PATH: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\w+(::(\w+|\*))+").unwrap());

/// For each child, the children that it imports, each with one example.
type ImportGraph = BTreeMap<String, BTreeMap<String, String>>;

/// Asserts that the children of `folder`, such as `src/git`, do not import each other in a cycle.
#[track_caller]
pub(super) fn assert_no_cycles(folder: &str) {
    let imports = find_cyclic_imports(&source_files(), folder);
    assert!(
        imports.is_empty(),
        "cycles in {folder}:\n{}",
        imports.join("\n")
    );
}

/// Describes each import between two children of `folder` that is part of a cycle.
///
/// An item that `mod.rs` re-exports belongs to the child that defines it. `mod.rs` itself imports
/// a child only if it uses the child, not by declaring or re-exporting it.
pub(super) fn find_cyclic_imports(files: &[SourceFile], folder: &str) -> Vec<String> {
    let graph = Folder::new(files, folder).import_graph();

    let mut cyclic = Vec::new();
    for (importer, imports) in &graph {
        for (imported, example) in imports {
            if is_reachable(&graph, imported, importer) {
                cyclic.push(format!("{importer} -> {imported} ({example})"));
            }
        }
    }
    cyclic
}

fn is_reachable(graph: &ImportGraph, start: &str, goal: &str) -> bool {
    let mut visited = BTreeSet::new();
    let mut pending = vec![start];
    while let Some(child) = pending.pop() {
        if visited.insert(child)
            && let Some(imports) = graph.get(child)
        {
            pending.extend(imports.keys().map(String::as_str));
        }
    }
    visited.contains(goal)
}

/// The source files below one folder.
struct Folder<'a> {
    module: Vec<String>,
    children: BTreeMap<String, Vec<&'a SourceFile>>,
    /// The absolute path of each name that `mod.rs` imports or re-exports.
    aliases: BTreeMap<String, Vec<String>>,
}

impl<'a> Folder<'a> {
    fn new(files: &'a [SourceFile], folder: &str) -> Self {
        let module = module_path(Path::new(folder));
        let mut children: BTreeMap<String, Vec<&SourceFile>> = BTreeMap::new();
        for file in files {
            if file.path.with_extension("").starts_with(folder) {
                let path = module_path(&file.path);
                let child = path.get(module.len()).map_or(FOLDER_MODULE, String::as_str);
                children.entry(child.to_owned()).or_default().push(file);
            }
        }
        assert!(
            children.contains_key(FOLDER_MODULE),
            "{folder} is no module"
        );

        let mut aliases = BTreeMap::new();
        for import in imported_paths(&children[FOLDER_MODULE][0].text) {
            let name = import.rsplit([':', ' ']).next().unwrap();
            let path = import.split(' ').next().unwrap();
            aliases.insert(name.to_owned(), absolute_path(&module, path));
        }

        Self {
            module,
            children,
            aliases,
        }
    }

    fn import_graph(&self) -> ImportGraph {
        let mut graph = ImportGraph::new();
        for (importer, files) in &self.children {
            let imports = graph.entry(importer.clone()).or_default();
            for file in files {
                let module = module_path(&file.path);
                for path in self.used_paths(file) {
                    if let Some(imported) = self.defining_child(&absolute_path(&module, &path))
                        && imported != *importer
                    {
                        imports.insert(imported, format!("{}: {path}", file.path.display()));
                    }
                }
            }
        }
        graph
    }

    /// Returns the paths in a file, as they are written.
    fn used_paths(&self, file: &SourceFile) -> Vec<String> {
        let mut paths = Vec::new();
        let mut text = file.text.clone();
        if module_path(&file.path) == self.module {
            let declaration = Regex::new(r"(?m)^(pub\S* )?(use|mod) [^;]+;|//.*").unwrap();
            text = declaration.replace_all(&text, "").into_owned();
            let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
            paths.extend(
                words
                    .filter(|word| self.aliases.contains_key(*word))
                    .map(str::to_owned),
            );
        }

        let code = searchable_lines(&text).join("\n");
        paths.extend(
            RUST_PATH
                .find_iter(&code)
                .map(|path| path.as_str().to_owned()),
        );
        paths
    }

    /// Returns the child that defines the item at an absolute path, or `None` if the item is
    /// outside the folder.
    fn defining_child(&self, path: &[String]) -> Option<String> {
        let name = path.strip_prefix(self.module.as_slice())?.first()?;
        if self.children.contains_key(name) {
            return Some(name.clone());
        }
        let Some(target) = self.aliases.get(name) else {
            return Some(FOLDER_MODULE.to_owned());
        };
        let child = target.strip_prefix(self.module.as_slice())?.first()?;
        self.children.contains_key(child).then(|| child.clone())
    }
}

/// Converts `src/a/b.rs` or `src/a/b/mod.rs` to `["a", "b"]`.
fn module_path(file: &Path) -> Vec<String> {
    file.with_extension("")
        .iter()
        .map(|part| part.to_str().unwrap().to_owned())
        .skip_while(|part| part != "src")
        .skip(1)
        .filter(|part| part != "mod")
        .collect()
}

/// Resolves a path that is written in `module` from the root of the crate.
fn absolute_path(module: &[String], path: &str) -> Vec<String> {
    let mut resolved = module.to_vec();
    for segment in path.split("::") {
        match segment {
            "crate" => resolved.clear(),
            "super" => {
                resolved.pop();
            }
            "self" => {}
            name => resolved.push(name.to_owned()),
        }
    }
    resolved
}

#[test]
fn discovery_has_no_import_cycles() {
    assert_no_cycles("crates/core/src/discovery");
    assert_no_cycles("crates/core/src/discovery/helm");
    assert_no_cycles("crates/core/src/discovery/secret");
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
    let files = [
        ("src/top/mod.rs", folder_module),
        ("src/top/first.rs", "use super::second::Second;"),
        ("src/top/second/inner.rs", code),
    ]
    .map(|(path, text)| SourceFile {
        path: path.into(),
        module: "top".to_owned(),
        text: text.to_owned(),
    });
    !find_cyclic_imports(&files, "src/top").is_empty()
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
