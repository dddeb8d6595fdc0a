//! How an overlay takes effect: the smallest edit of the root's kustomization that the proof accepts. Each method renders
//! against the cluster as its patch will see it, and only the build of the result decides.

use std::collections::BTreeSet;

use anyhow::Context as _;
use serde_json::Value;

use super::base::{BuiltRoot, Changes, bytes, patched};
use super::overriding_field;
use super::without_incident::take_back;
use crate::builder::{Builder, Built, Extent};
use crate::discovery::Controller;
use crate::discovery::kustomization::Kustomization;
use crate::failure::{Failure, Kind, kind_of, refused};
use crate::kustomize::files::Files;
use crate::model::backup::Storage;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::incident::{FoundIncident, Stage};
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::yaml::has_same_values;
use crate::plan::{Change, ClusterPlan};
use crate::redact::secret_values;
use crate::render::edit::{self, PatchTarget};
use crate::render::overlay::{ActivationMethod, FILES, Overlay, Site, lenient_patch_target, patch_target, render};
use crate::render::proof::{Claim, Mismatch, prove};
use crate::render::variables::Variables;

/// A root whose clusters are recovered. It knows nothing of other roots, so that several can be recovered at once.
pub(super) struct RootRecovery<'a> {
    /// The files of the base, with what the roots that this one includes changed.
    pub files: &'a dyn Files,
    /// Who builds.
    pub builder: &'a Builder,
    /// The ways in which an overlay may take effect, in order.
    pub methods: &'static [ActivationMethod],
    /// The root.
    pub root: &'a PlannedRoot<'a>,
}

/// A root, and what is planned for it.
pub(super) struct PlannedRoot<'a> {
    /// The root in the base.
    pub built: &'a BuiltRoot,
    /// Its kustomization.
    pub kustomization: RepoPath,
    /// How many kustomizations read that one, itself included.
    pub n_readers: usize,
    /// The overlays that its clusters get.
    pub overlays: Vec<Planned<'a>>,
}

/// The overlay that a cluster gets.
pub(super) struct Planned<'a> {
    /// The plan.
    pub plan: &'a ClusterPlan,
    /// Its folder.
    pub folder: RepoPath,
    /// The overlay that the base has there.
    pub standing: Option<&'a FoundIncident>,
}

/// One cluster whose overlay is in effect and proven.
pub(super) struct Activated {
    /// The method; `None` if the cluster's own manifest says it.
    pub method: Option<ActivationMethod>,
    /// Why an earlier method was not taken.
    pub why: Option<String>,
    /// The carrier in the build of the base.
    pub before: String,
    /// The carrier in the build of the result.
    pub after: String,
    /// What could be a secret in both.
    pub secrets: Vec<String>,
}

/// A method, and the position of the overlay in its list.
#[derive(Clone, Copy)]
struct Candidate {
    /// The method.
    method: ActivationMethod,
    /// Whether the overlay keeps its position in the base, before what others added later; else it comes last.
    is_kept: bool,
}

/// Why a candidate does not do.
enum Fault {
    /// The build of the result says something else.
    Mismatch(Box<Mismatch>, Changes),
    /// The patch cannot be written for the cluster as the method sees it, or does not build.
    Unseen(String),
}

