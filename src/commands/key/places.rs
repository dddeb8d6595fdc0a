//! What a new key has to reach: every storage on the same endpoint with the same Secret, in every cluster that Git has, binlogs
//! included; or a storage that is to come. Must never leave out a folder that backups use.

use std::collections::BTreeMap;

use super::git_state::GitState;
use super::outsiders::{Outsider, Scope};
use super::sharing::{self, SecretRef};
use crate::cli::KeyArgs;
use crate::failure::{Failure, refused};
use crate::model::backup::{Backup, Storage};
use crate::model::cluster::Cluster;
use crate::model::location::Endpoint;
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::model::target::{DEFAULT_REGION, S3Target, Target};
use crate::model::target_entry::WrittenAs;
use crate::plan::endpoint_of;
use crate::s3::{Place, Style, Trust, Unasked};
use crate::workflow::declared_clusters::Known;
use crate::workflow::files::certificates;
use crate::workflow::recovery::{one_cluster, storages_in_use};

/// What a key is for.
#[derive(Default)]
pub(super) struct Subject {
    /// The storage, or the target.
    pub(super) name: String,
    /// Where it has to work; at least one place, all on one server.
    pub(super) places: Vec<Place>,
    /// The clusters that use it, each with its storages there.
    pub(super) clusters: Vec<(Cluster, Vec<Storage>)>,
    /// How they are called.
    pub(super) shown: Vec<String>,
    /// A message for each folder or cluster that may use the key and cannot be checked.
    pub(super) unread: Vec<String>,
    /// Host and port of the server as Git names it.
    pub(super) endpoint: String,
    /// The clusters that were not selected, but get the key through a shared Secret.
    pub(super) added: Vec<String>,
    /// The Secrets that must not get the key, with the reason.
    pub(super) conflicts: BTreeMap<SecretRef, String>,
}

impl Subject {
    /// Returns the Secrets that the storages name, each with its cluster.
    pub(super) fn secrets(&self) -> impl Iterator<Item = (&Cluster, &str)> {
        self.clusters.iter().flat_map(|(cluster, storages)| {
            storages.iter().filter_map(Storage::credentials_secret).map(move |secret| (cluster, secret))
        })
    }

    /// Adds the storages that share a Secret with the selected ones. If one is on another server, the Secret has a conflict.
    fn add_sharing_storages(&mut self, git: &GitState) -> Result<(), Failure> {
        let selected = self.clusters.clone();
        let mut positions: BTreeMap<_, _> = selected.iter().map(|(cluster, _)| &cluster.id).zip(0..).collect();

        for group in sharing::find_groups(git, &selected) {
            let (local, foreign): (Vec<_>, Vec<_>) =
                group.into_iter().partition(|reader| reader.storage.endpoint() == self.endpoint);
            let conflict = foreign.first().map(|reader| {
                format!(
                    "storage `{}` of {} would get the key too, but it is on {}, where the key was not tested: give it a Secret of its own",
                    reader.storage.name,
                    git.known.shown(&reader.cluster.id),
                    reader.storage.endpoint()
                )
            });

            for reader in local {
                self.conflicts.extend(conflict.clone().map(|reason| (reader.secret, reason)));

                let position = *positions.entry(&reader.cluster.id).or_insert(self.clusters.len());
                if position == self.clusters.len() {
                    let shown = git.known.shown(&reader.cluster.id);
                    self.added.push(shown.clone());
                    self.shown.push(shown);
                    self.clusters.push((reader.cluster.clone(), Vec::new()));
                }

                let (_, storages) = &mut self.clusters[position];
                if !storages.contains(reader.storage) {
                    storages.push(reader.storage.clone());
                    for place in places(reader.storage, &reader.cluster.backup)? {
                        self.add(place);
                    }
                }
            }
        }
        Ok(())
    }

    /// Adds the folders of an outsider that may share a Secret, and records if its use of the key cannot be checked.
    fn add_outsider(&mut self, outsider: &Outsider) {
        let name = &outsider.description;
        let Some(backup) = &outsider.backup else {
            self.unread.push(format!("leeward cannot read the backup settings of {name}"));
            return;
        };

        let storages: Vec<_> = backup.storages.values().filter(|storage| storage.endpoint() == self.endpoint).collect();
        let is_checked = matches!(outsider.scope, Scope::Root(_))
            && self.secrets().any(|(cluster, _)| outsider.scope.includes(cluster));
        if !storages.is_empty() && !is_checked {
            self.unread.push(format!("{name} uses the same endpoint, and leeward cannot check it"));
        } else if !is_checked
            && (outsider.has_unread_input || backup.storages.values().any(Storage::has_unresolved_endpoint))
        {
            self.unread.push(format!("Git does not show which endpoint {name} uses"));
        }

        for storage in storages {
            let secret = storage.credentials_secret();
            if self.secrets().any(|(cluster, name)| secret == Some(name) && outsider.scope.includes(cluster)) {
                match places(storage, backup) {
                    Ok(places) => places.into_iter().for_each(|place| self.add(place)),
                    Err(failure) => self.unread.push(format!("{name}: {}", failure.fact)),
                }
            }
        }
    }

