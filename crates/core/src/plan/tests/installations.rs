//! Tests for the warnings about the installations that a merge reaches.

use serde_json::Value;

use super::fixture::PlanCase;
use crate::discovery::{Controller, Installation, Owner, Site};
use crate::model::path::RepoPath;
use crate::model::revision::Revision;
use crate::plan::{ClusterInstance, check_revisions, warn_shared_root};

fn installation(branch: &str) -> Installation {
    Installation {
        site: Site::default(),
        owner: Owner {
            controller: Controller::Flux,
            display_name: "Kustomization apps".to_owned(),
            file: RepoPath::default(),
            manifest: Value::Null,
            namespace: None,
            substitution: None,
            transforms: Vec::new(),
            suspension_reason: None,
        },
        revision: Some(Revision::Branch(branch.to_owned())),
        is_template: false,
        is_generated: false,
    }
}

#[test]
fn an_owner_on_another_branch_gets_one_warning() {
    let installations = ["main", "production", "production"].map(installation);

    let findings = check_revisions(&installations, Some("main"), Some(true));
    assert_eq!(findings.len(), 1);
    assert_eq!(findings[0].id, "owner-follows-other");
    assert!(findings[0].message.contains("production"));
}

#[test]
fn the_warning_about_a_shared_root_names_each_instance() {
    let instances = ["site-eu", "site-us"].map(|site| ClusterInstance {
        description: site.to_owned(),
        backup: PlanCase::failover().subject.current.backup,
        is_template: false,
    });

    let finding = warn_shared_root(&instances);
    assert_eq!(finding.id, "root-shared");
    for instance in &instances {
        assert!(finding.message.contains(&instance.description));
    }
}
