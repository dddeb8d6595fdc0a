//! Saves the repositories of the parts `one`, `helm-root` and `cleanup`, for use with a profiler.

use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::{cleanup, generate_repo, git, helm_root};

pub(super) fn save_all(program: &str, folder: &Path) {
    std::fs::create_dir_all(folder).unwrap();
    let save = |name: &str, (_temp_dir, repo): (TempDir, PathBuf)| {
        git::run(folder, &["clone", "-q", repo.to_str().unwrap(), name]);
        git::run(&folder.join(name), &["remote", "remove", "origin"]);
        println!("{}", folder.join(name).display());
    };

    save("one", generate_repo());
    for (form, declare) in helm_root::FORMS {
        for releases in helm_root::SIZES {
            let name = format!("{}-{releases}", form.to_lowercase());
            save(&name, helm_root::generate_repo(releases, declare));
        }
    }
    for clusters in cleanup::SIZES {
        save(
            &format!("cleanup-{clusters}"),
            cleanup::generate_repo(clusters, program),
        );
    }
}
