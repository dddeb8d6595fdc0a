//! Which builder each command uses, and how often `advance` builds a root.
//!
//! A script in `PATH` logs each start of `kustomize`. The observed roots use a feature that the
//! built-in builder lacks, so the log also shows the builds of a builder that ignores `--builder`.

use crate::support::advance::world::World;
use crate::support::exit_code::USAGE;
use crate::support::programs;
use crate::support::repo::{Run, TestRepo, search_path};
use crate::support::script::write_script;
use crate::support::two_sites::{MANIFEST, NO_CONTEXTS, SITES, TwoSites};

/// A line of the manifest that tells the newest commit from earlier ones.
const NEWEST_IMAGE: &str = "image: newest";

/// One start of `kustomize`.
#[derive(Debug)]
struct Start {
    /// The name of the built folder. It is empty if the program was asked for its version.
    root: String,
    has_newest_image: bool,
}

fn require_program(repo: &TestRepo, root: &str) {
    let path = format!("{root}/kustomization.yaml");
    repo.append(&path, "buildMetadata: [managedByLabel]\n");
}

fn let_key_expire(repo: &TestRepo) {
    let annotated = "      old:\n        annotations: {leeward/key-expires: '2026-12-01'}\n";
    repo.replace(MANIFEST, "      old:\n", annotated);
}

/// Returns a script that logs its start, and runs the installed `kustomize` or `kubectl`.
fn logging_script() -> String {
    let build = match programs::find("kustomize") {
        Some(path) => format!("'{}' build", path.display()),
        None => format!(
            "'{}' kustomize",
            programs::find("kubectl").unwrap().display()
        ),
    };
    format!(
        r#"echo "${{2##*/}} $(grep -sh '{NEWEST_IMAGE}' {MANIFEST})" >>"$0.log"
[ "$1" = version ] && exec echo v5.6.0
shift
exec {build} "$@"
"#
    )
}

/// Runs leeward with the logging script. leeward prefers `kustomize`, so it never starts `kubectl`.
fn run_logged(world: &mut World, line: &str) -> (Run, Vec<Start>) {
    let folder = tempfile::tempdir().unwrap();
    let script = folder.path().join("kustomize");
    write_script(&script, &logging_script());
    let log = script.with_extension("log");
    std::fs::write(&log, "").unwrap();

    let path = format!("{}:{}", folder.path().display(), search_path().display());
    let mut command = world.command(&line.split(' ').collect::<Vec<_>>());
    let run = Run::from_output(command.env("PATH", path).output().unwrap());
    assert_ne!(run.code, USAGE, "{line}: {run:?}");

    let parse = |line: &str| Start {
        root: line.split(' ').next().unwrap().to_owned(),
        has_newest_image: line.contains(NEWEST_IMAGE),
    };
    let log = std::fs::read_to_string(log).unwrap();
    (run, log.lines().map(parse).collect())
}

/// Commits a change that every root includes, and returns the roots of that commit that `advance`
/// builds, once for each build.
fn list_base_builds(world: &mut World, expected_output: &str) -> Vec<String> {
    world
        .person
        .replace(MANIFEST, "image: backup", NEWEST_IMAGE);
    world.person.commit("Update the image");
    world.push();
    world.apply();

    let (run, mut starts) = run_logged(world, "advance --builder binary");
    assert!(run.stdout.contains(expected_output), "{run:?}");

    starts.retain(|start| start.has_newest_image && !start.root.is_empty());
    let mut roots: Vec<String> = starts.into_iter().map(|start| start.root).collect();
    roots.sort();
    roots
}

/// Starts a healthy world in which only the program can build `roots`, and a key expires soon.
fn start_world(roots: &[&str]) -> World {
    World::healthy_with(|repo| {
        let_key_expire(repo);
        for root in roots {
            require_program(repo, root);
        }
    })
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_builtin_builder_never_starts_the_program() {
    let mut world = start_world(&["us"]);
    let (status, starts) = run_logged(&mut world, "status");
    assert!(status.stdout.contains("key-expires"), "{status:?}");
    assert!(starts.iter().any(|start| start.root == "us"), "{starts:?}");

    let mut offenders = Vec::new();
    let mut run_all = |world: &mut World, state: &str, lines: &[&str]| {
        for line in lines {
            let (_, starts) = run_logged(world, &format!("{line} --builder builtin"));
            if !starts.is_empty() {
                offenders.push(format!("{state}: {line}"));
            }
        }
    };

    run_all(
        &mut world,
        "idle",
        &["advance", "status", "check", "build us", "init", "rbac"],
    );

    world.start_outage();
    run_all(
        &mut world,
        "outage",
        &[
            "check",
            "plan --all --storage old --to new",
            "propose --cluster eu:shop/db --storage old --to new --context eu",
            "advance",
        ],
    );

    world.merge_and_apply();
    run_all(
        &mut world,
        "incident",
        &[
            "preview --base HEAD~1 --head HEAD --context eu",
            "status --context eu",
            "verify --wait-timeout 0",
            "plan --stage resume",
            "advance",
        ],
    );

    assert!(offenders.is_empty(), "{offenders:#?}");
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_idle_run_builds_each_root_once() {
    let mut world = start_world(&SITES);

    assert_eq!(list_base_builds(&mut world, "Nothing to do"), SITES);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_run_with_an_open_incident_builds_each_root_of_the_base_once() {
    let mut world = start_world(&SITES);
    world.start_outage();
    world.advance();
    world.merge_and_apply();

    assert_eq!(list_base_builds(&mut world, "Started a test backup"), SITES);
}

#[test]
fn a_build_that_times_out_is_not_repeated_without_the_load_restrictor() {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    let folder = tempfile::tempdir().unwrap();
    write_script(
        &folder.path().join("kustomize"),
        "[ \"$1\" = version ] && exec echo v5.6.0\nexec sleep 60\n",
    );
    let path = format!("{}:{}", folder.path().display(), search_path().display());

    let line = "plan --cluster eu:shop/db --to new --builder binary --timeout 1 --verbose";
    let run = repo.leeward_with_env(&line.split(' ').collect::<Vec<_>>(), &[("PATH", &path)]);

    let builds = run
        .stderr
        .lines()
        .filter(|line| line.contains(" build eu") && !line.contains("kustomize"));
    assert_eq!(builds.count(), 1, "{run:?}");
}
