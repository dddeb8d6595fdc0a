//! The recovery of clusters, from a request to a proven result: base → clusters → incident → plan → overlay → proof.
//! Reads Git, and the cluster if flags name it. Writes nothing. Every result that it returns was built and checked.

mod activation;
mod at_once;
mod backup_proof;
mod base;
mod bounds;
mod branches;
mod cleanup;
mod clusters;
mod config;
mod confirm;
mod destination;
mod diagnosis;
mod direct;
mod failed_storages;
mod fleet;
mod incident;
mod ineffective_overlay;
mod installations;
mod instances;
mod left_behind;
mod left_out;
mod live;
mod manual_change;
mod misplaced_overlay;
mod neighbours;
mod outage;
mod overriding_field;
mod permanent;
mod plain_cleanup;
mod plain_folder;
mod plain_objects;
mod readers;
mod request;
mod stale_overlay;
mod storage_references;
mod subject;
mod summary;
mod undecided;
mod without_incident;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use crate::builder::{Builder, Built};
use crate::discovery::Root;
use crate::failure::{refused, usage};
use crate::git::{Base, Commit, Repository, Tree};
use crate::kustomize::files::Files;
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::config::Config;
use crate::model::finding::Finding;
use crate::model::incident::{Action, Stage};
use crate::model::name::object_name;
use crate::model::path::RepoPath;
use crate::model::shell::quoted;
use crate::model::target::Target;
use crate::plan::{self, ClusterPlan, Plan, Scope, Subject};
use crate::report::ClockReport;

use activation::{Activated, Planned, PlannedRoot, RootRecovery};
use at_once::at_once;
use base::{BaseState, Changes, patched};
use clusters::{Choice, Selection};
use incident::Found;
use ineffective_overlay::IneffectiveOverlays;
use neighbours::Neighbours;
use without_incident::BaseWithoutIncident;

pub use base::{clusters, placed};
pub use bounds::{Bounds, bounds};
pub use branches::{Branches, read as branches_of};
pub use clusters::one_cluster;
pub use config::{config_in, config_or_warning, config_text, uncommitted_config};
pub use diagnosis::Diagnosis;
pub use direct::DirectOptions;
pub use fleet::load_fleet;
pub use misplaced_overlay::describe_misplaced;
pub use outage::storages_in_use;
pub use plain_folder::build_manifests;
pub use request::RecoveryRequest;
pub use subject::rules;
pub use summary::{refusal, summary};
pub use undecided::{Question, Undecided};

/// What a request came to.
pub struct Recovery {
    /// The base.
    pub base: Base,
    /// The branches of leeward that it was planned beside, with their newest commits.
    heads: Vec<(String, String)>,
    /// The addresses of the repository.
    remotes: Vec<String>,
    /// Who built, with everything that was parsed.
    builder: Builder,
    /// `leeward.yaml`.
    pub config: Config,
    /// The storage that failed, as named.
    pub storage: String,
    /// The target's name.
    pub target: String,
    /// The plan.
    pub plan: Plan,
    /// How much time there was when the incident was diagnosed.
    clock: Vec<ClockReport>,
    /// How each cluster is called, in the order of the plan.
    pub shown: Vec<String>,
    /// What the whole run found, beside the plan's findings.
    findings: Vec<Finding>,
    /// The roots that have a cluster of the plan, with what the base builds to.
    roots: Vec<(Root, Built)>,
    /// The roots that read a changed file and have none.
    neighbours: Neighbours,
    /// The checked result; `None` if a guard refused.
    pub proven: Option<Proven>,
}

/// A result that was built again and proved.
pub struct Proven {
    /// Every file that differs from the base.
    pub changes: Changes,
    /// How each cluster of the plan takes it up.
    clusters: Vec<Activated>,
    /// The bytes of changed files in the base.
    before: BTreeMap<RepoPath, Vec<u8>>,
}