    /// Adds a place, once.
    fn add(&mut self, place: Place) {
        if !self.places.contains(&place) {
            self.places.push(place);
        }
    }
}

/// Returns the subject that the flags select, and the repository unless the flags describe the storage themselves.
///
/// # Errors
/// Refuses an unknown storage, and one without keys.
pub(super) fn find(args: &KeyArgs) -> anyhow::Result<(Subject, Option<GitState>)> {
    let (mut subject, git) = if let (Some(name), Some(bucket), Some(endpoint)) =
        (&args.to, &args.bucket, &args.endpoint)
    {
        let path = args.prefix.as_ref().map_or_else(|| bucket.clone(), |prefix| format!("{bucket}/{prefix}"));
        let url = format!("{}/{path}", endpoint.trim_end_matches('/'));
        let place = Place::parse(&url, args.region.as_deref().unwrap_or(DEFAULT_REGION), Trust::Machine)?;
        (Subject { name: name.clone(), places: vec![place], ..Subject::default() }, None)
    } else {
        let git = GitState::read(args)?;
        let known = &git.known;
        let mut subject = args.to.as_ref().map_or_else(|| of_storage(args, known), |to| of_target(args, known, to))?;
        subject.add_sharing_storages(&git)?;
        subject.unread.clone_from(&git.unread);
        for outsider in &git.outsiders {
            subject.add_outsider(outsider);
        }
        (subject, Some(git))
    };

    let pem = certificates(args.ca_file.as_deref())?;
    let endpoint = args.endpoint.as_deref().map(Endpoint::parse).transpose();
    let endpoint =
        endpoint.map_err(|fault| refused(format!("the endpoint {fault}")).hint("--endpoint https://HOST:PORT"))?;
    for place in &mut subject.places {
        if let Some(endpoint) = &endpoint {
            (place.endpoint, place.style) = (endpoint.clone(), Style::Path);
        }
        if let Some(pem) = &pem {
            place.trust = Trust::Bundle(pem.clone());
        }
        if let (Trust::Unread { secret, key }, true) = (&place.trust, place.is_encrypted()) {
            let fact =
                format!("the storage's certificates are in key `{key}` of Secret `{secret}`, which was not read");
            return Err(refused(fact).hint("--ca-file FILE").into());
        }
    }
    Ok((subject, git))
}

/// Returns the clusters that flags name, or all.
fn asked<'a>(args: &KeyArgs, known: &'a Known) -> Result<Vec<&'a Cluster>, Failure> {
    if args.cluster.is_empty() {
        return Ok(known.clusters.iter().collect());
    }
    args.cluster.iter().map(|text| one_cluster(&known.clusters, Some(text))).collect()
}

/// Returns what a storage of the clusters means.
fn of_storage(args: &KeyArgs, known: &Known) -> Result<Subject, Failure> {
    let clusters = asked(args, known)?;
    let name = match (&args.storage, storages_in_use(&clusters).as_slice()) {
        (Some(name), _) => name.clone(),
        (None, [only]) => only.clone(),
        (None, []) => return Err(refused("no cluster lists a storage")),
        (None, several @ [first, ..]) => {
            let fact = format!("backups go to `{}`", several.join("`, `"));
            return Err(refused(fact).hint(format!("--storage {}", quoted(first))));
        }
    };
    let lists = |cluster: &&&Cluster| cluster.backup.storages.contains_key(&name);
    let Some(first) = clusters.iter().find(lists) else { return Err(unknown(&name, &clusters)) };
    let endpoint = endpoint_of(first, &name);
    if let Some(other) = clusters.iter().filter(lists).find(|cluster| endpoint_of(cluster, &name) != endpoint) {
        let one = known.shown(&first.id);
        let other = known.shown(&other.id);
        let fact = format!("storage `{name}` of `{one}` is on another endpoint than that of `{other}`");
        return Err(refused(fact).hint(format!("--cluster {}", quoted(&one))));
    }
    let mut subject = Subject { name, endpoint: endpoint.unwrap_or_default(), ..Subject::default() };
    for cluster in clusters {
        let storages = with_the_key(&cluster.backup, &subject.name, &subject.endpoint);
        for storage in &storages {
            for place in places(storage, &cluster.backup)? {
                subject.add(place);
            }
        }
        if !storages.is_empty() {
            subject.shown.push(known.shown(&cluster.id));
            subject.clusters.push((cluster.clone(), storages));
        }
    }
    Ok(subject)
}

