//! Fails every read in turn.
//!
//! An undisturbed run shows which requests a command sends. Each of them, and each file, is then
//! broken in several ways. A test runs a sample of these cases: `LEEWARD_READS_CASES` sets its size
//! for each repository, or is `all`, and `LEEWARD_LAWS_SEED` chooses it.

use std::collections::BTreeMap;

use leeward_adapters::forge::ForgeKind;

use super::estate::{Estate, KUBECONFIG};
use super::layouts::Layout;
use super::outcome::Outcome;
use crate::support::exit_code::SUCCESS;
use crate::support::http::{Request, Response, Server};
use crate::support::random::Random;
use crate::support::repo::{Run, TestRepo, env_var};

const DEFAULT_CASES: usize = 4;
const REPOSITORIES: [([Layout; 2], ForgeKind); 3] = [
    ([Layout::Manifest, Layout::HelmRelease], ForgeKind::Gitea),
    (
        [Layout::Application, Layout::DeclaredValues],
        ForgeKind::GitHub,
    ),
    ([Layout::Helmfile, Layout::Manifest], ForgeKind::GitLab),
];
/// The message of a server that fails.
const SERVER_MESSAGE: &str = "the disk is on fire";
/// A part of a request, and a text by which a message can refer to that request.
const SUBJECTS: [(&str, &str); 17] = [
    (".git/", "`origin`"),
    ("/secrets/", "Secret"),
    ("/perconaxtradbclusters", "the cluster"),
    ("/perconaxtradbclusterbackups", "the Backups"),
    ("/perconaxtradbclusterrestores", "another Restore"),
    ("/pods", "pod"),
    ("/pulls", "pull request"),
    ("/merge_requests", "pull request"),
    ("GET /pxc", "InternalError"),
    ("HEAD /pxc/", "from this machine"),
    ("/minio/health/", "from this machine"),
    ("list-type=", "list"),
    (".md5", ".md5"),
    ("_info.0", "_info.0"),
    ("backup-my.cnf", "backup-my.cnf"),
    ("xtrabackup_checkpoints", "xtrabackup_checkpoints"),
    ("/binlog_", "binlog_"),
];
const GARBAGE: &str = "\t]: <html \"\n";

