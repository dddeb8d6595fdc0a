//! Compares leeward with the recoverers of earlier operators.
//!
//! They are built with the libraries of 1.20.0.

use crate::restore::recoverers::RecovererEnv;
use crate::testbed::Testbed;

pub(crate) const UP_TO_1_18: [&str; 4] =
    ["pitr-1.14.0", "pitr-1.16.1", "pitr-1.17.0", "pitr-1.18.0"];

pub(crate) fn agrees_with_the_recoverers_up_to_1_18(testbed: &Testbed) {
    let env = RecovererEnv::start(testbed, "recoverers-1-18");
    for program in UP_TO_1_18 {
        assert_eq!(
            env.compare(program, program.trim_start_matches("pitr-")),
            ["discarded-without-overlap", "right-after-restore"]
        );
    }
}

/// This version has no pinned build, so it has to be in `LEEWARD_TESTBED_BIN`.
pub(crate) fn agrees_with_the_recoverer_of_1_19(testbed: &Testbed) {
    let env = RecovererEnv::start(testbed, "recoverer-1-19");
    assert_eq!(
        env.compare("pitr-1.19.0", "1.19.0"),
        ["discarded", "discarded-without-overlap"]
    );
}
