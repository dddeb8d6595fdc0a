//! Tests that a root with an unreadable file is skipped with a warning and does not affect other
//! roots, and tests of which text encodings are readable.
//!
//! A root is a folder that is deployed as a unit, and its owner is the object that deploys it.

use super::*;

#[test]
fn broken_file_affects_only_the_roots_that_include_it() {
    let mut files = vec![
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("junk/kustomization.yaml", "resources: [\n- {"),
        ("junk/cr.yaml", "kind: PerconaXtraDBCluster\n  bad: ["),
        (
            "chart/templates/cr.yaml",
            "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n{{- with .x }}\n",
        ),
        (
            "flux/app.yaml",
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\n x: [",
        ),
        (
            "crd.yaml",
            "kind: CustomResourceDefinition\nspec: {names: {kind: PerconaXtraDBCluster}}",
        ),
        (
            "backup.yaml",
            "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBClusterBackup\n",
        ),
    ];

    let discovery = TestRepo::new(&files).discover();
    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("pxc", vec!["owner-unreadable"])
    );

    // A kustomization that includes a broken cluster manifest is reported.
    files.push(("over/kustomization.yaml", "resources: [../junk2/cr.yaml]"));
    files.push((
        "junk2/cr.yaml",
        "a: 1\n---\nkind: PerconaXtraDBCluster\nbad: [",
    ));
    let discovery = TestRepo::new(&files).discover();

    assert_eq!(root_paths(&discovery), "pxc");
    let message = finding_message(&discovery, "kustomization-unreadable");
    assert!(
        message.starts_with("`over` is left out")
            && message.contains("`junk2/cr.yaml` cannot be read"),
        "{message}"
    );
    assert!(message.contains("line "), "{message}");
}

