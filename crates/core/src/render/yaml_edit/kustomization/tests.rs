//! Examples of kustomizations before and after an item is inserted or removed.

use super::*;

fn component() -> KustomizationItem {
    KustomizationItem {
        path: "recovery/minio-a-1122".to_owned(),
        target: None,
    }
}

fn patch() -> KustomizationItem {
    let target = PatchTarget {
        group: "pxc.percona.com".to_owned(),
        version: Some("v1".to_owned()),
        kind: "PerconaXtraDBCluster".to_owned(),
        name: "^db\\.main$".to_owned(),
        namespace: Some("^pxc$".to_owned()),
    };

    KustomizationItem {
        path: "recovery/minio-a-1122/backup-patch.yaml".to_owned(),
        target: Some(target),
    }
}

/// Asserts the result of inserting `item`, that a second insertion changes nothing, and that
/// removal restores the file.
fn assert_round_trip(item: &KustomizationItem, before: &str, after: &str) {
    let edited = insert_item(before.as_bytes(), item).unwrap();
    assert_eq!(String::from_utf8_lossy(&edited), after);
    assert_eq!(insert_item(&edited, item).unwrap(), edited);
    let restored = remove_item(&edited, &item.path).unwrap().unwrap();
    assert_eq!(String::from_utf8_lossy(&restored), before);
    assert_eq!(remove_item(before.as_bytes(), &item.path).unwrap(), None);
    assert_same_in_one_edit(item, before.as_bytes());
}

/// Asserts that inserting two items together gives the same text as inserting them in turn.
fn assert_same_in_one_edit(item: &KustomizationItem, file: &[u8]) {
    let second = KustomizationItem {
        path: "recovery/second".to_owned(),
        ..item.clone()
    };
    let in_turn = insert_item(&insert_item(file, item).unwrap(), &second).unwrap();
    let together = insert_items(file, &[item.clone(), second]).unwrap();
    assert_eq!(
        String::from_utf8_lossy(&together),
        String::from_utf8_lossy(&in_turn)
    );
}

/// Asserts that inserting a component fails with this message and hint.
fn assert_refused(before: &str, message: &str, hint: &str) {
    let failure = insert_item(before.as_bytes(), &component()).unwrap_err();
    assert_eq!(failure.message, message);
    assert_eq!(failure.hint_text().as_deref(), Some(hint));
}

/// The line that is inserted for [`component`].
const ENTRY: &str = "- \"recovery/minio-a-1122\"";

#[test]
fn appends_a_component_as_the_list_is_indented() {
    for indent in ["", " ", "  ", "    "] {
        assert_round_trip(
            &component(),
            &format!("components:\n{indent}- ../a # why\n\n# objects\nresources:\n- b\n"),
            &format!(
                "components:\n{indent}- ../a # why\n{indent}{ENTRY}\n\n# objects\nresources:\n- b\n"
            ),
        );
    }
}

#[test]
fn appends_a_patch_with_its_target() {
    assert_round_trip(
        &patch(),
        "patches:\n  - path: a.yaml\n    target:\n      kind: Deployment\nresources: [a]\n",
        r#"patches:
  - path: a.yaml
    target:
      kind: Deployment
  - path: "recovery/minio-a-1122/backup-patch.yaml"
    target:
      group: "pxc.percona.com"
      version: "v1"
      kind: "PerconaXtraDBCluster"
      name: "^db\\.main$"
      namespace: "^pxc$"
resources: [a]
"#,
    );
}

