//! A rotation records the expiry date of the new key in Git. `status` warns about it, even after
//! the incident's cleanup.

use crate::support::repo::TestRepo;
use crate::support::text::one_line;

#[test]
fn status_warns_about_an_expiring_key_before_and_after_cleanup() {
    let repo = TestRepo::gitops();
    let rotate = ["propose", "--storage", "minio-a", "--action", "rotate"];

    let propose_and_merge = |args: &[&str], branch: &str| {
        let run = repo.leeward(args);
        assert_eq!(run.code, 0, "{run:?}");
        repo.git(&["merge", "-q", "--ff-only", branch]);
        repo.git(&["branch", "-q", "-d", branch]);
    };
    let output_at = |args: &[&str], now: &str| {
        let run = repo.leeward_with_env(args, &[("LEEWARD_NOW", now)]);
        one_line(&run.stdout)
    };
    propose_and_merge(
        &[&rotate[..], &["--key-expires", "2027-03-01"]].concat(),
        "leeward/minio-a-1122/protect",
    );

    // There is no warning 31 days before the date.
    assert!(!output_at(&["status"], "2027-01-29T10:00:00Z").contains("key-expires"));

    let before_expiry = output_at(&["status"], "2027-02-20T10:00:00Z");
    let warning = "key-expires: the key of `minio-a` ends on 2027-03-01, in 9 days: pxc-a/cluster1, pxc-b/cluster1";
    assert!(before_expiry.contains(warning), "{before_expiry}");

    let day_before = output_at(&["status"], "2027-02-28T10:00:00Z");
    assert!(day_before.contains("in 1 day: "), "{day_before}");

    propose_and_merge(
        &[
            "propose",
            "--incident",
            "minio-a-1122",
            "--stage",
            "cleanup",
        ],
        "leeward/minio-a-1122/cleanup",
    );

    // Without a command, leeward prints its overview.
    let after_expiry = output_at(&[], "2027-03-02T10:00:00Z");
    assert!(
        after_expiry.starts_with("No open incident.")
            && after_expiry.contains("the key of `minio-a` ended on 2027-03-01"),
        "{after_expiry}"
    );

    // A rotation without `--key-expires` removes the date.
    propose_and_merge(&rotate, "leeward/minio-a-1122-2/protect");
    assert!(!output_at(&[], "2027-03-02T10:00:00Z").contains("ended"));
}
