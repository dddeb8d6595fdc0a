//! Tests of the guard for a root that several sites deploy.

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

    assert_eq!(check(Stage::Protect, &sites[..1]), None);
    assert_eq!(
        check(Stage::Protect, &sites),
        Some(("sites-share-location", Level::Refuse))
    );
    assert_eq!(
        check(Stage::Resume, &sites),
        Some(("sites-share-location", Level::Refuse))
    );
    assert_eq!(check(Stage::Failback, &sites), None);
}
