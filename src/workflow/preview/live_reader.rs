//! Reads the live state that a preview needs from one site (API server), and predicts what will
//! happen there to the objects of each changed root (deployed folder).
//!
//! The first batch of requests covers the roots' objects, their schemas, and the Flux and Argo CD
//! objects declared in Git. Later batches follow references in the responses. Server-side dry runs
//! come last.

use std::collections::{BTreeMap, BTreeSet};

use leeward_adapters::kubernetes::{DryRunRequest, ReadDetail};
use leeward_adapters::threads::parallel;
use leeward_core::backup_review::{ClusterChange, ReviewFacts};
use leeward_core::integrity::RestoreVersions;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::finding::{Finding, ids};
use leeward_core::model::live::{ErrorReason, LiveData, ReadResult, RequestError, ResourceScope};
use leeward_core::model::object::{Object, ObjectId, PXC_GROUP};
use leeward_core::model::version::Version;
use leeward_core::preview::changed_roots::{
    ChangedRoot, SiteMarks, add_handover_warnings, note_owner_of_shared_root,
    remove_roots_of_other_sites,
};
use leeward_core::preview::restore::PendingRestore;
use leeward_core::preview::schema::{KindSchema, spelling};
use leeward_core::preview::{
    self, ApplyMethod, DeclaredSecrets, MergeTarget, PreviewOptions, ReleaseChange, RootChange,
    RootController, RootPreview, SecretReading, SharedPreviewData, preview_root,
};
use leeward_core::suggestion::{Arguments, Flag, Hint};
use leeward_core::version_check::Crds;
use serde_json::Value;

use super::backups::BackupReader;
use super::restores::RestoreReader;
use super::source::{LiveSource, SchemaDocuments};
use super::{LiveOptions, SecretAccess};
use crate::state::Deployment;

pub(super) struct LiveReader {
    pub(super) source: LiveSource,
    options: LiveOptions,
    /// The objects that have been read so far.
    live: LiveData,
    /// The schemas that have been read so far.
    documents: SchemaDocuments,
}

/// Reads that can start before the roots are built.
#[derive(Default)]
pub(super) struct Prefetch {
    pub(super) objects: BTreeSet<ObjectId>,
    /// The API versions whose schemas to read.
    pub(super) api_versions: Vec<String>,
}

/// The changed roots of a site. `changed` and `controllers` have one entry for each.
struct SiteRoots<'a> {
    changed: &'a [ChangedRoot],
    controllers: &'a [RootController],
    crds: &'a Crds,
    shared: &'a SharedPreviewData<'a>,
}

impl LiveReader {
    pub(super) fn open(options: LiveOptions, prefetch: Prefetch) -> anyhow::Result<Self> {
        let source = LiveSource::open(&options)?;
        let mut reader = Self {
            source,
            options,
            live: LiveData::default(),
            documents: SchemaDocuments::new(),
        };
        if let LiveSource::Cluster(_) = reader.source {
            reader.read_missing(prefetch.objects, &prefetch.api_versions);
        }

        Ok(reader)
    }

    /// Returns the flags that select this API server. They are empty if none is read.
    pub(super) fn access_flags(&self) -> Arguments {
        match self.source {
            LiveSource::Cluster(_) => self.options.access.with_named_context().to_flags(),
            LiveSource::Files(_) | LiveSource::Nothing => Arguments::new(),
        }
    }

