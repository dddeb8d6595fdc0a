//! `status` while a cleanup, the last stage of an incident, is proposed. Its branch deletes the
//! incident file, whereas other stages change that file.
//!
//! `TwoSites` has a cluster `db` in each of the folders `eu` and `us`.

use crate::support::two_sites::{NO_CONTEXTS, TwoSites};

#[test]
fn an_open_cleanup_is_shown_only_for_its_cluster() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.run_and_merge("leeward propose --storage old --to new");
    sites.propose_and_merge("--stage resume --confirmed-backup full-1");
    sites
        .repo
        .leeward(&["propose", "--cluster", "eu:db", "--stage", "cleanup"])
        .success();

    let status = sites.read_status();
    let [eu, us] = status["incidents"].as_array().unwrap().as_slice() else {
        panic!("{status}")
    };

    assert_eq!(eu["proposed"]["stage"], "cleanup");
    assert_eq!(
        eu["next"],
        "leeward preview --head leeward/old-1122/cleanup"
    );
    assert!(us["proposed"].is_null(), "{us}");
}
