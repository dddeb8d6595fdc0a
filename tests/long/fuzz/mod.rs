//! Differential fuzzing: builds random kustomizations with the built-in builder and with kustomize,
//! and compares them.
//!
//! Half of the cases use kustomize 5.6.0 and half use 5.8.1. Cases that differ are saved in
//! `target/fuzz-misses/SEED`. For a long run:
//! `LEEWARD_FUZZ_CASES=5000 cargo test --release --test long fuzz:: -- --include-ignored --nocapture`.
//!
//! `LEEWARD_FUZZ_SEED` sets the first seed, `LEEWARD_FUZZ_MUTATE=1` damages one file of each case,
//! and `LEEWARD_FUZZ_REFUSALS=1` lists the errors of kustomize.

mod case;
mod features;
mod objects;
mod oracle;
mod yaml;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use leeward_kustomize::{BuildError, Cache, Memory, Options, Version, build_as};

use crate::fuzz::oracle::Oracle;
use crate::support::random::Random;
use crate::support::repo::{env_number, env_var};

/// The result of building one case with both builders.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum FuzzOutcome {
    Identical,
    /// Contains the last part of kustomize's error message.
    BothFail(String),
    /// Contains the feature or limit because of which the built-in builder declined.
    Unsupported(String),
    /// A bug in the built-in builder.
    Mismatch(&'static str),
}

#[test]
#[ignore = "group generated, needs Go"]
fn matches_kustomize_5_6() {
    let seeds = all_seeds();
    fuzz(
        "oracle",
        Version::V5_6,
        seeds.start..seeds.start.midpoint(seeds.end),
    );
}

#[test]
#[ignore = "group generated, needs Go"]
fn matches_kustomize_5_8() {
    let seeds = all_seeds();
    fuzz(
        "oracle-5.8",
        Version::V5_8_1,
        seeds.start.midpoint(seeds.end)..seeds.end,
    );
}

fn all_seeds() -> Range<u64> {
    let first = env_number("LEEWARD_FUZZ_SEED").unwrap_or(1);
    let count = env_number("LEEWARD_FUZZ_CASES").unwrap_or(300);
    assert!(
        count >= 2,
        "LEEWARD_FUZZ_CASES must allow one case for each kustomize version"
    );
    first..first + count
}

/// Compares the builders for each seed. The oracle is a program that runs the real kustomize.
fn fuzz(oracle_name: &str, version: Version, seeds: Range<u64>) {
    let mut oracle = Oracle::compile_and_start(oracle_name);
    let mut counts: BTreeMap<FuzzOutcome, usize> = BTreeMap::new();
    let mut mismatches = Vec::new();

    for seed in seeds {
        let mut outcome = run_case(&mut oracle, version, seed);
        match &mut outcome {
            FuzzOutcome::Mismatch(reason) => mismatches.push(format!("seed {seed}: {reason}")),
            // Count all errors together, unless the user wants them listed.
            FuzzOutcome::BothFail(message) if env_var("LEEWARD_FUZZ_REFUSALS").is_none() => {
                message.clear();
            }
            _ => {}
        }
        *counts.entry(outcome).or_default() += 1;
    }

    for (outcome, count) in counts {
        println!("kustomize {}: {count:5} {outcome:?}", version.number());
    }
    assert!(mismatches.is_empty(), "{mismatches:#?}");
}

fn run_case(oracle: &mut Oracle, version: Version, seed: u64) -> FuzzOutcome {
    let mut files = case::generate_case(seed);
    if env_number("LEEWARD_FUZZ_MUTATE").unwrap_or(0) != 0 {
        mutate(seed, &mut files);
    }

    let folder = tempfile::tempdir().unwrap();
    write_files(folder.path(), &files);
    // `over` is the overlay at the top of each generated case.
    let kustomize_result = oracle.build(&folder.path().join("over"));

    let memory = Memory(
        files
            .iter()
            .map(|(path, text)| (path.clone(), text.clone().into_bytes()))
            .collect(),
    );
    let (built_in_result, _) =
        build_as(version, &memory, "over", &Options::default(), &Cache::new());
    let built_in_result = built_in_result.map(|built| built.text);

    let outcome = compare(&built_in_result, &kustomize_result);
    if matches!(outcome, FuzzOutcome::Mismatch(_)) {
        let (Ok(kustomize_text) | Err(kustomize_text)) = kustomize_result;
        save_mismatch(
            seed,
            &files,
            &built_in_result.unwrap_or_else(|error| error.to_string()),
            &kustomize_text,
        );
    }

    outcome
}