    /// Returns a preview of each root, and the findings about the whole site.
    ///
    /// # Errors
    /// Fails if all roots belong to other sites, or if no random key for the digests of Secrets can
    /// be generated.
    pub(super) fn preview_roots(
        &mut self,
        mut changed: Vec<ChangedRoot>,
        site_marks: &[SiteMarks],
        merge_target: MergeTarget,
        restore_reader: RestoreReader<'_>,
        backup_reader: &BackupReader<'_>,
    ) -> anyhow::Result<(Vec<RootPreview>, Vec<Finding>)> {
        self.source.restart_timeout();
        self.read_root_objects(&mut changed);
        // The labels and annotations of the live objects can point to controllers that Git does not
        // declare.
        let controller_ids = changed
            .iter()
            .flat_map(|change| self.controller_ids(change))
            .chain(site_marks.iter().flat_map(SiteMarks::objects_to_read))
            .collect();
        self.read_missing_objects(controller_ids);

        let mut findings = remove_roots_of_other_sites(
            &mut changed,
            site_marks,
            &self.live,
            &self.source.describe(),
        )?;

        let options = PreviewOptions {
            secrets: secret_reading(self.options.secrets)?,
            operator: self
                .options
                .operator_version
                .clone()
                .or_else(|| declared_cr_version(&changed)),
            merge_target,
        };

        let controllers: Vec<RootController> = changed
            .iter()
            .map(|change| root_controller(change, &self.live, self.options.controller))
            .collect();

        let mut wanted = BTreeSet::new();
        for (change, controller) in changed.iter().zip(&controllers) {
            wanted.extend(preview::objects_to_read(&change.built, controller));
            wanted.extend(preview::related_object_to_read(controller));
            wanted.extend(
                change
                    .releases
                    .iter()
                    .flat_map(ReleaseChange::objects_to_read),
            );
        }
        self.read_missing_objects(wanted);
        findings.extend(self.store_schemas(&changed));

        let mut live = std::mem::take(&mut self.live);
        if self.options.server_dry_run {
            live.dry_runs = self.dry_runs(&changed, &controllers, &live);
        }

        let roots_with_controllers: Vec<(&RootChange, &RootController)> = changed
            .iter()
            .map(|change| &change.built)
            .zip(&controllers)
            .collect();
        let releases = changed.iter().flat_map(|change| &change.releases);
        let helm_values: Vec<&Value> = releases.flat_map(ReleaseChange::values).collect();
        let shared = SharedPreviewData::with_helm_values(
            &roots_with_controllers,
            &helm_values,
            &live,
            &options,
        );
        let mut roots = parallel::map_on_cores(&roots_with_controllers, |(built, controller)| {
            preview_root(built, controller, &live, &options, &shared)
        });
        let document = live.openapi_documents.get(&format!("{PXC_GROUP}/v1"));
        let crds = document.map_or_default(Crds::from_openapi);
        for (root, change) in roots.iter_mut().zip(&changed) {
            preview::add_release_previews(root, &change.releases, &live, &shared);
            add_handover_warnings(root, change);
            root.findings
                .extend(note_owner_of_shared_root(change, &changed));
            root.findings
                .extend(self.check_spelling(change, restore_reader.head, &crds));
        }

        self.live = live;
        let site = SiteRoots {
            changed: &changed,
            controllers: &controllers,
            crds: &crds,
            shared: &shared,
        };
        self.review_backups(&site, backup_reader, &mut roots);
        findings.extend(self.check_restores(&site, restore_reader, &mut roots));

        // The process exits soon, and freeing all these JSON values would take a tenth of its run
        // time.
        std::mem::forget(shared);
        std::mem::forget((changed, controllers, std::mem::take(&mut self.live)));
        Ok((roots, findings))
    }

    /// Adds what the change does to the backups of each cluster.
    fn review_backups(
        &mut self,
        site: &SiteRoots<'_>,
        reader: &BackupReader<'_>,
        roots: &mut [RootPreview],
    ) {
        let clusters = ClusterChange::find_all(site.changed, site.controllers);
        let secrets = DeclaredSecrets::new(site.changed);

        self.source.restart_timeout();
        if matches!(self.source, LiveSource::Cluster(_)) {
            let wanted = (clusters.iter()).flat_map(|change| change.secrets_to_read(&secrets));
            self.read_missing_objects(wanted.collect());
        }

        let backup_lists = reader.list_backups(&clusters, &self.source);
        for (change, backups) in clusters.iter().zip(backup_lists) {
            let facts = ReviewFacts {
                operator: reader.find_operator(change, self.requested_operator(), site.crds),
                backups,
                neighbours: reader.find_neighbours(change),
                secrets: &secrets,
                incidents: &reader.incidents,
                live: &self.live,
            };
            change.add_findings(roots, &facts, site.shared);
        }
    }

    /// Adds the findings about each new Restore. Returns those that belong to no object.
    fn check_restores(
        &mut self,
        site: &SiteRoots<'_>,
        reader: RestoreReader<'_>,
        roots: &mut [RootPreview],
    ) -> Vec<Finding> {
        let mut findings = Vec::new();
        for mut restore in PendingRestore::find_all(roots, site.changed, site.controllers) {
            let root = &site.changed[restore.root_index].root;
            if let Err(error) = reader.add_clusters(&mut restore, root) {
                let message = format!(
                    "the cluster of `{}` was not read from Git: {error:#}",
                    restore.id
                );
                findings.push(Finding::note(ids::NOT_CHECKED, message));
            }
            self.source.restart_timeout();
            // The second round reads the Secrets and the controller that the first one has revealed.
            for _ in 0..2 {
                self.read_missing_objects(restore.objects_to_read(&self.live));
            }
            let evidence = reader.read(
                &restore,
                &root.path,
                &self.source,
                &self.options,
                &self.live,
            );
            restore.add_findings(roots, &self.live, &evidence, site.shared);
        }
        findings
    }

    fn requested_operator(&self) -> Option<Version> {
        RestoreVersions::parse(self.options.operator_version.as_deref(), "").operator
    }

