//! Compares the tool that applies a live cluster with the one that its source needs.

use serde_json::Value;

use super::evidence::LiveEvidence;
use super::{FoundObjects, Source, controller, git};
use crate::model::deployer::Deployer;
use crate::model::finding::Finding;
use crate::model::helm::{Installer, Release};
use crate::model::live::ReadResult;

pub(super) fn examine(source: &Source<'_>, live: FoundObjects<'_>) -> anyhow::Result<LiveEvidence> {
    if let Some(release) = source.release() {
        return examine_release(source, release, live);
    }

    let evidence = examine_manifest(source, &live.state.value, live)?;
    // The live cluster may share no storage with the source. That is harmless if a controller
    // deploys the folder, because it may not have synced yet, or if an incident explains it.
    // Otherwise the cluster probably comes from other files.
    let is_unrelated = matches!(evidence, LiveEvidence::Fits(_))
        && source.owners().next().is_none()
        && !source.expects_drift
        && !source.shares_storage_with(live.state);
    if !is_unrelated {
        return Ok(evidence);
    }

    let reason = "the live cluster has none of the storages that the folder writes to";
    Ok(if source.is_declared_root() {
        LiveEvidence::Doubtful(reason.to_owned())
    } else {
        LiveEvidence::other_source(source.refusal(reason))
    })
}

/// Examines the live `object` whose manifest the root builds: the cluster, or its installer.
fn examine_manifest(
    source: &Source<'_>,
    object: &Value,
    live: FoundObjects<'_>,
) -> anyhow::Result<LiveEvidence> {
    let deployer = Deployer::from_object(object);
    if let Some(id) = deployer.controller_id() {
        let is_owner_in_git = source.owners().any(|owner| {
            let name = owner.manifest["metadata"]["name"]
                .as_str()
                .unwrap_or_default();
            owner.manifest["kind"] == id.kind.as_str() && may_be_named(name, &id.name)
        });
        if is_owner_in_git {
            return Ok(fits(&deployer));
        }
        return controller::examine(source, &id, live);
    }

    Ok(match &deployer {
        Deployer::FieldManager(manager) if manager.starts_with("kubectl") => {
            refuse_kubectl(source).map_or_else(|| fits(&deployer), LiveEvidence::ignores_overlay)
        }
        Deployer::FieldManager(_) | Deployer::Unknown => fits(&deployer),
        _ => created_elsewhere(source, object, &deployer),
    })
}

/// Refuses a folder if Git shows that kubectl builds no kustomization there.
fn refuse_kubectl(source: &Source<'_>) -> Option<Finding> {
    if let Some(script) = source.applying_script() {
        let reason = format!(
            "kubectl applies the live cluster, and `{script}` passes it the files as they are"
        );
        return Some(source.refusal(&reason).hint(git::script_hint(script)));
    }

    let hint = "commit a kustomization there and deploy it with `kubectl apply -k`, or use `plan --manual`";
    let lacks_kustomization =
        source.is_plain() && source.owners().next().is_none() && !source.is_declared_root();
    lacks_kustomization.then(|| {
        source
            .refusal("kubectl applies its files as they are")
            .hint(hint)
    })
}

fn examine_release(
    source: &Source<'_>,
    release: &Release,
    live: FoundObjects<'_>,
) -> anyhow::Result<LiveEvidence> {
    let cluster = &live.state.value;
    let deployer = Deployer::from_object(cluster);
    Ok(match (&release.installer, &deployer) {
        (Installer::Flux(id), Deployer::FluxHelmRelease(reference))
        | (Installer::ArgoCd(id), Deployer::Application(reference))
            if may_be_named(&id.name, &reference.name) =>
        {
            if source.root.is_values_file() || source.owners().next().is_some() {
                return Ok(fits(&deployer));
            }
            // For an Application that is generated, the root builds the `ApplicationSet`.
            let mut id = source.cluster.backup_source.object.clone();
            id.namespace = id.namespace.or_else(|| reference.namespace.clone());
            match live.objects.get(&id).and_then(ReadResult::found) {
                Some(installer) => examine_manifest(source, installer, live)?,
                None => LiveEvidence::Unread(id),
            }
        }
        (Installer::Other, Deployer::HelmRelease(reference)) if reference.name == release.name => {
            if source.shares_storage_with(live.state) {
                LiveEvidence::Confirms(format!(
                    "{deployer} has the storages of `{}`",
                    source.path()
                ))
            } else if source.expects_drift {
                fits(&deployer)
            } else {
                LiveEvidence::Doubtful(format!("{deployer} has other storages"))
            }
        }
        // A `helm upgrade` by hand removes Flux's labels, but Flux still upgrades that release.
        (Installer::Flux(_), Deployer::HelmRelease(reference))
            if may_be_named(&release.name, &reference.name) =>
        {
            fits(&deployer)
        }
        // A controller that is configured elsewhere may read the file, or apply what Helm renders.
        (
            Installer::Other,
            Deployer::FluxKustomization(_)
            | Deployer::FluxHelmRelease(_)
            | Deployer::Application(_),
        )
        | (_, Deployer::FieldManager(_) | Deployer::Unknown) => fits(&deployer),
        _ => created_elsewhere(source, cluster, &deployer),
    })
}

/// A name with a variable or a template expression may be any name.
fn may_be_named(in_git: &str, live: &str) -> bool {
    in_git == live || in_git.contains('{')
}

fn fits(deployer: &Deployer) -> LiveEvidence {
    let remark =
        (*deployer != Deployer::Unknown).then(|| format!("the live object names {deployer}"));
    LiveEvidence::Fits(remark)
}

fn created_elsewhere(source: &Source<'_>, object: &Value, deployer: &Deployer) -> LiveEvidence {
    let kind = object["kind"].as_str().unwrap_or("object");
    LiveEvidence::other_source(source.refusal(&format!("the live {kind} comes from {deployer}")))
}
