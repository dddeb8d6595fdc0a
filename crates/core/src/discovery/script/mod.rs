//! Finds what the scripts, Makefiles and pipelines of a tree deploy with `helm` and `kubectl`.

mod arguments;
mod paths;
mod shell;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use leeward_kustomize::files::Entry;
use regex::Regex;
use serde_json::Value;

use super::documents;
use crate::model::json_fields::{items, strings};
use crate::model::path::RepoPath;
use arguments::{Arguments, program_name};
use paths::PathResolver;
pub(super) use shell::is_literal;

/// Limits the size of a script, template or program that is searched.
pub(super) const MAX_SOURCE_BYTES: usize = 1 << 20;

/// The fields in which pipelines and task runners have shell code.
const CODE_FIELDS: [&str; 10] = [
    "run",
    "script",
    "before_script",
    "inlineScript",
    "bash",
    "shell",
    "cmd",
    "cmds",
    "command",
    "commands",
];

static DEPLOYING_PROGRAM: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(?i-u)\b(?:helm3?|kubectl|oc|argocd)[)}"]* "#).expect("the pattern is constant")
});

/// A `helm install` or `helm upgrade`. Its words may have unknown variables.
pub(super) struct HelmCommand {
    pub(super) script: RepoPath,
    pub(super) release: Option<String>,
    pub(super) namespace: Option<String>,
    pub(super) version: Option<String>,
    /// The context or kubeconfig.
    pub(super) site: Option<String>,
    /// The chart as written, or its folder if it is in the tree.
    pub(super) chart: String,
    /// The values files, lowest precedence first. `None` is one that was not found in the tree.
    pub(super) values_files: Vec<Option<RepoPath>>,
    /// The keys and values of `--set`. The values may be secret.
    pub(super) settings: Vec<(String, String)>,
}

/// The commands of all scripts.
#[derive(Default)]
pub(super) struct Scripts {
    pub(super) helm_commands: Vec<HelmCommand>,
    /// The here-documents that are applied, each with its script.
    pub(super) here_documents: Vec<(RepoPath, String)>,
    /// The files that are passed to `kubectl patch`.
    pub(super) patch_files: BTreeSet<RepoPath>,
    /// The scripts that apply each file or folder without kustomize.
    applied: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
    /// The same, for folders whose subfolders are applied too.
    applied_recursively: BTreeMap<RepoPath, BTreeSet<RepoPath>>,
}

impl Scripts {
    /// Returns the scripts that apply a manifest as it is.
    pub(super) fn applying(&self, file: &RepoPath) -> Vec<&RepoPath> {
        let direct = [self.applied.get(file), self.applied.get(&file.parent())];
        let recursive = file
            .ancestors()
            .map(|folder| self.applied_recursively.get(&folder));
        direct
            .into_iter()
            .chain(recursive)
            .flatten()
            .flatten()
            .collect()
    }

    pub(super) fn read_script(
        &mut self,
        entries: &BTreeMap<&str, &Entry>,
        file: &RepoPath,
        text: &str,
    ) {
        self.read_code(PathResolver::new(entries, file), text);
    }

    /// Reads the shell code in a YAML file. The commands in a Kubernetes object run in a container,
    /// so their paths do not refer to the tree.
    pub(super) fn read_pipeline(
        &mut self,
        entries: &BTreeMap<&str, &Entry>,
        file: &RepoPath,
        text: &str,
    ) {
        if text.len() > MAX_SOURCE_BYTES || !DEPLOYING_PROGRAM.is_match(text) {
            return;
        }
        let is_pipeline = |part: &str| !part.lines().any(|line| line.starts_with("apiVersion:"));
        for document in documents::parse_matching(text, is_pipeline).values {
            self.read_steps(&PathResolver::new(entries, file), &document);
        }
    }

    fn read_steps(&mut self, paths: &PathResolver<'_>, value: &Value) {
        let mut paths = paths.clone();
        let folders = [
            &value["working-directory"],
            &value["defaults"]["run"]["working-directory"],
            &value["dir"],
        ];
        if let Some(folder) = folders.into_iter().find_map(Value::as_str) {
            paths.change_folder(folder);
        }

        for item in items(value) {
            self.read_steps(&paths, item);
        }
        for (name, child) in value.as_object().into_iter().flatten() {
            if CODE_FIELDS.contains(&name.trim_start_matches("ansible.builtin.")) {
                let lines: Vec<&str> = strings(child).chain(child.as_str()).collect();
                self.read_code(paths.clone(), &lines.join("\n"));
            }
            self.read_steps(&paths, child);
        }
    }

