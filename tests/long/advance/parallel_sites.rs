//! A site that does not answer must not delay the reading of the others.

use std::collections::BTreeSet;
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use crate::support::advance::world::World;

/// Ends the wait of a failing test.
const PATIENCE: Duration = Duration::from_mins(1);

#[derive(Default)]
struct Contacts {
    sites: BTreeSet<&'static str>,
    has_waited_in_vain: bool,
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn all_sites_are_contacted_before_the_first_answers() {
    let mut world = World::healthy();
    let shared = Arc::new((Mutex::new(Contacts::default()), Condvar::new()));
    for site in &world.sites {
        let (name, shared) = (site.name, Arc::clone(&shared));
        site.api.before_request(move |line, _| {
            // Only `Sites::observe` asks for one cluster by its name.
            if !line.ends_with("/perconaxtradbclusters/db") {
                return;
            }

            let (contacts, changed) = &*shared;
            let mut contacts = contacts.lock().unwrap();
            contacts.sites.insert(name);
            changed.notify_all();
            let (mut contacts, wait) = changed
                .wait_timeout_while(contacts, PATIENCE, |contacts| contacts.sites.len() < 2)
                .unwrap();
            contacts.has_waited_in_vain |= wait.timed_out();
        });
    }

    let report = world.advance();

    let contacts = shared.0.lock().unwrap();
    assert_eq!(contacts.sites.len(), 2);
    assert!(!contacts.has_waited_in_vain);
    assert_eq!(report.state(), "idle", "{:#}", report.0);
}
