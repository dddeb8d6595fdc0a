//! The entry point of the `leeward` executable.

use std::process::ExitCode;

fn main() -> ExitCode {
    leeward::run()
}
