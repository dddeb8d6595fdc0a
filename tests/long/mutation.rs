//! Feeds damaged and oversized input to the built-in builder. It must not panic, hang or exhaust
//! the memory.
//!
//! For a long run:
//! `LEEWARD_MUTATIONS=200000 cargo test --release --test long mutation:: -- --include-ignored --nocapture`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use leeward_kustomize::{Cache, Limits, Memory, Options, build};

use crate::support::kustomize_input::load_tree;
use crate::support::random::{Random, first_seed};
use crate::support::repo::env_number;

/// Fragments that are likely to reach rare branches of the YAML parser and the builder.
const FRAGMENTS: [&str; 34] = [
    "&a ",
    "*a",
    "<<: *a\n",
    "[",
    "]",
    "{",
    "}",
    ": ",
    "- ",
    "\n",
    "---\n",
    "$patch: delete\n",
    "null",
    "\"",
    "'",
    "|2-\n",
    ">+\n",
    "!!binary ",
    "\u{85}",
    "\u{2028}",
    "\u{FEFF}",
    "🙂",
    "\r",
    "\t",
    "%YAML 1.1\n",
    "9999999999999999999",
    "1e400",
    "-0b1",
    "0x",
    "2001-99-99",
    "..",
    "/",
    "\\",
    "kind: List\nitems:\n",
];

/// Returns the input files of each fixture.
fn load_fixtures() -> Vec<BTreeMap<String, Vec<u8>>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/kustomize");
    let mut cases: Vec<_> = std::fs::read_dir(folder)
        .expect("the fixtures are there")
        .flatten()
        .map(|entry| entry.path())
        .collect();
    cases.sort();

    cases
        .iter()
        .filter(|case| case.is_dir())
        .map(|case| load_tree(&case.join("input")).0)
        .collect()
}

/// Makes one or two random edits: changes a byte, deletes or repeats a range, truncates, or inserts
/// a fragment.
fn mutate(random: &mut Random, bytes: &mut Vec<u8>) {
    for _ in 0..=random.below(2) {
        let offset = random.below(bytes.len() + 1);
        match random.below(6) {
            0 if offset < bytes.len() => {
                bytes[offset] = u8::try_from(random.below(256)).expect("a byte");
            }
            1 if offset < bytes.len() => {
                let end = (offset + 1 + random.below(20)).min(bytes.len());
                bytes.drain(offset..end);
            }
            2 => {
                let end = (offset + random.below(200)).min(bytes.len());
                let copy = bytes[offset..end].to_vec();
                let times = if random.one_in(50) {
                    300
                } else {
                    1 + random.below(3)
                };
                bytes.splice(offset..offset, copy.repeat(times));
            }
            3 => bytes.truncate(offset),
            _ => {
                let piece = random.pick(&FRAGMENTS);
                let times = if random.one_in(100) { 2000 } else { 1 };
                bytes.splice(offset..offset, piece.repeat(times).into_bytes());
            }
        }
    }
}

#[test]
fn arbitrary_bytes_give_a_result_or_an_error() {
    let count = env_number("LEEWARD_MUTATIONS").unwrap_or(3000);
    let fixtures = load_fixtures();
    let mut successes = 0usize;
    let mut slowest = Duration::ZERO;
    let cache = Cache::new();
    for seed in first_seed()..first_seed() + count {
        let mut random = Random::new(seed);
        let mut files = fixtures[random.below(fixtures.len())].clone();
        let paths: Vec<String> = files.keys().cloned().collect();
        let damaged_path = &paths[random.below(paths.len())];
        mutate(
            &mut random,
            files.get_mut(damaged_path).expect("the key is there"),
        );

        // Fixtures with an overlay are built from its folder, `over`.
        let root = if files.keys().any(|key| key.starts_with("over/")) {
            "over"
        } else {
            ""
        };
        let start = cpu_time();
        successes += usize::from(build(&Memory(files), root, &Options::default(), &cache).is_ok());
        slowest = slowest.max(cpu_time().saturating_sub(start));
    }

    println!(
        "{count} builds of mutated files, {successes} with a result, the slowest took {slowest:?}, peak {} kB",
        peak_kilobytes()
    );
    assert!(slowest < Duration::from_secs(5), "a build took {slowest:?}");
    assert!(peak_kilobytes() < 1_000_000, "memory is not bounded");
}

