//! Tests the title and the body of the pull request for each action and stage, with two sites.

use leeward_adapters::forge::ForgeKind;
use serde_json::json;

use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::hosted_repo::HostedRepo;
use crate::support::kube_api::pxc_path;
use crate::support::repo::Run;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::SITES;

/// Lets a run read both sites.
const LIVE: &str = "--kubeconfig ../kubeconfig";
/// Resumes or fails back without reading a site.
const CONFIRMED: &str = "--confirmed-backup full-1";

struct HostedSites {
    stored: StoredSites,
    hosted: HostedRepo,
}

impl HostedSites {
    fn start() -> Self {
        let stored = StoredSites::start();
        let local = stored.sites.repo.clone_to("clone", &[]);
        local.git(&["remote", "remove", "origin"]);
        Self {
            stored,
            hosted: HostedRepo::with_local(ForgeKind::Gitea, local),
        }
    }

    #[track_caller]
    fn propose(&self, flags: &str) -> Run {
        let line = format!("propose --incident outage --pr {flags}");
        let args: Vec<&str> = line.split_whitespace().collect();
        self.hosted.leeward(&args).success()
    }

    fn newest_pull(&self) -> StoredPull {
        self.hosted.forge.state().pulls.last().unwrap().clone()
    }

    /// Proposes a stage, merges it and applies it to the sites. Returns the title and the body,
    /// without the parts that vary between tests.
    #[track_caller]
    fn run_stage(&self, flags: &str) -> String {
        self.propose(flags);
        let pull = self.newest_pull();
        let origin = &self.hosted.origin;
        let subject = origin.git(&["log", "-1", "--format=%s", &pull.head]);
        assert_eq!(subject.trim(), pull.title);

        origin.git(&["update-ref", "refs/heads/main", &pull.head]);
        let merge_commit = origin.rev_parse("main");
        self.hosted.forge.edit(|state| {
            let pull = state.pulls.last_mut().unwrap();
            pull.is_open = false;
            pull.merge_commit = Some(merge_commit);
        });
        let path = origin.path();
        let pull_args = ["pull", "-q", "--ff-only", path.to_str().unwrap(), "main"];
        self.stored.sites.repo.git(&pull_args);
        self.stored.apply();

        self.describe(&pull)
    }

    fn describe(&self, pull: &StoredPull) -> String {
        let lines = pull.body.lines().filter(|line| !line.starts_with("<!--"));
        let mut text = format!(
            "# {}\n\n{}",
            pull.title,
            lines.collect::<Vec<_>>().join("\n")
        );
        for (url, name) in [
            (self.stored.site("eu").old.endpoint(), "old.example"),
            (self.stored.new.endpoint(), "new.example"),
        ] {
            text = text.replace(url.trim_start_matches("http://"), name);
        }
        for site in SITES {
            text = self.stored.site(site).api.mask_url(&text);
        }
        text
    }

    fn add_backups(&self, name: &str, time: &str) {
        for site in SITES {
            self.stored.site(site).add_backup(name, time, 10);
        }
    }

    /// Runs the stages for the cluster of `eu`, and returns their pull requests.
    fn run_stages(&self, stages: &[&str]) -> String {
        let pulls: Vec<String> = stages
            .iter()
            .map(|flags| self.run_stage(&format!("--cluster eu:db {flags}")))
            .collect();
        pulls.join("\n\n")
    }
}

#[test]
fn failover_to_stay() {
    let sites = HostedSites::start();
    sites.add_backups("before", "03:00");
    let protect = sites.run_stage(&format!(
        "--all --storage old --to new --read-secrets {LIVE}"
    ));
    sites.add_backups("after", "10:30");
    let resume = sites.run_stage(&format!(
        "--stage resume --read-secrets {LIVE} --now 2026-11-22T11:00:00Z"
    ));
    let cleanup = sites.run_stage(&format!("--stage cleanup {LIVE}"));

    insta::assert_snapshot!([protect, resume, cleanup].join("\n\n"));
}

#[test]
fn failover_and_failback() {
    insta::assert_snapshot!(HostedSites::start().run_stages(&[
        "--storage old --to new",
        &format!("--stage resume {CONFIRMED}"),
        &format!("--stage failback {CONFIRMED}"),
        &format!("--stage cleanup {LIVE}"),
    ]));
}

#[test]
fn buffer_and_both_failbacks() {
    insta::assert_snapshot!(HostedSites::start().run_stages(&[
        &format!("--storage old --size 10Gi {LIVE}"),
        &format!("--stage failback {CONFIRMED}"),
        "--stage failback --confirmed-backup full-2",
    ]));
}

#[test]
fn planned_move() {
    insta::assert_snapshot!(HostedSites::start().run_stages(&[
        "--action move --storage old --to new",
        &format!("--stage resume {CONFIRMED}"),
        &format!("--stage cleanup {LIVE}"),
    ]));
}

