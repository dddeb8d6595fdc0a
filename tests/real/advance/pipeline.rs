//! Sets up two sites with `leeward init` and `leeward rbac`, and lets the generated workflow take an
//! outage to point-in-time recovery on the second storage. The generated `CronJob` then proposes the
//! failback. The alert rules are evaluated with the metrics that these jobs push.

use std::time::Duration;

use serde_json::{Value, json};

use super::environment::TwoSiteEnv;
use super::inside_site::list_commands;
use super::sites::fail_backup;
use super::{MAX_ROUNDS, cronjob};
use crate::support::release::ReleaseServer;
use crate::testbed::Testbed;
use crate::testbed::gitea::FileTree;
use crate::testbed::pushgateway::Pushgateway;
use crate::testbed::runner::{ActionsRunner, FinishedJob};
use crate::testbed::wait::wait_until;
use crate::verify_failures::recovery::GitOpsController;

struct Pipeline<'a> {
    env: TwoSiteEnv<'a>,
    runner: ActionsRunner<'a>,
    gateway: Pushgateway<'a>,
}

pub(crate) fn the_generated_workflow_and_cronjob_recover_from_an_outage(testbed: &Testbed) {
    let storages = ["pipeline-a", "pipeline-b"];
    let env = TwoSiteEnv::start(testbed, GitOpsController::Flux, storages);
    let runner = ActionsRunner::register(testbed, &env.repository);
    let gateway = Pushgateway::start(testbed, "pipeline-pushgateway");
    let mut pipeline = Pipeline {
        env,
        runner,
        gateway,
    };
    let release = ReleaseServer::start();
    pipeline.env.run_schedules("before");

    pipeline.set_up(&release);
    pipeline.run_daily_check();
    pipeline.assert_only_silence_alerts();
    pipeline.preview_a_fork();

    pipeline.env.storage_a.stop();
    fail_backup(&pipeline.env.eu.pxc, "during", &pipeline.env.storage_a);
    pipeline.resume_point_in_time_recovery();

    pipeline.env.storage_a.restart().unwrap();
    cronjob::fail_back_and_alert(&mut pipeline.env);
}

