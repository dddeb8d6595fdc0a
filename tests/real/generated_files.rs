//! Checks the files of `leeward init` and the script of `leeward rbac` with the usual linters.

use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{CONTEXTS, files};
use crate::testbed::{Testbed, program};

pub(crate) fn pass_their_linters(_testbed: &Testbed) {
    let [actionlint, shellcheck, check_schema, kustomize] =
        ["actionlint", "shellcheck", "check-jsonschema", "kustomize"]
            .map(|name| program::path(name).unwrap().display().to_string());
    let workflows = format!("{actionlint} -shellcheck {shellcheck} .git?*/workflows/leeward*.yml");
    let gitlab_jobs =
        format!("{check_schema} --builtin-schema gitlab-ci .gitlab-ci.yml .gitlab/leeward.yml");

    for (forge, host, lint) in [
        ("github", "github.com", &workflows),
        ("github", "forge.example", &workflows),
        ("gitea", "forge.example", &workflows),
        ("gitlab", "forge.example", &gitlab_jobs),
    ] {
        for flags in ["", "--cronjob", "--accept-risk shared-secrets"] {
            let accepted = flags.trim_start_matches("--cronjob");
            let repo = TestRepo::with_files(files(CONTEXTS));
            repo.git(&[
                "remote",
                "add",
                "origin",
                &format!("https://{host}/o/r.git"),
            ]);
            repo.git(&["update-ref", "refs/remotes/origin/main", "main"]);

            let script = format!(
                "set -e; leeward init --ci {forge} {flags}; {lint}
                 leeward rbac --script --forge {forge} {accepted} >rbac.sh; {shellcheck} rbac.sh
                 echo 'drill: {{namespace: drills}}' >>leeward.yaml
                 leeward rbac --script --forge {forge} {accepted} >rbac.sh; {shellcheck} rbac.sh
                 leeward init --forge {forge}; {kustomize} build .leeward/drill/eu
                 leeward rbac --script --forge {forge} {accepted} >rbac.sh; {shellcheck} rbac.sh"
            );
            let output = repo.shell_command(&script).output().unwrap();
            Run::from_output(output).success();
        }
    }
}
