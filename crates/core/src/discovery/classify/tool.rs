//! The tools that create clusters from files that leeward does not evaluate.

use std::fmt;

/// Folders with the code of other projects.
const DEPENDENCY_FOLDERS: [&str; 3] = ["vendor", "node_modules", "site-packages"];
/// Parts of the names of unit tests and of generated declarations.
const NON_PROGRAM_MARKERS: [&str; 5] = ["_test.", ".test.", ".spec.", ".d.ts", "zz_generated"];

/// The tool that reads a file. It is displayed as the words before the file's path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Tool {
    Terraform,
    Ansible,
    /// A configuration language, such as Jsonnet.
    Language(&'static str),
    /// A program in this language.
    Program(&'static str),
    Script,
    Make,
    /// A template engine.
    Template,
    /// The controller of an object of this kind, in which the cluster is nested.
    Controller(String),
    Everest,
}

impl Tool {
    /// Returns the tool that the name of a file shows. YAML, JSON and documentation have none.
    pub(in crate::discovery) fn from_path(path: &str) -> Option<Self> {
        let name = path.rsplit('/').next()?;
        let is_below = |folders: &[&str]| path.split('/').any(|part| folders.contains(&part));

        let tool = match name.rsplit('.').next()? {
            "tf" | "tftpl" | "tofu" | "hcl" => Self::Terraform,
            "j2" if is_below(&["roles", "ansible", "playbooks"]) => Self::Ansible,
            "gotmpl" | "tpl" | "tmpl" | "template" | "j2" | "jinja" | "jinja2" | "erb" | "in"
            | "envsubst" | "mustache" | "hbs" | "ftl" => Self::Template,
            "jsonnet" | "libsonnet" => Self::Language("Jsonnet"),
            "cue" => Self::Language("CUE"),
            "nix" => Self::Language("Nix"),
            "dhall" => Self::Language("Dhall"),
            "pkl" => Self::Language("Pkl"),
            "k" => Self::Language("KCL"),
            "sh" | "bash" | "zsh" | "ps1" | "Jenkinsfile" => Self::Script,
            "Makefile" | "makefile" | "GNUmakefile" | "mk" | "justfile" | "Justfile" => Self::Make,
            "py" => Self::Program("Python"),
            "go" => Self::Program("Go"),
            "ts" => Self::Program("TypeScript"),
            "js" | "mjs" | "cjs" => Self::Program("JavaScript"),
            "java" => Self::Program("Java"),
            "kt" => Self::Program("Kotlin"),
            "cs" => Self::Program("C#"),
            "rb" => Self::Program("Ruby"),
            "rs" => Self::Program("Rust"),
            "php" => Self::Program("PHP"),
            "star" | "Tiltfile" => Self::Program("Starlark"),
            _ => return None,
        };

        let deploys_nothing = matches!(tool, Self::Program(_))
            && (is_below(&DEPENDENCY_FOLDERS)
                || name.starts_with("test_")
                || NON_PROGRAM_MARKERS.iter().any(|part| name.contains(part)));
        (!deploys_nothing && !name.contains(".md.")).then_some(tool)
    }
}

impl fmt::Display for Tool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Terraform => f.write_str("the Terraform file"),
            Self::Ansible => f.write_str("the Ansible file"),
            Self::Language(name) => write!(f, "the {name} file"),
            Self::Program(language) => write!(f, "the {language} program"),
            Self::Script => f.write_str("the script"),
            Self::Make => f.write_str("the build file"),
            Self::Template => f.write_str("the template"),
            Self::Controller(kind) => write!(f, "the `{}` in", kind.escape_debug()),
            Self::Everest => f.write_str("Percona Everest's `DatabaseCluster` in"),
        }
    }
}