/// The jobs of a private repository fetch the program from that repository, with their own token.
pub(crate) fn five_commands_set_up_a_pipeline_without_a_web_server(testbed: &Testbed) {
    let env = TwoSiteEnv::start(testbed, GitOpsController::Flux, ["upload-a", "upload-b"]);
    let runner = ActionsRunner::register(testbed, &env.repository);
    let gateway = Pushgateway::start(testbed, "upload-pushgateway");
    let pipeline = Pipeline {
        env,
        runner,
        gateway,
    };
    let env = &pipeline.env;
    env.run_schedules("before");
    pipeline.api("PATCH", "", Some(&json!({"private": true})));
    let init = || {
        let report =
            env.run_script("leeward init --ci gitea --accept-risk shared-secrets --format json");
        list_commands(&serde_json::from_str(&report).unwrap())
    };

    // `init` itself is the first command, and the repository has the edited leeward.yaml.
    env.run_script(r#"sed -i 's/^{/{"deployedRoots": ["eu", "us"], /' leeward.yaml"#);
    pipeline.set_operator_version();
    let commands = init();
    let [upload, script, push, check] = &commands[..] else {
        panic!("{commands:#?}");
    };
    for command in [upload, script, push] {
        env.run_script(command);
    }
    let number = pipeline.open_pull("set-up-leeward");
    pipeline.wait_for_job("preview", "pull_request");
    let merge = || {
        testbed.gitea().api(
            "POST",
            &format!("{}/pulls/{number}/merge", env.repository.api_path()),
            Some(&json!({"Do": "merge"})),
        )
    };
    wait_until(Duration::from_mins(1), merge).unwrap();
    let job = pipeline.wait_for_job("advance", "push");
    assert!(job.log.contains("Nothing to do"), "{job:?}");
    let report = env.run_script(check);
    assert!(
        report.contains("Ready to restore and to fail over: 2 of 2"),
        "{report}"
    );
    assert_eq!(init(), std::slice::from_ref(check));

    // Without access to the sites, the preview shows the difference in Git and says so.
    pipeline.api("DELETE", "actions/secrets/LEEWARD_PREVIEW_KUBECONFIG", None);
    env.run_script(
        r#"git switch -q -c git-only &&
           sed -i 's/LEEWARD_GIT_ONLY: "false"/LEEWARD_GIT_ONLY: "true"/' .gitea/workflows/leeward.yml &&
           sed -i 's/timeBetweenUploads: 60/timeBetweenUploads: 90/' eu/cluster.yaml"#,
    );
    env.repository
        .push(&FileTree::new(), "Upload less often")
        .unwrap();
    let number = pipeline.open_pull("git-only");
    pipeline.wait_for_job("preview", "pull_request");
    let comment = &pipeline.comments(number)[0];
    assert!(
        comment.contains("the cluster was not read") && comment.contains("90"),
        "{comment}"
    );
}

impl Pipeline<'_> {
    /// Follows the steps that `init` prints, up to the first comment and the merge.
    fn set_up(&self, release: &ReleaseServer) {
        let env = &self.env;
        let repository = &env.repository;
        let config = env.read_file("leeward.yaml");

        // The draft finds the same contexts. The committed file then takes its place, as it has a target.
        env.run_script("git switch -q -c draft && git rm -q leeward.yaml");
        repository.git(&["commit", "-qm", "No settings"]).unwrap();
        env.run_script("leeward init --base draft");
        let draft: Value = serde_yaml::from_str(&env.read_file("leeward.yaml")).unwrap();
        let config: Value = serde_json::from_str(&config).unwrap();
        let mut expected = config["clusters"].clone();
        // The schedule of `eu` keeps every backup, so no buffer would be large enough.
        expected[format!("us:{}/db", env.us.namespace)]["targets"] =
            json!({"buffer": {"type": "filesystem", "size": "1G"}});
        assert_eq!(draft["clusters"], expected);
        assert!(!env.read_file("leeward.yaml").contains("chosen by its name"));
        env.run_script("rm leeward.yaml && git switch -q -c setup main");
        self.set_operator_version();

        env.run_script(&format!(
            "leeward init --ci gitea --accept-risk shared-secrets --release-url {}",
            release.url()
        ));
        env.run_script(&format!(
            "leeward rbac --script --accept-risk shared-secrets | LEEWARD_PUSHGATEWAY={} sh",
            self.gateway.url()
        ));
        repository.push(&FileTree::new(), "Add leeward").unwrap();
        let number = self.open_pull("setup");
        self.wait_for_job("preview", "pull_request");
        // The set-up changes no deployed object.
        assert_eq!(self.comments(number).len(), 0);

        env.merge_and_apply(number);
        let job = self.wait_for_job("advance", "push");
        assert!(job.log.contains("Nothing to do"), "{job:?}");
    }

    /// The set-up guide asks for this, because the operator is neither in Git nor in the namespace of a cluster.
    fn set_operator_version(&self) {
        let mut config: Value = serde_json::from_str(&self.env.read_file("leeward.yaml")).unwrap();
        for cluster in config["clusters"].as_object_mut().unwrap().values_mut() {
            cluster["operatorVersion"] = "1.20.0".into();
        }

        let path = self.env.repository.folder().join("leeward.yaml");
        std::fs::write(path, config.to_string()).unwrap();
    }

    fn run_daily_check(&self) {
        let path = "actions/workflows/leeward-check.yml/dispatches";
        self.api("POST", path, Some(&json!({"ref": "main"})));

        let job = self.wait_for_job("check", "workflow_dispatch");
        assert!(
            job.log
                .contains("Ready to restore and to fail over: 2 of 2"),
            "{job:?}"
        );
    }

    fn assert_only_silence_alerts(&self) {
        let alerts = self.gateway.alerts();
        alerts.assert_firing("28h", &[]);

        // The schedule runs every ten minutes.
        let alerts = alerts.without_further_runs();
        let stopped = ("LeewardAdvanceStopped", 1);
        alerts.assert_firing("45m", &[]);
        alerts.assert_firing("55m", &[stopped]);
        alerts.assert_firing("25h", &[stopped]);
        alerts.assert_firing("28h", &[stopped, ("LeewardCheckMissing", 1)]);
    }

    fn preview_a_fork(&self) {
        let env = &self.env;
        let gitea = env.testbed.gitea();
        let organization = json!({"username": "forks"});
        gitea.api("POST", "/orgs", Some(&organization)).unwrap();
        let fork = self.api("POST", "forks", Some(&json!({"organization": "forks"})));

        let remote = env
            .repository
            .git(&["remote", "get-url", "origin"])
            .unwrap();
        let fork_remote = remote.replace("/bot/", "/forks/");
        assert_eq!(fork["fork"], true);
        env.run_script("git fetch -q && git switch -q -c larger origin/main");
        env.run_script("sed -i 's/timeBetweenUploads: 60/timeBetweenUploads: 90/' eu/cluster.yaml");
        env.repository
            .git(&["commit", "-qam", "Upload less often"])
            .unwrap();
        env.repository
            .git(&["push", "-q", &fork_remote, "larger"])
            .unwrap();

        let number = self.open_pull("forks:larger");
        let job = self.wait_for_job("preview", "pull_request");
        for expected in ["the cluster was not read", "timeBetweenUploads: 60 → 90"] {
            assert!(job.log.contains(expected), "{job:?}");
        }
        self.api(
            "PATCH",
            &format!("pulls/{number}"),
            Some(&json!({"state": "closed"})),
        );
    }

    fn resume_point_in_time_recovery(&self) {
        let mut merged_stages = Vec::new();
        for round in 0.. {
            // This is the request that an alert sends.
            let path = "actions/workflows/leeward.yml/dispatches";
            self.api("POST", path, Some(&json!({"ref": "main"})));
            let job = self.wait_for_job("advance", "workflow_dispatch");
            assert!(round < MAX_ROUNDS, "{job:?}");

            let open = self.api("GET", "pulls?state=open", None);
            let Some(number) = open[0]["number"].as_u64() else {
                if merged_stages.len() == 2 {
                    break;
                }
                self.env.run_pods();
                continue;
            };

            let comments = wait_until(Duration::from_mins(1), || {
                let jobs = self.run_jobs();
                let comments = self.comments(number);
                (!comments.is_empty())
                    .then_some(comments)
                    .ok_or(format!("{jobs:?}"))
            });
            let comment = &comments.unwrap()[0];
            assert!(comment.contains("Merging changes"), "{comment}");

            let alerts = self.gateway.alerts();
            alerts.assert_firing("55m", &[]);
            alerts.assert_firing("65m", &[("LeewardApprovalWaiting", 1)]);
            merged_stages.push(self.env.merge_and_apply(number));
        }

        assert_eq!(merged_stages, ["protect", "resume"]);
        self.gateway.alerts().assert_firing("2h", &[]);
        let cluster = self.env.eu.pxc.wait_until_reconciled();
        let pitr = &cluster["spec"]["backup"]["pitr"];
        assert!(
            pitr["enabled"] == true && pitr["storageName"] == "minio-b-binlogs",
            "{pitr}"
        );
    }

    fn run_jobs(&self) -> Vec<FinishedJob> {
        self.runner
            .run_waiting_jobs(|name| self.env.read_file(&format!(".gitea/workflows/{name}")))
    }

    /// Gitea creates the jobs of an event in the background.
    fn wait_for_job(&self, name: &str, event: &str) -> FinishedJob {
        let is_wanted = |job: &FinishedJob| job.name == name && job.event == event;
        let find = || self.run_jobs().into_iter().find(is_wanted);
        wait_until(Duration::from_mins(2), || {
            find().ok_or(format!("no {name} on {event}"))
        })
        .unwrap()
    }

    fn open_pull(&self, head: &str) -> u64 {
        let body = json!({"title": head, "head": head, "base": "main"});
        self.api("POST", "pulls", Some(&body))["number"]
            .as_u64()
            .unwrap()
    }

    fn comments(&self, number: u64) -> Vec<String> {
        let comments = self.api("GET", &format!("issues/{number}/comments"), None);
        let bodies = comments.as_array().unwrap().iter();
        bodies
            .map(|comment| comment["body"].as_str().unwrap().to_owned())
            .collect()
    }

    fn api(&self, method: &str, path: &str, body: Option<&Value>) -> Value {
        let path = format!("{}/{path}", self.env.repository.api_path());
        self.env
            .testbed
            .gitea()
            .api(method, path.trim_end_matches('/'), body)
            .unwrap()
    }
}
