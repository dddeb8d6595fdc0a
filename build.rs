//! Sets `LEEWARD_COMMIT` to the commit that a release is built from. `leeward --version` prints it.
//!
//! The script reads Git's files directly, so the build does not need `git`. If it finds no commit,
//! the value is `unknown`.

use std::path::{Path, PathBuf};

const UNKNOWN: &str = "unknown";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let root = PathBuf::from(cargo_variable("CARGO_MANIFEST_DIR"));

    // Debug builds leave out the commit, because every new commit would trigger a rebuild.
    let commit = if cargo_variable("PROFILE") == "release" {
        find_commit(&root)
    } else {
        None
    };
    println!(
        "cargo::rustc-env=LEEWARD_COMMIT={}",
        commit.as_deref().unwrap_or(UNKNOWN)
    );
}

#[expect(
    clippy::disallowed_methods,
    reason = "Cargo passes its settings to a build script in the environment"
)]
fn cargo_variable(name: &str) -> String {
    std::env::var(name).unwrap_or_default()
}

/// Returns the commit of `HEAD`.
fn find_commit(root: &Path) -> Option<String> {
    let git_dir = find_git_dir(root)?;
    let head = read_and_watch(&git_dir.join("HEAD"))?;
    let Some(ref_name) = head.strip_prefix("ref: ") else {
        return parse_commit_id(&head);
    };

    // A linked work tree has its own `HEAD`, but shares the branches of the main repository.
    let common_dir = read_and_watch(&git_dir.join("commondir"))
        .map_or_else(|| git_dir.clone(), |path| git_dir.join(path));
    if let Some(text) = read_and_watch(&common_dir.join(ref_name)) {
        return parse_commit_id(&text);
    }

    // The branch is packed. Its next commit creates a ref file, which Cargo cannot watch yet, so
    // watch the reflog instead.
    read_and_watch(&git_dir.join("logs/HEAD"));
    let packed = read_and_watch(&common_dir.join("packed-refs"))?;
    parse_commit_id(
        packed
            .lines()
            .find_map(|line| line.strip_suffix(ref_name)?.strip_suffix(' '))?,
    )
}

/// Returns the Git directory. In a linked work tree, `.git` is a file that contains its path.
fn find_git_dir(root: &Path) -> Option<PathBuf> {
    let path = root.join(".git");
    if path.is_dir() {
        return Some(path);
    }
    Some(root.join(read_and_watch(&path)?.strip_prefix("gitdir: ")?))
}

/// Accepts a SHA-1 id of 40 digits, or a longer SHA-256 id.
fn parse_commit_id(text: &str) -> Option<String> {
    let is_id = text.len() >= 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id.then(|| text.to_owned())
}

/// Reads a file, and tells Cargo to run this script again when the file changes.
fn read_and_watch(path: &Path) -> Option<String> {
    let text = std::fs::read_to_string(path).ok()?;
    println!("cargo::rerun-if-changed={}", path.display());
    Some(text.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const ID: &str = "0123456789abcdef0123456789abcdef01234567";

    fn write(root: &Path, path: &str, text: &str) {
        let path = root.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    #[test]
    fn resolves_packed_loose_and_detached_heads() {
        let temp_dir = tempfile::tempdir().unwrap();
        let root = temp_dir.path();
        assert_eq!(find_commit(root), None);

        write(root, ".git/HEAD", "ref: refs/heads/main\n");
        assert_eq!(find_commit(root), None);
        write(
            root,
            ".git/packed-refs",
            &format!(
                "# pack-refs\n{} refs/heads/main2\n{ID} refs/heads/main\n",
                "f".repeat(40)
            ),
        );

        assert_eq!(find_commit(root).as_deref(), Some(ID));

        write(root, ".git/refs/heads/main", &"a".repeat(40));
        assert_eq!(find_commit(root), Some("a".repeat(40)));

        write(root, ".git/HEAD", ID);
        assert_eq!(find_commit(root).as_deref(), Some(ID));

        write(root, ".git/HEAD", "no commit\n");
        assert_eq!(find_commit(root), None);
    }

    #[test]
    fn finds_the_commit_of_a_linked_work_tree() {
        let temp_dir = tempfile::tempdir().unwrap();
        let root = temp_dir.path();
        write(
            root,
            "linked/.git",
            &format!(
                "gitdir: {}\n",
                root.join("main/.git/worktrees/linked").display()
            ),
        );

        write(
            root,
            "main/.git/worktrees/linked/HEAD",
            "ref: refs/heads/other\n",
        );
        write(root, "main/.git/worktrees/linked/commondir", "../..\n");
        write(root, "main/.git/refs/heads/other", ID);

        assert_eq!(find_commit(&root.join("linked")).as_deref(), Some(ID));
    }

    #[test]
    fn agrees_with_git_on_this_checkout() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let output = Command::new("git")
            .args(["--git-dir=.git", "rev-parse", "HEAD"])
            .current_dir(root)
            .output()
            .unwrap();
        let head = String::from_utf8(output.stdout).unwrap().trim().to_owned();
        assert_eq!(find_commit(root), output.status.success().then_some(head));
    }
}