    fn check_spelling(&self, change: &ChangedRoot, head: &Deployment, crds: &Crds) -> Vec<Finding> {
        let requested = self.requested_operator();
        let findings = spelling::check_changed_root(change, |_| requested, crds);
        if findings.is_empty() || requested.is_some() {
            return findings;
        }

        // Finding the operator's version in Git takes more builds. So do that only after the first
        // pass has found something, and then check again.
        let operator = |id: &ObjectId| {
            head.operator_version(&ClusterId {
                root: change.root.path.clone(),
                namespace: id.namespace.clone(),
                name: id.name.clone(),
            })
        };
        spelling::check_changed_root(change, operator, crds)
    }

    /// Resolves the namespaces of the roots' objects, and reads them with their controllers and
    /// schemas.
    fn read_root_objects(&mut self, changed: &mut [ChangedRoot]) {
        let ids: BTreeSet<ObjectId> = changed
            .iter()
            .flat_map(|change| object_ids(&change.built))
            .collect();
        let ids: Vec<ObjectId> = ids.into_iter().collect();
        let mut scopes = self.source.scopes(&ids);

        // Whether a well-known kind is namespaced is assumed at first. If the responses show that
        // this API server disagrees, a second and last round reads with the corrected scopes.
        for _ in 0..2 {
            assign_namespaces(changed, &scopes);
            let wanted = changed
                .iter()
                .flat_map(|change| object_ids(&change.built).chain(self.controller_ids(change)))
                .collect();
            self.read_missing(wanted, &api_versions_to_read(changed));
            let confirmed_scopes = self.source.cached_scopes(&ids);
            if confirmed_scopes == scopes {
                return;
            }

            scopes = confirmed_scopes;
        }
    }

    /// Returns the Flux and Argo CD objects of a root, based on Git and on the objects read so far.
    fn controller_ids(&self, change: &ChangedRoot) -> Vec<ObjectId> {
        preview::controller_objects_to_read(&change.built, owner_manifest(change), &self.live)
    }

    /// Like [`Self::read_missing`], but reads no schemas.
    fn read_missing_objects(&mut self, wanted: BTreeSet<ObjectId>) {
        self.read_missing(wanted, &[]);
    }

    /// Reads objects and schemas that were not read before.
    fn read_missing(&mut self, mut wanted: BTreeSet<ObjectId>, api_versions: &[String]) {
        wanted.retain(|id| !self.live.objects.contains_key(id));
        let (allowed, skipped_secrets): (BTreeSet<_>, BTreeSet<_>) = wanted
            .into_iter()
            .partition(|id| may_read(id, &self.options));
        let api_versions: Vec<String> = api_versions
            .iter()
            .filter(|version| !self.documents.contains_key(*version))
            .cloned()
            .collect();

        let (objects, documents) =
            self.source
                .read(&allowed, |id| read_detail(id, &self.options), &api_versions);
        self.live.objects.extend(objects);
        self.live.objects.extend(
            skipped_secrets
                .into_iter()
                .map(|id| (id, ReadResult::Unread(secret_not_requested()))),
        );
        self.documents.extend(documents);
    }

    /// Adds the schemas that the roots need to the live state. Returns a note for each one that
    /// could not be read.
    fn store_schemas(&mut self, changed: &[ChangedRoot]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for version in api_versions_to_read(changed) {
            match self.documents.remove(&version) {
                Some(Ok(document)) => {
                    self.live.openapi_documents.insert(version, document);
                }
                Some(Err(error)) => findings.push(schema_error_note(&version, error)),
                // Files hold no schemas.
                None => {}
            }
        }
        findings
    }

    /// Sends each object that a controller would apply to the API server as a dry run.
    fn dry_runs(
        &self,
        changed: &[ChangedRoot],
        controllers: &[RootController],
        live: &LiveData,
    ) -> BTreeMap<ObjectId, Result<Value, RequestError>> {
        let mut requests = Vec::new();
        for (change, controller) in changed.iter().zip(controllers) {
            let sent = preview::objects_to_dry_run(&change.built, controller, live);
            let allowed = sent
                .into_iter()
                .filter(|object| may_read(&object.id, &self.options));
            requests.extend(allowed.map(|Object { id, value }| {
                let manager = controller.method.field_manager().to_owned();
                DryRunRequest {
                    id,
                    object: value,
                    manager,
                }
            }));
        }

        self.source.dry_runs(&requests)
    }
}

