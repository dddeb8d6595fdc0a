//! Records the fixtures that need servers. With `LEEWARD_RECORD_RELEASE=PROGRAM`, that program writes
//! each fixture that is missing.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::fixture;
use crate::support::advance::world::World;
use crate::support::repo::{Run, TestRepo, env_var};

/// Reads a fixture. If it is missing, `record` gets the released program and returns the content.
pub(super) fn read_or_record(
    release: &str,
    name: &str,
    record: impl FnOnce(&str) -> String,
) -> String {
    let path = fixture(release, name);
    if let Some(program) = env_var("LEEWARD_RECORD_RELEASE")
        && !path.exists()
    {
        std::fs::write(&path, record(program.to_str().unwrap())).unwrap();
    }
    std::fs::read_to_string(path).unwrap()
}

/// Like [`read_or_record`], for a fixture that is one JSON document.
pub(super) fn read_or_record_json<T: Serialize + DeserializeOwned>(
    release: &str,
    name: &str,
    record: impl FnOnce(&str) -> T,
) -> T {
    let text = read_or_record(release, name, |program| {
        serde_json::to_string_pretty(&record(program)).unwrap() + "\n"
    });
    serde_json::from_str(&text).unwrap()
}

pub(super) fn run(world: &World, program: &str, args: &[&str]) -> Run {
    run_in(&world.hosted.local, program, &world.now.to_string(), args)
}

/// Runs today's program or a released one at the time `now`.
pub(super) fn run_in(repo: &TestRepo, program: &str, now: &str, args: &[&str]) -> Run {
    let mut command = repo.command_in_repo(program);
    command.args(args).env("LEEWARD_NOW", now);
    Run::from_output(command.output().unwrap())
}
