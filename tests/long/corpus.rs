//! Compares the built-in builder with the recorded output of kustomize, for public repositories and
//! for kustomize's own test cases.
//!
//! `cargo test --release --test long corpus:: -- --include-ignored --nocapture` prints the totals. If
//! `LEEWARD_CORPUS_DIFF` names a folder, both outputs of each differing build are saved there.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use leeward_kustomize::{
    BuildError, Cache, Files as _, Options, Patched, Restrictor, Version, build_as,
};

use crate::support::data;
use crate::support::kustomize_input::{CorpusRoot, DiskTree, load_tree};
use crate::support::repo::env_var;

#[derive(Default)]
struct CorpusResults {
    total: usize,
    /// Builds that give the same text as kustomize, or that both reject.
    identical: usize,
    /// Builds that succeed with a different text.
    different: Vec<String>,
    /// Builds that fail although kustomize succeeds, or that fail for the wrong reason.
    failed: Vec<String>,
    /// Builds that succeed although kustomize fails.
    wrongly_accepted: Vec<String>,
    /// Builds that the built-in builder declines, by the unsupported feature.
    unsupported: BTreeMap<String, Vec<String>>,
}

impl CorpusResults {
    /// Records one build. `expected` is `None` if kustomize fails.
    fn record(&mut self, name: &str, expected: Option<&str>, result: Result<String, BuildError>) {
        self.total += 1;
        match (expected, result) {
            (_, Err(BuildError::Unsupported { field, .. })) => {
                self.unsupported
                    .entry(field)
                    .or_default()
                    .push(name.to_owned());
            }
            (Some(expected), Ok(text)) if text == expected => self.identical += 1,
            (Some(expected), Ok(text)) => {
                if let Some(folder) = env_var("LEEWARD_CORPUS_DIFF") {
                    let file = format!("{}/{}", folder.display(), name.replace(['/', ' '], "_"));
                    drop(std::fs::create_dir_all(folder));
                    drop(std::fs::write(format!("{file}.want"), expected));
                    drop(std::fs::write(format!("{file}.have"), text));
                }
                self.different.push(name.to_owned());
            }
            (Some(_), Err(error)) => self.failed.push(format!("{name}: {error}")),
            (None, Err(BuildError::Invalid { .. })) => self.identical += 1,
            (None, Err(error)) => self
                .failed
                .push(format!("{name}, which must fail as invalid: {error}")),
            (None, Ok(_)) => self.wrongly_accepted.push(name.to_owned()),
        }
    }

    fn supported(&self) -> usize {
        self.total - self.unsupported.values().map(Vec::len).sum::<usize>()
    }

    /// Returns the percentage of supported builds that match kustomize.
    fn percent_identical(&self) -> f64 {
        let identical = u32::try_from(self.identical).unwrap_or(0);
        let total = u32::try_from(self.supported()).unwrap_or(1);
        100.0 * f64::from(identical) / f64::from(total.max(1))
    }

    fn print(&self, corpus: &str) {
        let percent_identical = self.percent_identical();
        println!(
            "{corpus}: {} builds, {} supported, {} identical ({percent_identical:.2} %)",
            self.total,
            self.supported(),
            self.identical
        );

        for (outcome, names) in [
            ("differs", &self.different),
            ("fails", &self.failed),
            ("is accepted", &self.wrongly_accepted),
        ] {
            for name in names {
                println!("  {outcome}: {name}");
            }
        }

        let mut features: Vec<_> = self.unsupported.iter().collect();
        features.sort_by_key(|(_, names)| std::cmp::Reverse(names.len()));
        for (field, names) in features {
            println!(
                "  unsupported {:4}  {field}  (e.g. {})",
                names.len(),
                names[0]
            );
        }
    }
}

fn options(restrictor: Restrictor) -> Options {
    Options {
        restrictor,
        ..Options::default()
    }
}

#[test]
#[ignore = "group variants, needs ../shared/data/kustomize-corpus"]
fn builds_real_kustomizations_byte_for_byte() {
    let folder = data::kustomize_corpus("real");
    let files = DiskTree(folder.clone());
    let cache = Cache::new();
    let mut results = CorpusResults::default();
    let start = Instant::now();
    let mut build_time = Duration::ZERO;

    for root in CorpusRoot::read_all(&folder) {
        let build_start = Instant::now();
        let (result, _) = build_as(
            Version::V5_6,
            &files,
            &root.path(),
            &options(root.restrictor()),
            &cache,
        );
        build_time += build_start.elapsed();

        results.record(
            &root.path(),
            Some(&root.expected_output(&folder)),
            result.map(|built| built.text),
        );
    }

    results.print("real");
    println!(
        "  {:.2} s in builds, {:.2} s in all",
        build_time.as_secs_f64(),
        start.elapsed().as_secs_f64()
    );

    assert!(results.different.is_empty(), "silent differences");
    assert!(
        results.percent_identical() >= 99.5,
        "less than 99.5 % right"
    );
    assert!(
        100 * results.supported() >= 98 * results.total,
        "less than 98 % supported"
    );
}

