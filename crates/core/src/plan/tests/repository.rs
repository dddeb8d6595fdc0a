//! Tests of the guards for missing Secrets and for controller settings that interfere with a
//! change.
//!
//! In the fixture, a cluster in `pxc-a` fails over from `minio-a` to a storage with Secret `b-keys`
//! or, in `PlanCase::listed`, with `archive-keys`. An expected `""` means no finding.

use super::fixture::PlanCase;
use crate::discovery::{Controller, Owner, Transform, TransformEffect};
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;
use crate::plan::{ForeignSecret, PlanSubject, RenamedSecret};

/// Returns a failover of a cluster that a Flux Kustomization deploys. `change` adjusts that
/// Kustomization.
fn deployed_by_flux(change: impl FnOnce(&mut Owner)) -> PlanCase {
    let mut owner = Owner {
        controller: Controller::Flux,
        display_name: "Kustomization flux-system/pxc".to_owned(),
        file: RepoPath::parse("flux/pxc.yaml").unwrap(),
        manifest: serde_json::Value::Null,
        namespace: None,
        substitution: None,
        transforms: Vec::new(),
        suspension_reason: None,
    };

    change(&mut owner);
    PlanCase::failover().with_subject(|subject| subject.owners.push(owner))
}

#[test]
fn reports_a_secret_that_is_not_in_git() {
    PlanCase::failover().assert_findings(
        "secret-declared",
        "note: assuming that Secret `b-keys` exists: no access to the cluster to check it",
    );
    let produced = |subject: &mut PlanSubject| subject.secrets.extend(["b-keys".to_owned()]);
    PlanCase::failover()
        .with_subject(produced)
        .assert_findings("secret-declared", "");

    PlanCase::listed().assert_findings(
        "secret-unknown",
        "warn: Secret `archive-keys` of this storage is neither in Git nor in \
         leeward.yaml\n  \
         hint: add this storage as a target to leeward.yaml",
    );
}

#[test]
fn refuses_a_secret_that_is_built_under_another_name() {
    let renamed = RenamedSecret {
        original_name: "b-keys".to_owned(),
        built_name: "prod-b-keys".to_owned(),
    };
    PlanCase::failover()
        .with_subject(|subject| subject.renamed_secrets.push(renamed))
        .assert_findings(
            "secret-renamed",
            "refuse: the build renames Secret `b-keys` to `prod-b-keys`, so the cluster would \
             not find it\n  \
             hint: credentialsSecret: prod-b-keys",
        );
}

#[test]
fn warns_about_a_secret_in_another_namespace() {
    let foreign = ForeignSecret {
        name: "b-keys".to_owned(),
        namespace: "vault".to_owned(),
    };
    PlanCase::failover()
        .with_subject(|subject| subject.foreign_secrets.push(foreign))
        .assert_findings(
            "secret-elsewhere",
            "warn: the build puts Secret `b-keys` into namespace `vault`, not into the \
             cluster's\n  \
             hint: namespace: pxc-a",
        );
}

#[test]
fn reports_controller_changes_after_the_build() {
    for (effect, expected) in [
        (
            TransformEffect::BackupBlock,
            "refuse: `spec.patches[0]` of Flux `Kustomization flux-system/pxc` in \
             `flux/pxc.yaml` changes the backup settings after the build\n  \
             hint: move the patch into the repository",
        ),
        (
            TransformEffect::Other,
            "note: `spec.patches[0]` of Flux `Kustomization flux-system/pxc` in \
             `flux/pxc.yaml` changes objects after the build: leeward checked only the build",
        ),
    ] {
        let transform = Transform {
            field: "spec.patches[0]".to_owned(),
            effect,
        };
        deployed_by_flux(|owner| owner.transforms.push(transform))
            .assert_findings("controller-transform", expected);
    }
}

#[test]
fn warns_about_a_suspended_controller() {
    deployed_by_flux(|owner| owner.suspension_reason = Some("spec.suspend: true".to_owned()))
        .assert_findings(
            "controller-suspended",
            "warn: Flux `Kustomization flux-system/pxc` will not apply a merged change by \
             itself: spec.suspend: true",
        );
}

#[test]
fn refuses_a_flux_variable_only_in_newly_written_values() {
    let substitutes = |owner: &mut Owner| owner.substitution = Some(Substitution::default());

    // The node selector is copied to the new storage, where Flux fills in the same value.
    let copied = "storages: {minio-a: {nodeSelector: {zone: '${ZONE}'}}}";
    deployed_by_flux(substitutes)
        .patch_manifest(copied)
        .assert_findings("substitution", "");

    // The cron expression is not rewritten.
    let kept = "schedule: [{name: daily, schedule: '${CRON}', storageName: minio-a}]";
    deployed_by_flux(substitutes)
        .patch_manifest(kept)
        .assert_findings("substitution", "");

    // The old schedule name becomes part of the new one.
    let name = "schedule: [{name: '${NAME}', schedule: 0 0 * * *, storageName: minio-a}]";
    deployed_by_flux(substitutes)
        .patch_manifest(name)
        .assert_findings(
            "substitution",
            "refuse: a new value contains `${NAME}`, which Flux `Kustomization \
             flux-system/pxc` replaces\n  \
             hint: replace `${NAME}` with its value",
        );

    // Without Flux, nothing replaces the variable.
    PlanCase::failover()
        .patch_manifest(copied)
        .assert_findings("substitution", "");
}
