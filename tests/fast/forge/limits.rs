//! The time and the number of requests that a search for a pull request may take.

use std::time::Duration;

use leeward_adapters::forge::ForgeKind;

use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::fake::{FakeForge, endpoints};
use crate::support::forge::fixture::{BRANCH, connect_with_timeout, marker, sample_spec};

#[test]
fn time_between_requests_does_not_count_against_the_limit() {
    let forge = FakeForge::new(ForgeKind::Gitea);
    let request_timeout = Duration::from_secs(2);
    let client = connect_with_timeout(forge.kind, forge.server.port, request_timeout);

    // The total limit is three times that of a request. `advance` spends such a pause on probes.
    std::thread::sleep(request_timeout * 3);
    assert!(client.find(BRANCH, "main", &marker()).unwrap().is_none());
}

#[test]
fn gitea_is_not_asked_for_pull_requests_older_than_the_match() {
    let forge = FakeForge::new(ForgeKind::Gitea);
    let closed = |number, head| StoredPull {
        is_open: false,
        ..StoredPull::new(number, "other", head, "")
    };
    forge.edit(|state| {
        state
            .pulls
            .extend((1000..3000).map(|number| closed(number, "feature")));
    });
    let ours = forge.open_or_update(&sample_spec()).unwrap().pull.number;
    forge.merge_latest_pull("abc");
    // These have the branch but not the marker, so the search has to pass them.
    forge.edit(|state| {
        state
            .pulls
            .extend((3000..3004).map(|number| closed(number, BRANCH)));
    });
    forge.server.clear_requests();

    let found = forge.client().find(BRANCH, "main", &marker()).unwrap();
    assert_eq!(found.unwrap().number, ours);
    let mut listings = forge.server.requests();
    listings.retain(|request| request.line() == endpoints::list_pulls(forge.kind));
    assert!((2..=6).contains(&listings.len()), "{}", listings.len());
}
