//! The expected values are those of `flux build kustomization --dry-run`.
//!
//! In strict mode, Flux 2.8 still takes an unset variable for empty if it has an operator.

use serde_json::json;

use super::*;

fn substitution() -> Substitution {
    let variables = json!({
        "n": "3", "octal": "010", "float": "1.50", "yes": "yes", "date": "2026-01-02", "empty": "",
        "quoted": "\"3\"", "list": "[a, 1]", "pair": "a: b", "remark": "a #b", "host": "min\nio",
        "file": "db/dump.tar.gz", "word": "hello", "WORD": "HELLO", "street": "straße",
    });
    Substitution::from_post_build(&json!({"substitute": variables})).unwrap()
}

fn with_secret() -> Substitution {
    Substitution {
        sources: vec!["Secret/keys".to_owned()],
        ..substitution()
    }
}

/// Asserts that the field `a` becomes the expected value, for each pair of `cases`.
#[track_caller]
fn assert_results(cases: &Value) {
    for case in items(cases) {
        let mut object = json!({"a": case[0]});
        let unresolved = substitution().apply(&mut object);
        assert_eq!((&object["a"], unresolved), (&case[1], Vec::new()), "{case}");
    }
}

/// Asserts that `text` stays as it is, and returns the reported field.
#[track_caller]
fn unresolved(substitution: &Substitution, text: &str) -> UnresolvedField {
    let mut object = json!({"a": [{"b": text}]});
    let mut fields = substitution.apply(&mut object);

    assert_eq!(object, json!({"a": [{"b": text}]}));
    assert_eq!(fields.len(), 1, "{text}");
    assert_eq!(fields[0].pointer, "/a/0/b");
    fields.remove(0)
}

#[test]
fn the_result_is_parsed_as_yaml() {
    assert_results(&json!([
        ["${n}", 3],
        ["${n}${n}", 33],
        ["1.${n}", 1.3],
        ["${octal}", 8],
        ["${float}", 1.5],
        ["${yes}", true],
        ["${date}", "2026-01-02"],
        ["${empty}", null],
        ["${quoted}", "3"],
        ["${list}", ["a", 1]],
        ["${remark}", "a"],
        ["a ${empty}", "a"],
        [["${pair}", "${n}"], [{"a": "b"}, 3]],
        [{"${host}": 1, "${yes}": 2, "$$a": 3}, {"minio": 1, "true": 2, "$a": 3}]
    ]));
}

#[test]
fn a_string_that_needs_quotes_or_a_block_stays_a_string() {
    assert_results(&json!([
        [" ${n}", " 3"],
        ["* ${remark}", "* a #b"],
        ["'${n}'", "'3'"],
        ["a: ${other:-'b'}", "a: 'b'"],
        ["a: ${quoted}\nb: ${pair}\n", "a: \"3\"\nb: a: b\n"]
    ]));
}

#[test]
fn a_default_may_have_quotes_and_variables() {
    assert_results(&json!([
        ["${other:-'proxy.example'}", "proxy.example"],
        ["${other:=\"5\"}", "5"],
        ["${other:=\"\"}", ""],
        ["a-${other:-'b'}", "a-'b'"],
        ["${other:=5}", 5],
        ["${other:-}", null],
        ["${empty=a}${other:+b}${other:?c}${word:+d}", "abchello"],
        ["${other:-a-${more:-${word}}-b}", "a-hello-b"],
        ["${other:-a$$b}", "a$$b"]
    ]));
}

#[test]
fn only_braces_make_a_variable() {
    assert_results(&json!([
        ["http://${host}:9000/$${x}", "http://minio:9000/${x}"],
        ["$1 $word $$ $$${n} $", "$1 $word $ $3 $"]
    ]));
}

#[test]
fn operators_change_the_case_and_take_a_part() {
    assert_results(&json!([
        [
            "${word^} ${word^^} ${WORD,} ${WORD,,} ${word,^}",
            "Hello HELLO hELLO hello hello"
        ],
        ["${street^^} ${#street}", "STRAßE 7"],
        [
            "${word:1} ${word:1:2} ${word:${n}:9} ${word:x}",
            "ello el lo hello"
        ],
        ["a${word:9}", "a"]
    ]));
}

#[test]
fn operators_remove_a_pattern() {
    assert_results(&json!([
        [
            "${file#*.} ${file##*.} ${file%.*} ${file%%.*}",
            "tar.gz gz db/dump.tar db/dump"
        ],
        [
            "${word#*} ${word#?e} ${word#[a-h]} ${word#[^h]}",
            "ello llo ello hello"
        ],
        ["${word%[a-z]} ${word#[} ${word#x}", "hello hello hello"]
    ]));
}

#[test]
fn operators_replace_a_text() {
    assert_results(&json!([
        [
            "${word/l/L} ${word//l/L} ${word//l/} ${word/l*/x}",
            "heLlo heLLo heo hello"
        ],
        [
            "${word/#h/j} ${word/%o/${n}} ${word/#h/}",
            "jello hell3 hello"
        ],
        ["${file/\\//-}", "db-dump.tar.gz"]
    ]));
}

#[test]
fn a_variable_without_a_value_is_unset() {
    for text in ["${other}", "${other^^}", "${#other}", "${word:-${other}}"] {
        assert!(unresolved(&substitution(), text).is_unset, "{text}");
    }
}

#[test]
fn a_malformed_expression_or_result_is_reported() {
    let too_deep = format!("{}a{}", "${a:-".repeat(1000), "}".repeat(1000));

    for text in [
        "${word",
        "${}",
        "${a.b}",
        "${other-a}",
        "${word/l}",
        "${pair}",
        "${quoted}a",
        &too_deep,
    ] {
        assert!(!unresolved(&substitution(), text).is_unset, "{text}");
    }
}

#[test]
fn a_secret_may_define_any_other_variable() {
    for text in [
        "${other}",
        "${other:-5}",
        "${empty:-${other}}",
        "${word/l/${other}}",
    ] {
        let field = unresolved(&with_secret(), text);
        assert!(
            !field.is_unset && field.reason.contains("Secret/keys"),
            "{field:?}"
        );
    }

    assert_eq!(with_secret().apply_to_str("${word:-${other}}"), "hello");
}

#[test]
fn a_name_loses_its_quotes_but_stays_text() {
    assert_eq!(substitution().apply_to_str("${other:-'db'}"), "db");
    assert_eq!(substitution().apply_to_str("${octal}"), "010");
    assert_eq!(substitution().apply_to_str("${other}"), "${other}");
}

#[test]
fn a_nested_expression_is_one_reference() {
    let parts = split_at_references("${word^}-${a:-${b:-${c}}}-$${d}", Some(&with_secret()));

    assert_eq!(parts, ["Hello-", "-${d}"]);
}

#[test]
fn skips_substitution_when_flux_does() {
    assert_eq!(
        Substitution::from_post_build(&json!({"substitute": {}})),
        None
    );
    let always = Substitution::from_post_build(&json!({"substituteStrategy": "Always"})).unwrap();
    let labels = json!({"kustomize.toolkit.fluxcd.io/substitute": "disabled"});
    let mut object = json!({"metadata": {"labels": labels}, "a": "${b:-1}"});
    let before = object.clone();
    assert_eq!((always.apply(&mut object), &object), (Vec::new(), &before));
}
