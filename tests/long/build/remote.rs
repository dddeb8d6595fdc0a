//! Tests remote bases and remote files, from servers on the loopback interface.

use std::net::TcpListener;

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED};
use crate::support::git_http;
use crate::support::http::{Response, Server, closed_port};
use crate::support::repo::{Run, TestRepo, kustomize_build};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS};

const ADDON: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: addon\n";
const FAILOVER: [&str; 5] = ["propose", "--all", "--storage", "old", "--to=new"];

/// A repository with the folder `db`, tagged `v1` and `v2`, and its server.
struct Bases {
    _repo: TestRepo,
    server: Server,
}

impl Bases {
    fn start() -> Self {
        let repo = TestRepo::with_files([
            ("common/db.yaml", CLUSTER),
            ("common/kustomization.yaml", "resources: [db.yaml]\n"),
        ]);
        repo.write("db/kustomization.yaml", "resources: [linked]\n");
        std::os::unix::fs::symlink("../common", repo.path().join("db/linked")).unwrap();
        repo.commit("Add the base");
        repo.git(&["tag", "-m", "v1", "v1"]);
        repo.replace("common/db.yaml", "keep: 3", "keep: 7");
        repo.commit("Keep more backups");
        repo.git(&["tag", "v2"]);
        repo.clone_to("bases.git", &["--bare"]);

        let root = repo.temp_dir().to_owned();
        let server = Server::start(move |request| match request.path.as_str() {
            "/files/addon.yaml" => Response::new(200, ADDON),
            _ => git_http::serve(&root, request),
        });
        Self {
            _repo: repo,
            server,
        }
    }

    fn entry(&self, revision: &str) -> String {
        format!("{}/bases.git//db?ref={revision}", self.server.url())
    }

    fn count_fetches(&self) -> usize {
        let requests = self.server.requests();
        requests
            .iter()
            .filter(|request| request.path.ends_with("/info/refs"))
            .count()
    }
}

/// Does not follow the hints in the output, because that happens without network access.
fn leeward(repo: &TestRepo, args: &[&str]) -> Run {
    Run::from_output(repo.leeward_command(args).output().unwrap())
}

fn kustomization(entries: &[&str]) -> String {
    let entries: Vec<String> = entries
        .iter()
        .map(|entry| format!("  - {entry}\n"))
        .collect();
    format!("resources:\n{}", entries.concat())
}

/// Returns a repository whose roots `eu` and `us` each have only one entry.
fn two_sites(eu: &str, us: &str) -> TestRepo {
    TestRepo::with_files([
        ("leeward.yaml", CONFIG),
        ("eu/kustomization.yaml", &kustomization(&[eu])),
        ("us/kustomization.yaml", &kustomization(&[us])),
    ])
}

