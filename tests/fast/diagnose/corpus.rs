//! The corpus of logs in `tests/fixtures/logs/`: one folder a cause, one file an excerpt. `seen` was there while the rules
//! were written, `held` was kept back. `cargo test --test fast it::diagnose_corpus -- --nocapture` prints the confusion matrix.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use leeward::diagnose::{Cause, Diagnosis, Evidence, Scanner, Side, diagnose};

/// Returns the folder of a part of the corpus.
fn folder(part: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/logs").join(part)
}

/// Returns the sorted entries of a folder.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut entries: Vec<PathBuf> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    entries.sort();
    entries
}

/// Returns what the bytes of one log say.
fn judged(bytes: &[u8]) -> Diagnosis {
    judged_at(bytes, &[])
}

/// Returns what the bytes of one log say where it is known at which places storages are.
fn judged_at(bytes: &[u8], places: &[&str]) -> Diagnosis {
    let mut scanner = Scanner::new("log").pasted();
    scanner.feed(bytes);
    let places = places.iter().map(|place| (*place).to_owned()).collect();
    diagnose(&Evidence { logs: vec![scanner.finish()], places, ..Evidence::default() })
}

/// How often excerpts of one cause were taken for which.
type Matrix = BTreeMap<Cause, BTreeMap<Cause, Vec<String>>>;

/// Returns the matrix of a part of the corpus.
fn matrix(part: &str) -> Matrix {
    let mut matrix = Matrix::new();
    for cause in entries(&folder(part)) {
        let name = cause.file_name().unwrap().to_str().unwrap();
        let meant = Cause::ALL
            .iter()
            .copied()
            .find(|cause| cause.name() == name)
            .unwrap_or_else(|| panic!("no cause `{name}`"));
        for excerpt in entries(&cause) {
            let said = judged(&std::fs::read(&excerpt).unwrap()).leading.cause;
            let shown = excerpt.file_stem().unwrap().to_str().unwrap().to_owned();
            matrix.entry(meant).or_default().entry(said).or_default().push(shown);
        }
    }
    matrix
}

/// Returns the matrix as people read it: a row a cause, what it was taken for, and the excerpts that were mistaken.
fn shown(matrix: &Matrix) -> String {
    let mut text = String::new();
    for (meant, said) in matrix {
        let all: usize = said.values().map(Vec::len).sum();
        let right = said.get(meant).map_or(0, Vec::len);
        let wrong = said.iter().filter(|(cause, _)| *cause != meant);
        let wrong: Vec<String> =
            wrong.map(|(cause, names)| format!("{} ← {}", cause.name(), names.join(", "))).collect();
        writeln!(text, "{:<20} {right:>2} of {all:>2}  {}", meant.name(), wrong.join("; ")).unwrap();
    }
    text
}

/// Returns how many excerpts there are, how many were taken for what they are, and how many went to the wrong side of the
/// line between database and all the rest.
fn figures(matrix: &Matrix) -> (usize, usize, usize) {
    let cells =
        || matrix.iter().flat_map(|(meant, said)| said.iter().map(move |(cause, names)| (*meant, *cause, names.len())));
    let all = cells().map(|(.., count)| count).sum();
    let right = cells().filter(|(meant, said, _)| meant == said).map(|(.., count)| count).sum();
    let is_database = |cause: Cause| cause.side() == Side::Database;
    let crossed =
        cells().filter(|(meant, said, _)| is_database(*meant) != is_database(*said) && said.side() != Side::None);
    (all, right, crossed.map(|(.., count)| count).sum())
}

#[test]
fn logs_are_taken_for_what_they_are() {
    let mut all = 0;
    let mut right = 0;
    let mut crossed = 0;
    for part in PARTS {
        let matrix = matrix(part);
        let figures = figures(&matrix);
        println!("{part}: {} of {} exact, {} on the wrong side\n{}", figures.1, figures.0, figures.2, shown(&matrix));
        (all, right, crossed) = (all + figures.0, right + figures.1, crossed + figures.2);
    }
    assert!(all >= 80, "{all}");
    assert!(right * 100 >= all * 95, "{right} of {all}");
    assert_eq!(crossed, 0);
}

