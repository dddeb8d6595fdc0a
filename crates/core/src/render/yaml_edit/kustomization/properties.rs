//! Property tests of inserting and removing items, on generated kustomizations with unusual
//! formatting.
//!
//! A repeated entry in a list of choices makes that choice more likely.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use serde_json::json;

use super::*;

/// The lines of list items, without indentation.
const ELEMENTS: &[&[&str]] = &[
    &["- a"],
    &["-   \"é # x\"   # ü"],
    &["- './b'", "# - c"],
    &["- path: a", "  # options: {}", "  target:", "      kind: B"],
    &["-", "  path: a", "", "  target: {kind: B}"],
    &[
        "- patch: |-",
        "    - op: add",
        "      # no comment",
        "",
        "      path: /é",
    ],
    &["- path: a", "  patch: |+", "    a", "", "", "    b", "", ""],
    &["- |", "  a", "    b", "", "# c"],
    &["- |", "  # a", "", "   ", "", "  # c"],
    &["- >-", "  a", "", "  b"],
    &["- |2+", "    a", "   ", ""],
    &["-"],
    &["- &x a", "- *x"],
    &["- - a", "  - b", "- ? c", "  : - d"],
    &["- {a: [b,", "    c]}"],
    &["- 'two", "", "    lines'"],
    &["- two", "   lines", "  # end"],
    &["# why", "- a", "", "# - b"],
    &["- a", "   # deep", "", "  # apart"],
];
/// Values other than block lists. The first line follows the colon.
const VALUES: &[&[&str]] = &[
    &[" é"],
    &[""],
    &[" # none yet"],
    &[" [a, b]"],
    &[" {a: b,", "  c: [d]}"],
    &["", "  a: b", "  c:", "  - d"],
    &[" |", "  a", "", "  b"],
    &[" |+", "  a", "", ""],
    &[" \"two", "", "  lines\" # x"],
    &["", "# - a", "", "# - b"],
    &[" &y c"],
    &[" []"],
    &[" ~"],
];
/// Lines between two fields.
const SEPARATORS: &[&[&str]] = &[
    &[],
    &[],
    &[""],
    &["# objects"],
    &["", "# objects", ""],
    &["  # deep"],
    &["# - x", "#   y"],
    &["", "", "   "],
    &["", "#- x", "", "# y"],
];
/// Lines before the first field.
const HEADERS: &[&[&str]] = &[
    &[],
    &[],
    &["---"],
    &["# é", "---", ""],
    &["", "# c"],
    &["%YAML 1.1", "---"],
];
/// Lines after the last field.
const FOOTERS: &[&[&str]] = &[
    &[],
    &[],
    &["..."],
    &["---"],
    &["", "# vim: ft=yaml"],
    &["# end", "..."],
    &["", "---", "# nothing"],
    &["  "],
    &["", "#- off", "#  x: y", "", "# end"],
    &["", "  # - off", "", "  # deep", "..."],
];
/// Keys that may hold the lists leeward edits.
const EDITED_KEYS: &[&str] = &[
    "components",
    "Components",
    "'components'",
    "patches",
    "\"patches\"",
    "PATCHES",
];
/// Bytes with a meaning in YAML, the bytes of a byte order mark, and one letter.
const YAML_SYNTAX_BYTES: &[u8] = b"a:- \n\r\t[]{}#&*!|>'\"\xef\xbb\xbf?%.,~";

/// Generates the lines of a field. Most values are block lists.
fn field(key: &'static str) -> BoxedStrategy<Vec<String>> {
    let list = (0..5_usize, prop::collection::vec(select(ELEMENTS), 1..4)).prop_map(
        move |(indent, elements)| {
            let lines = elements
                .concat()
                .into_iter()
                .map(|line| format!("{:indent$}{line}", ""));
            std::iter::once(format!("{key}:")).chain(lines).collect()
        },
    );

    let value = select(VALUES).prop_map(move |value| {
        let mut lines: Vec<String> = value.iter().map(|&line| line.to_owned()).collect();
        lines[0].insert_str(0, &format!("{key}:"));
        lines
    });
    prop_oneof![3 => list, 1 => value].boxed()
}

/// Returns the lines of a kustomization.
fn body() -> impl Strategy<Value = Vec<String>> {
    let others = prop::sample::subsequence(
        vec!["resources", "namespace", "images", "\"labels\"", "x"],
        0..4,
    );
    let edited = prop::sample::subsequence(EDITED_KEYS.to_vec(), 0..3);
    let keys = (others, edited)
        .prop_map(|(others, edited)| [others, edited].concat())
        .prop_shuffle();

    keys.prop_flat_map(|keys| {
        let fields: Vec<_> = keys
            .into_iter()
            .map(|key| (field(key), select(SEPARATORS)))
            .collect();
        (
            select(HEADERS),
            fields,
            select(FOOTERS),
            // The indentation of the whole document, usually none.
            prop_oneof![6 => Just(0_usize), 1 => Just(2_usize)],
        )
    })
    .prop_map(|(header, fields, footer, indent)| {
        let to_owned_lines = |lines: &[&str]| {
            lines
                .iter()
                .map(|&line| line.to_owned())
                .collect::<Vec<_>>()
        };
        let fields = fields
            .into_iter()
            .flat_map(|(field, separator)| [field, to_owned_lines(separator)].concat());
        let fields = fields.map(|line| {
            if line.is_empty() {
                line
            } else {
                format!("{:indent$}{line}", "")
            }
        });

        to_owned_lines(header)
            .into_iter()
            .chain(fields)
            .chain(to_owned_lines(footer))
            .collect()
    })
}

