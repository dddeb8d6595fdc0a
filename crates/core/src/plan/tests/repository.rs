//! The repository: Secrets under the names written, controllers that change the build.

use super::fixture::Case;
use crate::discovery::{Controller, Owner, Transform, TransformEffect};
use crate::model::path::RepoPath;
use crate::model::substitution::Substitution;
use crate::plan::Subject;

/// A case that Flux deploys, in a way of its own.
fn deployed(change: impl FnOnce(&mut Owner)) -> Case {
    let mut owner = Owner {
        controller: Controller::Flux,
        object: "Kustomization flux-system/pxc".to_owned(),
        file: RepoPath::parse("flux/pxc.yaml").unwrap(),
        manifest: serde_json::Value::Null,
        namespace: None,
        substitutes: None,
        transforms: Vec::new(),
        suspended: None,
    };
    change(&mut owner);
    Case::failover().know(|subject| subject.owners.push(owner))
}

#[test]
fn says_what_is_known_of_the_secret() {
    Case::failover()
        .says("secret-declared", "note: assuming that Secret `b-keys` exists: no access to the cluster to check it");
    let produced = |subject: &mut Subject| subject.secrets.extend(["b-keys".to_owned()]);
    Case::failover().know(produced).says("secret-declared", "");
    Case::listed().says(
        "secret-unknown",
        "warn: Secret `archive-keys` of this storage is neither in Git nor in leeward.yaml\n  hint: add this storage as a target to leeward.yaml",
    );
}

#[test]
fn refuses_a_secret_that_is_built_under_another_name() {
    let renamed = ("b-keys".to_owned(), "prod-b-keys".to_owned());
    Case::failover().know(|subject| subject.renamed_secrets.push(renamed)).says(
        "secret-renamed",
        "refuse: the build renames Secret `b-keys` to `prod-b-keys`, so the cluster would not find it\n  hint: credentialsSecret: prod-b-keys",
    );
}

#[test]
fn warns_about_a_secret_in_another_namespace() {
    let there = ("b-keys".to_owned(), "vault".to_owned());
    Case::failover().know(|subject| subject.foreign_secrets.push(there)).says(
        "secret-elsewhere",
        "warn: the build puts Secret `b-keys` into namespace `vault`, not into the cluster's\n  hint: namespace: pxc-a",
    );
}

#[test]
fn judges_what_the_controller_does_after_the_build() {
    for (effect, text) in [
        (
            TransformEffect::BackupBlock,
            "refuse: `spec.patches[0]` of Flux `Kustomization flux-system/pxc` in `flux/pxc.yaml` changes the backup settings after the build\n  hint: move the patch into the repository",
        ),
        (
            TransformEffect::Names,
            "refuse: `spec.patches[0]` of Flux `Kustomization flux-system/pxc` in \
                `flux/pxc.yaml` renames objects after the build\n  \
                hint: move the prefix or suffix into the kustomization",
        ),
        (
            TransformEffect::Other,
            "warn: `spec.patches[0]` of Flux `Kustomization flux-system/pxc` in `flux/pxc.yaml` changes objects after the build: leeward checked only the build",
        ),
    ] {
        let transform = Transform { field: "spec.patches[0]".to_owned(), effect };
        deployed(|owner| owner.transforms.push(transform)).says("controller-transform", text);
    }
}

#[test]
fn warns_about_a_controller_that_waits() {
    deployed(|owner| owner.suspended = Some("spec.suspend: true".to_owned())).says(
        "controller-suspended",
        "warn: Flux `Kustomization flux-system/pxc` will not apply a merged change by itself: spec.suspend: true",
    );
}

#[test]
fn refuses_a_variable_in_what_is_written_alone() {
    let substitutes = |owner: &mut Owner| owner.substitutes = Some(Substitution::default());
    let copied = "storages: {minio-a: {nodeSelector: {zone: '${ZONE}'}}}";
    deployed(substitutes).base(copied).says(
        "substitution",
        "refuse: a new value contains `${ZONE}`, which Flux `Kustomization flux-system/pxc` replaces\n  hint: kustomize.toolkit.fluxcd.io/substitute: disabled",
    );
    let kept = "schedule: [{name: daily, schedule: '${CRON}', storageName: minio-a}]";
    deployed(substitutes).base(kept).says("substitution", "");
    let name = "schedule: [{name: '${NAME}', schedule: 0 0 * * *, storageName: minio-a}]";
    deployed(substitutes).base(name).says(
        "substitution",
        "refuse: a new value contains `${NAME}`, which Flux `Kustomization flux-system/pxc` replaces\n  hint: kustomize.toolkit.fluxcd.io/substitute: disabled",
    );
    Case::failover().base(copied).says("substitution", "");
}
