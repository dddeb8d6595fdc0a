//! Examples of files before and after their values change, and a property test over several
//! formats.

use proptest::prelude::*;

use super::*;
use crate::render::yaml_edit::write_document;

const RENAMES: &[KeyRename] = &[KeyRename {
    from: "keep",
    to: "retention",
}];

/// A cluster and another object, with comments and mixed styles.
const FILE: &str = r#"# The shop.
kind: ConfigMap
---
kind: PerconaXtraDBCluster
spec:
  backup:
    storages: # all on MinIO
      # The first one.
      minio-a:
        type: s3
        s3:
          bucket: "shop" # do not rename
          endpointUrl: https://minio.a.example:9000

      minio-b: {type: s3, s3: {bucket: other}}
    schedule:
    - name: daily # at night
      schedule: 0 0 * * *
      storageName: minio-a
    - schedule: "0 0 * * 6"
      name: weekly
      storageName: 'minio-a'   # big
    # Binlogs too.
    pitr:
      enabled: true
      storageName: minio-a
  pxc: {size: 3}
"#;

/// Returns `text` after `change` is applied to its last document.
fn edit_last_document(text: &str, change: impl Fn(&mut Value)) -> Option<String> {
    let mut file = YamlFile::parse(text.as_bytes()).unwrap();
    let index = file.documents().len() - 1;
    let mut document = file.documents()[index].clone();
    change(&mut document);

    file.set_document(index, document, RENAMES)?;
    Some(String::from_utf8(file.to_bytes().unwrap()).unwrap())
}

fn edit_backup(text: &str, change: impl Fn(&mut Value)) -> Option<String> {
    edit_last_document(text, |cluster| change(&mut cluster["spec"]["backup"]))
}

/// Asserts that giving `before` the value of `after` results in exactly that text, with either line
/// ending.
#[track_caller]
fn assert_edit(before: &str, after: &str) {
    let value = yaml::parse_documents(after).unwrap().pop().unwrap();
    for ending in ["\n", "\r\n"] {
        let edited = edit_last_document(&before.replace('\n', ending), |document| {
            document.clone_from(&value);
        });
        assert_eq!(edited, Some(after.replace('\n', ending)));
    }
}

/// Returns the lines that differ, as `-old` and `+new`.
fn changed_lines(before: &str, after: &str) -> Vec<String> {
    let diff = similar::TextDiff::from_lines(before, after);
    let changes = diff
        .iter_all_changes()
        .filter(|change| change.tag() != similar::ChangeTag::Equal);
    changes
        .map(|change| format!("{}{}", change.tag(), change.value().trim_end_matches('\n')))
        .collect()
}

#[test]
fn changes_only_the_lines_of_changed_values() {
    let after = edit_backup(FILE, |backup| {
        backup["storages"]["new"] = json!({
            "verifyTLS": false,
            "type": "s3",
            "s3": {"bucket": "a b", "region": "no", "prefix": "1"},
        });
        for schedule in backup["schedule"].as_array_mut().unwrap() {
            schedule["storageName"] = json!("new");
            schedule["retention"] = json!({"type": "count", "count": 2});
        }
        backup["pitr"]["storageName"] = json!("new");
    });

    let expected = r#"+      new:
+        type: s3
+        verifyTLS: false
+        s3:
+          bucket: "a b"
+          region: "no"
+          prefix: "1"
-      storageName: minio-a
+      storageName: new
+      retention:
+        type: count
+        count: 2
-      storageName: 'minio-a'   # big
+      storageName: new   # big
+      retention:
+        type: count
+        count: 2
-      storageName: minio-a
+      storageName: new"#;

    assert_eq!(changed_lines(FILE, &after.unwrap()).join("\n"), expected);
}

