//! The keys that end soon, as `propose --key-expires` noted them. Builds the clusters only if Git has such a note.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use crate::cli::StatusArgs;
use crate::discovery;
use crate::git::{Base, Repository};
use crate::model::finding::Finding;
use crate::model::incident::EXPIRY_ANNOTATION;
use crate::model::shell::quoted;
use crate::report::few;
use crate::workflow::declared_clusters::Known;

/// How many days before the end of a key a person is warned.
const NOTICE_DAYS: i32 = 30;

/// Warns of keys that end soon, or have ended.
///
/// # Errors
/// Fails if Git cannot be read.
pub(super) fn ending(
    repository: &Repository,
    base: &Base,
    args: &StatusArgs,
    now: Timestamp,
) -> anyhow::Result<Vec<Finding>> {
    let tree = repository.tree(&base.commit)?;
    // In a patch it stands with `~1` in place of the slash.
    let (_, name) = EXPIRY_ANNOTATION.split_once('/').unwrap_or_default();
    if !discovery::mentions(&tree, &tree.walk()?, name)? {
        return Ok(Vec::new());
    }
    let known = Known::read(&args.which.repo, args.which.base.as_deref())?;
    let mut keys: BTreeMap<(Date, &str), Vec<String>> = BTreeMap::new();
    for cluster in &known.clusters {
        for storage in cluster.backup.storages.values().filter(|storage| cluster.backup.uses(&storage.name)) {
            let day = storage.value["annotations"][EXPIRY_ANNOTATION].as_str();
            if let Some(day) = day.and_then(|day| day.parse().ok()) {
                keys.entry((day, &storage.name)).or_default().push(known.shown(&cluster.id));
            }
        }
    }
    let today = now.to_zoned(TimeZone::UTC).date();
    let warned = |((day, storage), clusters): ((Date, &str), Vec<String>)| {
        let ends = match (day - today).get_days() {
            ..0 => format!("ended on {day}"),
            0 => "ends today".to_owned(),
            left @ 1..=NOTICE_DAYS => format!("ends on {day}, in {left} days"),
            _ => return None,
        };
        let fact = format!("the key of `{storage}` {ends}: {}", few(&clusters));
        let hint = format!("leeward key --storage {} --credentials FILE", quoted(storage));
        Some(Finding::warn("key-expires", fact).hint(hint))
    };
    Ok(keys.into_iter().filter_map(warned).collect())
}
