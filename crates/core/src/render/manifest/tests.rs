use serde_json::{Value, json};

use super::changed;

/// A cluster beside another object, as a person wrote it.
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

/// Returns the file after a change of its backup block, which is made by a function.
fn edited(file: &str, edit: impl Fn(&mut Value)) -> Option<String> {
    let documents = crate::model::yaml::documents(file).unwrap();
    let is_cluster = |value: &Value| value["kind"] == "PerconaXtraDBCluster";
    let was = documents.iter().find(|value| is_cluster(value)).unwrap()["spec"]["backup"].clone();
    let mut now = was.clone();
    edit(&mut now);
    changed(file.as_bytes(), is_cluster, &["spec", "backup"], (&was, &now)).map(|file| String::from_utf8(file).unwrap())
}

/// Returns the lines that differ, as `-old` and `+new`.
fn difference(before: &str, after: &str) -> Vec<String> {
    let difference = similar::TextDiff::from_lines(before, after);
    let changes = difference.iter_all_changes().filter(|change| change.tag() != similar::ChangeTag::Equal);
    changes.map(|change| format!("{}{}", change.tag(), change.value().trim_end_matches('\n'))).collect()
}

#[test]
fn a_move_changes_the_lines_of_its_values_alone() {
    let after = edited(FILE, |block| {
        block["storages"]["new"] =
            json!({"verifyTLS": false, "type": "s3", "s3": {"bucket": "a b", "region": "no", "prefix": "1"}});
        for schedule in block["schedule"].as_array_mut().unwrap() {
            schedule["storageName"] = json!("new");
            schedule["retention"] = json!({"type": "count", "count": 2});
        }
        block["pitr"]["storageName"] = json!("new");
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
    assert_eq!(difference(FILE, &after.unwrap()).join("\n"), expected);
}

#[test]
fn a_storage_goes_with_the_comment_above_it() {
    let after = edited(FILE, |block| drop(block["storages"].as_object_mut().unwrap().remove("minio-a"))).unwrap();
    assert_eq!(difference(FILE, &after).len(), 6, "{after}");
    assert!(after.contains("    storages: # all on MinIO\n\n      minio-b"), "{after}");
}

#[test]
fn comments_stay_behind_a_tab_and_above_a_field_that_gets_another_name() {
    let file = FILE.replace("daily # at night", "daily\t# ask Ann").replace(
        "      storageName: minio-a\n    - ",
        "      # Two weeks.\n      keep: 14\n      storageName: minio-a\n    - ",
    );
    let after = edited(&file, |block| {
        let schedule = block["schedule"][0].as_object_mut().unwrap();
        schedule.insert("name".to_owned(), json!("nightly"));
        schedule.remove("keep");
        schedule.insert("retention".to_owned(), json!({"type": "count", "count": 14}));
    });
    let expected = "    - name: nightly\t# ask Ann\n      schedule: 0 0 * * *\n      # Two weeks.\n      retention:\n        type: count\n        count: 14\n      storageName: minio-a\n";
    assert!(after.as_ref().unwrap().contains(expected), "{after:?}");
}

#[test]
fn values_in_flow_style_change_with_what_is_around_them() {
    let after = edited(FILE, |block| block["storages"]["minio-b"]["s3"]["bucket"] = json!("new")).unwrap();
    let expected =
        ["-      minio-b: {type: s3, s3: {bucket: other}}", "+      minio-b:", "+        type: s3", "+        s3:"];
    assert_eq!(difference(FILE, &after)[..4], expected, "{after}");
}

#[test]
fn line_ends_and_a_last_line_without_one_stay() {
    let windows = FILE.replace('\n', "\r\n");
    let change = |block: &mut Value| block["pitr"]["storageName"] = json!("new");
    assert_eq!(edited(&windows, change), edited(FILE, change).map(|text| text.replace('\n', "\r\n")));
    let bare = "kind: PerconaXtraDBCluster\nspec:\n  backup:\n    image: a";
    let added = edited(bare, |block| block["pitr"] = json!({"enabled": true}));
    assert_eq!(added.unwrap(), format!("{bare}\n    pitr:\n      enabled: true\n"));
}

#[test]
fn what_cannot_be_changed_for_sure_is_left() {
    let anchored = "kind: PerconaXtraDBCluster\nspec:\n  backup:\n    a: &a {b: 1}\n    c: *a # kept\n";
    assert_eq!(edited(anchored, |block| block["a"]["b"] = json!(2)), None);
    let lost = "kind: PerconaXtraDBCluster\nspec:\n  backup:\n    list: [1] # why\n";
    assert_eq!(edited(lost, |block| block["list"] = json!([1, 2])), None);
    let twice = format!("{FILE}---\n{FILE}");
    assert_eq!(edited(&twice, |block| block["pitr"]["enabled"] = json!(false)), None);
}
