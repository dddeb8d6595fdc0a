//! What is read of the live side: in one round the objects of every root, the controllers' objects that Git names and the
//! schemas; then what those name; afterwards, on request, the API server's dry run.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::resume_unwind;
use std::thread::{self, JoinHandle};

use serde_json::Value;

use super::changed::Changed;
use super::here::here;
use super::source::{Documents, Source};
use crate::cli::{DryRunArg, LiveArgs, SecretsArg};
use crate::kubernetes::{DryRunRequest, How};
use crate::model::finding::Finding;
use crate::model::live::{Live, Reading, Reason, Scope, Trouble};
use crate::model::object::{Object, ObjectId};
use crate::preview::schema::Schema;
use crate::preview::{
    self, ApplyMethod, Deployed, Merged, Options, RootController, RootPreview, SecretReading, Shared, preview_among,
};

/// From how many roots on a second thread is worth it.
const MANY: usize = 8;

/// The live side, as far as it was read.
pub(super) struct LiveSide {
    /// Where it comes from.
    pub(super) source: Source,
    /// What may be asked for.
    args: LiveArgs,
    /// The objects.
    live: Live,
    /// The schemas.
    documents: Documents,
}

/// What is known to be needed before the roots are built: the objects of controllers, and schemas by API version.
pub(super) type Ahead = (BTreeSet<ObjectId>, Vec<String>);

impl LiveSide {
    /// Opens the live side on a thread of its own and asks it for what is known to be needed. Whatever goes wrong there is said
    /// where the live side is first needed.
    pub(super) fn open(args: &LiveArgs, timeout: u64, (owners, documents): Ahead) -> JoinHandle<anyhow::Result<Self>> {
        let args = args.clone();
        thread::spawn(move || {
            let source = Source::open(&args, timeout)?;
            let mut side = Self { source, args, live: Live::default(), documents: Documents::new() };
            if let Source::Cluster(_) = side.source {
                side.objects(owners, &documents);
            }
            Ok(side)
        })
    }

    /// Reads what the roots need, and returns what happens to each, with what the approver has to know of the whole run.
    ///
    /// # Errors
    /// Fails where no key for this run's digests can be had.
    pub(super) fn observe(
        &mut self,
        mut changed: Vec<Changed>,
        merged: Merged,
    ) -> anyhow::Result<(Vec<RootPreview>, Vec<Finding>)> {
        self.source.start_over();
        self.roots(&mut changed);
        self.controllers(&changed);
        let mut findings = here(&mut changed, &self.live, &self.source.describe())?;
        let forced = self.args.controller;
        let options = Options { secrets: secrets(&self.args)?, operator: operator(&changed, &self.args), merged };
        let controllers: Vec<RootController> = changed.iter().map(|one| controller(one, &self.live, forced)).collect();
        let wanted = changed.iter().zip(&controllers);
        let wanted = wanted.flat_map(|(one, controller)| preview::objects_wanted(&one.deployed, controller));
        self.objects(wanted.chain(controllers.iter().filter_map(preview::beside_wanted)).collect(), &[]);
        findings.extend(self.schemas(&changed));
        let mut live = std::mem::take(&mut self.live);
        if self.args.dry_run == DryRunArg::Server {
            live.dry_runs = self.dry_runs(&changed, &controllers, &live);
        }
        let applied: Vec<(&Deployed, &RootController)> =
            changed.iter().map(|one| &one.deployed).zip(&controllers).collect();
        let shared = Shared::of(&applied, &live, &options);
        let roots =
            halves(&applied, |(deployed, controller)| preview_among(deployed, controller, &live, &options, &shared));
        // The program ends with its answer: freeing each value of each object would take a tenth of the run.
        std::mem::forget(shared);
        std::mem::forget((changed, controllers, live));
        Ok((roots, findings))
    }