#[test_with::executable(kustomize || kubectl)]
#[test]
fn check() {
    sweep(&["check"], false);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn idle_advance() {
    sweep(&["advance"], false);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn advance_in_an_outage() {
    sweep(&["advance"], true);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn backups_verify() {
    sweep(&["backups", "--verify"], false);
}

fn sweep(args: &[&str], has_outage: bool) {
    let setting = |name| env_var(name).map(|value| value.into_string().unwrap());
    let mut random =
        Random::new(setting("LEEWARD_LAWS_SEED").map_or(0, |seed| seed.parse().unwrap()));
    let sample_size = match setting("LEEWARD_READS_CASES").as_deref() {
        Some("all") => usize::MAX,
        Some(number) => number.parse().unwrap(),
        None => DEFAULT_CASES,
    };

    let mut violation_count = 0;
    for (layouts, forge) in REPOSITORIES {
        let estate = Estate::healthy(layouts, forge);
        if has_outage {
            estate.start_outage();
        }
        let expected = Outcome::new(&estate.run(args), &estate);
        assert_eq!(expected.exit_code, SUCCESS, "{layouts:?}: {expected:#?}");
        assert_eq!(expected.clusters.len(), 2, "{layouts:?}: {expected:#?}");
        assert_eq!(
            expected.pull_count,
            usize::from(has_outage),
            "{layouts:?}: {expected:#?}"
        );

        let mut cases = list_cases(&estate);
        random.shuffle(&mut cases);
        cases.truncate(sample_size);

        let mut unchanged_count = 0;
        for case in &cases {
            estate.reset();
            let outcome = Outcome::new(&case.run(&estate, args), &estate);
            if outcome.has_result_of(&expected) {
                unchanged_count += 1;
            } else if let Some(violation) = outcome.find_violation(&expected, &case.names(&estate))
            {
                println!("{args:?} on {layouts:?}, {case:?}: {violation}");
                violation_count += 1;
            }
        }
        let total = cases.len();
        println!("{args:?} on {layouts:?}: {total} cases, {unchanged_count} with the same result");
    }

    assert_eq!(violation_count, 0);
}

/// One read, and the way in which it fails.
#[derive(Debug)]
enum Case {
    File {
        path: String,
        fault: FileFault,
    },
    Request {
        server: &'static str,
        line: String,
        /// How many equal requests succeed first. All later ones fail, including retries.
        successes: usize,
        fault: RequestFault,
    },
}

#[derive(Debug, Clone, Copy)]
enum FileFault {
    /// The clone has lost the content.
    Error,
    GarbageAtTheEnd,
    OnlyGarbage,
}

#[derive(Debug, Clone, Copy)]
enum RequestFault {
    Error,
    Garbage,
    /// Valid JSON without the expected fields.
    EmptyObject,
}

/// Lists the cases for all files, and for the requests that the servers have recorded.
fn list_cases(estate: &Estate) -> Vec<Case> {
    let mut cases = Vec::new();
    for path in estate
        .hosted
        .local
        .git(&["ls-files"])
        .lines()
        .chain([KUBECONFIG])
    {
        for fault in [
            FileFault::Error,
            FileFault::GarbageAtTheEnd,
            FileFault::OnlyGarbage,
        ] {
            let path = path.to_owned();
            cases.push(Case::File { path, fault });
        }
    }

    for (name, server) in estate.servers() {
        // Requests run concurrently, so only their sorted list is repeatable.
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        for request in server.requests() {
            *counts.entry(request_line(&request)).or_default() += 1;
        }

        for (line, count) in counts {
            for successes in 0..count {
                let faults = [
                    RequestFault::Error,
                    RequestFault::Garbage,
                    RequestFault::EmptyObject,
                ];
                cases.extend(faults.map(|fault| Case::Request {
                    server: name,
                    line: line.clone(),
                    successes,
                    fault,
                }));
            }
        }
    }
    cases
}

fn request_line(request: &Request) -> String {
    format!("{} {}", request.method, request.target)
}

fn find_server<'a>(estate: &'a Estate, wanted: &str) -> &'a Server {
    let mut servers = estate.servers().into_iter();
    servers.find(|(name, _)| *name == wanted).unwrap().1
}

impl Case {
    fn run(&self, estate: &Estate, args: &[&str]) -> Run {
        match self {
            Self::File { path, fault }
                if path == KUBECONFIG || matches!(fault, FileFault::Error) =>
            {
                estate.run_after(args, |job| fault.apply(job, path))
            }
            Self::File { path, fault } => {
                estate.change(|repo| fault.apply(repo, path));
                estate.run(args)
            }
            Self::Request {
                server,
                line,
                successes,
                fault,
            } => {
                let response = fault.response(server);
                let mut responses =
                    std::iter::repeat_n(None, *successes).chain(std::iter::repeat(Some(response)));
                let broken_line = line.clone();
                find_server(estate, server).intercept(move |request| {
                    if request_line(request) == broken_line {
                        responses.next()?
                    } else {
                        None
                    }
                });
                estate.run(args)
            }
        }
    }

    /// Returns the texts by which a person recognises the read.
    fn names(&self, estate: &Estate) -> Vec<String> {
        match self {
            Self::File { path, fault } => {
                // kustomize names a file relative to its root.
                let (folder, file) = path.rsplit_once('/').unwrap_or((".", path));
                let mut names = vec![file.to_owned()];
                // If nothing is left of the content, only its root or its cluster may be known.
                if matches!(fault, FileFault::OnlyGarbage) {
                    names.extend([format!("`{folder}`"), format!("`{folder}/values:shop/db`")]);
                }
                names
            }
            Self::Request { server, line, .. } => {
                let mut names = vec![
                    SERVER_MESSAGE.to_owned(),
                    format!("127.0.0.1:{}", find_server(estate, server).port),
                    format!("`{server}`"),
                ];
                let subjects = SUBJECTS.iter().filter(|(part, _)| line.contains(part));
                names.extend(subjects.map(|(_, name)| (*name).to_owned()));
                names
            }
        }
    }
}

impl FileFault {
    fn apply(self, repo: &TestRepo, path: &str) {
        match self {
            Self::Error if path == KUBECONFIG => {
                std::fs::remove_file(repo.path().join(path)).unwrap();
            }
            Self::Error => {
                unpack_objects(repo);
                let id = repo.rev_parse(&format!("HEAD:{path}"));
                let object = format!(".git/objects/{}/{}", &id[..2], &id[2..]);
                std::fs::remove_file(repo.path().join(object)).unwrap();
            }
            Self::GarbageAtTheEnd => repo.append(path, GARBAGE),
            Self::OnlyGarbage => repo.write(path, GARBAGE),
        }
    }
}

/// Gives each object of a new clone its own file. A local clone may have no pack.
fn unpack_objects(repo: &TestRepo) {
    let script = "mv .git/objects/pack .git/packed && \
        for pack in $(find .git/packed -name '*.pack'); do git unpack-objects -q < $pack || exit; done";
    Run::from_command(&mut repo.shell_command(script)).success();
}

impl RequestFault {
    fn response(self, server: &str) -> Response {
        match self {
            Self::Error if ["old", "new"].contains(&server) => Response::new(
                500,
                format!(
                    "<Error><Code>InternalError</Code><Message>{SERVER_MESSAGE}</Message></Error>"
                ),
            ),
            Self::Error => Response::json(
                500,
                &serde_json::json!({"apiVersion": "v1", "kind": "Status", "code": 500, "message": SERVER_MESSAGE}),
            ),
            Self::Garbage => Response::new(200, GARBAGE),
            Self::EmptyObject => Response::json(200, "{}"),
        }
    }
}
