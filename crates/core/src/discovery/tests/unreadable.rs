//! What cannot be read is left out and named, and blocks no other root.

use super::*;

#[test]
fn broken_files_disturb_only_on_the_way() {
    let mut files = vec![
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("junk/kustomization.yaml", "resources: [\n- {"),
        ("junk/cr.yaml", "kind: PerconaXtraDBCluster\n  bad: ["),
        ("chart/templates/cr.yaml", "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n{{- with .x }}\n"),
        ("flux/app.yaml", "apiVersion: kustomize.toolkit.fluxcd.io/v1\n x: ["),
        ("crd.yaml", "kind: CustomResourceDefinition\nspec: {names: {kind: PerconaXtraDBCluster}}"),
        ("backup.yaml", "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBClusterBackup\n"),
    ];
    let survey = Tree::of(&files).survey();
    assert_eq!((roots(&survey).as_str(), ids(&survey)), ("pxc", vec!["root-unowned", "owner-unreadable"]));
    files.push(("over/kustomization.yaml", "resources: [../junk2/cr.yaml]"));
    files.push(("junk2/cr.yaml", "a: 1\n---\nkind: PerconaXtraDBCluster\nbad: ["));
    let survey = Tree::of(&files).survey();
    assert_eq!(roots(&survey), "pxc");
    let said = fact(&survey, "kustomization-unreadable");
    assert!(said.starts_with("`over` is left out") && said.contains("`junk2/cr.yaml` cannot be read"), "{said}");
    assert!(said.contains("line "), "{said}");
}

#[test]
fn a_template_beside_the_overlays_is_left_out() {
    let survey = Tree::of(&[
        ("base/cr.yaml", CR),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("prod/kustomization.yaml", "resources: [../base]"),
        ("templates/new/kustomization.yaml", "namespace: {{ name }}\nresources:\n- ../../base"),
    ])
    .survey();
    assert_eq!(roots(&survey), "prod");
    assert!(fact(&survey, "kustomization-unreadable").starts_with("`templates/new` is left out"));
}

#[test]
fn a_base_is_no_root_because_its_only_overlay_is_broken() {
    let base = [("base/cr.yaml", CR), ("base/kustomization.yaml", "resources: [cr.yaml]")];
    let owner = flux("pxc", "./prod", "");
    for (overlay, why) in [
        (("prod/kustomization.yaml", "resources:\n- ../base\npatches: [\n"), "cannot be read"),
        (("prod/Kustomization", "resources: [../base]"), "more than one kustomization"),
    ] {
        let mut files = vec![overlay, ("prod/kustomization.yml", "resources: [../base]")];
        files.truncate(if why == "cannot be read" { 1 } else { 2 });
        files.extend(base);
        for owners in [vec![], vec![("flux.yaml", owner.as_str())]] {
            let tree = Tree::of(&[files.clone(), owners].concat());
            let survey = tree.survey();
            assert_eq!((roots(&survey).as_str(), survey.findings.len()), ("", 1), "{:?}", survey.findings);
            assert!(fact(&survey, "kustomization-unreadable").contains(why), "{:?}", survey.findings);
            // Left out of a preview it would look like one that is deleted.
            let deployed = deployed(&tree, &tree.paths(), &[]).unwrap();
            assert_eq!(deployed.iter().map(|root| root.path.as_str()).collect::<Vec<_>>(), ["prod"]);
        }
    }
}

#[test]
fn two_kustomization_files_are_refused_where_they_are_asked_for() {
    let tree = Tree::of(&[
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("pxc/Kustomization", "resources: [cr.yaml]"),
    ]);
    assert_eq!(tree.survey().findings[0].hint_text().as_deref(), Some("git rm pxc/Kustomization"));
    let error = tree.named("pxc").unwrap_err();
    assert_eq!((kind_of(&error), hint_of(&error)), (Failed::Refused, Some(&"git rm pxc/Kustomization".into())));
}