    fn read_code(&mut self, mut paths: PathResolver<'_>, text: &str) {
        if !DEPLOYING_PROGRAM.is_match(text) {
            return;
        }

        for line in shell::split(text) {
            let mut applies_input = false;
            for command in &line.commands {
                if let [program, folder, ..] = command.as_slice()
                    && matches!(program_name(program).as_str(), "cd" | "pushd")
                {
                    paths.change_folder(folder);
                } else if let [keyword, variable, _in, items @ ..] = command.as_slice()
                    && keyword == "for"
                {
                    paths.start_loop(variable, items);
                } else if let Some(arguments) = Arguments::parse(command, &["kubectl", "oc"]) {
                    applies_input |= self.read_kubectl(&paths, &arguments);
                } else if let Some(arguments) = Arguments::parse(command, &["helm"]) {
                    self.helm_commands.extend(read_helm(&paths, &arguments));
                } else if let Some(arguments) = Arguments::parse(command, &["argocd"])
                    && arguments.is_set(&["--directory-recurse"])
                    && let Some(folder) = arguments.last(&["--path"])
                {
                    self.add_applied(&paths, folder, true);
                }
            }

            if applies_input {
                self.read_applied_input(&paths, line);
            }
            paths.end_line();
        }
    }

    /// Records what a line pipes into `kubectl apply -f -`.
    fn read_applied_input(&mut self, paths: &PathResolver<'_>, line: shell::Line) {
        if let Some(text) = line.here_document {
            self.here_documents.push((paths.script.clone(), text));
        }
        for word in line.commands.iter().flatten() {
            if matches!(word.rsplit_once('.'), Some((_, "yaml" | "yml" | "json"))) {
                self.add_applied(paths, word.trim_start_matches('<'), false);
            }
        }
    }

    /// Returns whether the command applies its standard input.
    fn read_kubectl(&mut self, paths: &PathResolver<'_>, arguments: &Arguments<'_>) -> bool {
        if let Some(file) = arguments.last(&["--patch-file"]) {
            self.patch_files.extend(paths.resolve(file));
        }
        let verb = arguments.operands.iter().find(|word| is_literal(word));
        if !matches!(verb, Some(&("apply" | "create" | "replace")))
            || arguments.is_set(&["--dry-run"])
        {
            return false;
        }

        let files = arguments.values(&["-f", "--filename"]);
        for file in &files {
            self.add_applied(paths, file, arguments.is_set(&["-R", "--recursive"]));
        }
        files.contains(&"-") || arguments.is_set(&["-f-"])
    }

    fn add_applied(&mut self, paths: &PathResolver<'_>, word: &str, is_recursive: bool) {
        for path in paths.expand(word) {
            if is_recursive {
                let scripts = self.applied_recursively.entry(path.clone()).or_default();
                scripts.insert(paths.script.clone());
            }
            self.applied
                .entry(path)
                .or_default()
                .insert(paths.script.clone());
        }
    }
}

fn read_helm(paths: &PathResolver<'_>, arguments: &Arguments<'_>) -> Option<HelmCommand> {
    // The plugin helm-secrets passes its arguments on.
    let operands = arguments.operands.as_slice();
    let (release, chart) = match operands.strip_prefix(&["secrets"]).unwrap_or(operands) {
        _ if arguments.is_set(&["--dry-run"]) => return None,
        ["install" | "upgrade", release, chart, ..] => (Some(*release), *chart),
        ["install", chart] => (arguments.last(&["--name"]), *chart),
        _ => return None,
    };

    let local_chart = paths.resolve(&format!("{chart}/Chart.yaml"));
    let files = arguments.values(&["-f", "--values"]);
    let settings = arguments.values(&[
        "--set",
        "--set-string",
        "--set-json",
        "--set-file",
        "--set-literal",
    ]);
    Some(HelmCommand {
        script: paths.script.clone(),
        release: release.map(str::to_owned),
        namespace: arguments.last(&["-n", "--namespace"]).map(str::to_owned),
        version: arguments.last(&["--version"]).map(str::to_owned),
        site: arguments
            .last(&["--kube-context", "--kubeconfig"])
            .map(str::to_owned),
        chart: local_chart.map_or_else(|| chart.to_owned(), |file| file.parent().to_string()),
        values_files: files.into_iter().map(|file| paths.resolve(file)).collect(),
        settings: settings
            .into_iter()
            .filter_map(|setting| setting.split_once('='))
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect(),
    })
}