/// Plans, renders and proves a recovery.
///
/// # Errors
/// Refuses what cannot be planned for any cluster; fails if something outside fails.
pub fn recover(repository: &Repository, request: &RecoveryRequest, now: Timestamp) -> anyhow::Result<Recovery> {
    let base = repository.base(request.repository.base.as_deref())?;
    let heads = heads(repository)?;
    let tree = repository.tree(&base.commit)?;
    let builder = request.builder.twin();
    let mut state = BaseState::read(repository, (&base, &tree), (request, &builder))?;
    let Selection { chosen, question, findings: unselected, left_out } = clusters::select(&state)?;
    state.target = choose_target(&state, &chosen, question)?;
    let found = incident::find(&state, &chosen, now)?;
    let ids: BTreeSet<ClusterId> = chosen.iter().map(|choice| choice.cluster.clone()).collect();
    let ineffective = IneffectiveOverlays::restore(&mut state, &found, &ids);
    let unmoved = state.without((&found.id, found.stage), &ids)?;
    let live = live::LiveBackups::new(&state, &ids);
    let subjects = subject::subjects(&state, &live, &unmoved, &chosen, &found)?;
    let mut subjects = confirm::proved(subjects, &state, &live, &found, now)?;
    live.count_by_storage(&mut subjects, found.stage)?;
    let unread = unread(request, &subjects);
    let mut plan = plan::plan(&asked(request, &found)?, subjects, &state.clusters_except(&ids));
    ineffective.report(&mut plan);
    installations::check_installations(&state, &mut plan)?;
    let mut neighbours = Neighbours::default();
    let mut proven = None;
    if !plan.is_refused() {
        neighbours::refuse_applied(&state, &plan)?;
        let (result, plain_findings) = prove_stage(&state, &tree, &unmoved, &mut plan)?;
        state.findings.extend(plain_findings);
        neighbours = Neighbours::find(&state, &plan, &result.changes);
        neighbours.unchanged(&patched(state.files, &result.changes), &plan, (request, &builder))?;
        proven = Some(result);
    }
    let mut findings = state.findings.clone();
    findings.extend(state.left_out(&state.broken, &chosen));
    findings.extend(left_behind::find_left_behind(&state, &chosen, &left_out, &plan)?);
    findings.extend(unselected);
    findings.extend(neighbours.findings.iter().cloned());
    findings.extend(found.findings.into_iter().chain(unread));
    findings.extend(assumed(&state, &chosen, proven.as_ref()));
    let is_chosen = |path: &RepoPath| chosen.iter().any(|choice| choice.cluster.root == *path);
    findings.extend(state.unset.iter().filter(|(root, _)| is_chosen(root)).map(|(_, finding)| finding.clone()));
    let planned = plan.clusters.iter().find_map(|cluster| cluster.incident.as_ref());
    let target = planned.map(|incident| incident.to.target.clone()).or_else(|| state.target.clone());
    let planned_roots: BTreeSet<&RepoPath> = plan.clusters.iter().map(|plan| &plan.cluster.id.root).collect();
    let shown = chosen.iter().map(|choice| state.shown(&choice.cluster)).collect();
    let roots = state.roots.into_values().filter(|built| planned_roots.contains(&built.root.path));
    let roots = roots.map(|built| (built.root, built.built)).collect();
    Ok(Recovery {
        heads,
        remotes: tree.remote_addresses()?,
        config: state.config,
        storage: chosen[0].storage.clone(),
        target: target.unwrap_or_default(),
        clock: found.clock,
        shown,
        findings,
        roots,
        neighbours,
        proven,
        plan,
        base,
        builder,
    })
}

/// Returns the target's name, or an error with every open question, including the one about the selection.
fn choose_target(state: &BaseState, chosen: &[Choice], question: Option<Question>) -> anyhow::Result<Option<String>> {
    let target = destination::find(state, chosen);
    let questions: Vec<Question> = question.into_iter().chain(target.as_ref().err().cloned()).collect();
    if !questions.is_empty() {
        return Err(Undecided::new(state.request, questions).into());
    }

    Ok(target.unwrap_or_default())
}

/// Renders and proves the plan. The findings describe the kustomizations that plain folders gain or lose.
fn prove_stage(
    state: &BaseState,
    tree: &Tree<'_>,
    without_incident: &BaseWithoutIncident,
    plan: &mut Plan,
) -> anyhow::Result<(Proven, Vec<Finding>)> {
    if plan.stage == Stage::Cleanup {
        let mut proven = cleanup::prove(state, without_incident, plan)?;
        let findings = plain_cleanup::remove_created_kustomizations(state, tree, plan, &mut proven)?;
        return Ok((proven, findings));
    }

    let proven = prove(state, without_incident, plan)?;
    let findings = plain_folder::describe_conversions(state, &proven.changes);
    Ok((proven, findings))
}