#[test]
fn kustomizations_that_include_each_other_are_left_out() {
    let mut files = vec![
        ("a/cr.yaml", CR),
        ("a/kustomization.yaml", "resources: [cr.yaml, ../b]"),
        ("b/kustomization.yaml", "resources: [../a]"),
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let circle = "kustomizations include each other: `a` → `b` → `a`";
    let survey = Tree::of(&files).survey();
    assert_eq!(roots(&survey), "pxc");
    assert!(fact(&survey, "kustomization-unreadable").ends_with(circle), "{:?}", survey.findings);
    assert_eq!(Tree::of(&files).refusal("a"), circle);
    files.push(("over/kustomization.yaml", "resources: [../a]"));
    let survey = Tree::of(&files).survey();
    assert_eq!(roots(&survey), "pxc");
    assert!(fact(&survey, "kustomization-unreadable").starts_with("`over` is left out"), "{:?}", survey.findings);
}

#[test]
fn a_named_folder_without_a_kustomization_has_its_manifests() {
    let more = ("prod/mysql/secret.yaml", "kind: Secret");
    let mut files = vec![("prod/mysql/cr.yaml", CR), ("dev/mysql/cr.yaml", CR), more, ("docs/a.yaml", "a: 1")];
    assert_eq!(
        Tree::of(&files).named("prod/mysql").unwrap().manifests,
        [path("prod/mysql/cr.yaml"), path("prod/mysql/secret.yaml")]
    );
    assert_eq!(kind_of(&Tree::of(&files).named("docs").unwrap_err()), Failed::Refused);
    let owner = flux("pxc", "prod/mysql", "");
    files.push(("flux.yaml", &owner));
    let root = Tree::of(&files).named("prod/mysql").unwrap();
    assert_eq!(root.manifests, [path("prod/mysql/cr.yaml"), path("prod/mysql/secret.yaml")]);
    assert!(root.owner.is_some());
}

/// A text in UTF-16 behind a byte order mark, or without one.
fn utf16(text: &str, mark: &str) -> Vec<u8> {
    format!("{mark}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn encodings_change_no_roots() {
    let owner = flux("pxc", "./prod", "  targetNamespace: pxc\n");
    let files = [
        ("flux.yaml", owner.as_str()),
        ("base/cr.yaml", CR),
        ("base/kustomization.yaml", "resources:\n- cr.yaml\n"),
        ("prod/kustomization.yaml", "resources:\n- ../base\n"),
        ("other/kustomization.yaml", "resources:\n- ../base\n"),
    ];
    let plain = Tree::of(&files).survey();
    assert_eq!(roots(&plain), "prod");
    for (file, text) in files {
        for bytes in [format!("\u{feff}{text}").into_bytes(), utf16(text, "\u{feff}")] {
            let mut tree = Tree::of(&files);
            tree.files.0.insert(file.to_owned(), bytes);
            assert_eq!(tree.survey(), plain, "{file}");
        }
    }
}

#[test]
fn what_kustomize_cannot_decode_is_named() {
    let files = [
        ("base/cr.yaml", CR),
        ("base/kustomization.yaml", "resources:\n- cr.yaml\n"),
        ("prod/kustomization.yaml", "resources:\n- ../base\n"),
    ];
    for (file, text) in files {
        let mut tree = Tree::of(&files);
        tree.files.0.insert(file.to_owned(), utf16(text, ""));
        let survey = tree.survey();
        let said = format!("`{file}` cannot be read: UTF-16 without a byte order mark");
        assert_eq!(roots(&survey), "", "{file}");
        assert!(fact(&survey, "kustomization-unreadable").ends_with(&said), "{:?}", survey.findings);
    }
    let mut tree = Tree::of(&files);
    tree.files.0.insert("flux.yaml".to_owned(), utf16(&flux("pxc", "./prod", ""), ""));
    let survey = tree.survey();
    assert_eq!((roots(&survey).as_str(), ids(&survey)), ("prod", vec!["root-unowned", "owner-unreadable"]));
}
