//! Tests for listing the files that a build reads, including symbolic links and paths that leave
//! the repository.

use super::*;

#[test]
fn symbolic_links_are_followed_for_roots_and_build_inputs() {
    let mut tree = TestRepo::new(&[
        ("real/cr.yaml", CLUSTER),
        ("real/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .with_link("overlay/base", "../real")
    .with_link("overlay/cr2.yaml", "../real/cr.yaml");
    let kustomization = b"resources: [base]\npatches: [{path: cr2.yaml}]".to_vec();
    tree.write("overlay/kustomization.yaml", kustomization);

    assert_eq!(root_paths(&tree.discover()), "overlay");
    assert_eq!(
        tree.build_inputs("overlay"),
        "overlay/base overlay/cr2.yaml overlay/kustomization.yaml real/cr.yaml real/kustomization.yaml"
    );
}

#[test]
fn paths_outside_the_repository_and_unusable_entries_are_refused() {
    for (entry, expected) in [
        (
            "../../etc/passwd",
            "leaves the repository (in `a/kustomization.yaml`)",
        ),
        (
            "/etc/passwd",
            "is not a path inside the repository (in `a/kustomization.yaml`)",
        ),
        (
            "https://example.com/x.yaml",
            "remote base `https://example.com/x.yaml` in `a/kustomization.yaml`",
        ),
        ("github.com/org/repo//base?ref=v1", "is not fetched"),
        (
            "out.yaml",
            "symbolic link `a/out.yaml` leaves the repository",
        ),
        (
            "abs.yaml",
            "symbolic link `a/abs.yaml` leaves the repository",
        ),
        (
            "round.yaml",
            "symbolic link `a/round.yaml` points to itself",
        ),
        ("module", "`a/module` is a submodule"),
        (
            "folder",
            "folder `a/folder` has no kustomization (in `a/kustomization.yaml`)",
        ),
    ] {
        // `E` is replaced by the entry.
        for field in [
            "resources: [E]",
            "transformers: [E]",
            "patches: [{path: E}]",
            "configMapGenerator: [{files: [k=E]}]",
        ] {
            let accepts_folders =
                field.starts_with("resources") || field.starts_with("transformers");
            let is_folder = ["module", "folder"].contains(&entry);
            if accepts_folders || !is_folder {
                let text = field.replace('E', entry);
                let mut tree =
                    TestRepo::new(&[("a/kustomization.yaml", &text), ("a/folder/x.yaml", "x: 1")])
                        .with_link("a/out.yaml", "../../x")
                        .with_link("a/abs.yaml", "/etc/passwd")
                        .with_link("a/round.yaml", "round.yaml");
                tree.links.insert("a/module".to_owned(), Entry::Submodule);

                assert!(
                    tree.build_inputs_error("a").contains(expected),
                    "{text}: {}",
                    tree.build_inputs_error("a")
                );
            }
        }
    }
}

#[test]
fn texts_that_only_look_like_paths_are_left_alone() {
    let text = "commonAnnotations: {v: vendor/thing, a: /etc/passwd, b: ../../../x, c: 'https://x'}\nresources: [missing.yaml]\n\
                configMapGenerator: [{literals: [x=../../../y]}]\npatches: [{patch: '[{\"path\": \"/spec\"}]'}]\n";
    let mut tree = TestRepo::new(&[("kustomization.yaml", text)]);
    tree.links.insert("vendor".to_owned(), Entry::Submodule);
    assert_eq!(tree.build_inputs(""), "kustomization.yaml");
}

#[test]
fn lists_exactly_the_files_that_a_build_reads() {
    let tree = TestRepo::new(&[
        (
            "a/kustomization.yaml",
            "resources: [../b, r.yaml]\ncomponents: [c]\npatches: [{path: p.yaml}]\n\
          configMapGenerator: [{files: [f.txt, key=g.txt], envs: [e.env]}]\ntransformers: [t.yaml, td]\n\
          generators: [\"kind: SecretGenerator\\nfiles: [inline.txt]\\n\"]\nconfigurations: [conf.yaml]\n\
          replacements: [{path: rep.yaml}]\nopenapi: {path: schema.json}\nhelmCharts: [{name: x, valuesFile: v.yaml}]",
        ),
        ("a/r.yaml", "path: not-me.yaml"),
        ("a/not-me.yaml", ""),
        ("a/p.yaml", ""),
        ("a/f.txt", ""),
        ("a/g.txt", ""),
        ("a/e.env", ""),
        ("a/t.yaml", "kind: PatchTransformer\npath: tp.yaml\n"),
        ("a/tp.yaml", ""),
        ("a/td/kustomization.yaml", "resources: [x.yaml]"),
        ("a/td/x.yaml", "kind: PatchTransformer\npath: tp2.yaml\n"),
        ("a/tp2.yaml", ""),
        ("a/inline.txt", ""),
        ("a/conf.yaml", ""),
        ("a/rep.yaml", ""),
        ("a/schema.json", ""),
        ("a/v.yaml", ""),
        ("a/charts/x/Chart.yaml", ""),
        (
            "a/c/kustomization.yaml",
            "kind: Component\npatches: [{path: deep.yaml}]",
        ),
        ("a/c/deep.yaml", ""),
        ("b/kustomization.yml", "resources: [../d/one.yaml]"),
        ("d/one.yaml", ""),
        ("d/two.yaml", ""),
    ]);

    let inputs = tree.build_inputs("a");
    let all = tree.paths();
    let unused: Vec<_> = all
        .iter()
        .map(|(path, _)| path)
        .filter(|path| !inputs.split(' ').any(|input| input == *path))
        .collect();

    assert_eq!(unused, ["a/not-me.yaml", "d/two.yaml"]);
}

#[test]
fn a_yaml_bomb_is_refused_before_any_program_sees_it() {
    // Each level refers to the previous one nine times, so the expansion grows exponentially.
    let level = |level: usize| {
        format!(
            "a{level}: &a{level} [{}]\n",
            vec![format!("*a{}", level - 1); 9].join(", ")
        )
    };
    let bomb = format!(
        "a0: &a0 [x, x, x]\n{}",
        (1..12).map(level).collect::<String>()
    );
    let tree = TestRepo::new(&[("a/kustomization.yaml", &bomb)]);
    let started = std::time::Instant::now();

    assert!(
        tree.build_inputs_error("a")
            .contains("`a/kustomization.yaml`")
    );
    assert!(started.elapsed().as_secs() < 2);
}
