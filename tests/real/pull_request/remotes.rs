//! Tests `propose --pr` with a Gitea that restarts during the run, and with several remotes.

use std::time::Duration;

use super::{
    BRANCH, FAILOVER, create_repository, leeward, list_pulls, operation_and_state, parse_output,
    propose,
};
use crate::support::exit_code::EXTERNAL;
use crate::testbed::Testbed;
use crate::testbed::wait::wait_until;

pub(crate) fn opens_one_pull_request_despite_a_gitea_restart(testbed: &Testbed) {
    let mut forge = testbed.start_gitea("gitea-restarted");
    let (folder, token, api_path) = {
        let repository = create_repository(&forge, "pull-restarted");
        (
            repository.folder().to_owned(),
            forge.token().to_owned(),
            repository.api_path(),
        )
    };

    // This `git` wrapper blocks after a push, until the test removes the file `pushed`.
    let shims = testbed.folder("pull-restarted-shims");
    let push_marker = shims.join("pushed");
    let exec_path = testbed
        .command("git")
        .arg("--exec-path")
        .output()
        .unwrap()
        .stdout;

    let wrapper_script = format!(
        r#"'{git_dir}/git' "$@"
code=$?
case " $* " in *' push '*)
    touch '{marker}'
    while [ -e '{marker}' ]; do sleep 0.05; done;;
esac
exit $code"#,
        git_dir = String::from_utf8(exec_path).unwrap().trim(),
        marker = push_marker.display()
    );
    crate::support::script::write_script(&shims.join("git"), &wrapper_script);

    let args = [&FAILOVER[..], &["--format=json"]].concat();
    let mut command = leeward(testbed, &folder, &token, &args);
    command.env(
        "PATH",
        format!(
            "{}:{}",
            shims.display(),
            crate::testbed::process::search_path()
        ),
    );

    let interrupted = std::thread::scope(|scope| {
        let running = scope.spawn(|| command.output().unwrap());
        wait_until(Duration::from_mins(2), || {
            if push_marker.exists() {
                Ok(())
            } else {
                Err("nothing is pushed".to_owned())
            }
        })
        .unwrap();

        forge.stop_server();
        std::fs::remove_file(&push_marker).unwrap();
        forge.start_server().unwrap();
        parse_output(&running.join().unwrap())
    });

    // Depending on the timing, the run either opened the pull request, or kept the branch and
    // reported the error.
    let code = interrupted.code;
    let pushed = &interrupted.report["proposal"]["pushed"];
    let failed_after_push =
        code == Some(EXTERNAL) && pushed == true && interrupted.stderr.contains("hint: ");
    assert!(code == Some(0) || failed_after_push, "{interrupted:?}");

    let rerun = parse_output(&leeward(testbed, &folder, &token, &args).output().unwrap());
    let expected = if code == Some(0) { "none" } else { "created" };

    assert_eq!(operation_and_state(&rerun), (expected, "open"));
    assert_eq!(
        rerun.report["proposal"]["commit"],
        interrupted.report["proposal"]["commit"]
    );

    let listed = forge
        .api("GET", &format!("{api_path}/pulls?state=all"), None)
        .unwrap();
    assert_eq!(listed.as_array().unwrap().len(), 1);
}

pub(crate) fn uses_the_selected_remote(testbed: &Testbed) {
    let repository = create_repository(testbed.gitea(), "pull-first");
    let second_repository = testbed.gitea().create_repository("pull-second").unwrap();
    let url = second_repository
        .git(&["remote", "get-url", "origin"])
        .unwrap();
    repository.git(&["remote", "add", "second", &url]).unwrap();
    repository.git(&["push", "-q", "second", "main"]).unwrap();
    second_repository.wait_until_not_empty().unwrap();
    repository.git(&["fetch", "-q", "second"]).unwrap();

    let to_second = propose(
        testbed,
        &repository,
        &["--remote", "second", "--base", "second/main"],
    );
    assert_eq!(operation_and_state(&to_second), ("created", "open"));
    assert_eq!(list_pulls(testbed, &repository).len(), 0);
    assert_eq!(list_pulls(testbed, &second_repository).len(), 1);
    assert_eq!(
        repository.git(&["ls-remote", "origin", BRANCH]).unwrap(),
        ""
    );

    // Without `--remote`, leeward uses the branch's upstream, or else `origin`.
    assert_eq!(
        operation_and_state(&propose(testbed, &repository, &[])),
        ("created", "open")
    );
    assert_eq!(list_pulls(testbed, &repository).len(), 1);
    assert_eq!(list_pulls(testbed, &second_repository).len(), 1);
}
