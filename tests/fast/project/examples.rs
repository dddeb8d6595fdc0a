//! Checks that the examples in `overlays/` are exactly what leeward renders today, and that they
//! build.
//!
//! `LEEWARD_UPDATE=1 cargo test --test fast project::examples` regenerates them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::support::repo::{TestRepo, copy_dir, env_var, files_below, kustomize_build};

/// The kustomization of each example before leeward edits it.
const INITIAL_KUSTOMIZATION: &str = "apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: pxc
resources:
- ../gitops/base/pxc
";

struct Example {
    /// Folder below `overlays/`.
    folder: &'static str,
    /// The arguments of each `leeward propose`. Each proposal is merged.
    runs: &'static [&'static [&'static str]],
    /// Text that must appear in the build.
    expected_lines: &'static [&'static str],
}

const EXAMPLES: [Example; 8] = [
    Example {
        folder: "failover-protect",
        runs: &[&["--storage", "minio-a", "--to", "minio-b"]],
        expected_lines: &[
            "enabled: false",
            "storageName: minio-b-binlogs",
            "storageName: minio-b-daily",
            "storageName: minio-b-weekly",
        ],
    },
    Example {
        folder: "failover-resume",
        runs: &[
            &["--storage", "minio-a", "--to", "minio-b"],
            &[
                "--stage",
                "resume",
                "--confirmed-backup",
                "leeward-minio-a-1122-1",
            ],
        ],
        expected_lines: &[
            "enabled: true",
            "storageName: minio-b-binlogs",
            "storageName: minio-b-daily",
        ],
    },
    Example {
        folder: "buffer-protect",
        runs: &[&["--storage", "minio-a", "--to", "nas"]],
        expected_lines: &[
            "enabled: false",
            "storageName: nas",
            "type: filesystem",
            "storageClassName: nfs-backup",
        ],
    },
    Example {
        folder: "move-protect",
        runs: &[&[
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
            "--action",
            "move",
        ]],
        expected_lines: &[
            "enabled: true",
            "storageName: minio-a-binlogs",
            "storageName: minio-a",
            "bucket: pxc-dr/",
        ],
    },
    Example {
        folder: "move-resume",
        runs: &[
            &[
                "--storage",
                "minio-a",
                "--to",
                "minio-b",
                "--action",
                "move",
            ],
            &[
                "--stage",
                "resume",
                "--confirmed-backup",
                "leeward-minio-a-1122-1",
            ],
        ],
        expected_lines: &[
            "enabled: true",
            "storageName: minio-b-binlogs",
            "storageName: minio-b-daily",
        ],
    },
    Example {
        folder: "rotate-same-secret",
        runs: &[&["--storage", "minio-a", "--action", "rotate"]],
        expected_lines: &[
            "leeward/credentials-revision: minio-a-1122",
            "enabled: true",
            "credentialsSecret: minio-a-credentials",
        ],
    },
    Example {
        folder: "rotate-new-secret-protect",
        runs: &[&[
            "--storage",
            "minio-a",
            "--action",
            "rotate",
            "--credentials-secret",
            "minio-a-credentials-r2",
        ]],
        expected_lines: &[
            "credentialsSecret: minio-a-credentials-r2",
            "enabled: false",
        ],
    },
    Example {
        folder: "rotate-new-secret-resume",
        runs: &[
            &[
                "--storage",
                "minio-a",
                "--action",
                "rotate",
                "--credentials-secret",
                "minio-a-credentials-r2",
            ],
            &[
                "--stage",
                "resume",
                "--confirmed-backup",
                "leeward-minio-a-1122-1",
            ],
        ],
        expected_lines: &["credentialsSecret: minio-a-credentials-r2", "enabled: true"],
    },
];

fn overlays() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays")
}

/// Runs the commands of an example in a new repository, and returns the files of its folder.
fn render_example(example: &Example) -> BTreeMap<PathBuf, Vec<u8>> {
    let repo = TestRepo::empty();
    copy_dir(
        &overlays().join("gitops/base"),
        &repo.path().join("gitops/base"),
    );
    std::fs::copy(
        overlays().join("gitops/leeward.yaml"),
        repo.path().join("leeward.yaml"),
    )
    .unwrap();
    repo.write(
        &format!("{}/kustomization.yaml", example.folder),
        INITIAL_KUSTOMIZATION,
    );
    repo.commit("first");

    for args in example.runs {
        let run = repo.leeward(&[&["propose", "--operator-version", "1.19.1"], *args].concat());
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
        let stage = if args.contains(&"resume") {
            "resume"
        } else {
            "protect"
        };

        repo.git(&[
            "merge",
            "-q",
            "--ff-only",
            &format!("leeward/minio-a-1122/{stage}"),
        ]);
    }

    files_below(&repo.path().join(example.folder))
}

#[test]
fn the_examples_are_up_to_date() {
    for example in &EXAMPLES {
        assert_folder_content(example.folder, render_example(example));
    }
}

#[test]
fn the_cronjob_is_up_to_date() {
    let repo = TestRepo::gitops();
    repo.git(&[
        "remote",
        "add",
        "origin",
        "https://git.example/shop/gitops.git",
    ]);
    repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);
    let contexts = "{'clusters/prod-a/pxc:pxc-a/cluster1': {context: prod-a}}";
    repo.append(
        "leeward.yaml",
        &format!("forge: gitea\nreadSecrets: true\nclusters: {contexts}\n"),
    );

    repo.leeward(&[
        "init",
        "--cronjob",
        concat!("leeward:", env!("CARGO_PKG_VERSION")),
    ])
    .success();

    assert_folder_content(
        "cronjob",
        files_below(&repo.path().join(".leeward/cronjob")),
    );
}

/// Compares a folder of `overlays/` with `rendered`. With `LEEWARD_UPDATE`, writes the folder first.
fn assert_folder_content(name: &str, rendered: BTreeMap<PathBuf, Vec<u8>>) {
    let folder = overlays().join(name);
    if env_var("LEEWARD_UPDATE").is_some() {
        drop(std::fs::remove_dir_all(&folder));
        for (path, bytes) in &rendered {
            std::fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
            std::fs::write(folder.join(path), bytes).unwrap();
        }
    }

    let as_text = |files: BTreeMap<PathBuf, Vec<u8>>| -> BTreeMap<PathBuf, String> {
        files
            .into_iter()
            .map(|(path, bytes)| (path, String::from_utf8(bytes).unwrap()))
            .collect()
    };
    assert_eq!(as_text(files_below(&folder)), as_text(rendered), "{name}");
}

fn build_with_leeward(example: &Example) -> String {
    let folder = overlays().join(example.folder);
    let run = TestRepo::empty()
        .leeward(&["build", "--builder", "builtin", folder.to_str().unwrap()])
        .success();
    assert_eq!(run.stderr, "");
    run.stdout
}

#[test]
fn the_examples_build_with_the_expected_settings() {
    for example in &EXAMPLES {
        let output = build_with_leeward(example);
        for line in example.expected_lines {
            assert!(
                output.contains(line),
                "`{line}` is not in {}:\n{output}",
                example.folder
            );
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn kustomize_builds_the_examples_identically() {
    for example in &EXAMPLES {
        assert_eq!(
            build_with_leeward(example),
            kustomize_build(&overlays().join(example.folder)),
            "{}",
            example.folder
        );
    }
}
