//! `-v` where a proposal goes to a remote and its forge: each call has its line, none of them the token.

use crate::forge::setting::CANARY;
use crate::forge::site::{FAILOVER, Run, Site};

#[test]
fn each_call_of_a_proposal_has_a_line_and_no_token_is_in_it() {
    for site in Site::each("each_call_of_a_proposal_has_a_line_and_no_token_is_in_it") {
        let port = site.world.server.port;
        let url = format!("http://oauth2:{CANARY}@127.0.0.1:{port}/{}.git", site.project());
        site.git(&["remote", "set-url", "origin", &url]);
        // `Run::of` refuses the token in every form in which it is sent.
        let Run { code, stderr, .. } = site.leeward(&FAILOVER, &[("LEEWARD_VERBOSE", "1")]);
        assert_eq!(code, Some(0), "{stderr}");
        let numbers = |word: &str| {
            let of = |line: &str| {
                Some(line.strip_prefix('[')?.split_once("] ")?.0.to_owned()).filter(|_| line.contains(word))
            };
            stderr.lines().filter_map(of).collect::<Vec<_>>()
        };
        let ended = numbers("] took ");
        for call in ["] git push ", "] git ls-remote ", "] forge `POST ", "] forge `GET ", "] build "] {
            let begun = numbers(call);
            assert!(!begun.is_empty() && begun.iter().all(|number| ended.contains(number)), "{call}: {stderr}");
        }
    }
}