/// Moves each object to the namespace that its controller applies it to.
fn assign_namespaces(
    changed: &mut [ChangedRoot],
    scopes: &BTreeMap<ObjectId, Option<ResourceScope>>,
) {
    let by_kind: BTreeMap<_, _> = scopes
        .iter()
        .map(|(id, scope)| (group_version_kind(id), *scope))
        .collect();

    for change in changed {
        let owner_before = change.owner_before.clone();
        let owner_after = owner_manifest(change).cloned();
        let scope = |id: &ObjectId| match scopes.get(id) {
            Some(scope) => *scope,
            // `scopes` has the ids as they were built. If an earlier call has changed this
            // object's namespace, only its kind still matches.
            None => by_kind.get(&group_version_kind(id)).copied().flatten(),
        };

        let built = &mut change.built;
        built.before = preview::resolve_namespaces(
            std::mem::take(&mut built.before),
            owner_before.as_ref(),
            &scope,
        );
        built.after = preview::resolve_namespaces(
            std::mem::take(&mut built.after),
            owner_after.as_ref(),
            &scope,
        );
    }
}

fn group_version_kind(id: &ObjectId) -> (&str, &str, &str) {
    (&id.group, &id.version, &id.kind)
}

/// Returns the API versions whose schemas to read: those outside the core group that have a kind
/// without an embedded schema.
fn api_versions_to_read(changed: &[ChangedRoot]) -> Vec<String> {
    let ids = changed
        .iter()
        .flat_map(|change| change.built.before.iter().chain(&change.built.after))
        .map(|object| &object.id);
    let one_id_per_kind: BTreeMap<_, &ObjectId> =
        ids.map(|id| (group_version_kind(id), id)).collect();

    // Without an operator version, the operator's kinds have no embedded schema, so they are read.
    let operator_version = None;
    let versions: BTreeSet<String> = one_id_per_kind
        .into_values()
        .filter(|id| !id.group.is_empty() && KindSchema::embedded(id, operator_version).is_none())
        .map(ObjectId::api_version)
        .collect();
    versions.into_iter().collect()
}

fn schema_error_note(version: &str, error: RequestError) -> Finding {
    let message = format!(
        "the schema of `{version}` could not be read ({}): using leeward's own",
        error.message
    );
    let mut finding = Finding::note(ids::SCHEMA_UNREAD, message);
    finding.hint = error.hint;
    finding
}

fn object_ids(built: &RootChange) -> impl Iterator<Item = ObjectId> {
    built
        .before
        .iter()
        .chain(&built.after)
        .map(|object| object.id.clone())
}

/// Returns the Flux Kustomization or Argo CD Application in Git that deploys the root.
fn owner_manifest(changed: &ChangedRoot) -> Option<&Value> {
    changed.root.owner.as_ref().map(|owner| &owner.manifest)
}

fn root_controller(
    changed: &ChangedRoot,
    live: &LiveData,
    forced: Option<ApplyMethod>,
) -> RootController {
    let owners: Vec<Value> = changed
        .root
        .owners()
        .map(|owner| owner.manifest.clone())
        .collect();
    let owner_in_base = if changed.was_deployed {
        changed.owner_before.as_ref()
    } else {
        None
    };
    let owner_in_head = if changed.is_deployed {
        owner_manifest(changed)
    } else {
        None
    };

    preview::find_controller(&owners, live, &changed.built, forced)
        .with_git_owners(owner_in_base, owner_in_head)
        .with_built_owners(changed.owner_before.as_ref(), owner_in_head)
}

fn may_read(id: &ObjectId, options: &LiveOptions) -> bool {
    !id.is_secret() || options.secrets != SecretAccess::None
}

fn read_detail(id: &ObjectId, options: &LiveOptions) -> ReadDetail {
    if id.is_secret() && options.secrets == SecretAccess::Metadata {
        ReadDetail::MetadataOnly
    } else {
        ReadDetail::Whole
    }
}

fn secret_not_requested() -> RequestError {
    RequestError::new(
        ErrorReason::NotRequested,
        "Secrets are read only with --secrets",
    )
    .hint(Hint::flag(Flag::SECRETS, "metadata"))
}

/// Converts the option for the prediction. Digests get a new random key in each run.
fn secret_reading(access: SecretAccess) -> anyhow::Result<SecretReading> {
    Ok(match access {
        SecretAccess::None => SecretReading::NotRead,
        SecretAccess::Metadata => SecretReading::Metadata,
        SecretAccess::KeyedDigest => {
            let mut key = vec![0; 32];
            getrandom::fill(&mut key)
                .map_err(|error| anyhow::anyhow!("failed to generate random bytes: {error}"))?;
            SecretReading::KeyedDigest(key)
        }
    })
}

fn declared_cr_version(changed: &[ChangedRoot]) -> Option<String> {
    changed
        .iter()
        .flat_map(|change| change.built.after.iter().chain(&change.built.before))
        .filter(|object| object.is_cluster())
        .find_map(|object| object.string_at("/spec/crVersion").map(str::to_owned))
}
