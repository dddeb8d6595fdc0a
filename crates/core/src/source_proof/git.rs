//! Decides what Git and `leeward.yaml` prove about a source.

use super::{Assumption, Basis, Contradiction, Declaration, Provenance, Source};
use crate::model::config::HelmValuesEntry;
use crate::model::finding::{Finding, Level, ids};
use crate::model::helm::{Installer, Release};
use crate::model::object::Object;
use crate::model::path::RepoPath;

pub(super) fn decide(source: &Source<'_>) -> Provenance {
    if source.cluster.is_unnamed() {
        return assumed(unknown_release(source));
    }

    if let Some(script) = source.applying_script() {
        return judge_script(source, script);
    }

    let proof = match source.release() {
        Some(release) if source.root.is_values_file() => prove_values_file(source, release),
        _ => prove_folder(source),
    };
    let declared = |field: &str| Provenance::Proven {
        basis: Basis::Config,
        evidence: format!("`{field}` in leeward.yaml names `{}`", source.path()),
    };

    match proof {
        Ok(evidence) => Provenance::Proven {
            basis: Basis::Git,
            evidence,
        },
        Err(_) if source.repository.declared_values.contains(source.path()) => {
            declared("helmValues")
        }
        Err(_) if source.is_declared_root() => declared("deployedRoots"),
        Err(finding) if finding.level == Level::Note => assumed(finding),
        Err(finding) => {
            let entry = Declaration::DeployedRoot(source.root.path.clone());
            assumed(finding.hint(format!("if that is so, add `{entry}` to leeward.yaml")))
        }
    }
}

/// Judges a folder whose files a script applies as they are. `deployedRoots` does not change that.
fn judge_script(source: &Source<'_>, script: &RepoPath) -> Provenance {
    if source.root.is_plain()
        && let Some(failure) = source.root.conversion_refusal()
    {
        let refusal =
            Finding::refuse(ids::SOURCE_CONTRADICTED, failure.message).optional_hint(failure.hint);
        return Provenance::Contradicted(Contradiction {
            refusal,
            is_applied_as_is: true,
        });
    }

    let message = format!(
        "`{script}` applies the files in `{}` as they are, and would ignore an overlay: assuming that \
         another tool builds its kustomization",
        source.root.path
    );
    assumed(Finding::warn(ids::CONTROLLER_ASSUMED, message).hint(script_hint(script)))
}

pub(super) fn script_hint(script: &RepoPath) -> String {
    let entry = Declaration::NotCluster(script.clone());
    format!(
        "change `{script}` to `kubectl apply -k`; if it is not used, add `{entry}` to leeward.yaml"
    )
}

fn assumed(finding: Finding) -> Provenance {
    Provenance::Assumed(Assumption {
        finding,
        is_unprovable: false,
        release: None,
    })
}

/// Returns the evidence, or else the assumption.
fn prove_folder(source: &Source<'_>) -> Result<String, Finding> {
    let folder = &source.root.path;
    if let Some(owner) = source.owners().next() {
        return match source.repository.inventory.address_assumption(folder) {
            Some(message) => Err(Finding::note(ids::SOURCE_ASSUMED, message)),
            None => Ok(format!(
                "`{}` in `{}` deploys `{folder}`",
                owner.display_name, owner.file
            )),
        };
    }

    if source.is_plain() {
        let message = format!(
            "no Flux or Argo CD object in Git deploys `{folder}`: assuming that all its manifests are applied, \
             by a tool that builds kustomizations (not `kubectl apply -f`, nor Argo CD with `source.directory`)"
        );
        return Err(Finding::warn(ids::CONTROLLER_ASSUMED, message));
    }

    // If Git has the owners of other clusters, this one's may have a mistyped path.
    let level = if source.repository.has_owned_root {
        Level::Warn
    } else {
        Level::Note
    };
    let message = format!(
        "no Flux or Argo CD object in Git deploys `{folder}`: assuming that something else does"
    );
    Err(Finding::new(ids::ROOT_UNOWNED, level, message))
}

fn prove_values_file(source: &Source<'_>, release: &Release) -> Result<String, Finding> {
    let installer = match (&release.installer, &release.reader) {
        (Installer::Flux(id) | Installer::ArgoCd(id), _) => id.clone(),
        (Installer::Other, Some(reader)) => Object::new(reader.clone()).id,
        (Installer::Other, None) => {
            let message = format!(
                "assuming that the release `{}` is installed as `{}` says, with the values in `{}`",
                release.name,
                release.file,
                source.path()
            );
            return Err(Finding::note(ids::SOURCE_ASSUMED, message));
        }
    };
    Ok(format!(
        "`{installer}` in `{}` installs the values in `{}`",
        release.file,
        source.path()
    ))
}

fn unknown_release(source: &Source<'_>) -> Finding {
    let file = source.path();
    let message = format!(
        "Git does not show which release reads `{file}`: assuming a single one, of Percona's chart. The \
         cluster's name is unknown, so its id and its new backup folders come from that path"
    );
    let entry = HelmValuesEntry::with_placeholders(file);
    Finding::warn(ids::HELM_RELEASE_ASSUMED, message).hint(release_hint(&entry))
}

pub(super) fn release_hint(entry: &HelmValuesEntry) -> String {
    format!(
        "before the first merge of an incident, add `{}` to leeward.yaml",
        Declaration::Release(entry.clone())
    )
}