impl RootRecovery<'_> {
    /// Activates every cluster of the root, in the order of their plans; returns the files that change too.
    pub(super) fn activate(&self) -> anyhow::Result<(Vec<Activated>, Changes)> {
        let mut changes = Changes::new();
        let overlays = &self.root.overlays;
        let activated = (1..=overlays.len()).map(|count| self.activate_last(&overlays[..count], &mut changes));
        let activated = activated.collect::<anyhow::Result<_>>()?;
        Ok((activated, changes))
    }

    /// Takes the first candidate that proves for the last of `done`; the others are proved again with it.
    fn activate_last(&self, done: &[Planned], changes: &mut Changes) -> anyhow::Result<Activated> {
        let of_method = |method: &ActivationMethod| [true, false].map(|is_kept| Candidate { method: *method, is_kept });
        let candidates: Vec<Candidate> = self.methods.iter().flat_map(of_method).collect();
        let mut why: Option<String> = None;
        for (number, one) in candidates.iter().enumerate() {
            match self.attempt(done, *one, changes)? {
                None => {}
                Some(Ok(activated)) => return Ok(Activated { why, ..activated }),
                Some(Err(_)) if one.is_kept => {}
                Some(Err(fault)) if number + 1 < candidates.len() => {
                    why = Some(match fault {
                        Fault::Mismatch(mismatch, _) => {
                            let Mismatch { object, path, .. } = *mismatch;
                            format!("with a component, `{object}` would differ from the plan at `{path}`")
                        }
                        Fault::Unseen(fact) => fact,
                    });
                }
                Some(Err(Fault::Mismatch(mismatch, changes))) => {
                    return Err(overriding_field::refusal(self, done, &changes, &mismatch)?.into());
                }
                Some(Err(Fault::Unseen(fact))) => return Err(refused(fact).hint("--activation auto").into()),
            }
        }
        Err(refused("no activation was tried").into())
    }

    /// Tries one candidate, and keeps its changes if it works; `None` if there is nothing to try.
    fn attempt(
        &self,
        done: &[Planned],
        one: Candidate,
        changes: &mut Changes,
    ) -> anyhow::Result<Option<Result<Activated, Fault>>> {
        let Planned { plan, folder, standing } = done.last().context("no cluster to activate")?;
        if one.is_kept && standing.is_none() {
            return Ok(None);
        }
        let mut without = changes.clone();
        standing.map(|standing| take_back(standing, &self.root.kustomization, self.files, &mut without)).transpose()?;
        self.refuse_occupied(folder, &without)?;
        let seen = match self.seen(one.method, &plan.cluster.id, &without)? {
            Ok(seen) => seen,
            Err(fact) => return Ok(Some(Err(Fault::Unseen(fact)))),
        };
        let result = self.overlaid((plan, folder), &seen, one, (changes, without)).and_then(|overlaid| {
            let Some(overlaid) = overlaid else { return Ok(None) };
            let built = self.build(&overlaid, Extent::Whole).context("failed to build the result")?;
            Ok(Some((overlaid, built)))
        });
        let is_not_last = one.method == ActivationMethod::Component || one.is_kept;
        let (overlaid, built) = match result {
            Ok(Some(result)) => result,
            Ok(None) => return Ok(None),
            Err(error) if kind_of(&error) == Kind::Refused && is_not_last => {
                return Ok(Some(Err(Fault::Unseen(error.root_cause().to_string()))));
            }
            Err(error) => return Err(error),
        };
        if let Err(mismatch) = self.proved(done, &built) {
            return Ok(Some(Err(Fault::Mismatch(mismatch, overlaid))));
        }
        *changes = overlaid;
        Ok(Some(Ok(self.activated(plan, Some(one.method), &built))))
    }

    /// Returns a cluster whose change is in effect in a build.
    pub(super) fn activated(&self, plan: &ClusterPlan, method: Option<ActivationMethod>, built: &Built) -> Activated {
        let carrier = |built: &Built| {
            let found = built.objects.iter().find(|built| built.object.id == plan.cluster.carrier.object);
            found.map(|built| (built.text.clone(), secret_values(&built.object.value))).unwrap_or_default()
        };
        let (before, mut secrets) = carrier(&self.root.built.built);
        let (after, more) = carrier(built);
        secrets.extend(more);
        Activated { method, why: None, before, after, secrets }
    }

    /// Proves a build of the result for the clusters done so far.
    pub(super) fn proved(&self, done: &[Planned], built: &Built) -> Result<(), Box<Mismatch>> {
        proved(&done.iter().map(|one| one.plan).collect::<Vec<_>>(), &self.root.built.built, built)
    }

    /// Builds the root with changes; a whole build as the controller applies it.
    pub(super) fn build(&self, changes: &Changes, extent: Extent) -> anyhow::Result<Built> {
        let files = patched(self.files, changes);
        let root = &self.root.built.root;
        let built = self.builder.build(&files, &root.path, root.restrictor, extent)?;
        Ok(if extent == Extent::Whole { built.applied(root) } else { built })
    }

    /// Returns the changes with the overlay of a cluster, from those with and without the one that the base has; `None`
    /// where the position is to be kept and there is none.
    fn overlaid(
        &self,
        (plan, folder): (&ClusterPlan, &RepoPath),
        seen: &Cluster,
        one: Candidate,
        (changes, without): (&Changes, Changes),
    ) -> anyhow::Result<Option<Changes>> {
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let shown = plan.cluster.id.short();
        let planned = self.restore_variables(plan, &seen.backup.value)?;
        let render_with = |target| {
            let site = Site { root: &plan.cluster.id.root, folder, shown: &shown, target };
            render(&site, incident, &planned, seen, one.method)
        };
        let kustomization = &self.root.kustomization;
        let from = if one.is_kept { changes } else { &without };
        let bytes = bytes(self.files, kustomization, from)?;

        // A merged overlay whose target has the plain namespace is not changed for that reason alone.
        let is_merged = |overlay: &Overlay| match one.method {
            ActivationMethod::Component => self.has_files(overlay),
            ActivationMethod::Append => edit::insert(&bytes, &overlay.item).is_ok_and(|edited| edited == bytes),
        };
        let exact = one.is_kept.then(|| render_with(patch_target(&seen.carrier.object))).transpose()?;
        let overlay = exact.filter(is_merged).map_or_else(|| render_with(self.choose_target(seen)), Ok)?;

        let edited =
            edit::insert(&bytes, &overlay.item).with_context(|| format!("failed to edit `{kustomization}`"))?;
        if one.is_kept && edited != bytes {
            return Ok(None);
        }

        // Rendering the same overlay again must not undo the work of a formatter.
        if one.is_kept && self.has_files(&overlay) {
            return Ok(Some(changes.clone()));
        }

        let mut changes = without;
        changes.extend(overlay.files.into_iter().map(|(path, bytes)| (path, Some(bytes))));
        changes.insert(kustomization.clone(), Some(edited));
        Ok(Some(changes))
    }

    /// Returns whether the base has the files of an overlay, in any formatting.
    fn has_files(&self, overlay: &Overlay) -> bool {
        overlay.files.iter().all(|(path, rendered)| {
            self.files.read(path.as_str()).is_ok_and(|existing| has_same_values(&existing, rendered))
        })
    }

    /// Returns the target of a new patch. It requires the namespace only if that tells clusters of the root apart.
    pub(super) fn choose_target(&self, seen: &Cluster) -> PatchTarget {
        let object = &seen.carrier.object;
        let ids = self.root.built.built.objects.iter().map(|built| &built.object.id);

        // kustomize also matches the name that an object had before it got a prefix, a suffix or the value of a variable.
        let may_match = |name: &str| name.contains(&object.name) || object.name.contains('$');
        let namespaces: BTreeSet<_> =
            ids.filter(|id| id.kind == object.kind && may_match(&id.name)).map(|id| &id.namespace).collect();
        if namespaces.len() > 1 { patch_target(object) } else { lenient_patch_target(object) }
    }

    /// Returns the changes of a plan with the Flux variables of `spec`, the backup spec that they will be applied to.
    pub(super) fn restore_variables(&self, plan: &ClusterPlan, spec: &Value) -> anyhow::Result<Vec<Change>> {
        let incident = plan.incident.as_ref().context("the plan was refused")?;
        let substitution = self.root.built.root.owners().find_map(|owner| owner.substitutes.as_ref());
        Ok(Variables { spec, substitution }.restore(&plan.changes, incident))
    }

    /// Refuses a folder that holds one of the overlay's files before leeward has put it there.
    fn refuse_occupied(&self, folder: &RepoPath, without: &Changes) -> anyhow::Result<()> {
        let files = patched(self.files, without);
        for name in FILES {
            let path = folder.join(name)?;
            if files.entry(path.as_str())?.is_some() {
                let fact = format!("`{path}` already exists, and leeward did not write it");
                return Err(refused(fact).hint("--incident ID").into());
            }
        }
        Ok(())
    }

    /// Returns the cluster as the patch of a method sees it, by a build of its own, or why it cannot be told.
    pub(super) fn seen(
        &self,
        method: ActivationMethod,
        wanted: &ClusterId,
        changes: &Changes,
    ) -> anyhow::Result<Result<Cluster, String>> {
        let extent = match method {
            ActivationMethod::Component => Extent::Accumulated,
            ActivationMethod::Append => Extent::Patched,
        };
        let probe = self.build(changes, extent)?;
        let read = probe.objects.iter().filter(|built| built.object.is_cluster());
        let read = read.map(|built| read_unsubstituted(&wanted.root, &built.object));
        let probed = read.collect::<Result<Vec<Cluster>, _>>()?;
        if let [only] = probed.as_slice() {
            return Ok(Ok(only.clone()));
        }
        let file = &self.root.kustomization;
        let kustomization = Kustomization::parse(file, &bytes(self.files, file, changes)?)?;
        let text = |field: &str| kustomization.field(field).and_then(Value::as_str).unwrap_or_default().to_owned();
        let prefix = text("namePrefix");
        let suffix = text("nameSuffix");
        let namespace = text("namespace");
        let by = self.root.built.root.owners().find_map(|owner| owner.substitutes.as_ref());
        let filled = |text: &str| by.map_or_else(|| text.to_owned(), |by| by.text(text));
        let mut owners = self.root.built.root.owners();
        let has_target_namespace =
            owners.any(|owner| owner.controller == Controller::Flux && owner.namespace.is_some());
        let keeps_namespace = namespace.is_empty() && !has_target_namespace;
        let fits = |cluster: &&Cluster| {
            let there = cluster.id.namespace.as_deref().filter(|_| keeps_namespace).map(filled);
            filled(&format!("{prefix}{}{suffix}", cluster.id.name)) == wanted.name
                && (there.is_none() || there == wanted.namespace)
        };
        let fitting: Vec<&Cluster> = probed.iter().filter(fits).collect();
        Ok(match fitting.as_slice() {
            [one] => Ok((*one).clone()),
            _ => Err(format!(
                "cannot tell which cluster of `{}` becomes `{}` before its transformers run",
                wanted.root, wanted.name
            )),
        })
    }
}

