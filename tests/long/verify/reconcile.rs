//! `verify --reconcile` asks Flux to sync at once, by annotating its objects.

use crate::support::exit_code::FOUND;
use crate::support::merged_incident::{
    IncidentFixture, KUSTOMIZATION_PATH, SOURCE_PATH, flux_kustomization,
};

#[test]
fn reconcile_annotates_the_source_and_then_the_kustomization_once() {
    let fixture = IncidentFixture::applied();
    // Flux is still at the commit before the merge, so `verify` keeps waiting.
    let old = fixture.repo.rev_parse("main~1");
    fixture.api.put(flux_kustomization(&old));
    let run = fixture.verify(&["--wait-timeout", "3", "--reconcile"]);
    assert_eq!(
        fixture.api.writes(),
        [
            format!("PATCH {SOURCE_PATH}"),
            format!("PATCH {KUSTOMIZATION_PATH}")
        ]
    );

    let expected = "note: `GitRepository flux-system/gitops` was asked to sync now\nnote: `Kustomization flux-system/pxc-a` was asked to sync now\n";
    assert!(run.stderr.ends_with(expected), "{}", run.stderr);

    let annotation = "reconcile.fluxcd.io/requestedAt";
    let objects = fixture.api.objects("kustomizations");
    let value = objects[0]["metadata"]["annotations"][annotation]
        .as_str()
        .unwrap();
    assert!(value.starts_with("2026-11-22T10:00:0"), "{value}");
}

#[test]
fn a_forbidden_annotation_only_adds_a_note() {
    let fixture = IncidentFixture::applied();
    fixture.api.deny("patch", "kustomizations");
    fixture
        .api
        .put(flux_kustomization(&fixture.repo.rev_parse("main~1")));
    let run = fixture.verify(&["--wait-timeout", "0", "--reconcile"]);
    let expected = "note: `Kustomization flux-system/pxc-a` could not be asked to sync now: user `ci` may not `patch` `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system` (grant verb `patch` on `kustomizations.kustomize.toolkit.fluxcd.io` in namespace `flux-system`)\n";

    assert_eq!(run.code, FOUND, "{run:?}");
    assert!(run.stderr.ends_with(expected), "{run:?}");
}
