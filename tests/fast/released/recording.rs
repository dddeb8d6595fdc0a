//! Records the fixtures that need servers. With `LEEWARD_RECORD_RELEASE=PROGRAM`, that program writes
//! each fixture that is missing.

use super::fixture;
use crate::advance::world::World;
use crate::support::repo::{Run, env_var};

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

pub(super) fn run(world: &World, program: &str, args: &[&str]) -> Run {
    let mut command = world.hosted.local.command_in_repo(program);
    command.args(args).env("LEEWARD_NOW", world.now.to_string());
    Run::from_output(command.output().unwrap())
}
