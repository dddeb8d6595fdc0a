//! Measures how well `diagnose` classifies the log excerpts in `tests/fixtures/logs/PART/CAUSE/`.
//!
//! `cargo test --test fast diagnose::corpus -- --nocapture` prints the confusion matrix.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use leeward_core::diagnose::{Cause, Diagnosis, Evidence, Scanner, Side, diagnose};

/// The rules were written with the excerpts in `seen`. Those in `held` were held out.
const PARTS: [&str; 2] = ["seen", "held"];

fn part_folder(part: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/fixtures/logs")
        .join(part)
}

pub(super) fn sorted_entries(folder: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    paths.sort();
    paths
}

pub(super) fn all_excerpts() -> impl Iterator<Item = PathBuf> {
    PARTS
        .iter()
        .flat_map(|part| sorted_entries(&part_folder(part)))
        .flat_map(|cause_folder| sorted_entries(&cause_folder))
}

fn diagnose_log(bytes: &[u8]) -> Diagnosis {
    diagnose_with_endpoints(bytes, &[])
}

/// Diagnoses a log, given the endpoints of the cluster's storages.
pub(super) fn diagnose_with_endpoints(bytes: &[u8], endpoints: &[&str]) -> Diagnosis {
    let mut scanner = Scanner::new("log").with_paste_cleanup();
    scanner.feed(bytes);
    let endpoints = endpoints
        .iter()
        .map(|endpoint| (*endpoint).to_owned())
        .collect();

    diagnose(&Evidence {
        logs: vec![scanner.finish()],
        endpoints,
        ..Evidence::default()
    })
}

/// The names of the excerpts, by expected cause and then by diagnosed cause.
type ConfusionMatrix = BTreeMap<Cause, BTreeMap<Cause, Vec<String>>>;

fn confusion_matrix(part: &str) -> ConfusionMatrix {
    let mut matrix = ConfusionMatrix::new();
    for cause_folder in sorted_entries(&part_folder(part)) {
        let name = cause_folder.file_name().unwrap().to_str().unwrap();
        let expected = Cause::ALL
            .iter()
            .copied()
            .find(|cause| cause.name() == name)
            .unwrap_or_else(|| panic!("no cause `{name}`"));

        for excerpt in sorted_entries(&cause_folder) {
            let actual = diagnose_log(&std::fs::read(&excerpt).unwrap())
                .leading_suspect
                .cause;
            let excerpt_name = excerpt.file_stem().unwrap().to_str().unwrap().to_owned();
            matrix
                .entry(expected)
                .or_default()
                .entry(actual)
                .or_default()
                .push(excerpt_name);
        }
    }

    matrix
}

/// Formats one row per expected cause, with the names of the misclassified excerpts.
fn format_matrix(matrix: &ConfusionMatrix) -> String {
    let mut text = String::new();
    for (expected, row) in matrix {
        let total: usize = row.values().map(Vec::len).sum();
        let correct = row.get(expected).map_or(0, Vec::len);
        let wrong = row.iter().filter(|(cause, _)| *cause != expected);
        let wrong: Vec<String> = wrong
            .map(|(cause, names)| format!("{} ← {}", cause.name(), names.join(", ")))
            .collect();

        writeln!(
            text,
            "{:<20} {correct:>2} of {total:>2}  {}",
            expected.name(),
            wrong.join("; ")
        )
        .unwrap();
    }

    text
}

#[derive(Debug, Default)]
struct Accuracy {
    total: usize,
    correct: usize,
    /// Excerpts that were blamed on the database although it was not at fault, or the reverse.
    wrong_side: usize,
}

impl Accuracy {
    fn add(&mut self, matrix: &ConfusionMatrix) {
        let is_database = |cause: &Cause| cause.side() == Side::Database;

        for (expected, row) in matrix {
            for (actual, excerpts) in row {
                self.total += excerpts.len();
                let blames_a_side = actual.side() != Side::None;
                let sides_differ = is_database(expected) != is_database(actual);
                if actual == expected {
                    self.correct += excerpts.len();
                } else if blames_a_side && sides_differ {
                    self.wrong_side += excerpts.len();
                }
            }
        }
    }
}

#[test]
fn at_least_95_percent_of_the_excerpts_get_the_right_cause() {
    let mut overall = Accuracy::default();

    for part in PARTS {
        let matrix = confusion_matrix(part);
        overall.add(&matrix);

        let mut accuracy = Accuracy::default();
        accuracy.add(&matrix);
        let Accuracy {
            total,
            correct,
            wrong_side,
        } = accuracy;

        println!(
            "{part}: {correct} of {total} exact, {wrong_side} on the wrong side\n{}",
            format_matrix(&matrix)
        );
    }

    assert!(overall.total >= 80, "{overall:?}");
    assert!(overall.correct * 100 >= overall.total * 95, "{overall:?}");
    assert_eq!(overall.wrong_side, 0);
}

