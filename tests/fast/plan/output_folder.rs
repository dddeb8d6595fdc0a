//! `plan --out` writes its files only if the whole run succeeds.

use crate::support::exit_code::REFUSED;
use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

#[test]
fn a_refused_script_leaves_no_output_folder() {
    // The plan is fine, but the script cannot tell the two sites apart without contexts.
    let repo = TwoSites::new(NO_CONTEXTS).repo;

    let run = repo.leeward(&["plan", "--storage", "old", "--direct", "--out", "../out"]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(run.stderr.contains("each needs its own context"), "{run:?}");
    assert!(!repo.temp_dir().join("out").exists());
}