/// Returns the CPU time of this thread, which does not depend on the machine's load. Uses wall time
/// without `/proc`.
fn cpu_time() -> Duration {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let clock = START.elapsed();
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    text.split(' ')
        .next()
        .and_then(|word| word.parse().ok())
        .map_or(clock, Duration::from_nanos)
}

/// Returns the peak resident memory of the process, or 0 without `/proc`.
fn peak_kilobytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with("VmHWM"));
    line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok())
        .unwrap_or(0)
}

const OBJECT: &str = "apiVersion: v1\nkind: A\nmetadata: {name: a}\nspec: {b: 1}\n";

/// Returns a "billion laughs" document: each of the `levels` lists has nine aliases of the previous
/// one.
fn alias_bomb(levels: usize) -> String {
    (1..=levels).fold(
        "a0: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned(),
        |text, index| {
            let list = vec![format!("*a{}", index - 1); 9].join(", ");
            format!("{text}a{index}: &a{index} [{list}]\n")
        },
    )
}

/// Returns `count` alias bombs, each small enough to stay below the limit for one document.
fn many_alias_bombs(count: usize) -> String {
    let documents: Vec<String> = (0..count)
        .map(|index| {
            format!(
                "apiVersion: v1\nkind: A\nmetadata: {{name: a{index}}}\n{}",
                alias_bomb(4)
            )
        })
        .collect();
    documents.join("---\n")
}

/// Builds a kustomization, and returns the error or the number of objects.
///
/// The kustomization can load `file` directly as `f`, or through each of the overlays `b0` to
/// `b199`.
fn build_outcome(kustomization: &str, file: &str) -> String {
    let mut files = BTreeMap::from([
        (
            "kustomization.yaml".to_owned(),
            kustomization.as_bytes().to_vec(),
        ),
        ("f".to_owned(), file.as_bytes().to_vec()),
        (
            "base/kustomization.yaml".to_owned(),
            b"resources: [f]".to_vec(),
        ),
        ("base/f".to_owned(), file.as_bytes().to_vec()),
    ]);

    for index in 0..200 {
        let text = format!("namePrefix: p{index}-\nresources: [../base]");
        files.insert(format!("b{index}/kustomization.yaml"), text.into_bytes());
    }

    let start = cpu_time();
    let built = build(&Memory(files), "", &Options::default(), &Cache::new());
    let elapsed = cpu_time().saturating_sub(start);
    assert!(elapsed < Duration::from_secs(20), "it took {elapsed:?}");

    built.map_or_else(
        |error| format!("{error:?}"),
        |built| format!("{} objects", built.objects.len()),
    )
}

