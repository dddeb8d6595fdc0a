//! A key that ends: the rotation notes the day in Git, and `status` warns before, also once the incident is over.

use crate::support::repo::World;

#[test]
fn status_warns_before_a_key_ends_and_after_the_overlay_went() {
    let world = World::gitops();
    let rotate = ["propose", "--storage", "minio-a", "--action", "rotate", "--key-expires"];
    let merged = |words: &[&str], branch: &str| {
        let run = world.leeward(words);
        assert_eq!(run.code, 0, "{run:?}");
        world.git(&["merge", "-q", "--ff-only", branch]);
        world.git(&["branch", "-q", "-d", branch]);
    };
    let said = |words: &[&str], now: &str| {
        let run = world.leeward_with(words, &[("LEEWARD_NOW", now)]);
        run.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    merged(&[&rotate[..], &["2027-03-01"]].concat(), "leeward/minio-a-1122/protect");
    assert!(!said(&["status"], "2027-01-29T10:00:00Z").contains("key-expires"));
    let soon = said(&["status"], "2027-02-20T10:00:00Z");
    let ends = "key-expires: the key of `minio-a` ends on 2027-03-01, in 9 days: pxc-a/cluster1, pxc-b/cluster1";
    assert!(soon.contains(ends), "{soon}");

    merged(&["propose", "--incident", "minio-a-1122", "--stage", "cleanup"], "leeward/minio-a-1122/cleanup");
    let over = said(&[], "2027-03-02T10:00:00Z");
    assert!(
        over.starts_with("No open incident.") && over.contains("the key of `minio-a` ended on 2027-03-01"),
        "{over}"
    );
    // The next key has no end.
    merged(&rotate[..rotate.len() - 1], "leeward/minio-a-1122/protect");
    assert!(!said(&[], "2027-03-02T10:00:00Z").contains("ended"));
}