    /// Reads what roots hold, where their controllers put it, with what Git says of who applies them and with their schemas.
    fn roots(&mut self, changed: &mut [Changed]) {
        let kinds: BTreeSet<ObjectId> = changed.iter().flat_map(|one| objects(&one.deployed)).collect();
        let kinds: Vec<ObjectId> = kinds.into_iter().collect();
        let mut scopes = self.source.scopes(&kinds);
        // Once more where a kind turns out to live elsewhere than it does everywhere else.
        for _ in 0..2 {
            place(changed, &scopes);
            let wanted = changed.iter().flat_map(|one| objects(&one.deployed).chain(self.named(one))).collect();
            self.objects(wanted, &schemas_wanted(changed));
            let said = self.source.scopes_so_far(&kinds);
            if said == scopes {
                return;
            }
            scopes = said;
        }
    }

    /// Returns the objects of controllers that tell how a root is applied, as far as is known by now.
    fn named(&self, one: &Changed) -> Vec<ObjectId> {
        preview::controllers_wanted(&one.deployed, manifest(one), &self.live)
    }

    /// Reads what the live objects name as their controllers' objects.
    fn controllers(&mut self, changed: &[Changed]) {
        let wanted = changed.iter().flat_map(|one| self.named(one)).collect();
        self.objects(wanted, &[]);
    }

    /// Reads objects and schemas that were not read before.
    fn objects(&mut self, mut wanted: BTreeSet<ObjectId>, documents: &[String]) {
        wanted.retain(|id| !self.live.objects.contains_key(id));
        let (asked, unasked): (BTreeSet<_>, BTreeSet<_>) = wanted.into_iter().partition(|id| is_asked(id, &self.args));
        let documents: Vec<String> =
            documents.iter().filter(|version| !self.documents.contains_key(*version)).cloned().collect();
        let (objects, documents) = self.source.read(&asked, |id| how(id, &self.args), &documents);
        self.live.objects.extend(objects);
        self.live.objects.extend(unasked.into_iter().map(|id| (id, Reading::Unread(secret_unasked()))));
        self.documents.extend(documents);
    }

    /// Hands on the schemas of what is previewed; says which could not be read.
    fn schemas(&mut self, changed: &[Changed]) -> Vec<Finding> {
        let mut findings = Vec::new();
        for version in schemas_wanted(changed) {
            match self.documents.remove(&version) {
                Some(Ok(document)) => drop(self.live.documents.insert(version, document)),
                Some(Err(trouble)) => findings.push(schema_unread(&version, trouble)),
                // Files hold no schemas.
                None => {}
            }
        }
        findings
    }

    /// Asks the API server what the controllers' applies would give.
    fn dry_runs(
        &self,
        changed: &[Changed],
        controllers: &[RootController],
        live: &Live,
    ) -> BTreeMap<ObjectId, Result<Value, Trouble>> {
        let mut requests = Vec::new();
        for (one, controller) in changed.iter().zip(controllers) {
            let sent = preview::objects_sent(&one.deployed, controller, live);
            let asked = sent.into_iter().filter(|object| is_asked(&object.id, &self.args));
            requests.extend(asked.map(|Object { id, value }| {
                let manager = controller.method.field_manager().to_owned();
                DryRunRequest { id, object: value, manager }
            }));
        }
        self.source.dry_runs(&requests)
    }
}

/// Does the same with each of some values, with the second half of many on a thread of its own; the order stays.
fn halves<T: Sync, U: Send>(values: &[T], each: impl Fn(&T) -> U + Sync) -> Vec<U> {
    if values.len() < MANY {
        return values.iter().map(each).collect();
    }
    let (first, second) = values.split_at(values.len() / 2);
    thread::scope(|scope| {
        let second = scope.spawn(|| second.iter().map(&each).collect::<Vec<U>>());
        let mut done: Vec<U> = first.iter().map(&each).collect();
        done.extend(second.join().unwrap_or_else(|panic| resume_unwind(panic)));
        done
    })
}

