//! Tests of the guard for a kustomization that several Kubernetes clusters (sites) deploy.

use super::fixture::PlanCase;
use crate::model::finding::Level;
use crate::model::incident::Stage;
use crate::plan::{ClusterInstance, check_instances};

#[test]
fn two_sites_may_leave_a_shared_location_but_not_enter_it() {
    let plan = PlanCase::failover().plan();
    let sites = ["eu", "us"].map(|site| ClusterInstance {
        description: site.to_owned(),
        backup: plan.cluster.backup.clone(),
        is_template: false,
    });
    let check = |stage, sites| {
        check_instances(&plan, stage, None, sites).map(|finding| (finding.id, finding.level))
    };

    // A single site shares nothing.
    assert_eq!(check(Stage::Protect, &sites[..1]), None);

    // These stages would send the backups and binlogs of both sites to one new location.
    assert_eq!(
        check(Stage::Protect, &sites),
        Some(("sites-share-location", Level::Refuse))
    );
    assert_eq!(
        check(Stage::Resume, &sites),
        Some(("sites-share-location", Level::Refuse))
    );

    // A failback returns to the original storage.
    assert_eq!(check(Stage::Failback, &sites), None);
}