#[test]
fn creates_a_missing_list_at_the_end_with_the_indentation_of_other_lists() {
    let key = "components: # added by leeward";
    for (before, after) in [
        (
            "resources:\n- a\n",
            format!("resources:\n- a\n{key}\n{ENTRY}\n"),
        ),
        (
            "resources:\n  - a\n",
            format!("resources:\n  - a\n{key}\n  {ENTRY}\n"),
        ),
        (
            "resources:\n  - a\nimages:\n- b\n",
            format!("resources:\n  - a\nimages:\n- b\n{key}\n{ENTRY}\n"),
        ),
        ("namespace: x", format!("namespace: x\n{key}\n{ENTRY}")),
        (
            "---\nresources:\n- a\n...\n",
            format!("---\nresources:\n- a\n{key}\n{ENTRY}\n...\n"),
        ),
        (
            "resources:\n- a\n---\n# nothing\n",
            format!("resources:\n- a\n{key}\n{ENTRY}\n---\n# nothing\n"),
        ),
        (
            "resources:\n- a\n# - b\n\n# end\n",
            format!("resources:\n- a\n# - b\n{key}\n{ENTRY}\n\n# end\n"),
        ),
        (
            "resources:\n- a\n\n#- b\n#  c\n\n# end\n",
            format!("resources:\n- a\n\n#- b\n#  c\n{key}\n{ENTRY}\n\n# end\n"),
        ),
        (
            "resources:\n- a\n...\n#- b\n",
            format!("resources:\n- a\n{key}\n{ENTRY}\n...\n#- b\n"),
        ),
        (
            "resources:\n- a\n\n\n",
            format!("resources:\n- a\n{key}\n{ENTRY}\n\n\n"),
        ),
        (
            "  namespace: x\n  images:\n  - a\n",
            format!("  namespace: x\n  images:\n  - a\n  {key}\n  {ENTRY}\n"),
        ),
        ("a:\n", format!("a:\n{key}\n{ENTRY}\n")),
        (
            "a: \"two\n\n lines\"\n",
            format!("a: \"two\n\n lines\"\n{key}\n{ENTRY}\n"),
        ),
        (
            "a: {b: [\n  c]\n  } # d\n",
            format!("a: {{b: [\n  c]\n  }} # d\n{key}\n{ENTRY}\n"),
        ),
        (
            "%YAML 1.1\n---\nnamespace: x\n",
            format!("%YAML 1.1\n---\nnamespace: x\n{key}\n{ENTRY}\n"),
        ),
    ] {
        assert_round_trip(&component(), before, &after);
    }
}

#[test]
fn keeps_line_endings_byte_order_mark_and_missing_last_ending() {
    for (before, after) in [
        (
            "components:\r\n- a\r\n",
            format!("components:\r\n- a\r\n{ENTRY}\r\n"),
        ),
        (
            "components:\r\n- a",
            format!("components:\r\n- a\r\n{ENTRY}"),
        ),
        ("components:\n- a", format!("components:\n- a\n{ENTRY}")),
        (
            "a: b\r\ncomponents:\n- a\r\nc: d\n",
            format!("a: b\r\ncomponents:\n- a\r\n{ENTRY}\r\nc: d\n"),
        ),
        (
            "\u{feff}components:\n- é # ü\n",
            format!("\u{feff}components:\n- é # ü\n{ENTRY}\n"),
        ),
        (
            "\u{feff}# ü\na: é",
            format!("\u{feff}# ü\na: é\ncomponents: # added by leeward\n{ENTRY}"),
        ),
        (
            "components:\n- a\n  ",
            format!("components:\n- a\n{ENTRY}\n  "),
        ),
        (
            "a: b\rc: d\n",
            format!("a: b\rc: d\ncomponents: # added by leeward\n{ENTRY}\n"),
        ),
    ] {
        assert_round_trip(&component(), before, &after);
    }
}

#[test]
fn inserts_below_a_key_without_value() {
    for (before, after) in [
        ("components:\n", format!("components:\n{ENTRY}\n")),
        ("components:", format!("components:\n{ENTRY}")),
        (
            "components: # none yet\nresources:\n  - a\n",
            format!("components: # none yet\n  {ENTRY}\nresources:\n  - a\n"),
        ),
        (
            "components:\n# - a\n\nresources:\n- a\n",
            format!("components:\n# - a\n{ENTRY}\n\nresources:\n- a\n"),
        ),
        (
            "components:\n# objects\nresources:\n- a\n",
            format!("components:\n{ENTRY}\n# objects\nresources:\n- a\n"),
        ),
    ] {
        assert_round_trip(&component(), before, &after);
    }
}