fn unreachable_entry() -> String {
    format!("http://127.0.0.1:{}/bases.git//db?ref=v1", closed_port())
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn every_builder_agrees_with_kustomize() {
    let bases = Bases::start();
    let file = format!("{}/files/addon.yaml", bases.server.url());
    let text = kustomization(&[&bases.entry("v1"), &file]) + "namePrefix: eu-\n";
    let repo = TestRepo::with_files([("eu/kustomization.yaml", text)]);
    let expected = kustomize_build(&repo.path().join("eu"));

    for builder in ["auto", "binary", "verify"] {
        let run = leeward(&repo, &["build", "eu", "--builder", builder]);
        assert_eq!(run.success().stdout, expected, "{builder}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_from_a_remote_base_fails_over_with_one_fetch() {
    let bases = Bases::start();
    let repo = two_sites(&bases.entry("v1"), &bases.entry("v1"));

    let report = leeward(&repo, &[&FAILOVER[..], &["--format", "json"]].concat());

    assert_eq!(
        report.success().json()["clusters"]
            .as_array()
            .unwrap()
            .len(),
        2
    );
    assert_eq!(bases.count_fetches(), 1);
    repo.merge("leeward/old-1122/protect");
    for site in ["eu", "us"] {
        let built = kustomize_build(&repo.path().join(site));
        assert!(built.contains(&format!("bucket: dr/{site}/db")), "{built}");
    }
}

#[test]
fn a_pull_request_can_change_the_revision_but_not_the_repository() {
    let bases = Bases::start();
    let other = Bases::start();
    let repo = two_sites(&bases.entry("v1"), &bases.entry("v1"));
    let preview = |branch: &str, entry: &str| {
        repo.git(&["branch", branch, "main"]);
        repo.commit_on(branch, "eu/kustomization.yaml", &kustomization(&[entry]));
        leeward(
            &repo,
            &["preview", "--git-only", "--base", "main", "--head", branch],
        )
    };

    let upgrade = preview("upgrade", &bases.entry("v2"));
    assert!(
        upgrade.code == FOUND && upgrade.stdout.contains("3 → 7"),
        "{upgrade:?}"
    );

    let file = format!("{}/files/addon.yaml", other.server.url());
    for (branch, entry) in [("base", other.entry("v1")), ("file", file)] {
        let run = preview(branch, &entry);
        assert_eq!(run.code, REFUSED, "{run:?}");
        assert!(
            run.stderr.contains("the base branch does not use it"),
            "{run:?}"
        );
    }
    assert_eq!(other.server.request_lines(), [""; 0]);
}

#[test]
fn the_token_of_the_clone_goes_only_to_its_own_server() {
    let [own, foreign] = [(); 2].map(|()| {
        let bases = Bases::start();
        bases.server.intercept(|request| {
            request
                .header("authorization")
                .is_none()
                .then(|| git_http::error(401))
        });
        bases
    });
    let repo = two_sites(&own.entry("v1"), &foreign.entry("v1"));
    let origin = format!("{}/team/gitops.git", own.server.url());
    repo.git(&["remote", "add", "origin", &origin]);
    // The CronJobs of earlier releases configure this helper for all servers.
    let helper = "!f() { echo username=bot; echo password=hunter2222; }; f";
    repo.git(&["config", "credential.helper", helper]);
    let build = |root| leeward(&repo, &["build", root, "--base", "main"]);

    build("eu").success();
    assert_eq!(build("us").code, EXTERNAL);

    let requests = foreign.server.requests();
    assert!(!requests.is_empty());
    assert!(
        requests
            .iter()
            .all(|request| request.header("authorization").is_none())
    );
}

#[test]
fn offline_runs_and_the_builtin_builder_fetch_nothing() {
    let bases = Bases::start();
    let repo = two_sites(&bases.entry("v1"), &bases.entry("v2"));

    let build = leeward(&repo, &["build", "eu", "--builder", "builtin"]);
    let init = leeward(&repo, &["init", "--offline", "--format", "json"]).success();

    assert_eq!(build.code, REFUSED, "{build:?}");
    assert!(
        init.stdout.contains("is not fetched with `--offline`"),
        "{init:?}"
    );
    assert_eq!(bases.server.request_lines(), [""; 0]);
}

#[test]
fn an_unreachable_remote_does_not_hold_up_other_clusters() {
    let bases = Bases::start();
    // This server accepts connections and never responds.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let hanging = format!("http://{}/bases.git//db", silent.local_addr().unwrap());

    for (entry, reason) in [
        (unreachable_entry(), "unable to access"),
        (hanging, "no answer within 2 s"),
    ] {
        let repo = two_sites(&bases.entry("v1"), &entry);

        let run = leeward(
            &repo,
            &[&FAILOVER[..], &["--timeout", "2", "--format", "json"]].concat(),
        );

        let text = run.success().stdout;
        for expected in [
            "leeward/old-1122/protect",
            "`us` was not searched",
            &entry,
            reason,
            "plan --manual",
        ] {
            assert!(text.contains(expected), "{expected}: {text}");
        }
    }
}

#[test]
fn an_unreachable_remote_fails_the_check_because_it_may_have_a_cluster() {
    let bases = Bases::start();
    let repo = two_sites(&bases.entry("v1"), &unreachable_entry());

    let run = leeward(&repo, &["check", "--git-only"]);
    assert!(
        run.code == EXTERNAL && run.stdout.contains("failed to fetch"),
        "{run:?}"
    );
}

#[test]
fn the_same_name_behind_an_unreachable_remote_keeps_the_sites_apart() {
    let bases = Bases::start();
    let repo = two_sites(&bases.entry("v1"), &unreachable_entry());
    repo.append("leeward.yaml", CONTEXTS);
    repo.commit("Name the contexts");

    let check = leeward(&repo, &["check", "--git-only"]).stdout;
    assert!(check.contains("\neu:shop/db "), "{check}");

    let error = leeward(&repo, &["plan", "--cluster", "us:shop/db"]).stderr;
    let hint = "hint: leeward plan --cluster shop/db --context us --manual\n";
    assert!(error.ends_with(hint), "{error}");
}

#[test]
fn an_open_incident_is_not_continued_by_hand() {
    let bases = Bases::start();
    let entry = bases.entry("v1");
    let repo = two_sites(&entry, &entry);
    leeward(&repo, &FAILOVER).success();
    repo.merge("leeward/old-1122/protect");
    repo.replace("us/kustomization.yaml", &entry, &unreachable_entry());
    repo.commit("Lose the remote");

    let run = leeward(&repo, &["plan", "--stage=resume", "--cluster=us:shop/db"]);

    assert!(run.stderr.ends_with("so wait for the remote\n"), "{run:?}");
    let status = leeward(&repo, &["status"]).stdout;
    assert!(status.contains("--cluster eu:shop/db"), "{status}");
}

#[test]
fn a_revision_cannot_become_an_option_or_a_refspec() {
    let bases = Bases::start();
    for revision in [
        "refs/*",
        "main:refs/x",
        "%2Bmain",
        "--upload-pack=touch%20x",
    ] {
        let repo = two_sites(&bases.entry(revision), &bases.entry(revision));

        let run = leeward(&repo, &["build", "eu"]);

        assert!(
            run.code == REFUSED && run.stderr.contains("its `ref`"),
            "{run:?}"
        );
    }
    assert_eq!(bases.count_fetches(), 0);
}
