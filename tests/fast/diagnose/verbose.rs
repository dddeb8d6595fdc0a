//! `-v` where a diagnosis asks a storage: on stderr alone, with nothing that is secret.

use crate::diagnose::probe::{KEYS, server, sound};
use crate::support::repo::World;

#[test]
fn the_answer_stays_and_each_request_has_a_line_without_keys() {
    let (url, _) = server(Box::new(sound));
    let server = url.strip_suffix("c1").unwrap();
    let world = World::empty();
    let quiet = world.leeward_with(&["diagnose", "--probe", &url], &KEYS);
    let run = world.leeward_with(&["diagnose", "-v", "--probe", &url], &KEYS);
    // The answer says in how many ms the storage answered, which may wrap a line.
    let words = |text: &str| text.replace(|c: char| c.is_numeric() || c.is_whitespace(), "");
    assert_eq!((run.code, words(&run.stdout)), (quiet.code, words(&quiet.stdout)));
    assert_eq!(quiet.stderr, "");
    assert!(
        run.stderr.contains(&format!("] storage GET {server}")) && run.stderr.contains("] took "),
        "{}",
        run.stderr
    );
    assert!(!run.stderr.contains("sesame") && !run.stderr.contains("X-Amz"), "{}", run.stderr);
}
