//! Reads the product's source files, for tests of the project's own rules.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use crate::support::repo::files_below;

/// The source folder of each crate.
pub(super) const CRATES: [&str; 4] = [
    "src",
    "crates/adapters/src",
    "crates/core/src",
    "crates/kustomize/src",
];

/// A Rust file of the product, without its unit tests.
pub(super) struct SourceFile {
    /// The path from the top of the repository.
    pub(super) path: PathBuf,
    /// The top-level module that contains the file. The builder's crate counts as one module,
    /// `kustomize`.
    pub(super) module: String,
    pub(super) text: String,
}

pub(super) fn source_files() -> Vec<SourceFile> {
    let mut sources = Vec::new();
    for folder in CRATES {
        for (path, bytes) in files_below(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)) {
            let module_path = path.with_extension("");
            let modules: Vec<&str> = module_path
                .iter()
                .map(|part| part.to_str().unwrap())
                .collect();
            // `properties` modules hold property-based tests.
            let is_test = modules
                .iter()
                .any(|name| name.ends_with("tests") || *name == "properties");
            if is_test || path.extension().is_none_or(|extension| extension != "rs") {
                continue;
            }

            let module = if folder == "crates/kustomize/src" {
                "kustomize"
            } else {
                modules[0]
            };
            sources.push(SourceFile {
                path: Path::new(folder).join(&path),
                module: module.to_owned(),
                text: remove_test_modules(&String::from_utf8(bytes).unwrap()),
            });
        }
    }

    assert!(
        sources.len() > 200,
        "found only {} source files",
        sources.len()
    );
    sources
}

/// Removes each top-level `#[cfg(test)] mod name { … }` from formatted code.
fn remove_test_modules(text: &str) -> String {
    TEST_MODULE.replace_all(text, "").into_owned()
}

static TEST_MODULE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?m)^#\[cfg\(test\)\]\n(#\[.*\n)*(pub\S* )?mod \w+ \{\n(?s:.*?)^\}$").unwrap()
});
static USE_DECLARATION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"(?m)^ *(?:pub\S* )?use ([^;]+);").unwrap());

/// Returns the lines that are not comments, followed by the full path of each import.
///
/// A search for `std::fs` in the result also finds `use std::{fmt, fs}`.
pub(super) fn searchable_lines(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
        .map(str::to_owned)
        .collect();
    lines.extend(imported_paths(text));
    lines
}

/// Returns the path of each import, such as `a::b` or `a::c as d`.
pub(super) fn imported_paths(text: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for declaration in USE_DECLARATION.captures_iter(text) {
        expand_use_tree("", &declaration[1], &mut paths);
    }
    paths
}

/// Expands `a::{b, c::{d}}` into `a::b` and `a::c::d`.
fn expand_use_tree(prefix: &str, tree: &str, paths: &mut Vec<String>) {
    let mut depth = 0;
    let is_top_level_comma = |c: char| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        c == ',' && depth == 0
    };

    for item in tree
        .split(is_top_level_comma)
        .map(str::trim)
        .filter(|item| !item.is_empty())
    {
        match item.split_once('{') {
            Some((parent, group)) => expand_use_tree(
                &format!("{prefix}{parent}"),
                group.strip_suffix('}').unwrap(),
                paths,
            ),
            None => paths.push(format!("{prefix}{item}")),
        }
    }
}

fn uses_filesystem(text: &str) -> bool {
    searchable_lines(&remove_test_modules(text))
        .iter()
        .any(|line| line.contains("std::fs"))
}

#[test]
fn finds_a_path_in_every_form_of_import() {
    for code in [
        "use std::fs;",
        "use std::{fmt, fs};",
        "pub(crate) use std::{\n    collections::{BTreeMap, BTreeSet},\n    fs as files,\n};",
        "fn f() {\n    use std::{fmt, fs};\n}",
        "fn f() { std::fs::read() }",
        "#[cfg(test)]\nuse std::fs;",
    ] {
        for tests in [
            "",
            "#[cfg(test)]\nmod tests;\n",
            "#[cfg(test)]\nmod tests {\n    fn f() {\n    }\n}\n",
        ] {
            assert!(
                uses_filesystem(&format!("{tests}{code}\n")),
                "{tests}{code}"
            );
        }
    }
}

#[test]
fn ignores_comments_and_test_modules() {
    assert!(!uses_filesystem("// use std::fs;\n"));
    assert!(!uses_filesystem(
        "#[cfg(test)]\n#[expect(dead_code)]\nmod tests {\n    use std::{env, fs};\n}\n"
    ));
}
