//! Keeps the error of a read from being dropped on the way to a verdict.
//!
//! Such an error is returned, becomes part of a cluster's result, or goes to the list in
//! `state::unread`. `discarded_errors.txt` has the exceptions, each with its reason.

use std::sync::LazyLock;

use regex::Regex;

use super::sources::source_files;

/// The code between the adapters and the results of `check`, `advance`, `diagnose`, `drill` and
/// `backups --verify`.
const GUARDED_PATHS: [&str; 14] = [
    "crates/core/src/discovery",
    "src/state/deployment",
    "src/state/source_proof.rs",
    "src/state/sites",
    "src/state/workspace.rs",
    "src/workflow/advance",
    "src/workflow/backups/verify",
    "src/workflow/check",
    "src/workflow/diagnose",
    "src/workflow/drill",
    "src/workflow/recovery/base",
    "src/workflow/recovery/rehearsal",
    "src/workflow/shared/integrity",
    "src/workflow/shared/probes",
];

/// Matches the start of a call that reads or parses, or a pattern that ignores any error.
static SUSPECT: LazyLock<Regex> = LazyLock::new(|| {
    let verbs = "read|parse|load|list|build|fetch|connect|observe|decode|from_value|from_str|from_slice|from_release";
    Regex::new(&format!(r"\b(?:{verbs})(?:_\w+)?\(|Err\(_\)|Result::ok")).unwrap()
});
/// Matches the text after a call whose error is dropped.
static DISCARDING_SUFFIX: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^[\s)]*\.(?:ok\(|is_ok|map_or\(|unwrap_or\(|unwrap_or_default|unwrap_or_else\(\|_|values[^(\w])").unwrap()
});

/// Returns the name of the enclosing function for each dropped error in formatted code.
fn find_discarded_errors(code: &str) -> Vec<&str> {
    let mut functions = Vec::new();
    for found in SUSPECT.find_iter(code) {
        let before = &code[..found.start()];
        let statement = before.rsplit([';', '{', '}']).next().unwrap();
        let is_discarded = !found.as_str().ends_with('(')
            || statement.contains("let Ok(")
            || DISCARDING_SUFFIX.is_match(skip_arguments(&code[found.end()..]));

        // Parsing a path reads nothing.
        if is_discarded && !before.ends_with("RepoPath::") {
            let signature = before.rsplit("fn ").next().unwrap();
            functions.push(signature.split(['(', '<']).next().unwrap());
        }
    }
    functions
}

/// Returns the text after the parenthesis that closes a call.
fn skip_arguments(text: &str) -> &str {
    let mut depth = 1;
    let is_end = |character: char| {
        depth += i32::from(character == '(') - i32::from(character == ')');
        depth == 0
    };
    text.split_once(is_end).map_or("", |(_, rest)| rest)
}

#[test]
fn each_discarded_error_has_a_reason() {
    let mut exceptions = Vec::new();
    let list = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/fast/project/discarded_errors.txt"
    ))
    .unwrap();
    for paragraph in list.split("\n\n") {
        assert!(paragraph.starts_with("# "), "no reason for {paragraph}");
        exceptions.extend(paragraph.lines().filter(|line| !line.starts_with('#')));
    }

    let mut unexplained = Vec::new();
    let files = source_files();
    for guarded in GUARDED_PATHS {
        let mut below = files
            .iter()
            .filter(|file| file.path.starts_with(guarded))
            .peekable();
        assert!(below.peek().is_some(), "`{guarded}` has moved");

        for file in below {
            for function in find_discarded_errors(&file.text) {
                let entry = format!("{} {function}", file.path.display());
                if let Some(index) = exceptions.iter().position(|listed| *listed == entry) {
                    exceptions.remove(index);
                } else {
                    unexplained.push(entry);
                }
            }
        }
    }

    assert!(
        unexplained.is_empty() && exceptions.is_empty(),
        "report these errors, or explain them in discarded_errors.txt: {unexplained:#?}\nno longer discarded: {exceptions:#?}"
    );
}

#[test]
fn recognises_the_ways_to_discard_an_error() {
    for (body, expected) in [
        ("files.read(path.as_str()).ok()?", 1),
        ("client.list(&request)\n    .unwrap_or_default()", 1),
        (
            "let Ok(values) = yaml::parse_documents(text) else { return }",
            1,
        ),
        (
            "match result { Ok(found) => found, Err(_) => Vec::new() }",
            1,
        ),
        ("results.filter_map(Result::ok)", 1),
        ("read_config(files)?.unwrap_or_default()", 0),
        ("RepoPath::parse(text).ok()", 0),
    ] {
        let code = format!("fn example() {{ {body} }}");
        assert_eq!(
            find_discarded_errors(&code),
            vec!["example"; expected],
            "{body}"
        );
    }
}