#[test]
fn recognises_the_key_as_kustomize_does() {
    for key in [
        "Components",
        "\"components\"",
        "'COMPONENTS'",
        "components ",
    ] {
        assert_round_trip(
            &component(),
            &format!("{key}:\n- a\n"),
            &format!("{key}:\n- a\n{ENTRY}\n"),
        );
    }
}

#[test]
fn appends_after_a_multi_line_item_and_its_comments() {
    let next_field = "kind: A\n";
    for item in [
        "- patch: |-\n    - op: add\n      # no comment\n  target:\n    kind: A\n",
        "- patch: |-\n    a\n    # no comment\n",
        "- patch: >\n   a\n\n   b\n",
        "- patch: \"a\n\n   #b\"\n",
        "- patch: a\n    b\n",
        "-\n  path: a\n",
        "- path: a\n  # options: {}\n",
        "- path: a\n# - path: b\n#   target: {}\n",
        "- patch: |+\n    a\n\n\n",
        "- {path: a,\n  b: c}\n",
        "- path: a\n-\n",
        "- - a\n  - b: |2\n       c\n",
    ] {
        let path = patch().path;
        let after = format!(
            "patches:\n{item}{}\n# last\n{next_field}",
            patch().lines().join("\n")
        );
        assert!(after.contains(&path));
        assert_round_trip(
            &patch(),
            &format!("patches:\n{item}# last\n{next_field}"),
            &after,
        );
    }
}

#[test]
fn refuses_if_a_new_line_ending_would_change_a_block_scalar() {
    let hint = "end the last line of the file with a line break";
    let message = "cannot add a line to `components` without changing the rest of the file";
    for before in [
        "components:\n- |\n  a",
        "components:\n- |+\n  a",
        "a: |\n  b",
    ] {
        assert_refused(before, message, hint);
    }

    assert_round_trip(
        &component(),
        "components:\n- |-\n  a",
        &format!("components:\n- |-\n  a\n{ENTRY}"),
    );
}

#[test]
fn refuses_components_that_are_not_a_plain_block_list() {
    let message = "cannot add a line to `components` without changing the rest of the file";
    let hint = "write `components:` as a block list, one `- …` per line";
    for file in [
        "components: []\n",
        "components: [a, b]\n",
        "components: ~\n",
        "components: null\n",
        "components: ''\n",
        "components: {}\n",
        "components: !!seq [a]\n",
        "components: &x\n- a\nb: *x\n",
        "components:\n- a\nb: &x\n- c\nComponents: *x\n",
        "x: &x\n- a\ncomponents: *x\n",
        "x: &x {components: [a]}\n<<: *x\n",
        "? components\n: - a\n",
    ] {
        assert_refused(file, message, hint);
    }

    let message = "the file is written in JSON or flow style";
    let hint = "write one `key:` per line, without braces";
    assert_refused("{\"resources\": [\"a\"]}\n", message, hint);
}

#[test]
fn refuses_files_that_are_not_one_valid_mapping() {
    for file in ["", "# a\n---\n", "- a\n", "a\n", "a: b\n---\nc: d\n"] {
        assert_refused(
            file,
            "the file is not one mapping",
            "write one `key:` per line",
        );
    }

    for file in [
        &b"a: 1\nb: 2\na: 3\n"[..],
        b"a: \"\0\"\n",
        b"a: \xff\n",
        b"components:\n\t- a\n",
        b"a: b: c\n",
        b"a: b\n- c\n",
        b"a: *b\n",
        b"a: [b\n",
    ] {
        assert!(
            insert_item(file, &component()).is_err(),
            "{}",
            file.escape_ascii()
        );
    }
}

#[test]
fn stays_bounded_on_hostile_input() {
    let list = format!("a: &x [{}]\n", "b,".repeat(100_000));
    let bomb = format!("{list}c: [{}]\n", "*x,".repeat(100_000));
    let nested: Vec<String> = (1..30)
        .map(|n| format!("k{n}: &k{n} [*k{m}, *k{m}]", m = n - 1))
        .collect();
    for file in [
        // Brackets and block lists that are nested very deeply.
        "[".repeat(10 << 20),
        "[".repeat(1 << 20),
        format!("a:\n{}", "- ".repeat(500_000)),
        // Aliases that grow quadratically, exponentially, and without end.
        bomb,
        format!("k0: &k0 [{}]\n{}\n", "a,".repeat(100), nested.join("\n")),
        "a: &x [*x]\n".to_owned(),
    ] {
        assert!(
            insert_item(file.as_bytes(), &component()).is_err(),
            "{}",
            &file[..40.min(file.len())]
        );
    }
}