#[test_with::path(../shared/data/kustomize-corpus)]
#[test]
fn builds_the_cases_of_kustomize_itself() {
    // `krusty` is the package of kustomize that these tests come from.
    let folder = data::kustomize_corpus("krusty");
    let mut cases = Vec::new();
    find_cases(&folder, &mut cases);
    cases.sort();

    let cache = Cache::new();
    let mut results = CorpusResults::default();
    for case in &cases {
        let name = case
            .strip_prefix(&folder)
            .expect("a case is below the corpus")
            .display()
            .to_string();
        let text = std::fs::read_to_string(case.join("case.json")).expect("a case is readable");
        let metadata: serde_json::Value = serde_json::from_str(&text).expect("a case is JSON");

        // A case is a valid reference only if `kubectl kustomize` reproduced its expectation when
        // it was extracted.
        let kubectl_result = metadata["kubectl_check"].as_str().unwrap_or_default();
        if !matches!(
            kubectl_result,
            "match-asis" | "match-fifo" | "error-match" | "error-textdiff"
        ) {
            println!(
                "left out: case `{name}`, which kustomize itself does not confirm ({kubectl_result})"
            );
            continue;
        }
        run_case(case, &name, &metadata, &cache, &mut results);
    }

    results.print("krusty");
    assert!(results.different.is_empty(), "silent differences");
    assert!(results.percent_identical() >= 97.0, "less than 97 % right");
    assert!(
        results.wrongly_accepted.is_empty(),
        "cases are accepted that kustomize refuses"
    );
}

#[test_with::path(../shared/data/kustomize-newer)]
#[test]
fn matches_the_output_of_each_kustomize_version() {
    let cases = std::fs::read_dir(data::folder("kustomize-newer")).unwrap();
    let mut results = CorpusResults::default();
    for case in cases.flatten().filter(|entry| entry.path().is_dir()) {
        let memory = load_tree(&case.path());
        for version in Version::ALL {
            // 5.8.3 has the same output as 5.8.2.
            let number = version.number().replace("5.8.3", "5.8.2");
            let expected =
                std::fs::read_to_string(case.path().join(format!("expected-{number}.yaml.out")))
                    .ok();
            let must_fail = case
                .path()
                .join(format!("expected-{number}.refused"))
                .exists();
            let has_recorded_result = expected.is_some() || must_fail;
            if !has_recorded_result {
                continue;
            }

            let (result, _) = build_as(version, &memory, "", &Options::default(), &Cache::new());
            let name = format!("{} {number}", case.file_name().display());
            results.record(&name, expected.as_deref(), result.map(|built| built.text));
        }
    }

    results.print("newer");
    assert_eq!(
        (results.identical, results.unsupported.len()),
        (results.total, 0)
    );
    assert!(results.total > 40);
}

/// Builds one of kustomize's own test cases. `metadata` is the content of its `case.json`.
fn run_case(
    case: &Path,
    name: &str,
    metadata: &serde_json::Value,
    cache: &Cache,
    results: &mut CorpusResults,
) {
    let root = metadata["run"]
        .as_str()
        .expect("a case names its folder")
        .trim_matches('/');
    let root = if root == "." { "" } else { root };
    let restrictor = match metadata["options"]["LoadRestrictions"].as_str() {
        Some("LoadRestrictionsNone") => Restrictor::None,
        _ => Restrictor::RootOnly,
    };
    let memory = load_tree(&case.join("input"));
    let mut patched = Patched {
        base: &memory,
        changes: BTreeMap::new(),
    };

    // These cases expect the objects in input order, which is not the default.
    if metadata["kubectl_check"] == "match-fifo" {
        for file in ["kustomization.yaml", "kustomization.yml", "Kustomization"] {
            let path = if root.is_empty() {
                file.to_owned()
            } else {
                format!("{root}/{file}")
            };
            if let Ok(bytes) = memory.read(&path) {
                let text = format!(
                    "{}\nsortOptions:\n  order: fifo\n",
                    String::from_utf8_lossy(&bytes)
                );
                patched.changes.insert(path, Some(text.into_bytes()));
            }
        }
    }

    let expected = if metadata["expect"] == "ok" {
        std::fs::read_to_string(case.join("expected.yaml")).ok()
    } else {
        None
    };
    let (result, _) = build_as(Version::V5_6, &patched, root, &options(restrictor), cache);
    results.record(name, expected.as_deref(), result.map(|built| built.text));
}

/// Collects the folders that contain a `case.json`.
fn find_cases(folder: &Path, cases: &mut Vec<PathBuf>) {
    if folder.join("case.json").is_file() {
        cases.push(folder.to_owned());
        return;
    }

    for entry in std::fs::read_dir(folder)
        .expect("the corpus is readable")
        .flatten()
    {
        if entry.path().is_dir() {
            find_cases(&entry.path(), cases);
        }
    }
}
