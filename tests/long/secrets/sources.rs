//! A value that ends up in a Secret or a password is hidden where Git has it too.

use crate::support::data;
use crate::support::repo::{Run, TestRepo, copy_dir};

fn preview(repo: &TestRepo, format: &str) -> Run {
    repo.leeward(&[
        "preview",
        "--base=main",
        "--git-only",
        "--details",
        "--format",
        format,
    ])
}

#[test_with::path(../shared/data/stress)]
#[test]
fn no_format_of_a_preview_has_the_old_or_the_new_password() {
    for case in [
        "secret-after-exclamation-mark",
        "secret-in-default",
        "secret-in-env-line",
        "secret-in-failing-patch",
        "secret-in-list-element",
        "secret-in-post-renderer",
    ] {
        let folder = data::folder("stress").join(case);
        let repo = TestRepo::empty();
        copy_dir(&folder.join("base"), &repo.path());
        repo.commit("Add the site");
        repo.git(&["switch", "-q", "-c", "change"]);
        copy_dir(&folder.join("change"), &repo.path());
        repo.commit("Change the password");

        for format in ["text", "json", "markdown"] {
            let run = preview(&repo, format);
            assert!(
                run.code != 0 && !format!("{run:?}").contains("Canary"),
                "{case}: {run:?}"
            );
        }
    }
}

#[test_with::path(../shared/data/first-week)]
#[test]
fn the_name_of_a_secrets_entry_is_not_masked() {
    let folder = data::folder("first-week/ordinary-word-masked");
    let repo = TestRepo::empty();
    copy_dir(&folder.join("repo"), &repo.path());
    repo.commit("Add the site");
    repo.git(&["switch", "-q", "-c", "change"]);
    repo.git(&["apply", folder.join("change.patch").to_str().unwrap()]);
    repo.commit("Change the site");

    let run = preview(&repo, "text");

    assert!(run.code == 1 && !run.stdout.contains("***"), "{run:?}");
}