#[test]
fn a_log_about_storages_that_are_elsewhere_never_leads_to_a_certain_cause_at_a_host() {
    let excerpts = PARTS.iter().flat_map(|part| entries(&folder(part))).flat_map(|cause| entries(&cause));
    for excerpt in excerpts {
        let bytes = std::fs::read(&excerpt).unwrap();
        let plain = judged(&bytes).leading;
        let Some(endpoint) = plain.endpoint.clone() else { continue };
        assert_eq!(judged_at(&bytes, &[&endpoint, "minio.b.example:9000"]).leading, plain, "{}", excerpt.display());
        let elsewhere = judged_at(&bytes, &["minio.b.example:9000"]);
        let leads = elsewhere.leading.endpoint.is_some();
        assert!(!leads && !elsewhere.notes.is_empty(), "{}: {elsewhere:?}", excerpt.display());
    }
}

/// Wraps a line after so many characters, whatever stands there.
fn cut(line: &str, width: usize) -> Vec<String> {
    let all: Vec<char> = line.chars().collect();
    if all.is_empty() { vec![String::new()] } else { all.chunks(width).map(|part| part.iter().collect()).collect() }
}

/// Wraps a line between its words, and cuts those that are longer than a line.
fn filled(line: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in line.split(' ').flat_map(|word| cut(word, width)) {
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

/// Returns a log as people paste it, by the name of what happened to it.
fn pasted(log: &str) -> Vec<(&'static str, String)> {
    let lines: Vec<&str> = log.lines().collect();
    let each = |change: &dyn Fn(usize, &str) -> String| {
        lines.iter().enumerate().map(|(number, line)| change(number, line)).collect::<Vec<_>>().join("\n")
    };
    let wrapped = |wrap: fn(&str, usize) -> Vec<String>, width| each(&|_, line| wrap(line, width).join("\n"));
    let quoted = |text: String| text.lines().map(|line| format!("> {line}")).collect::<Vec<_>>().join("\n");
    vec![
        ("cut at 80", wrapped(cut, 80)),
        ("cut at 120", wrapped(cut, 120)),
        ("filled to 80", wrapped(filled, 80)),
        ("filled to 120", wrapped(filled, 120)),
        ("cut at 80 without the spaces at ends", wrapped(cut, 80).replace(" \n", "\n")),
        ("no-break spaces", log.replace(' ', "\u{a0}")),
        ("cut at 80 with no-break spaces", wrapped(cut, 80).replace(' ', "\u{a0}")),
        ("tabs to spaces", log.replace('\t', "        ")),
        ("typographic quotes", each(&|_, line| line.replace('"', "\u{201d}").replace('\'', "\u{2019}"))),
        ("prompts in front", each(&|_, line| format!("me@laptop:~$ {line}"))),
        ("typed above", format!("$ kubectl logs xb-1 | grep -i 'access denied'\n{log}")),
        ("numbers of an editor", each(&|number, line| format!("{:>6}\t{line}", number + 1))),
        ("numbers of grep", each(&|number, line| format!("{}:{line}", 2 * number + 7))),
        ("quoted in a mail", quoted(log.to_owned())),
        ("filled to 76 and quoted in a mail", quoted(wrapped(filled, 76))),
        ("newest line first", lines.iter().rev().copied().collect::<Vec<_>>().join("\n")),
    ]
}

#[test]
fn a_pasted_log_names_the_same_cause_or_none() {
    let mut all = 0;
    let mut same = 0;
    let mut open = 0;
    let mut other = Vec::new();
    for excerpt in PARTS.iter().flat_map(|part| entries(&folder(part))).flat_map(|cause| entries(&cause)) {
        let Ok(log) = String::from_utf8(std::fs::read(&excerpt).unwrap()) else { continue };
        if log.contains('\0') {
            continue;
        }
        let clean = judged(log.as_bytes()).leading.cause;
        for (form, text) in pasted(&log) {
            let said = judged(text.as_bytes()).leading.cause;
            all += 1;
            match said {
                _ if said == clean => same += 1,
                Cause::CannotTell => {
                    open += 1;
                    println!("no cause any more: {form}, {}", excerpt.display());
                }
                _ => other.push(format!("{form}: {} instead of {}: {}", said.name(), clean.name(), excerpt.display())),
            }
        }
    }
    println!("{all} pasted logs: {same} name the same cause, {open} none, {} another", other.len());
    assert!(all > 1500 && same * 100 >= all * 95, "{same} of {all}");
    assert!(other.is_empty(), "{}", other.join("\n"));
}

/// The parts of the corpus.
const PARTS: [&str; 2] = ["seen", "held"];