#[test]
fn a_cluster_beside_a_broken_kustomization_is_left_out_with_the_reason() {
    let broken = [
        ("a/cr.yaml", CLUSTER),
        ("a/kustomization.yaml", "resources: [cr.yaml"),
    ];
    let valid = [
        ("b/cr.yaml", CLUSTER),
        ("b/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let discovery = TestRepo::new(&[broken, valid].concat()).discover();

    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("b", vec!["kustomization-unreadable"])
    );
    assert_eq!(root_paths(&TestRepo::new(&broken).discover()), "");
}

#[test]
fn the_hint_for_a_broken_plain_folder_names_the_file() {
    let owner = flux("plain", "./plain");
    let broken = format!("{CLUSTER}\npause: [\n");
    let files = [("flux/plain.yaml", &*owner), ("plain/db.yaml", &*broken)];

    let discovery = TestRepo::new(&files).discover();

    let hint = discovery.unreadable_roots[&path("plain")].hint_text();
    assert_eq!(hint.as_deref(), Some("correct `plain/db.yaml`"));
}

#[test]
fn a_template_beside_the_overlays_is_left_out() {
    let discovery = TestRepo::new(&[
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("prod/kustomization.yaml", "resources: [../base]"),
        (
            "templates/new/kustomization.yaml",
            "namespace: {{ name }}\nresources:\n- ../../base",
        ),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "prod");
    assert!(
        finding_message(&discovery, "kustomization-unreadable")
            .starts_with("`templates/new` is left out")
    );
}

#[test]
fn base_of_a_broken_overlay_does_not_become_a_root() {
    let base = [
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let owner = flux("pxc", "./prod");
    let invalid_yaml = vec![(
        "prod/kustomization.yaml",
        "resources:\n- ../base\npatches: [\n",
    )];
    let two_files = vec![
        ("prod/Kustomization", "resources: [../base]"),
        ("prod/kustomization.yml", "resources: [../base]"),
    ];

    for (mut files, reason) in [
        (invalid_yaml, "cannot be read"),
        (two_files, "more than one kustomization"),
    ] {
        files.extend(base);
        for owners in [vec![], vec![("flux.yaml", owner.as_str())]] {
            let tree = TestRepo::new(&[files.clone(), owners].concat());
            let discovery = tree.discover();
            assert_eq!(
                (root_paths(&discovery).as_str(), discovery.findings.len()),
                ("", 1),
                "{:?}",
                discovery.findings
            );
            assert!(
                finding_message(&discovery, "kustomization-unreadable").contains(reason),
                "{:?}",
                discovery.findings
            );

            // The overlay still counts as deployed. Otherwise a preview would show it as deleted.
            let paths = tree.paths();
            let indexed = IndexedTree::read(&tree, &paths, &[]).unwrap();
            let deployed = indexed.deployers().unwrap().roots;
            assert_eq!(
                deployed
                    .iter()
                    .map(|root| root.path.as_str())
                    .collect::<Vec<_>>(),
                ["prod"]
            );
        }
    }
}

#[test]
fn requesting_a_root_with_two_kustomization_files_is_refused() {
    let tree = TestRepo::new(&[
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("pxc/Kustomization", "resources: [cr.yaml]"),
    ]);
    assert_eq!(
        tree.discover().findings[0].hint_text().as_deref(),
        Some("git rm pxc/Kustomization")
    );

    let error = tree.root_at("pxc").unwrap_err();
    assert_eq!(kind_of(&error), FailureKind::Refused);
    assert_eq!(
        hint_of(&error).unwrap().to_string(),
        "git rm pxc/Kustomization"
    );
}

#[test]
fn hint_to_remove_a_kustomization_quotes_the_path() {
    let tree = TestRepo::new(&[
        ("my db/kustomization.yaml", "resources: []"),
        ("my db/Kustomization", "resources: []"),
    ]);

    let error = tree.root_at("my db").unwrap_err();

    assert_eq!(
        hint_of(&error).unwrap().to_string(),
        "git rm 'my db/Kustomization'"
    );
}

#[test]
fn kustomizations_that_include_each_other_are_left_out() {
    let mut files = vec![
        ("a/cr.yaml", CLUSTER),
        ("a/kustomization.yaml", "resources: [cr.yaml, ../b]"),
        ("b/kustomization.yaml", "resources: [../a]"),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let cycle_message = "kustomizations include each other: `a` → `b` → `a`";
    let discovery = TestRepo::new(&files).discover();

    assert_eq!(root_paths(&discovery), "pxc");
    assert!(
        finding_message(&discovery, "kustomization-unreadable").ends_with(cycle_message),
        "{:?}",
        discovery.findings
    );
    assert_eq!(TestRepo::new(&files).build_inputs_error("a"), cycle_message);

    // A kustomization that includes the cycle is left out too.
    files.push(("over/kustomization.yaml", "resources: [../a]"));
    let discovery = TestRepo::new(&files).discover();
    assert_eq!(root_paths(&discovery), "pxc");
    assert!(
        finding_message(&discovery, "kustomization-unreadable").starts_with("`over` is left out"),
        "{:?}",
        discovery.findings
    );
}

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Encodes `text` as little-endian UTF-16, without adding a byte order mark.
fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn byte_order_marks_and_utf_16_do_not_change_the_result() {
    let owner = flux_with_spec("pxc", "./prod", "  targetNamespace: pxc\n");
    let files = [
        ("flux.yaml", owner.as_str()),
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources:\n- cr.yaml\n"),
        ("prod/kustomization.yaml", "resources:\n- ../base\n"),
        ("other/kustomization.yaml", "resources:\n- ../base\n"),
    ];

    let expected = TestRepo::new(&files).discover();
    assert_eq!(root_paths(&expected), "prod");
    for (file, text) in files {
        let marked = format!("{BYTE_ORDER_MARK}{text}");
        for bytes in [marked.as_bytes().to_vec(), utf16(&marked)] {
            let mut tree = TestRepo::new(&files);
            tree.write(file, bytes);
            assert_eq!(tree.discover(), expected, "{file}");
        }
    }
}

#[test]
fn utf_16_without_a_byte_order_mark_is_reported() {
    let files = [
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources:\n- cr.yaml\n"),
        ("prod/kustomization.yaml", "resources:\n- ../base\n"),
    ];
    for (file, text) in files {
        let mut tree = TestRepo::new(&files);
        tree.write(file, utf16(text));
        let discovery = tree.discover();
        let message =
            format!("`{file}` cannot be read: binary, or UTF-16 without a byte order mark");
        assert_eq!(root_paths(&discovery), "", "{file}");
        assert!(
            finding_message(&discovery, "kustomization-unreadable").ends_with(&message),
            "{:?}",
            discovery.findings
        );
    }

    // If only the Flux object has this encoding, the root is found without its owner.
    let mut tree = TestRepo::new(&files);
    tree.write("flux.yaml", utf16(&flux("pxc", "./prod")));
    let discovery = tree.discover();

    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("prod", vec!["owner-unreadable"])
    );
}
