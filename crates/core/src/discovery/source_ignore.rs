//! The files that a Flux source leaves out of its artifact: defaults, `.sourceignore` files and
//! `spec.ignore`.

use std::collections::BTreeMap;

use ignore::Match;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use leeward_kustomize::files::Entry;

use super::scan::TreeScan;
use super::{Owner, documents};
use crate::model::path::RepoPath;

/// The default exclusions that can match a YAML file (`sourceignore` in fluxcd/pkg).
const DEFAULT_EXCLUSIONS: &str = ".github .circleci .travis.yml .gitlab-ci.yml appveyor.yml .drone.yml cloudbuild.yaml \
    codeship-services.yml codeship-steps.yml .goreleaser.yml .sops.yaml .flux.yaml";

/// Returns whether Flux leaves out a file by default.
pub(super) fn is_ignored_by_default(file: &RepoPath) -> bool {
    file.as_str().split('/').any(|part| {
        DEFAULT_EXCLUSIONS
            .split_whitespace()
            .any(|name| name == part)
    })
}

/// The ignore rules of a repository.
#[derive(Default)]
pub(super) struct SourceIgnore {
    /// The `.sourceignore` file of each folder.
    by_folder: BTreeMap<RepoPath, Patterns>,
    /// `spec.ignore` of the `GitRepository` objects with each name. Different Kubernetes clusters
    /// (sites) often use the same name.
    by_source: BTreeMap<String, Vec<Patterns>>,
}

impl SourceIgnore {
    pub(super) fn read(scan: &TreeScan<'_>) -> anyhow::Result<Self> {
        let mut rules = Self::default();

        for (path, entry) in &scan.entries {
            if path.rsplit('/').next() == Some(".sourceignore")
                && matches!(entry, Entry::File { .. })
                && let Ok(file) = RepoPath::parse(path)
            {
                let patterns = Patterns::parse(&String::from_utf8_lossy(&scan.files.read(path)?));
                rules.by_folder.insert(file.parent(), patterns);
            }
        }

        for file in scan
            .controller_candidates
            .iter()
            .filter(|file| file.text.contains("ignore"))
        {
            for source in
                documents::parse_matching(&file.text, |document| document.contains("GitRepository"))
                    .values
            {
                if source["kind"] == "GitRepository"
                    && let Some(name) = source["metadata"]["name"].as_str()
                    && let Some(ignore) = source["spec"]["ignore"].as_str()
                {
                    rules
                        .by_source
                        .entry(name.to_owned())
                        .or_default()
                        .push(Patterns::parse(ignore));
                }
            }
        }

        Ok(rules)
    }

    /// Returns the `spec.ignore` rules that may apply when `owner` deploys the folder of
    /// `kustomization`.
    pub(super) fn find_source_rules(
        &self,
        owner: &Owner,
        kustomization: &RepoPath,
    ) -> Vec<&Patterns> {
        let name = owner.manifest["spec"]["sourceRef"]["name"].as_str();
        let same_name = name
            .and_then(|name| self.by_source.get(name))
            .into_iter()
            .flatten();

        // A source that leaves out the folder belongs to another site, unless all of them leave it
        // out.
        let (excluding, including): (Vec<_>, Vec<_>) =
            same_name.partition(|patterns| patterns.excludes(kustomization.as_str()));
        if including.is_empty() {
            excluding
        } else {
            including
        }
    }

    /// Returns whether a `.sourceignore` file or one of `source_rules` excludes a file.
    pub(super) fn excludes(&self, file: &RepoPath, source_rules: &[&Patterns]) -> bool {
        // The nearest `.sourceignore` with a matching pattern overrides those above it.
        let nearest = file.ancestors().find_map(|folder| {
            self.by_folder
                .get(&folder)?
                .last_match(file.relative_to(&folder)?)
        });
        nearest == Some(PatternEffect::Exclude)
            || source_rules
                .iter()
                .any(|patterns| patterns.excludes(file.as_str()))
    }
}

/// Patterns in the format of `.gitignore`.
///
/// In Git, a pattern for a file overrides any pattern for its folders. In Flux, the last pattern
/// wins, whichever it matches. So each pattern has a matcher of its own.
pub(super) struct Patterns(Vec<Gitignore>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PatternEffect {
    Exclude,
    /// The pattern starts with `!`, and undoes an earlier exclusion.
    Include,
}

impl Patterns {
    fn parse(text: &str) -> Self {
        Self(text.lines().filter_map(compile_pattern).collect())
    }

    fn excludes(&self, file: &str) -> bool {
        self.last_match(file) == Some(PatternEffect::Exclude)
    }

    /// Returns the effect of the last pattern that matches a file.
    fn last_match(&self, file: &str) -> Option<PatternEffect> {
        self.0.iter().rev().find_map(|pattern| {
            match pattern.matched_path_or_any_parents(file, false) {
                Match::None => None,
                Match::Ignore(_) => Some(PatternEffect::Exclude),
                Match::Whitelist(_) => Some(PatternEffect::Include),
            }
        })
    }
}

/// Returns `None` for a malformed pattern, which matches nothing.
fn compile_pattern(line: &str) -> Option<Gitignore> {
    // Flux matches with Go's `filepath.Match`, in which braces are ordinary characters, and so is
    // `!` at the start of a class. No path contains the NUL that moves it from there.
    let line = line
        .replace('{', r"\{")
        .replace('}', r"\}")
        .replace("[!", "[\0!");

    let mut builder = GitignoreBuilder::new(".");
    builder.allow_unclosed_class(false);
    builder.add_line(None, &line).ok()?.build().ok()
}

#[cfg(test)]
mod tests {
    use super::PatternEffect::{Exclude, Include};
    use super::Patterns;

    #[test]
    fn last_matching_pattern_decides() {
        for (patterns, expected) in [
            ("*.md\n# apps", None),
            ("/db", None),
            ("cr.yaml/", None),
            ("apps/*.yaml", None),
            ("[!x]r.yaml", None),
            ("{cr,db}.yaml", None),
            ("[cr.yaml", None),
            ("[!c]r.yaml", Some(Exclude)),
            ("[^x]r.yaml", Some(Exclude)),
            ("!*.yaml\ndb/", Some(Exclude)),
            ("db/", Some(Exclude)),
            ("**/[a-c]?\\.yaml", Some(Exclude)),
            ("apps/**", Some(Exclude)),
            ("/*\n!/apps", Some(Include)),
            ("/*\n!/apps\n/apps/**/cr.yaml", Some(Exclude)),
        ] {
            assert_eq!(
                Patterns::parse(patterns).last_match("apps/db/cr.yaml"),
                expected,
                "{patterns}"
            );
        }
    }
}
