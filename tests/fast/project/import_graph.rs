//! Finds out which source files import each other. An import leads to the file that defines the
//! item, however many modules re-export it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

use super::sources::{SourceFile, imported_paths};

/// Matches a path such as `super::tree::IndexedTree`.
static RUST_PATH: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"\w+(::\w+)+").unwrap());
/// Matches the text that is no use of an item.
static DECLARATION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?m)^ *(pub\S* )?(use|mod) [^;{]+(\{[^;]*\})?;|^ *//.*").unwrap()
});

/// The path of a file's module from the root of its crate.
pub(super) type Module = Vec<String>;

/// For each node, the nodes that it imports.
pub(super) type ImportGraph<Node> = BTreeMap<Node, BTreeSet<Node>>;

/// For each module, the path of each name that it imports or re-exports.
struct Imports(BTreeMap<Module, BTreeMap<String, String>>);

/// Returns the imports between `files`, which belong to one crate.
pub(super) fn import_graph(files: &[&SourceFile]) -> ImportGraph<Module> {
    let imports = Imports::new(files);

    let mut graph = ImportGraph::new();
    for file in files {
        let module = module_path(&file.path);
        let imported = (used_paths(&file.text).iter())
            .filter_map(|path| imports.find_definition(&module, path))
            .filter(|other| *other != module && !other.is_empty())
            .collect();
        graph.insert(module, imported);
    }
    graph
}

/// Returns the paths of the items that a file uses. A mere re-export is no use.
fn used_paths(text: &str) -> Vec<String> {
    let code = DECLARATION.replace_all(text, "");
    let words: BTreeSet<&str> = code
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .collect();

    let imported = imported_paths(text).into_iter().filter_map(|import| {
        let (name, path) = split_import(&import);
        (name == "_" || words.contains(name)).then(|| path.to_owned())
    });
    let inline = RUST_PATH
        .find_iter(&code)
        .map(|path| path.as_str().to_owned());
    imported.chain(inline).collect()
}

/// Returns the name and the path of an import such as `a::b`, `a::b::self` or `a::b as c`.
fn split_import(import: &str) -> (&str, &str) {
    let import = import.trim_end_matches("::self");
    let name = import.rsplit([':', ' ']).next().unwrap();
    (name, import.split(' ').next().unwrap())
}

impl Imports {
    fn new(files: &[&SourceFile]) -> Self {
        let mut modules = BTreeMap::from([(Module::new(), BTreeMap::new())]);
        for file in files {
            let names = modules.entry(module_path(&file.path)).or_default();
            for import in imported_paths(&file.text) {
                let (name, path) = split_import(&import);
                names.insert(name.to_owned(), path.to_owned());
            }
        }
        Self(modules)
    }

    /// Returns the file that defines the item at `path`, which is written in `module`. Returns `None`
    /// for a module, and for an item of another crate.
    fn find_definition(&self, module: &Module, path: &str) -> Option<Module> {
        let first = path.split("::").next().unwrap();
        let is_local = matches!(first, "crate" | "super" | "self")
            || self.0.contains_key(&absolute_path(module, first));
        if !is_local {
            let imported = self.0[module].get(first)?;
            // `use anyhow::anyhow` has the same name twice.
            let is_other_crate = imported.split("::").next() == Some(first);
            if is_other_crate {
                return None;
            }
            return self.find_definition(module, &path.replacen(first, imported, 1));
        }

        let absolute = absolute_path(module, path);
        let depth = (0..=absolute.len()).rfind(|&depth| self.0.contains_key(&absolute[..depth]))?;
        let (file, item) = (absolute[..depth].to_vec(), &absolute[depth..]);
        if self.0[&file].contains_key(item.first()?) {
            self.find_definition(&file, &item.join("::"))
        } else {
            Some(file)
        }
    }
}

/// Converts `src/a/b.rs` or `src/a/b/mod.rs` to `["a", "b"]`.
pub(super) fn module_path(file: &Path) -> Module {
    file.with_extension("")
        .iter()
        .map(|part| part.to_str().unwrap().to_owned())
        .skip_while(|part| part != "src")
        .skip(1)
        .filter(|part| part != "mod" && part != "lib")
        .collect()
}

/// Resolves a path that is written in `module` from the root of the crate.
fn absolute_path(module: &[String], path: &str) -> Module {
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
