//! A cron expression that crashes the operator, which stops backups for all of its clusters.
//!
//! The test runs only with `LEEWARD_FIDELITY=all`, because other tests share that operator.

use serde_json::json;

use super::{FAILOVER, schedule};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::{PxcCluster, SCHEDULE_TIMEOUT};

/// Fires every minute. Its base 32 checksum has four digits, and the operator slices five
/// (docs/internals/operator.md 12.32).
const SHORT_CHECKSUM_CRON: &str = "*,52 *,13 * * *";

pub(crate) fn a_cron_with_a_short_checksum_crashes_the_operator(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({"pitr": {"enabled": false}}));
    let bad_settings = json!({"schedule": [schedule("short", SHORT_CHECKSUM_CRON, "minio")]});
    pxc.assert_plan_warns(&bad_settings, &FAILOVER, "cron-hazard");

    pxc.patch_backup_spec(&bad_settings);
    let log = pxc.operator.wait_for_exit(SCHEDULE_TIMEOUT).unwrap();
    assert!(
        log.contains("slice bounds out of range [:5] with length 4"),
        "{log}"
    );

    // With another expression, the restarted operator works again.
    pxc.patch_backup_spec(&json!({"schedule": [schedule("short", "* * * * *", "minio")]}));
    pxc.operator.restart().unwrap();
    pxc.wait_for_scheduled_backup("short", "minio");
}
