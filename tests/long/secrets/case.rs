//! A repository from the optional test data, with an API server that has its live objects.

use leeward_core::model::yaml::parse_documents;

use crate::support::data;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::{Run, TestRepo, copy_dir};

pub(super) struct Case {
    pub(super) repo: TestRepo,
    _api: FakeKubeApi,
}

impl Case {
    /// Commits the folder `name`, and serves its live objects in the context `context`.
    pub(super) fn start(name: &str, context: &str) -> Self {
        let mut repo = TestRepo::empty();
        copy_dir(&data::folder(name), &repo.path());
        let api = FakeKubeApi::start(parse_documents(&repo.read("live.txt")).unwrap());
        for file in ["live.txt", "NOTE.md", "note.md"] {
            let path = repo.path().join(file);
            if path.exists() {
                std::fs::remove_file(path).unwrap();
            }
        }
        repo.commit("Add the site");

        repo.write("../kubeconfig", &api.kubeconfig().replace("here", context));
        let kubeconfig = repo.temp_dir().join("kubeconfig");
        repo.set_env("KUBECONFIG", kubeconfig.to_str().unwrap());
        Self { repo, _api: api }
    }

    /// Runs a command, whose output must have `expected` and lack each of `hidden`.
    #[track_caller]
    pub(super) fn run(&self, line: &str, expected: &str, hidden: &[&str]) -> Run {
        let run = self.repo.leeward(&line.split(' ').collect::<Vec<_>>());
        let output = format!("{}{}", run.stdout, run.stderr);
        assert!(output.contains(expected), "{run:?}");
        assert!(!hidden.iter().any(|text| output.contains(text)), "{run:?}");
        run
    }
}