/// Reads a cluster whose Flux variables are not substituted yet, so that `pitr.enabled` may still be a string.
fn read_unsubstituted(root: &RepoPath, object: &Object) -> Result<Cluster, Failure> {
    let mut object = object.clone();
    let variable =
        object.value.pointer_mut("/spec/backup/pitr/enabled").filter(|value| value.is_string()).map(Value::take);

    let mut cluster = Cluster::unnamed(root, &object, None)?;
    if let Some(variable) = variable {
        cluster.backup.value["pitr"]["enabled"] = variable;
    }
    Ok(cluster)
}

/// Proves the build of the result for the clusters done so far.
pub(super) fn proved(done: &[&ClusterPlan], base: &Built, built: &Built) -> Result<(), Box<Mismatch>> {
    let declared: BTreeSet<String> = done.iter().flat_map(|plan| declared(plan)).collect();
    let [before, after]: [Vec<&Object>; 2] =
        [base, built].map(|built| built.objects.iter().map(|built| &built.object).collect());
    prove(&Claim { plans: done, before: &before, after: &after, declared: &declared })
}

/// Returns the Secrets that a plan's own entries name: naming one in a target or a flag declares it.
fn declared(plan: &ClusterPlan) -> Vec<String> {
    let homes = plan.incident.iter().flat_map(|incident| incident.to.storages.iter().chain([&incident.to.binlogs]));
    // What the base has now stays while backups come home.
    let is_back = plan.incident.as_ref().is_some_and(|incident| incident.stage == Stage::Failback);
    let stays = plan.desired.storages.values().filter(|_| is_back);
    let storages = homes.filter_map(|name| plan.desired.storages.get(name)).chain(stays);
    let ca = |storage: &Storage| storage.value.pointer("/s3/caBundle/name").and_then(Value::as_str).map(str::to_owned);
    storages
        .flat_map(|storage| storage.credentials_secret().map(str::to_owned).into_iter().chain(ca(storage)))
        .collect()
}
