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
    let (folder, token, api) = {
        let repository = create_repository(&forge, "pull-restarted");
        (
            repository.folder().to_owned(),
            forge.token().to_owned(),
            repository.api_path(),
        )
    };

    // This `git` wrapper blocks after a push, until the test removes the file `pushed`.
    let shims = testbed.folder("pull-restarted-shims");
    let pushed = shims.join("pushed");
    let exec_path = testbed
        .command("git")
        .arg("--exec-path")
        .output()
        .unwrap()
        .stdout;

    let text = format!(
        r#"'{git_folder}/git' "$@"
code=$?
case " $* " in *' push '*)
    touch '{marker}'
    while [ -e '{marker}' ]; do sleep 0.05; done;;
esac
exit $code"#,
        git_folder = String::from_utf8(exec_path).unwrap().trim(),
        marker = pushed.display()
    );
    crate::support::script::write_script(&shims.join("git"), &text);

    let args = [&FAILOVER[..], &["--format=json"]].concat();
    let mut command = leeward(testbed, &folder, Some(&token), &args);
    command.env(
        "PATH",
        format!(
            "{}:{}",
            shims.display(),
            crate::testbed::process::search_path()
        ),
    );

    let first = std::thread::scope(|scope| {
        let runs = scope.spawn(|| command.output().unwrap());
        wait_until(Duration::from_mins(2), || {
            if pushed.exists() {
                Ok(())
            } else {
                Err("nothing is pushed".to_owned())
            }
        })
        .unwrap();

        forge.stop_server();
        std::fs::remove_file(&pushed).unwrap();
        forge.start_server().unwrap();
        parse_output(&runs.join().unwrap())
    });

    // Depending on the timing, the run either opened the pull request, or kept the branch and
    // reported the error.
    let code = first.code;
    let pushed = &first.report["proposal"]["pushed"];
    let failed_after_push =
        code == Some(EXTERNAL) && pushed == true && first.stderr.contains("hint: ");
    assert!(code == Some(0) || failed_after_push, "{first:?}");

    let again = parse_output(
        &leeward(testbed, &folder, Some(&token), &args)
            .output()
            .unwrap(),
    );
    let expected = if code == Some(0) { "none" } else { "created" };

    assert_eq!(operation_and_state(&again), (expected, "open"));
    assert_eq!(
        again.report["proposal"]["commit"],
        first.report["proposal"]["commit"]
    );

    let listed = forge
        .api("GET", &format!("{api}/pulls?state=all"), None)
        .unwrap();
    assert_eq!(listed.as_array().unwrap().len(), 1);
}

pub(crate) fn uses_the_selected_remote(testbed: &Testbed) {
    let first = create_repository(testbed.gitea(), "pull-first");
    let second = testbed.gitea().create_repository("pull-second").unwrap();
    let url = second.git(&["remote", "get-url", "origin"]).unwrap();
    first.git(&["remote", "add", "second", &url]).unwrap();
    first.git(&["push", "-q", "second", "main"]).unwrap();
    second.wait_until_not_empty().unwrap();
    first.git(&["fetch", "-q", "second"]).unwrap();

    let to_second = propose(
        testbed,
        &first,
        &["--remote", "second", "--base", "second/main"],
    );
    assert_eq!(operation_and_state(&to_second), ("created", "open"));
    assert_eq!(list_pulls(testbed, &first).len(), 0);
    assert_eq!(list_pulls(testbed, &second).len(), 1);
    assert_eq!(first.git(&["ls-remote", "origin", BRANCH]).unwrap(), "");

    // Without `--remote`, leeward uses the branch's upstream, or else `origin`.
    assert_eq!(
        operation_and_state(&propose(testbed, &first, &[])),
        ("created", "open")
    );
    assert_eq!(list_pulls(testbed, &first).len(), 1);
    assert_eq!(list_pulls(testbed, &second).len(), 1);
}