#[test]
fn removes_a_storage_with_the_comment_above_it() {
    let after = edit_backup(FILE, |backup| {
        drop(
            backup["storages"]
                .as_object_mut()
                .unwrap()
                .remove("minio-a"),
        );
    })
    .unwrap();

    // The five lines of the storage, and the comment above them.
    assert_eq!(changed_lines(FILE, &after).len(), 6, "{after}");
    assert!(
        after.contains("    storages: # all on MinIO\n\n      minio-b"),
        "{after}"
    );
}

#[test]
fn keeps_comments_after_a_tab_and_above_a_renamed_field() {
    let file = FILE
        .replace("daily # at night", "daily\t# ask Ann")
        .replace(
            "      storageName: minio-a\n    - ",
            "      # Two weeks.\n      keep: 14\n      storageName: minio-a\n    - ",
        );
    let after = edit_backup(&file, |backup| {
        let schedule = backup["schedule"][0].as_object_mut().unwrap();
        schedule.insert("name".to_owned(), json!("nightly"));
        schedule.remove("keep");
        schedule.insert(
            "retention".to_owned(),
            json!({"type": "count", "count": 14}),
        );
    });

    let expected = concat!(
        "    - name: nightly\t# ask Ann\n",
        "      schedule: 0 0 * * *\n",
        "      # Two weeks.\n",
        "      retention:\n",
        "        type: count\n",
        "        count: 14\n",
        "      storageName: minio-a\n"
    );
    assert!(after.as_ref().unwrap().contains(expected), "{after:?}");
}

#[test]
fn keeps_the_comments_of_a_renamed_or_removed_scalar() {
    assert_edit(
        "- keep: 7 # audit\n  a: b\n",
        "- retention: # audit\n    count: 7\n  a: b\n",
    );
    assert_edit("a: b\n# why\nkeep: 7 # audit\n", "a: b\n# why\n# audit\n");
    assert_edit("- keep: 7 # audit\n  a: b\n", "- # audit\n  a: b\n");
    assert_edit(
        "a:   'it''s # x'   # why\nb: # unset\n",
        "a:   new   # why\nb: 1 # unset\n",
    );
}

#[test]
fn removing_a_block_keeps_the_comments_of_its_neighbours() {
    let block = "# About old.\nold:\n  b: 1 # inside\n  # also inside\n";
    for above in [
        "  # end of a\n",
        "# Section\n\n",
        "# spare:\n#   b: 1\n",
        "# spare: {b: 1}\n",
    ] {
        assert_edit(
            &format!("a:\n  b: 1\n{above}{block}# About z.\nz: 1\n"),
            &format!("a:\n  b: 1\n{above}# About z.\nz: 1\n"),
        );
    }

    assert_edit("a: # all\n  old:\n    b: 1\n", "a: {} # all\n");
    assert_edit(
        "- a: 1 # one\n- a: 2 # two\n- a: 3 # three\n",
        "- a: 1 # one\n- a: 3 # three\n",
    );
}

#[test]
fn appends_after_the_comments_of_the_last_entry() {
    assert_edit(
        "a:\n  b: 1\n  # about b\n# end\n",
        "a:\n  b: 1\n  # about b\nc: 1\n# end\n",
    );
    assert_edit("a: |\n  b\n\n  # text\n", "a: |\n  b\n\n  # text\nc: 1\n");
}

#[test]
fn new_entries_follow_the_indentation_of_the_file() {
    let before = "a:\n    list:\n      - 1\n";
    assert_edit(
        before,
        &format!("{before}    new:\n        b:\n          - 2\n"),
    );
    assert_edit("a:\n   b: {} # none\n", "a:\n   b: # none\n      c: 1\n");
}

#[test]
fn flow_collections_keep_their_style_and_comments() {
    assert_edit(
        "a: {type: s3, s3: {bucket: b}} # why\n",
        "a: {type: s3, s3: {bucket: \"new\"}} # why\n",
    );
    assert_edit("list: [1] # why\n", "list: [1, 2] # why\n");
    assert_edit(
        "a: {keep: 7, b: 1, c: 2}\n",
        "a: {retention: {count: 7}, b: 1, d: 3}\n",
    );
    assert_edit(
        "{\n  \"a\": 1,\n  \"b\": 2\n}\n",
        "{\n  \"a\": 1,\n  \"c\": {\"d\": 3}\n}\n",
    );
}