/// Returns a kustomization with its line endings, byte order mark, and perhaps without a last line
/// ending.
fn kustomization() -> impl Strategy<Value = String> {
    let endings = prop_oneof![
        2 => Just(vec!["\n"]),
        1 => Just(vec!["\r\n"]),
        1 => prop::collection::vec(select(&["\n", "\r\n"][..]), 7),
    ];
    let drops_last_ending = select(&[false, false, true][..]);

    (
        body(),
        endings,
        select(&["", "", "\u{feff}"][..]),
        drops_last_ending,
    )
        .prop_map(|(lines, endings, bom, drops_last_ending)| {
            let mut text = bom.to_owned();
            text.extend(
                lines
                    .iter()
                    .zip(endings.iter().cycle())
                    .flat_map(|(line, ending)| [line.as_str(), ending]),
            );

            if drops_last_ending {
                text.trim_end_matches(['\r', '\n']).to_owned()
            } else {
                text
            }
        })
}

/// Returns an item for `list` whose path contains `number`.
/// Only patch 1 has a namespace, so that targets with and without one are covered.
fn item(list: &str, number: usize) -> KustomizationItem {
    if list == "components" {
        return KustomizationItem {
            path: format!("recovery/incident-{number}"),
            target: None,
        };
    }

    let target = PatchTarget {
        group: "pxc.percona.com".to_owned(),
        version: Some("v1".to_owned()),
        kind: "PerconaXtraDBCluster".to_owned(),
        name: format!("^db-{number}$"),
        namespace: (number == 1).then(|| "^pxc$".to_owned()),
    };

    KustomizationItem {
        path: format!("recovery/incident-{number}/backup-patch.yaml"),
        target: Some(target),
    }
}

fn value(text: &[u8]) -> Value {
    yaml::parse_documents(str::from_utf8(text).unwrap().trim_start_matches('\u{feff}'))
        .unwrap()
        .remove(0)
}

/// Returns the value of `before` with `item` appended to its list.
fn expected(before: &[u8], item: &KustomizationItem) -> Value {
    let mut value = value(before);
    let fields = value.as_object_mut().unwrap();
    let name = item.key();
    let key = fields
        .keys()
        .find(|key| key.eq_ignore_ascii_case(name))
        .cloned()
        .unwrap_or_else(|| name.to_owned());
    let list = fields.entry(key).or_insert(json!(null));
    let mut elements = list.as_array().cloned().unwrap_or_default();
    elements.push(item.value());
    *list = Value::Array(elements);

    value
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn insertion_only_adds_bytes_and_removal_restores_the_file(text in kustomization()) {
        for list in ["components", "patches"] {
            let before = text.as_bytes();
            let item = item(list, 1);
            let Ok(after) = insert_item(before, &item) else { continue };
            // The result is the original with one run of bytes inserted.
            let prefix_length = before.iter().zip(&after).take_while(|(b, a)| b == a).count();
            prop_assert!(after.ends_with(&before[prefix_length..]) && after.len() > before.len());
            prop_assert_eq!(value(&after), expected(before, &item));
            prop_assert_eq!(insert_item(&after, &item).unwrap(), after.clone());
            let restored = remove_item(&after, &item.path).unwrap().unwrap();
            prop_assert_eq!(String::from_utf8(restored).unwrap(), text.clone());
        }
    }

    #[test]
    fn removes_two_items_in_any_order(text in kustomization(), lists in select(&[
        ["components", "components"], ["patches", "patches"],
        ["components", "patches"], ["patches", "components"],
    ][..])) {
        let items = [item(lists[0], 1), item(lists[1], 2)];
        let both = insert_item(text.as_bytes(), &items[0])
            .and_then(|with_one| insert_item(&with_one, &items[1]));
        let Ok(both) = both else { return Ok(()) };
        for (first, second) in [(&items[0], &items[1]), (&items[1], &items[0])] {
            let with_one = remove_item(&both, &first.path).unwrap().unwrap();
            let alone = insert_item(text.as_bytes(), second).unwrap();
            prop_assert_eq!(String::from_utf8_lossy(&with_one), String::from_utf8_lossy(&alone));
            let restored = remove_item(&with_one, &second.path).unwrap().unwrap();
            prop_assert_eq!(String::from_utf8_lossy(&restored), text.as_str());

            let paths = [first.path.clone(), second.path.clone()];
            if let Some(together) = try_remove_items(&both, &paths) {
                prop_assert_eq!(String::from_utf8_lossy(&together), text.as_str());
            }
        }
    }

    #[test]
    fn never_panics_on_bytes(bytes in prop::collection::vec(select(YAML_SYNTAX_BYTES), 0..40)) {
        if let Ok(after) = insert_item(&bytes, &item("components", 1)) {
            prop_assert_eq!(remove_item(&after, "recovery/incident-1").unwrap().unwrap(), bytes);
        }
    }
}

/// The properties above skip refused files, so they only mean something if most files are accepted.
#[test]
fn accepts_most_generated_files() {
    let mut runner = TestRunner::deterministic();
    let texts: Vec<String> = (0..400)
        .map(|_| kustomization().new_tree(&mut runner).unwrap().current())
        .collect();
    let failures: Vec<Failure> = texts
        .iter()
        .filter_map(|text| insert_item(text.as_bytes(), &item("components", 1)).err())
        .collect();
    println!(
        "{} of {} accepted",
        texts.len() - failures.len(),
        texts.len()
    );
    for failure in &failures {
        println!("refused: {failure}");
    }

    // Fewer than a third are refused.
    assert!(failures.len() * 3 < texts.len(), "{failures:?}");
}