/// Puts every object of roots in the namespace where the controller puts it.
fn place(changed: &mut [Changed], scopes: &BTreeMap<ObjectId, Option<Scope>>) {
    let by_kind: BTreeMap<(&str, &str, &str), Option<Scope>> =
        scopes.iter().map(|(id, scope)| ((id.group.as_str(), id.version.as_str(), id.kind.as_str()), *scope)).collect();
    for one in changed {
        let before = one.owner_before.clone();
        let after = manifest(one).cloned();
        let scope = |id: &ObjectId| match scopes.get(id) {
            Some(scope) => *scope,
            // It was placed before, so its namespace is another than Git's.
            None => by_kind.get(&(id.group.as_str(), id.version.as_str(), id.kind.as_str())).copied().flatten(),
        };
        let place = |objects: &mut Vec<Object>, owner: Option<&Value>| {
            *objects = preview::placed(std::mem::take(objects), owner, &scope);
        };
        place(&mut one.deployed.before, before.as_ref());
        place(&mut one.deployed.after, after.as_ref());
    }
}

/// Returns the API versions whose kinds the program does not know by itself.
fn schemas_wanted(changed: &[Changed]) -> Vec<String> {
    let ids = changed.iter().flat_map(|one| one.deployed.before.iter().chain(&one.deployed.after)).map(|one| &one.id);
    let kinds: BTreeMap<(&str, &str, &str), &ObjectId> =
        ids.map(|id| ((id.group.as_str(), id.version.as_str(), id.kind.as_str()), id)).collect();
    let unknown = kinds.into_values().filter(|id| !id.group.is_empty() && Schema::embedded(id, None).is_none());
    let versions: BTreeSet<String> = unknown.map(ObjectId::api_version).collect();
    versions.into_iter().collect()
}

/// Says that a schema could not be read.
fn schema_unread(version: &str, trouble: Trouble) -> Finding {
    let fact = format!("the schema of `{version}` could not be read ({}): using leeward's own", trouble.fact);
    let mut finding = Finding::note("schema-unread", fact);
    finding.hint = trouble.hint;
    finding
}

/// Returns the objects of a root, before and after.
fn objects(deployed: &Deployed) -> impl Iterator<Item = ObjectId> {
    deployed.before.iter().chain(&deployed.after).map(|object| object.id.clone())
}

/// Returns the controller's object in Git.
fn manifest(changed: &Changed) -> Option<&Value> {
    changed.root.owner.as_ref().map(|owner| &owner.manifest)
}

fn controller(changed: &Changed, live: &Live, forced: Option<ApplyMethod>) -> RootController {
    let owners: Vec<Value> = changed.root.owners().map(|owner| owner.manifest.clone()).collect();
    let before = changed.owner_before.as_ref().filter(|_| changed.was_deployed);
    let after = manifest(changed).filter(|_| changed.is_deployed);
    preview::controller(&owners, live, &changed.deployed, forced).in_git(before, after)
}

/// Returns whether an object may be asked for.
fn is_asked(id: &ObjectId, args: &LiveArgs) -> bool {
    !id.is_secret() || args.secrets != SecretsArg::None
}

/// Returns how much of an object is asked for.
fn how(id: &ObjectId, args: &LiveArgs) -> How {
    if id.is_secret() && args.secrets == SecretsArg::Metadata { How::MetadataOnly } else { How::Whole }
}

/// Why a Secret was not read.
fn secret_unasked() -> Trouble {
    Trouble::new(Reason::NotAsked, "Secrets are read only with --secrets").hint("--secrets metadata")
}

/// Returns how far Secrets are read, with a key of this run for digests.
fn secrets(args: &LiveArgs) -> anyhow::Result<SecretReading> {
    Ok(match args.secrets {
        SecretsArg::None => SecretReading::NotRead,
        SecretsArg::Metadata => SecretReading::Metadata,
        SecretsArg::KeyedDigest => {
            let mut key = vec![0; 32];
            getrandom::fill(&mut key).map_err(|error| anyhow::anyhow!("failed to generate random bytes: {error}"))?;
            SecretReading::KeyedDigest(key)
        }
    })
}

/// Returns the operator's version where the cluster does not tell its schemas: as asked, else as the clusters say they run.
fn operator(changed: &[Changed], args: &LiveArgs) -> Option<String> {
    let said = || {
        let objects = changed.iter().flat_map(|one| one.deployed.after.iter().chain(&one.deployed.before));
        objects
            .filter(|object| object.is_cluster())
            .find_map(|object| object.text("/spec/crVersion").map(str::to_owned))
    };
    args.operator_version.clone().or_else(said)
}