#[test]
fn keeps_line_endings_and_a_missing_final_one() {
    assert_edit(
        FILE,
        &FILE.replace("storageName: minio-a", "storageName: new"),
    );
    assert_edit(
        "backup:\n  image: a",
        "backup:\n  image: a\n  pitr:\n    enabled: true",
    );
}

#[test]
fn keeps_the_byte_order_mark_and_empty_documents() {
    let before =
        "\u{feff}%YAML 1.1\n---\n# empty\n---\na: é\n...\n--- # second\nb: old\n---\n# end\n";
    assert_edit(before, &before.replace("old", "new"));
}

#[test]
fn overrides_a_value_that_comes_from_an_anchor() {
    assert_edit(
        "a: &a {b: 1}\nc:\n  <<: *a\n",
        "a: &a {b: 1}\nc:\n  <<: *a\n  b: 2\n",
    );
    assert_edit(
        "a: &a {b: 1}\nc: *a # see: a\n",
        "a: &a {b: 1}\nc: # see: a\n  b: 2\n",
    );
}

#[test]
fn refuses_to_change_an_alias_or_to_lose_a_comment() {
    // Changing `a.b` would change `c.b` too.
    assert_eq!(
        edit_last_document("a: &a {b: 1}\nc: *a\n", |document| document["a"]["b"] =
            json!(2)),
        None
    );
    // A scalar has no room for the comment inside the mapping.
    assert_eq!(
        edit_last_document("a:\n  # why\n  b: 1\n", |document| document["a"] = json!(2)),
        None
    );
}

/// This would take minutes if each edit parsed the whole file.
#[test]
fn edits_each_of_many_documents() {
    let text = "---\nstorage: old # why\n".repeat(3000);
    let mut file = YamlFile::parse(text.as_bytes()).unwrap();
    for index in 0..file.documents().len() {
        file.set_document(index, json!({"storage": "new"}), &[])
            .unwrap();
    }
    assert_eq!(
        file.to_bytes().unwrap(),
        text.replace("old", "new").as_bytes()
    );
}

#[test]
fn applies_only_the_difference_to_a_source_value() {
    // The build has `patched` and `added` from a patch. The change sets `a` and drops `removed`.
    let mut source = json!({"a": 1, "removed": 1, "patched": 1});
    let before = json!({"a": 1, "removed": 1, "patched": 2, "added": 2});
    apply_difference(
        &mut source,
        &before,
        &json!({"a": 3, "patched": 2, "added": 2}),
    )
    .unwrap();
    assert_eq!(source, json!({"a": 3, "patched": 1}));
}

/// Generates a document from few keys, so that two documents often share some.
fn any_document() -> impl Strategy<Value = Value> {
    let scalars = prop::sample::select(vec![
        json!(1),
        json!(null),
        json!("a"),
        json!("é: #, ]\"'"),
        json!("x:y"),
    ]);
    let max_depth = 4;
    let desired_nodes = 24;
    let items_per_collection = 3;
    let values = scalars.prop_recursive(max_depth, desired_nodes, items_per_collection, |inner| {
        let lists = prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from);
        let mappings = prop::collection::btree_map("a|b|keep|retention", inner, 0..4)
            .prop_map(Value::from_iter);
        prop_oneof![lists, mappings]
    });

    values.prop_map(|value| json!({"spec": value}))
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn edits_any_value_into_any_other(old in any_document(), new in any_document()) {
        let edit = |text: &str| edit_last_document(text, |document| document.clone_from(&new));
        prop_assert!(edit(&write_document(&old)).is_some());

        for json in [old.to_string(), format!("{old:#}")] {
            prop_assert_eq!(&serde_json::from_str::<Value>(&edit(&json).unwrap()).unwrap(), &new);
        }
    }
}