#[test]
fn errors_about_a_host_that_is_not_a_storage_become_notes() {
    for excerpt in all_excerpts() {
        let bytes = std::fs::read(&excerpt).unwrap();
        let baseline = diagnose_log(&bytes).leading_suspect;
        let Some(endpoint) = baseline.endpoint.clone() else {
            continue;
        };

        // If the failing host is one of the storages, the leading suspect stays the same.
        assert_eq!(
            diagnose_with_endpoints(&bytes, &[&endpoint, "minio.b.example:9000"]).leading_suspect,
            baseline,
            "{}",
            excerpt.display()
        );

        let elsewhere = diagnose_with_endpoints(&bytes, &["minio.b.example:9000"]);
        let blames_a_host = elsewhere.leading_suspect.endpoint.is_some();
        assert!(
            !blames_a_host && !elsewhere.notes.is_empty(),
            "{}: {elsewhere:?}",
            excerpt.display()
        );
    }
}

/// Wraps a line at a fixed width, even inside a word.
fn hard_wrap(line: &str, width: usize) -> Vec<String> {
    let chars: Vec<char> = line.chars().collect();
    if chars.is_empty() {
        vec![String::new()]
    } else {
        chars
            .chunks(width)
            .map(|part| part.iter().collect())
            .collect()
    }
}

/// Wraps a line between its words, and cuts those that are longer than a line.
fn word_wrap(line: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in line.split(' ').flat_map(|word| hard_wrap(word, width)) {
        let last = lines.last_mut().unwrap();
        if last.is_empty() || last.chars().count() + 1 + word.chars().count() > width {
            lines.push(word);
        } else {
            last.extend([" ", &word]);
        }
    }

    lines.retain(|line| !line.is_empty());
    lines
}

/// Returns named variants of a log, as terminals, editors and mail programs would mangle it.
fn pasted_variants(log: &str) -> Vec<(&'static str, String)> {
    let lines: Vec<&str> = log.lines().collect();
    let map_lines = |change: &dyn Fn(usize, &str) -> String| {
        lines
            .iter()
            .enumerate()
            .map(|(number, line)| change(number, line))
            .collect::<Vec<_>>()
            .join("\n")
    };

    let wrapped = |wrap: fn(&str, usize) -> Vec<String>, width| {
        map_lines(&|_, line| wrap(line, width).join("\n"))
    };
    let quoted = |text: String| {
        text.lines()
            .map(|line| format!("> {line}"))
            .collect::<Vec<_>>()
            .join("\n")
    };

    vec![
        ("cut at 80", wrapped(hard_wrap, 80)),
        ("cut at 120", wrapped(hard_wrap, 120)),
        ("filled to 80", wrapped(word_wrap, 80)),
        ("filled to 120", wrapped(word_wrap, 120)),
        (
            "cut at 80 without the spaces at ends",
            wrapped(hard_wrap, 80).replace(" \n", "\n"),
        ),
        ("no-break spaces", log.replace(' ', "\u{a0}")),
        (
            "cut at 80 with no-break spaces",
            wrapped(hard_wrap, 80).replace(' ', "\u{a0}"),
        ),
        ("tabs to spaces", log.replace('\t', "        ")),
        (
            "typographic quotes",
            map_lines(&|_, line| line.replace('"', "\u{201d}").replace('\'', "\u{2019}")),
        ),
        (
            "prompts in front",
            map_lines(&|_, line| format!("me@laptop:~$ {line}")),
        ),
        (
            "typed above",
            format!("$ kubectl logs xb-1 | grep -i 'access denied'\n{log}"),
        ),
        (
            "numbers of an editor",
            map_lines(&|number, line| format!("{:>6}\t{line}", number + 1)),
        ),
        (
            "numbers of grep",
            map_lines(&|number, line| format!("{}:{line}", 2 * number + 7)),
        ),
        ("quoted in a mail", quoted(log.to_owned())),
        (
            "filled to 76 and quoted in a mail",
            quoted(wrapped(word_wrap, 76)),
        ),
        (
            "newest line first",
            lines.iter().rev().copied().collect::<Vec<_>>().join("\n"),
        ),
    ]
}

#[test]
#[ignore = "group variants"]
fn a_pasted_log_names_the_same_cause_or_none() {
    let mut total = 0;
    let mut same = 0;
    let mut undecided = 0;
    let mut misclassified = Vec::new();
    for excerpt in all_excerpts() {
        // Nobody pastes a binary log, so skip those.
        let Ok(log) = String::from_utf8(std::fs::read(&excerpt).unwrap()) else {
            continue;
        };
        if log.contains('\0') {
            continue;
        }

        let original_cause = diagnose_log(log.as_bytes()).leading_suspect.cause;
        for (form, text) in pasted_variants(&log) {
            let actual = diagnose_log(text.as_bytes()).leading_suspect.cause;
            total += 1;
            match actual {
                _ if actual == original_cause => same += 1,
                Cause::CannotTell => {
                    undecided += 1;
                    println!("no cause any more: {form}, {}", excerpt.display());
                }
                _ => misclassified.push(format!(
                    "{form}: {} instead of {}: {}",
                    actual.name(),
                    original_cause.name(),
                    excerpt.display()
                )),
            }
        }
    }

    println!(
        "{total} pasted logs: {same} name the same cause, {undecided} none, {} another",
        misclassified.len()
    );
    assert!(
        total > 1500 && same * 100 >= total * 95,
        "{same} of {total}"
    );
    assert!(misclassified.is_empty(), "{}", misclassified.join("\n"));
}