#[test]
fn removes_a_created_key_only_with_its_last_item() {
    let other = KustomizationItem {
        path: "recovery/other".to_owned(),
        target: None,
    };
    let before = b"resources:\n- a";
    let both = insert_item(&insert_item(before, &component()).unwrap(), &other).unwrap();
    let only_other = remove_item(&both, &component().path).unwrap().unwrap();

    assert_eq!(only_other, insert_item(before, &other).unwrap());
    assert_eq!(
        remove_item(&only_other, &other.path).unwrap().unwrap(),
        before
    );
}

#[test]
fn keeps_a_created_key_if_the_user_added_items() {
    let file = format!("a: b\ncomponents: # added by leeward\n{ENTRY}\n- mine\n");
    let after = remove_item(file.as_bytes(), &component().path)
        .unwrap()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&after),
        "a: b\ncomponents: # added by leeward\n- mine\n"
    );
}

#[test]
fn keeps_the_users_key_when_its_only_item_is_removed() {
    let file = format!("components: # mine\n{ENTRY}\n");
    let after = remove_item(file.as_bytes(), &component().path)
        .unwrap()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&after), "components: # mine\n");
}

#[test]
fn finds_an_entry_in_another_spelling() {
    for line in [
        "- recovery/minio-a-1122",
        "- './recovery/minio-a-1122/'",
        "- \"recovery/minio-a-1122\" # mine",
    ] {
        let file = format!("a: b\ncomponents:\n{line}\n");
        assert_eq!(
            insert_item(file.as_bytes(), &component()).unwrap(),
            file.as_bytes()
        );
        assert_eq!(
            remove_item(file.as_bytes(), &component().path)
                .unwrap()
                .unwrap(),
            b"a: b\n"
        );
    }
}

#[test]
fn refuses_a_patch_that_is_listed_with_another_target() {
    let path = patch().path;
    let file = format!("patches:\n- path: {path}\n  target: {{kind: A}}\n");
    let failure = insert_item(file.as_bytes(), &patch()).unwrap_err();
    assert_eq!(
        failure.message,
        format!("`{path}` is listed in `patches` with another target")
    );
}

#[test]
fn quotes_special_characters_and_refuses_hidden_ones() {
    let unusual = KustomizationItem {
        path: "a\": [\\ # ${b} é".to_owned(),
        target: None,
    };
    assert_round_trip(
        &unusual,
        "components:\n- a\n",
        "components:\n- a\n- \"a\\\": [\\\\ # ${b} é\"\n",
    );

    for path in ["a\nb", "a\tb", "a\u{85}b", "a\u{2028}b", "\u{feff}"] {
        assert!(
            insert_item(
                b"a: b\n",
                &KustomizationItem {
                    path: path.to_owned(),
                    target: None
                }
            )
            .is_err(),
            "{path:?}"
        );
    }
}

#[test]
fn edits_patches_when_components_are_in_flow_style() {
    let before = "components: [a]\npatches:\n- path: a\n";
    assert_round_trip(
        &patch(),
        before,
        &format!("{before}{}\n", patch().lines().join("\n")),
    );
}

#[test]
fn appends_a_patch_to_a_flow_list() {
    // `NEW` stands for this entry in the expected texts.
    let is_json = false;
    let entry = format_flow_entry(None, &patch().value(), is_json);
    for (before, after) in [
        ("patches: []\n", "patches: [NEW]\n"),
        ("patches: [ ] # none", "patches: [NEW ] # none"),
        ("patches: [ # none\n]\n", "patches: [NEW # none\n]\n"),
        ("patches:\n  []\na: b\n", "patches:\n  [NEW]\na: b\n"),
        (
            "patches: [ {path: 'a,]'} ]\n",
            "patches: [ {path: 'a,]'}, NEW ]\n",
        ),
        ("patches: [{path: a},]\n", "patches: [{path: a}, NEW,]\n"),
        (
            "patches: [\n  {path: a} # why\n]\n",
            "patches: [\n  {path: a}, # why\n  NEW\n]\n",
        ),
        (
            "patches: [\r\n  {path: a},\r\n]\r\n",
            "patches: [\r\n  {path: a},\r\n  NEW,\r\n]\r\n",
        ),
    ] {
        assert_round_trip(&patch(), before, &after.replace("NEW", &entry));
    }
}

