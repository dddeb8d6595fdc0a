//! Tests reading the files of a commit without a work tree, and comparing two commits.

use std::fmt::Write as _;
use std::process::Command;

use leeward_kustomize::files::{Entry, Files as _};

use crate::support::git;
use crate::support::git_adapter::fixture::{TestRepoExt as _, sample_repo};
use crate::support::repo::{Run, TestRepo};

/// Creates a repository with regular files, an executable, a symbolic link and a submodule.
fn repo_with_every_entry_type() -> TestRepo {
    let repo = sample_repo();
    std::os::unix::fs::symlink("cr.yaml", repo.path().join("clusters/prod/link.yaml")).unwrap();
    repo.write("bin/run", "#!/bin/sh\n");
    repo.git(&["add", "-A"]);
    repo.git(&["update-index", "--chmod=+x", "bin/run"]);
    let head = repo.rev_parse("HEAD");
    // Mode 160000 is a submodule.
    repo.git(&[
        "update-index",
        "--add",
        "--cacheinfo",
        &format!("160000,{head},vendor/sub"),
    ]);

    repo.git(&["commit", "-q", "-m", "full"]);
    repo
}

#[test]
fn shows_files_folders_links_and_submodules() {
    let repo = repo_with_every_entry_type();
    let repository = repo.open();
    let tree = repository
        .tree(&repository.base(Some("main")).unwrap().commit)
        .unwrap();
    assert_eq!(tree.entry("").unwrap(), Some(Entry::Folder));
    assert_eq!(tree.entry("clusters/prod").unwrap(), Some(Entry::Folder));
    assert_eq!(
        tree.entry("clusters/prod/link.yaml").unwrap(),
        Some(Entry::Link {
            target: "cr.yaml".to_owned()
        })
    );
    assert_eq!(tree.entry("vendor/sub").unwrap(), Some(Entry::Submodule));

    for absent in [
        "no",
        "clusters/no/x",
        "docs/README.md/x",
        "clusters/prod/link.yaml/x",
    ] {
        assert_eq!(tree.entry(absent).unwrap(), None, "{absent}");
    }

    let Some(Entry::File { id: Some(id) }) = tree.entry("bin/run").unwrap() else {
        panic!("no file")
    };

    let hex_id = repo.rev_parse("main:bin/run");
    // Decode the 20 bytes of the SHA-1 id.
    let expected_id = (0..20).map(|n| u8::from_str_radix(&hex_id[2 * n..2 * n + 2], 16).unwrap());
    assert_eq!(id.to_vec(), expected_id.collect::<Vec<_>>());
    assert_eq!(&*tree.read("bin/run").unwrap(), b"#!/bin/sh\n");

    let names: Vec<String> = tree
        .list("clusters/prod")
        .unwrap()
        .into_iter()
        .map(|(name, _)| name)
        .collect();
    assert_eq!(names, ["cr.yaml", "kustomization.yaml", "link.yaml"]);

    let listed = repo.git(&["ls-tree", "-r", "--name-only", "main"]);
    let walked: Vec<String> = tree
        .walk()
        .unwrap()
        .into_iter()
        .map(|(path, _)| path)
        .collect();
    assert_eq!(walked, listed.lines().collect::<Vec<_>>());
}

#[test]
fn read_errors_name_the_path() {
    let repo = repo_with_every_entry_type();
    let repository = repo.open();
    let tree = repository
        .tree(&repository.base(Some("main")).unwrap().commit)
        .unwrap();
    for (path, reason) in [
        ("docs", "it is a folder"),
        ("clusters/prod/link.yaml", "it is a symbolic link"),
        ("vendor/sub", "it is a submodule"),
        ("no", "no such file"),
    ] {
        assert_eq!(
            tree.read(path).unwrap_err().to_string(),
            format!("failed to read `{path}`: {reason}")
        );
    }

    assert!(
        tree.entry("vendor/sub/kustomization.yaml")
            .unwrap_err()
            .reason
            .contains("`vendor/sub` is a submodule")
    );
    assert!(tree.list("bin/run").is_err() && tree.list("no").is_err());
}