#[test]
#[ignore = "group variants"]
#[expect(
    clippy::too_many_lines,
    clippy::format_collect,
    reason = "a table of cases and their small inputs"
)]
fn oversized_or_hostile_input_needs_bounded_time_and_memory() {
    let deeply_nested = format!(
        "apiVersion: v1\nkind: A\nmetadata: {{name: a}}\nspec: {}{}\n",
        "[".repeat(50_000),
        "]".repeat(50_000)
    );
    let copy =
        |index| format!("{{\"op\": \"copy\", \"from\": \"/spec\", \"path\": \"/spec/a{index}\"}}");
    let copy_operations = (0..60).map(copy).collect::<Vec<_>>().join(",");
    let with_json_patch = |patch: &str| {
        format!("resources: [f]\npatches: [{{target: {{kind: A}}, patch: '{patch}'}}]")
    };
    let folders: Vec<String> = (0..200).map(|index| format!("b{index}")).collect();
    let labels: String = (0..2000)
        .map(|index| format!("l{index}: x\n    "))
        .collect();
    let objects: Vec<String> = (0..2000)
        .map(|index| OBJECT.replace("name: a", &format!("name: a{index}")))
        .collect();
    let inline_bomb_patch = format!(
        "patches:\n- target: {{kind: A}}\n  patch: |\n    {}",
        many_alias_bombs(1).replace('\n', "\n    ")
    );

    for (kustomization, file, expected) in [
        // Aliases that expand in one document.
        (
            "resources: [f]".to_owned(),
            format!("apiVersion: v1\nkind: A\nmetadata: {{name: a}}\n{}", alias_bomb(11)),
            "Limit { file: \"f\", limit: \"500000 nodes from aliases\" }",
        ),
        // Aliases that expand across many documents.
        (
            "resources: [f]".to_owned(),
            many_alias_bombs(200),
            "Limit { file: \"f\", limit: \"8000000 nodes in one build\" }",
        ),
        // One such document, loaded through many overlays.
        (
            format!("resources: [{}]", folders.join(", ")),
            many_alias_bombs(1),
            "Limit { file: \"base/f\", limit: \"8000000 nodes in one build\" }",
        ),
        // One such document as a patch for many objects.
        (
            format!("resources: [f]\n{inline_bomb_patch}"),
            objects.join("---\n"),
            "Limit { file: \"kustomization.yaml\", limit: \"8000000 nodes in one build\" }",
        ),
        // Many labels on many objects.
        (
            format!("resources: [f]\nlabels:\n- pairs:\n    {labels}"),
            objects.join("---\n"),
            "Limit { file: \"kustomization.yaml\", limit: \"8000000 nodes in one build\" }",
        ),
        // Deep nesting in a resource, and then in the kustomization.
        (
            "resources: [f]".to_owned(),
            deeply_nested.clone(),
            "Unsupported { file: \"f\", field: \"YAML that does not parse: recursion limit exceeded at byte 304 line 4 column 262\" }",
        ),
        (
            deeply_nested.replace("spec", "patches"),
            OBJECT.to_owned(),
            "Unsupported { file: \"kustomization.yaml\", field: \"YAML that does not parse: recursion limit exceeded at byte 307 line 4 column 265\" }",
        ),
        // Each `copy` doubles the object.
        (
            with_json_patch(&format!("[{copy_operations}]")),
            OBJECT.to_owned(),
            "Limit { file: \"kustomization.yaml\", limit: \"the size of a patched object\" }",
        ),
        // Deep nesting in a JSON patch.
        (
            with_json_patch(&"[".repeat(20_000)),
            OBJECT.to_owned(),
            "Limit { file: \"kustomization.yaml\", limit: \"nested JSON levels\" }",
        ),
        // One key, repeated many times.
        (
            "resources: [f, f, f, f]".to_owned(),
            "x: y\n".repeat(100),
            "Unsupported { file: \"f\", field: \"the duplicate key `x`\" }",
        ),
        // A pattern that would make a backtracking regex engine hang.
        (
            "resources: [f]\nimages: [{name: '((((a*)*)*)*)*b', newTag: x}]".to_owned(),
            OBJECT.to_owned(),
            "1 objects",
        ),
        // Each replacement doubles a string.
        (
            format!(
                "resources: [f]\nreplacements: [{}]",
                vec![
                    "{source: {kind: A, fieldPath: spec.b}, targets: [{select: {kind: A}, fieldPaths: [spec.b], \
                     options: {delimiter: x, index: -1}}]}";
                    60
                ]
                .join(", ")
            ),
            OBJECT.replace("b: 1", "b: y"),
            "Limit { file: \"kustomization.yaml\", limit: \"33554432 bytes in one text\" }",
        ),
        // Very many field specs.
        (
            "configurations: [f]".to_owned(),
            format!(
                "namePrefix:\n{}",
                (0..25_000).map(|index| format!("- {{path: spec/p{index}}}\n")).collect::<String>()
            ),
            "Limit { file: \"f\", limit: \"8000000 nodes in one build\" }",
        ),
        // A path outside the repository.
        (
            "resources: [../../..]".to_owned(),
            OBJECT.to_owned(),
            "Invalid { file: \".\", reason: \"the path `../../..` leaves the tree\" }",
        ),
    ] {
        assert_eq!(build_outcome(&kustomization, &file), expected, "{kustomization:.200}");
    }

    assert!(
        peak_kilobytes() < 1_500_000,
        "memory is not bounded: {} kB",
        peak_kilobytes()
    );
}

#[test]
fn a_long_file_is_refused() {
    let options = Options {
        limits: Limits {
            file_bytes: 10,
            ..Limits::default()
        },
        ..Options::default()
    };
    let files = [(
        "kustomization.yaml".to_owned(),
        b"resources: [f, g, h]".to_vec(),
    )];
    let error = build(&Memory(files.into()), "", &options, &Cache::new())
        .expect_err("the file is too long");

    assert_eq!(
        error.to_string(),
        "`kustomization.yaml` passes the limit of 10 bytes in one file"
    );
}