#[test]
fn a_json_kustomization_stays_json() {
    let edited = insert_item(br#"{"patches": [{"path": "a"}]}"#, &patch()).unwrap();
    assert_eq!(
        serde_json::from_slice::<Value>(&edited).unwrap()["patches"][1],
        patch().value()
    );
}

#[test]
fn removes_a_reformatted_entry() {
    // Each case removes the entry with the path `x`.
    for (before, after) in [
        (
            "components:  # added by leeward\n  - 'x'\n# next\na: b\n",
            "# next\na: b\n",
        ),
        (
            "components: # mine\n- x\na: b\n",
            "components: # mine\na: b\n",
        ),
        (
            "components:\n-   a\n-\n  x\n# about b\n-   b\n",
            "components:\n-   a\n# about b\n-   b\n",
        ),
        (
            "patches:\n- target:\n    kind: A\n\n  path: x\n  options: {}\n- path: b\n",
            "patches:\n\n- path: b\n",
        ),
        (
            "patches:\n- patch: |\n    - x\n- {path: x,\n  target: {}}\n",
            "patches:\n- patch: |\n    - x\n",
        ),
        ("components: [x]\r\na: b\r\n", "a: b\r\n"),
        ("components: [\n  x,\n]\na: b\n", "a: b\n"),
        ("components: [x, é]\n", "components: [é]\n"),
        ("components: ['a,]', x] # b\n", "components: ['a,]'] # b\n"),
        (
            "components:\n  [\n    a, # b, c\n    x,\n  ]\n",
            "components:\n  [\n    a, # b, c\n  ]\n",
        ),
        (
            "patches: [{path: a}, {target: {a: b, c: d}, path: x}]\n",
            "patches: [{path: a}]\n",
        ),
        (
            "{\n  \"a\": \"\\\"\",\n  \"components\": [\"x\"]\n}\n",
            "{\n  \"a\": \"\\\"\"\n}\n",
        ),
        (
            "# c\n---\n{components: [a, x, b], c: d}\n",
            "# c\n---\n{components: [a, b], c: d}\n",
        ),
    ] {
        let edited = remove_item(before.as_bytes(), "x").expect(before).unwrap();
        assert_eq!(String::from_utf8_lossy(&edited), after);
    }
}

#[test]
fn never_advises_removing_an_entry_that_it_cannot_edit() {
    let failure = remove_item(b"components: &list\n- a\n- x\nother: *list\n", "x").unwrap_err();
    assert!(failure.hint_text().unwrap().starts_with("keep the entry"));
}

#[test]
fn removes_several_entries_in_one_edit() {
    let paths = ["b", "missing", "a"].map(str::to_owned);
    for (before, after) in [
        (
            "components:\n- ./a/\n# note\n- c\n- b\n",
            Some("components:\n# note\n- c\n"),
        ),
        ("components:\n- \"a\"\n- b\n", Some("components:\n")),
        (
            "x: 1\ncomponents: # added by leeward\n- a\n- b\n",
            Some("x: 1\n"),
        ),
        (
            "components: [a, c]\npatches:\n- path: b\n- path: a\n",
            Some("components: [c]\npatches:\n- path: a\n"),
        ),
        ("resources:\n- a\n", Some("resources:\n- a\n")),
        ("components: [c, a, b]\n", None),
        ("components: &list\n- a\n- b\n- c\nother: *list\n", None),
    ] {
        let edited = try_remove_items(before.as_bytes(), &paths);
        assert_eq!(edited.as_deref(), after.map(str::as_bytes), "{before}");
    }
}