/// Returns the branches of leeward with their newest commits.
fn heads(repository: &Repository) -> anyhow::Result<Vec<(String, String)>> {
    Ok(repository.leeward_branches()?.into_iter().map(|(name, commit)| (name, commit.id)).collect())
}

/// Returns what the plan is asked for.
fn asked(request: &RecoveryRequest, found: &Found) -> anyhow::Result<plan::Request> {
    let is_resume = [Stage::Resume, Stage::Failback].contains(&found.stage);
    let is_rotation = found.action == Action::Rotate;
    if found.action == Action::Move && request.target.retention.is_some() {
        return Err(usage("a move keeps the retention of each schedule").hint("leave out --retention").into());
    }
    let confirmed = request.incident.confirmed_backup.as_deref().map(|name| object_name("Backup", name)).transpose()?;
    Ok(plan::Request {
        action: found.action,
        stage: found.stage,
        incident: found.id.clone(),
        opened_at: found.opened_at.clone(),
        cause: found.cause.clone(),
        scope: if request.selection.only_storage { Scope::OnlyStorage } else { Scope::Endpoint },
        retention: request.target.retention,
        confirmed_backup: confirmed.filter(|_| is_resume),
        new_secret: request.target.credentials_secret.clone().filter(|_| is_rotation),
        key_expires: request.target.key_expires,
    })
}

/// Says that only the named roots were read, if clusters in other roots could write to the target too.
fn unread(request: &RecoveryRequest, subjects: &[Subject]) -> Option<Finding> {
    let is_listed = subjects.iter().any(|subject| matches!(subject.target, Some(Target::Listed(_))));
    let is_unread = is_listed && request.selection.cluster.iter().any(|text| text.contains(':'));
    let fact = "not checked: whether clusters in other roots write to this storage";
    is_unread.then(|| Finding::note("clusters-unread", fact).hint("name the cluster without its root"))
}

/// Warns that an open incident named the storage and nothing is left to do: another storage may have failed since.
fn assumed(state: &BaseState, chosen: &[Choice], proven: Option<&Proven>) -> Option<Finding> {
    let request = state.request;
    let is_named = request.selection.storage.is_some() || request.incident.incident.is_some();
    let is_done = proven.is_some_and(|proven| proven.changes.is_empty()) && request.incident.stage == Stage::Protect;
    let clusters: Vec<&Cluster> = chosen.iter().filter_map(|choice| state.cluster(&choice.cluster)).collect();
    let in_use = storages_in_use(&clusters).into_iter().next().filter(|_| is_done && !is_named)?;
    let storage = &chosen[0].storage;
    let fact = format!("the base already has this recovery of `{storage}`; if another storage failed, name it");
    Some(Finding::warn("storage-assumed", fact).hint(format!("--storage {}", quoted(&in_use))))
}

impl Recovery {
    /// Returns whether the repository still is as it was planned on.
    ///
    /// # Errors
    /// Fails if git cannot be read.
    pub fn is_current(&self, repository: &Repository, request: &RecoveryRequest) -> anyhow::Result<bool> {
        let base = repository.base(request.repository.base.as_deref())?;
        Ok(base.commit.id == self.base.commit.id && heads(repository)? == self.heads)
    }

    /// Checks the tree of a proposal again after other people, or a newer base, changed it.
    ///
    /// # Errors
    /// Refuses a tree that does not hold what the plan wants.
    pub fn prove_again(&self, files: &dyn Files, tip: &Commit, request: &RecoveryRequest) -> anyhow::Result<()> {
        self.prove_branch(files, tip, false)?;
        self.neighbours.unchanged(files, &self.plan, (request, &self.builder))
    }