fn compare(
    built_in_result: &Result<String, BuildError>,
    kustomize_result: &Result<String, String>,
) -> FuzzOutcome {
    match (built_in_result, kustomize_result) {
        (Err(BuildError::Limit { .. }), Ok(_)) => {
            FuzzOutcome::Mismatch("valid input exceeds a limit")
        }
        (Err(BuildError::Read(_)), _) => FuzzOutcome::Mismatch("a file cannot be read"),
        (
            Err(BuildError::Unsupported { field, .. } | BuildError::Limit { limit: field, .. }),
            _,
        ) => {
            // Drop the position, so that equal reasons are counted together.
            let reason = field.split(" at byte").next().unwrap_or_default();
            FuzzOutcome::Unsupported(reason.to_owned())
        }
        (Ok(built_in_text), Ok(kustomize_text)) if built_in_text == kustomize_text => {
            FuzzOutcome::Identical
        }
        (Err(_), Err(message)) => FuzzOutcome::BothFail(
            message
                .split(": ")
                .last()
                .unwrap_or_default()
                .chars()
                .take(60)
                .collect(),
        ),
        (Ok(_), Ok(_)) => FuzzOutcome::Mismatch("the outputs differ"),
        (Ok(_), Err(_)) => FuzzOutcome::Mismatch("only kustomize fails"),
        (Err(_), Ok(_)) => FuzzOutcome::Mismatch("only the built-in builder fails"),
    }
}

/// Deletes, replaces or inserts a few characters in one file.
fn mutate(seed: u64, files: &mut case::CaseFiles) {
    // The arbitrary constant keeps these choices apart from those that generated the case.
    let mut random = Random::new(seed ^ 0xABCD);
    let names: Vec<String> = files
        .iter()
        .filter(|(_, text)| !text.is_empty())
        .map(|(name, _)| name.clone())
        .collect();
    let chosen = names[random.below(names.len())].clone();
    let text = files.get_mut(&chosen).expect("the file is there");
    let mut characters: Vec<char> = text.chars().collect();
    let index = random.below(characters.len());

    match random.below(3) {
        0 => {
            let end = (index + 1 + random.below(4)).min(characters.len());
            characters.drain(index..end);
        }
        1 => characters[index] = characters[random.below(characters.len())],
        _ => {
            let piece = random.pick(&[
                "  ", "\n", "\t", ":", "- ", "#", "[", "]", "{", "}", "\"", "'", "&a ", "*a", "|",
                ">", "? ", "!", "!!str ", "%", "@", "`", ",", "\n---\n", "\n...\n", " \n", "\n\n",
                ": ", "null", "~", "<<: ", "\\", "é",
            ]);
            drop(characters.splice(index..index, piece.chars()));
        }
    }

    *text = characters.into_iter().collect();
}

fn write_files(root: &Path, files: &case::CaseFiles) {
    for (path, text) in files {
        let file = root.join(path);
        std::fs::create_dir_all(file.parent().expect("a file has a folder"))
            .expect("the folder can be made");
        std::fs::write(file, text).expect("the file can be written");
    }
}

fn save_mismatch(seed: u64, files: &case::CaseFiles, built_in_text: &str, kustomize_text: &str) {
    let folder: PathBuf = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("target/fuzz-misses")
        .join(seed.to_string());
    write_files(&folder.join("input"), files);
    std::fs::write(folder.join("ours"), built_in_text).expect("the result can be written");
    std::fs::write(folder.join("theirs"), kustomize_text).expect("the result can be written");
}
