//! Assertions for commands that leeward refuses to carry out.

use crate::support::repo::{Run, TestRepo};

impl TestRepo {
    /// Asserts the exit code and all of the error, in which `@` replaces the temporary directory. Also
    /// asserts that stdout is empty, that `--format json` reports the same error, and that the
    /// repository is unchanged.
    #[track_caller]
    pub(crate) fn assert_refuses(&self, args: &[&str], code: i32, stderr: &str) {
        self.assert_refuses_through(&[], args, code, stderr);
    }

    /// Like `assert_refuses`, but runs leeward through a wrapper command.
    #[track_caller]
    pub(crate) fn assert_refuses_through(
        &self,
        wrapper: &[&str],
        args: &[&str],
        code: i32,
        stderr: &str,
    ) {
        let before = self.snapshot();

        let text = self.leeward_through(wrapper, args, &[]);
        assert_eq!(self.mask_temp_dir(text.error_text()), stderr);
        assert_eq!(text.code, code);
        assert_eq!(text.stdout, "");

        let json = self.leeward_through(wrapper, &[args, &["--format", "json"]].concat(), &[]);
        assert_same_error(&text, &json);

        assert!(
            self.snapshot() == before,
            "the refused command changed the repository"
        );
    }

    /// Replaces the path of the temporary directory with `@`.
    fn mask_temp_dir(&self, text: &str) -> String {
        let canonical = self.temp_dir().canonicalize().unwrap();
        text.replace(canonical.to_str().unwrap(), "@")
            .replace(self.temp_dir().to_str().unwrap(), "@")
    }
}

#[track_caller]
fn assert_same_error(text: &Run, json: &Run) {
    assert_eq!(json.stderr, text.stderr);
    assert_eq!(json.code, text.code);

    let failure = json.json();
    assert_eq!(failure["version"], 1);
    assert_eq!(failure["kind"], "Failure");
    assert_eq!(failure["exit_code"], text.code);

    let mut lines = vec![format!("error: {}\n", failure["error"].as_str().unwrap())];
    for cause in failure["causes"].as_array().unwrap() {
        lines.push(format!("caused by: {}\n", cause.as_str().unwrap()));
    }
    if !failure["hint"].is_null() {
        lines.push(format!("hint: {}\n", failure["hint"].as_str().unwrap()));
    }
    assert_eq!(lines.concat(), text.error_text());
}