#[test]
fn cancelled_move() {
    let sites = HostedSites::start();
    sites.run_stages(&["--action move --storage old --to new"]);
    insta::assert_snapshot!(sites.run_stages(&["--stage failback"]));
}

#[test]
fn rotation() {
    insta::assert_snapshot!(HostedSites::start().run_stages(&[
        "--action rotate --storage old --credentials-secret keys-2",
        &format!("--stage resume {CONFIRMED}"),
        "--stage cleanup",
    ]));
}

#[test]
fn repair() {
    insta::assert_snapshot!(HostedSites::start().run_stages(&[
        "--action repair --storage old --region eu-west-1",
        &format!("--stage resume {CONFIRMED}"),
        "--stage cleanup",
    ]));
}

#[test]
fn undone_rotation_and_repair() {
    let pulls = [
        "--action rotate --storage old --credentials-secret keys-2",
        "--action repair --storage old --region eu-west-1",
    ]
    .map(|protect| {
        let sites = HostedSites::start();
        sites.run_stages(&[protect]);
        sites.run_stages(&["--stage failback"])
    });
    insta::assert_snapshot!(pulls.join("\n\n"));
}

#[test]
fn a_manual_change_comes_first_on_the_terminal_and_in_the_body() {
    let sites = HostedSites::start();
    let path = pxc_path("shop", "perconaxtradbclusters", "db");
    sites.stored.site("us").api.change(&path, |cluster| {
        cluster["spec"]["crVersion"] = json!("1.19.0");
    });

    let run = sites.propose(&format!("--all --storage old --to new {LIVE}"));
    let start: Vec<&str> = run
        .stdout
        .split("committed")
        .next()
        .unwrap()
        .split_whitespace()
        .collect();
    let start = start.join(" ");
    assert!(
        start.starts_with("warning")
            && start.contains("reverts a manual change")
            && start.contains("(us:shop/db)"),
        "{run:?}"
    );

    let body = sites.newest_pull().body;
    let above_table = body.split("| Cluster |").next().unwrap();
    assert!(
        above_table.contains("> [!WARNING]\n> us `shop/db`: Merging this also reverts a manual"),
        "{body}"
    );
    // The sites still share the intended diff.
    for header in [
        "@@ eu shop/db, us shop/db: live → after the merge @@",
        "@@ us shop/db: live → after the merge @@",
    ] {
        assert!(body.contains(header), "{body}");
    }
}

#[test]
fn a_later_run_with_other_paths_does_not_edit_the_pull_request() {
    let sites = HostedSites::start();
    let flags = "--all --storage old --to new --read-secrets";
    sites.propose(&format!("{flags} {LIVE}"));
    sites.hosted.forge.server.clear_requests();

    let kubeconfig = sites.hosted.local.temp_dir().join("kubeconfig");
    sites.propose(&format!(
        "{flags} --kubeconfig {} --repo ../clone --now 2026-11-22T12:05:00Z",
        kubeconfig.display()
    ));
    sites.hosted.forge.assert_no_writes();
}

#[test]
fn a_closed_pull_request_stays_closed_only_for_its_own_plan() {
    for repo in HostedRepo::on_each_forge() {
        let propose = |flags: &[&str]| {
            let args = ["propose", "--storage", "minio-a", "--pr", "--format=json"];
            let run = repo.leeward(&[&args, flags].concat()).success();
            let pull = run.json()["proposal"]["pull_request"].take();
            repo.leeward(&["withdraw", "minio-a-1122"]).success();
            pull
        };
        let failover = ["--to", "minio-b"];
        let first = propose(&failover);

        let again = propose(&["--to", "minio-b", "--reason", "it still burns"]);
        assert_eq!(
            (&again["number"], &again["state"], &again["operation"]),
            (&first["number"], &json!("closed"), &json!("none"))
        );

        for other_plan in [
            &["--to", "minio-b", "--action", "move"][..],
            &["--to", "nas"],
        ] {
            assert_eq!(propose(other_plan)["operation"], "created");
        }

        // The newer pull requests do not hide the first one.
        assert_eq!(propose(&failover)["number"], first["number"]);
        assert_eq!(repo.forge.state().pulls.len(), 3);
    }
}

#[test]
fn a_local_commit_suggests_a_pull_request_if_the_remote_is_on_a_forge() {
    let sites = HostedSites::start();
    let server_url = sites.hosted.forge.server.url();
    let env = [("GITEA_SERVER_URL", server_url.as_str())];

    let flags = format!("--storage old {LIVE} --read-secrets");
    for command in ["plan", "propose"] {
        let line = format!("{command} {flags} --format=json");
        let args: Vec<&str> = line.split(' ').collect();
        let run = sites.hosted.local.leeward_with_env(&args, &env).success();
        assert_eq!(run.json()["next"], format!("leeward propose {flags} --pr"));
    }
}