#[test]
fn a_missing_or_corrupt_object_is_an_error_not_an_absent_file() {
    let repo = repo_with_every_entry_type();
    let object_path = |revision: &str| {
        let id = repo.rev_parse(revision);
        repo.path()
            .join(".git/objects")
            .join(&id[..2])
            .join(&id[2..])
    };

    std::fs::remove_file(object_path("main:docs")).unwrap();
    std::fs::remove_file(object_path("main:clusters/prod/cr.yaml")).unwrap();
    Command::new("chmod")
        .args(["u+w", object_path("main:bin/run").to_str().unwrap()])
        .status()
        .unwrap();
    std::fs::write(object_path("main:bin/run"), b"broken").unwrap();
    let repository = repo.open();
    let tree = repository
        .tree(&repository.base(Some("main")).unwrap().commit)
        .unwrap();

    assert_eq!(tree.entry("docs/README.md").unwrap_err().path, "docs");
    assert_eq!(tree.entry("docs/no").unwrap_err().path, "docs");
    assert_eq!(tree.list("docs").unwrap_err().path, "docs");
    assert_eq!(
        tree.read("clusters/prod/cr.yaml").unwrap_err().path,
        "clusters/prod/cr.yaml"
    );
    assert_eq!(tree.read("bin/run").unwrap_err().path, "bin/run");
    assert_eq!(tree.walk().unwrap_err().path, "docs");
}

#[test]
fn a_file_whose_name_is_not_utf8_can_be_read_by_its_listed_name() {
    let repo = sample_repo();
    // Create the branch `odd` with one file, named `ä.txt` in Latin-1 (octal 344).
    let script = "blob=$(git hash-object -w docs/README.md); \
         tree=$(printf '100644 blob %s\\t\\344.txt\\0' $blob | git mktree -z); \
         git update-ref refs/heads/odd $(git commit-tree $tree -m odd)";
    Run::from_command(repo.command_in_repo("sh").args(["-ec", script])).success();
    let repository = repo.open();
    let tree = repository
        .tree(&repository.base(Some("odd")).unwrap().commit)
        .unwrap();
    let (path, _) = tree.walk().unwrap().remove(0);

    assert_eq!(path, "\u{fffd}.txt");
    assert!(tree.read(&path).is_ok());
}

#[test]
fn finds_the_changed_paths_and_the_merge_base_of_two_commits() {
    let repo = sample_repo();
    let first = repo.open().base(None).unwrap().commit;
    repo.git(&["rm", "-q", "-r", "docs"]);
    repo.write("docs", "now a file\n");
    repo.git(&["mv", "clusters/prod/cr.yaml", "clusters/prod/renamed.yaml"]);
    repo.commit("second");
    let repository = repo.open();
    let second = repository.base(None).unwrap().commit;
    let expected = [
        "clusters/prod/cr.yaml",
        "clusters/prod/renamed.yaml",
        "docs",
        "docs/README.md",
    ];

    assert_eq!(repository.changed_paths(&first, &second).unwrap(), expected);
    assert_eq!(
        repository.changed_paths(&first, &first).unwrap(),
        Vec::<String>::new()
    );
    assert_eq!(repository.merge_base(&first, &second).unwrap(), Some(first));
}

#[test]
#[ignore = "group variants"]
fn walks_20_000_files() {
    // 1,000 folders with 20 files each.
    let repo = TestRepo::empty();
    let mut stream =
        String::from("commit refs/heads/main\ncommitter A <a@b> 1700000000 +0000\ndata 1\nx\n");
    for n in 0..20_000 {
        let path = format!("apps/team-{}/app-{}/file-{n}.yaml", n / 400, n / 20);
        let body = format!("kind: ConfigMap\nmetadata: {{name: cm-{n}}}\n");
        write!(stream, "M 644 inline {path}\ndata {}\n{body}\n", body.len()).unwrap();
    }

    git::run_with_input(&repo.path(), &["fast-import", "--quiet"], stream.as_bytes());
    let repository = repo.open();
    let base = repository.base(None).unwrap().commit;

    let entries = repository.tree(&base).unwrap().walk().unwrap();

    assert_eq!(entries.len(), 20_000);
}

#[test]
fn reports_file_sizes_and_refuses_an_oversized_link() {
    let repo = repo_with_every_entry_type();
    repo.write("long", &"x".repeat(5000));
    let id = repo.git(&["hash-object", "-w", "long"]);
    // Mode 120000 makes this blob the target of a symbolic link.
    repo.git(&[
        "update-index",
        "--add",
        "--cacheinfo",
        &format!("120000,{},long-link", id.trim()),
    ]);

    repo.git(&["commit", "-q", "-m", "long"]);
    let repository = repo.open();
    let tree = repository
        .tree(&repository.base(Some("main")).unwrap().commit)
        .unwrap();
    assert_eq!(tree.size("bin/run").unwrap(), Some(10));
    assert_eq!(tree.size("bin").unwrap(), None);
    assert_eq!(tree.size("no").unwrap(), None);

    let error = tree.entry("long-link").unwrap_err().to_string();
    assert_eq!(
        error,
        "failed to read `long-link`: it is a symbolic link of more than 4096 bytes"
    );
}
