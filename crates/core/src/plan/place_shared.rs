//! Guard `place-shared`: backups of one second on one place overwrite each other (docs/operator.md 12.2), and binlogs of two
//! clusters on one place mix. Looks across every cluster of the set and the others that the repository has.

use std::collections::BTreeMap;

use super::ClusterPlan;
use crate::model::backup::{Backup, Storage};
use crate::model::cluster::Cluster;
use crate::model::cron;
use crate::model::finding::{Finding, Level};

/// How many others are named beside each cluster on a place: a fleet may have one bucket for all.
const NAMED: usize = 10;

/// Something that writes to a place.
struct Writer<'a> {
    /// Which cluster, as an index over all: first the set, then the others.
    cluster: usize,
    /// Which writer of the cluster.
    number: usize,
    /// For people.
    name: String,
    /// The cron of a schedule; `None` for binlogs.
    cron: Option<&'a str>,
}

/// What writes to each place, by cluster.
type Places<'a> = BTreeMap<String, BTreeMap<usize, Vec<Writer<'a>>>>;

/// Returns what the clusters of the set, after their change, share with each other or with others.
pub(super) fn across(plans: &[ClusterPlan], others: &[Cluster]) -> Vec<(usize, Finding)> {
    let after = places(plans, others, |plan| (&plan.desired, planned_binlogs(plan)));
    let before = places(plans, others, |plan| (&plan.cluster.backup, plan.cluster.backup.pitr_on()));
    let mut found = Vec::new();
    for (place, writers) in &after {
        let was = |cluster: &usize| before.get(place).and_then(|was| was.get(cluster)).map_or(&[][..], Vec::as_slice);
        let here: Vec<(&usize, &Vec<Writer>)> = writers.iter().collect();
        // Only what is new is refused, so that is never left out.
        let is_new = |at: &usize| here[*at].1.len() > was(here[*at].0).len();
        let new: Vec<usize> = (0..here.len()).filter(is_new).collect();
        for (at, (one, own)) in here.iter().enumerate().take_while(|(_, (one, _))| **one < plans.len()) {
            let next = here.len().min(at + 1 + NAMED);
            let far: Vec<usize> = new[new.partition_point(|new| *new < next)..].iter().take(NAMED).copied().collect();
            let more = here.len() - next - far.len();
            for (other, theirs) in (at..next).chain(far).map(|at| here[at]) {
                let is = clashes(own, theirs);
                let was = clashes(was(one), was(other));
                let count = |pairs: &[Pair], how| pairs.iter().filter(|(.., clash)| *clash == how).count();
                for pair in &is {
                    let was_so = count(&was, pair.2) >= count(&is, pair.2);
                    // Backups and binlogs of one cluster in one place are what many bases have: only a new mix is refused.
                    if !was_so || pair.2 != Clash::Mix {
                        let level = if was_so { Level::Warn } else { Level::Refuse };
                        found
                            .push(([pair.0, pair.1].map(|one| (one.cluster, one.number)), finding(pair, place, level)));
                    }
                }
            }
            if more > 0 {
                let fact = format!("{more} more clusters write to the same place `{place}`");
                found.push(([(**one, usize::MAX); 2], Finding::warn("place-shared", fact)));
            }
        }
    }
    found.sort_by_key(|(writers, _)| *writers);
    found.into_iter().map(|([(plan, _), _], finding)| (plan, finding)).collect()
}

/// How two writers on one place harm each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Clash {
    /// They can overwrite each other's data.
    Overwrite,
    /// Backups and binlogs of one cluster lie in each other's lists.
    Mix,
}

/// Two writers on one place, and how they harm each other.
type Pair<'a> = (&'a Writer<'a>, &'a Writer<'a>, Clash);

/// Returns the pairs of the writers of two clusters, or of one, that harm each other.
fn clashes<'a>(own: &'a [Writer<'a>], theirs: &'a [Writer<'a>]) -> Vec<Pair<'a>> {
    let pairs = own.iter().flat_map(|a| theirs.iter().map(move |b| (a, b)));
    let pairs = pairs.filter(|(a, b)| (a.cluster, a.number) < (b.cluster, b.number));
    pairs.filter_map(|(a, b)| Some((a, b, clash(a, b)?))).collect()
}

/// Returns how two writers on one place harm each other, if they do.
fn clash(a: &Writer, b: &Writer) -> Option<Clash> {
    let is_one_kind = a.cron.is_some() == b.cron.is_some();
    match (a.cron, b.cron) {
        _ if a.cluster != b.cluster => is_one_kind.then_some(Clash::Overwrite),
        (Some(a), Some(b)) => cron::can_meet(a, b).then_some(Clash::Overwrite),
        _ => (!is_one_kind).then_some(Clash::Mix),
    }
}

/// Returns the finding for two writers on one place.
fn finding((a, b, clash): &Pair, place: &str, level: Level) -> Finding {
    let how = match clash {
        _ if a.cluster != b.cluster => "of two clusters",
        Clash::Mix => "backups and binlogs",
        Clash::Overwrite => "whose crons can meet",
    };
    let fact =
        format!("{} and {}, {how}, write to the same place `{place}` and can overwrite each other", a.name, b.name);
    let hint = "add a target to leeward.yaml: there, each cluster gets its own prefix";
    Finding::of("place-shared", level, fact).hint(hint)
}

/// Returns everything that writes, in every cluster.
fn places<'a>(
    plans: &'a [ClusterPlan],
    others: &'a [Cluster],
    of: impl Fn(&'a ClusterPlan) -> State<'a>,
) -> Places<'a> {
    let planned = plans.iter().map(|plan| (&plan.cluster, of(plan)));
    let rest = others.iter().map(|cluster| (cluster, (&cluster.backup, cluster.backup.pitr_on())));

    let mut name_counts: BTreeMap<String, usize> = BTreeMap::new();
    for cluster in plans.iter().map(|plan| &plan.cluster).chain(others) {
        *name_counts.entry(cluster.id.short()).or_default() += 1;
    }

    let mut places = Places::new();
    for (index, (cluster, (backup, binlogs))) in planned.chain(rest).enumerate() {
        let short = cluster.id.short();
        let id = if name_counts[&short] > 1 { cluster.id.to_string() } else { short };
        let schedules = backup.schedules.iter().map(|schedule| {
            let name = format!("schedule `{}` of {id}", schedule.name);
            (name, Some(schedule.cron.as_str()), schedule.storage.as_str())
        });
        let binlogs = binlogs.map(|storage| (format!("binlogs of {id}"), None, storage));
        for (number, (name, cron, storage)) in schedules.chain(binlogs).enumerate() {
            if let Some(place) = backup.storages.get(storage).and_then(Storage::place) {
                let there = places.entry(place).or_default().entry(index).or_default();
                there.push(Writer { cluster: index, number, name, cron });
            }
        }
    }
    places
}

/// A backup block and the storage its binlogs go to.
type State<'a> = (&'a Backup, Option<&'a str>);

/// Returns where binlogs go after the last stage, also while PITR is still off.
fn planned_binlogs(plan: &ClusterPlan) -> Option<&str> {
    let planned = plan.incident.as_ref().map(|incident| incident.to.binlogs.as_str()).filter(|name| !name.is_empty());
    planned.or_else(|| plan.desired.pitr_on())
}
