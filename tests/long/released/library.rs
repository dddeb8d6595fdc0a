//! A Rust program written against 0.1.0, which calls the workflows with its own `Repository`.

#![expect(deprecated, reason = "these tests cover the wrappers")]

use std::collections::BTreeSet;

use leeward::git::{Repository, Signing};
use leeward::kubernetes::KubeOptions;
use leeward::model::config::Config;
use leeward::model::incident::Stage;
use leeward::plan::StorageScope;
use leeward::render::overlay::ActivationMethod;
use leeward::workflow::plan::{self, PlanRequest};
use leeward::workflow::preview::{self, LiveOptions, PreviewRequest};
use leeward::workflow::propose::{self, ProposeRequest};
use leeward::workflow::recovery::{
    self, IncidentOptions, KeyOptions, RecoveryFlags, RecoveryRequest, RepairOptions,
    SelectionOptions, TargetOptions,
};
use leeward::workflow::{BuildOptions, RepositoryOptions, sites};

use crate::support::repo::NOW;
use crate::support::two_sites::{NO_CONTEXTS, SITES, TwoSites};

const BRANCH: &str = "leeward/outage/protect";

/// The path is only for suggested commands, so nothing may open it.
fn repository_options() -> RepositoryOptions {
    RepositoryOptions {
        path: "/no/such/folder".into(),
        base: None,
    }
}

fn failover() -> RecoveryRequest {
    RecoveryRequest {
        repository: repository_options(),
        selection: SelectionOptions {
            clusters: Vec::new(),
            all: true,
            exclude: Vec::new(),
            storage: Some("old".to_owned()),
            scope: StorageScope::Endpoint,
        },
        target: TargetOptions {
            name: Some("new".to_owned()),
            ..TargetOptions::default()
        },
        repair: RepairOptions::default(),
        incident: IncidentOptions {
            id: Some("outage".to_owned()),
            action: None,
            stage: Stage::Protect,
            reason: None,
            confirmed_backup: None,
        },
        config: None,
        build: BuildOptions::default(),
        restrictor: None,
        create_kustomization: false,
        methods: &[ActivationMethod::Component],
        operator_version: None,
        diagnosis: None,
        verdicts: Vec::new(),
        access: None,
        keys: KeyOptions::default(),
        flags: RecoveryFlags::default(),
    }
}

#[test]
fn plans_proposes_and_previews_in_the_callers_repository() {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.repo.git(&["config", "user.name", "Test"]);
    sites
        .repo
        .git(&["config", "user.email", "test@example.org"]);
    let repository = Repository::open(&sites.repo.path()).unwrap();
    let now = NOW.parse().unwrap();

    let recovery = recovery::recover(&repository, &failover(), now).unwrap();
    assert_eq!(recovery.cluster_names, ["eu:shop/db", "us:shop/db"]);

    let request = PlanRequest {
        recovery: failover(),
        output_folder: None,
        direct_script: false,
        is_manual: false,
        controller_context: None,
    };
    let planned = plan::run(&repository, request, now).unwrap();
    assert_eq!(
        planned.report.files.len(),
        recovery.proven.unwrap().changes.len()
    );

    let request = ProposeRequest {
        recovery: failover(),
        signing: Signing::Never,
        push: None,
    };
    let proposed = propose::run(&repository, request, now).unwrap();
    assert_eq!(
        proposed.report.proposal.unwrap().commit,
        sites.repo.rev_parse(BRANCH)
    );

    let request = PreviewRequest {
        repository: repository_options(),
        head: Some(BRANCH.to_owned()),
        clusters: Vec::new(),
        restrictor: None,
        build: BuildOptions::default(),
        live: LiveOptions {
            is_git_only: true,
            ..LiveOptions::default()
        },
    };
    let previewed = preview::run(&repository, &request).unwrap();
    assert_eq!(previewed.report.roots.len(), SITES.len());
}

#[test]
fn loads_the_fleet_and_refuses_a_missing_kubeconfig() {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    let repository = Repository::open(&repo.path()).unwrap();
    let tree = repository
        .tree(&repository.base(None).unwrap().commit)
        .unwrap();

    let builder = BuildOptions::default().create_builder();
    let fleet = recovery::load_fleet(&tree, &builder, Config::default()).unwrap();
    let ids: BTreeSet<_> = fleet.clusters().cloned().collect();
    assert_eq!(ids.len(), SITES.len());

    let access = KubeOptions {
        kubeconfig: Some(repo.temp_dir().join("missing")),
        ..KubeOptions::default()
    };
    assert!(sites::observe(&fleet, &ids, &access).is_err());
}