/// Returns the storages of a cluster that the key of one opens: those on its endpoint with the same Secret. Where the cluster has
/// none of that name, the first in use there counts.
fn with_the_key(backup: &Backup, name: &str, endpoint: &str) -> Vec<Storage> {
    let there: Vec<&Storage> = backup.storages.values().filter(|storage| storage.endpoint() == endpoint).collect();
    let named = there.iter().find(|storage| storage.name == name);
    let Some(one) = named.or_else(|| there.iter().find(|storage| backup.uses(&storage.name))).or(there.first()) else {
        return Vec::new();
    };
    let has_its_secret = |storage: &&&Storage| storage.credentials_secret() == one.credentials_secret();
    there.iter().filter(has_its_secret).map(|storage| (*storage).clone()).collect()
}

/// Returns the places of a storage: the collector of binlogs ignores `s3.prefix` (docs/operator.md 12.1).
pub(super) fn places(storage: &Storage, backup: &Backup) -> Result<Vec<Place>, Failure> {
    let mut places = vec![place(storage)?];
    if backup.pitr.storage.as_ref() == Some(&storage.name) && storage.text("prefix").is_some() {
        let mut without = storage.clone();
        without.value["s3"]["prefix"] = "".into();
        places.push(place(&without)?);
    }
    Ok(places)
}

/// Returns the place of a storage.
pub(super) fn place(storage: &Storage) -> Result<Place, Failure> {
    Place::of(storage).map_err(|unasked| match unasked {
        Unasked::Kind(kind) => {
            refused(format!("storage `{}` is of type `{}`: only S3 has such keys", storage.name, kind.escape_debug()))
        }
        Unasked::Setting(why) => refused(format!("storage `{}`: {why}", storage.name)),
    })
}

/// Returns a folder of a target as a storage.
pub(super) fn target_storage(name: &str, target: &S3Target, folder: &str) -> Storage {
    let parts: Vec<&str> =
        [&target.bucket, &target.prefix, folder].into_iter().filter(|part| !part.is_empty()).collect();
    Storage { name: name.to_owned(), value: target.entry(&parts.join("/")) }
}

/// Returns what a target of `leeward.yaml` means.
fn of_target(args: &KeyArgs, known: &Known, to: &str) -> Result<Subject, Failure> {
    let mut subject = Subject { name: to.to_owned(), ..Subject::default() };
    let mut names = Vec::new();
    for cluster in asked(args, known)? {
        let targets = known.targets(cluster);
        names.extend(targets.iter().map(|(name, _)| (*name).to_owned()));
        let Some((_, entry)) = targets.iter().find(|(name, _)| *name == to) else { continue };
        let Target::S3(target) = entry.target(to, WrittenAs::Fields)? else {
            return Err(refused(format!("target `{to}` is not on S3, so it has no key")).hint("--to NAME"));
        };
        let storage = target_storage(to, &target, "");
        subject.endpoint = storage.endpoint();
        subject.add(place(&storage)?);
        subject.shown.push(known.shown(&cluster.id));
        subject.clusters.push((cluster.clone(), vec![storage]));
    }
    let servers = subject.places.iter().map(|place| place.endpoint.authority());
    if servers.collect::<std::collections::BTreeSet<_>>().len() > 1 {
        let fact = format!("leeward.yaml has `{to}` on different servers for different clusters");
        return Err(refused(fact).hint("--cluster NAMESPACE/NAME"));
    }
    if subject.places.is_empty() {
        let fact = format!("leeward.yaml has no target `{}`", to.escape_debug());
        let nearest = nearest(to, names.iter().map(String::as_str)).map(|name| format!("--to {}", quoted(name)));
        return Err(refused(fact).hint(nearest.unwrap_or_else(|| "--to NAME --endpoint URL --bucket NAME".to_owned())));
    }
    Ok(subject)
}

/// Returns the refusal of a storage that no cluster lists.
fn unknown(name: &str, clusters: &[&Cluster]) -> Failure {
    let mut names: Vec<&str> =
        clusters.iter().flat_map(|cluster| cluster.backup.storages.keys()).map(String::as_str).collect();
    names.sort_unstable();
    names.dedup();
    let fact = format!("no storage `{}`; the clusters have `{}`", name.escape_debug(), names.join("`, `"));
    refused(fact).hint(format!("--storage {}", quoted(nearest(name, names).unwrap_or("NAME"))))
}