    /// Checks that a branch, as it would be merged, does what the plan wants. `is_shared` leaves others what else they
    /// change there.
    ///
    /// # Errors
    /// Refuses one that does not.
    pub fn prove_branch(&self, files: &dyn Files, tip: &Commit, is_shared: bool) -> anyhow::Result<()> {
        let by_root = by_root(&self.plan);
        let roots = self.roots.iter().map(|(root, _)| root);
        let builds = plain_folder::build_branch_roots(files, roots, &self.remotes, &self.builder)?;
        for ((root, before), after) in self.roots.iter().zip(builds) {
            let plans: Vec<&ClusterPlan> = by_root[&root.path].iter().map(|(_, plan)| *plan).collect();
            let after = after.applied(root);
            activation::proved(&plans, if is_shared { &after } else { before }, &after).map_err(|mismatch| {
                let fact = format!(
                    "with the other commits on the branch, `{}` differs from the plan at `{}`",
                    mismatch.object, mismatch.path
                );
                refused(fact).hint(format!("git log {}..{}", self.base.commit.short(), tip.short()))
            })?;
        }
        Ok(())
    }
}

/// Returns the plans of each root, with their positions.
fn by_root(plan: &Plan) -> BTreeMap<&RepoPath, Vec<(usize, &ClusterPlan)>> {
    let mut roots: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, plan) in plan.clusters.iter().enumerate() {
        roots.entry(&plan.cluster.id.root).or_default().push((index, plan));
    }
    roots
}

/// Renders, activates and proves every root that has a cluster of the plan.
fn prove(state: &BaseState, bare: &BaseWithoutIncident, plan: &Plan) -> anyhow::Result<Proven> {
    let roots = by_root(plan);
    let mut changes = state.created.clone();
    changes.retain(|path, _| roots.contains_key(&path.parent()));
    if plan.stage == Stage::Failback {
        let ids = plan.clusters.iter().map(|plan| plan.cluster.id.clone()).collect();
        state.take_later(&plan.incident, &ids, &mut changes)?;
    }
    let mut ordered = Vec::new();
    for (path, plans) in &roots {
        let mut overlays = Vec::new();
        for (_, cluster) in plans {
            let id = &cluster.cluster.id;
            let incident = &plan.incident;
            let folder = bare.folder(id, incident)?;
            let standing = state.standing(incident, id);
            overlays.push(Planned { plan: cluster, folder, standing });
        }
        let kustomization = state.kustomization(path)?;
        let n_readers = state.readers.above([&kustomization]).len();
        ordered.push(PlannedRoot { built: state.root(path)?, kustomization, n_readers, overlays });
    }
    // A root that others include comes before them: they are rendered on what it became. It has more readers than they.
    ordered.sort_by_key(|root| Reverse(root.n_readers));
    let (included, alone) = ordered.split_at(ordered.partition_point(|root| root.n_readers > 1));
    let methods = state.request.methods;
    let edges = (state.repository, state.base, state.builder);
    let mut activated = Vec::new();
    for part in included.chunks(1).chain([alone]) {
        let done = at_once(edges, part, |tree, builder, part| {
            let files = &patched(tree, &changes);
            part.iter().map(|root| RootRecovery { files, builder, methods, root }.activate()).collect()
        });
        for done in done? {
            let (done, own) = done?;
            activated.extend(done);
            changes.extend(own);
        }
    }
    let positions = ordered.iter().flat_map(|root| roots[&root.built.root.path].iter().map(|(position, _)| *position));
    let clusters: BTreeMap<usize, Activated> = positions.zip(activated).collect();
    let before = state.differing(&mut changes)?;
    assert_ours(state, plan, &changes)?;
    Ok(Proven { changes, clusters: clusters.into_values().collect(), before })
}

/// Fails if a change is outside the overlay folders and the edited kustomizations. That would be a bug in leeward.
fn assert_ours(state: &BaseState, plan: &Plan, changes: &Changes) -> anyhow::Result<()> {
    let mut ours: BTreeSet<RepoPath> = state.created.keys().cloned().collect();
    for cluster in &plan.clusters {
        let root = &cluster.cluster.id.root;
        ours.insert(state.kustomization(root)?);
        ours.insert(root.join("recovery")?.join(plan.incident.as_str())?);
        // Those of later incidents go when backups come home.
        let passed = state.incidents_of(&cluster.cluster.id).into_iter().filter(|_| plan.stage == Stage::Failback);
        ours.extend(passed.map(|standing| standing.folder.clone()));
    }
    let is_ours = |path: &&RepoPath| ours.contains(path) || path.folders().any(|folder| ours.contains(&folder));
    match changes.keys().find(|path| !is_ours(path)) {
        Some(path) => Err(anyhow::anyhow!("internal error: `{path}` is outside of the overlay folders")),
        None => Ok(()),
    }
}
