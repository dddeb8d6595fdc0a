//! A diagnosis from a file: its cause and evidence go into Git, and an action that it does not call for is a finding.

use serde_json::Value;

use super::base::BaseState;
use super::clusters::Choice;
use super::outage::Outage;
use crate::diagnose::{Cause, Remedy};
use crate::failure::{Failure, refused};
use crate::model::cluster::{Cluster, ClusterId};
use crate::model::finding::Finding;
use crate::model::incident::Action;
use crate::model::shell::quoted;
use crate::plan::endpoint_of;
use crate::redact::{self, masked_lines};
use crate::report::{ClockReport, DiagnosisReport};

/// What makes such files.
const MAKE: &str = "leeward diagnose --log FILE --format json";

/// A diagnosis that was read.
pub struct Diagnosis(DiagnosisReport);

/// Masks every text of a value: what a file says, whoever wrote it, goes into Git and is shown in pull requests.
fn mask(value: &mut Value) {
    match value {
        Value::String(text) => *text = masked_lines(text),
        Value::Array(items) => items.iter_mut().for_each(mask),
        Value::Object(fields) => fields.values_mut().for_each(mask),
        _ => {}
    }
}

impl Diagnosis {
    /// Reads what `diagnose --format json` printed.
    ///
    /// # Errors
    /// Refuses anything else.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let refusal = |error: serde_json::Error| refused(format!("it is not a diagnosis: {error}")).hint(MAKE);
        let mut value: Value = serde_json::from_str(text).map_err(refusal)?;
        if value["kind"] != "Diagnosis" || value["version"] != 1 {
            let found = format!("`{}` of version `{}`", value["kind"], value["version"]).replace('"', "");
            return Err(refused(format!("it is {found}, not `Diagnosis` of version `1`")).hint(MAKE));
        }
        mask(&mut value);
        Ok(Self(serde_json::from_value(value).map_err(refusal)?))
    }

    /// Returns the name of the cause.
    pub(super) fn cause(&self) -> &'static str {
        self.0.leading.cause.name()
    }

    /// Returns the storage that failed, as far as the clusters back up to it.
    pub(super) fn outage(&self, clusters: &[&Cluster]) -> Option<Outage> {
        let all = || clusters.iter().flat_map(|cluster| &cluster.backup.storages);
        let mut named = self.0.subject.storages.iter();
        let named = named.find_map(|name| all().find(|(known, _)| *known == name));
        let on_endpoint = || {
            let endpoint = self.0.leading.endpoint.as_ref()?;
            all().find(|(_, storage)| is_at(endpoint, &storage.endpoint()))
        };
        let (name, storage) = named.or_else(on_endpoint)?;
        Some(Outage { storage: name.clone(), endpoint: Some(storage.endpoint()) })
    }

    /// Returns how much time there was when it was made.
    pub(super) fn clock(&self) -> Vec<ClockReport> {
        self.0.clock.clone()
    }

    /// Returns the diagnosis in a sentence: the cause, how sure, and the first line it rests on.
    pub(super) fn sentence(&self) -> String {
        let leading = &self.0.leading;
        let line = leading.evidence.first().map(|cite| format!(", {}: {}", cite.at(), cite.text));
        format!("diagnosed {} ({}){}", self.cause(), leading.confidence.word(), line.unwrap_or_default())
    }

    /// Says that the action is not what the cause calls for.
    pub(super) fn finding(&self, action: Action) -> Option<Finding> {
        let cause = self.0.leading.cause;
        let sure = self.0.leading.confidence.word();
        let remedy = cause.remedy();
        let is_called_for = match remedy {
            Remedy::Failover => matches!(action, Action::Failover | Action::Buffer),
            Remedy::Nothing => action == Action::Move,
            _ => remedy.action() == Some(action),
        };
        if is_called_for {
            return None;
        }
        if cause == Cause::CannotTell {
            let fact = "the diagnosis names no cause, so it neither supports nor contradicts this action";
            return Some(Finding::note("diagnosis-open", fact).hint(MAKE));
        }
        let fact = format!(
            "the diagnosis is {} ({sure}), which calls for {}, not for a {}: {}",
            cause.name(),
            remedy.word(),
            action.word(),
            cause.advice()
        );
        let finding = Finding::warn("diagnosis-contradicts", fact);
        Some(match remedy.action() {
            Some(Action::Rotate) => finding.hint("--action rotate"),
            Some(other) => finding.hint(format!("--action {} --to TARGET", other.word())),
            None => finding,
        })
    }
}

/// Warns if a diagnosis is about a different cluster, storage or endpoint than the run.
pub(super) fn foreign(diagnosis: &Diagnosis, state: &BaseState, chosen: &[Choice]) -> Option<Finding> {
    let subject = &diagnosis.0.subject;
    let first = chosen.first()?;
    let hint = format!(
        "leeward diagnose --cluster {} --storage {} --format json",
        quoted(&state.shown(&first.cluster)),
        quoted(&first.storage)
    );
    let foreign = |theirs: &str, own: &str| {
        let fact =
            format!("the diagnosis is about {}, not about {own}: it does not support this plan", redact::text(theirs));
        Finding::warn("diagnosis-foreign", fact).hint(hint.clone())
    };
    let is_own = |choice: &&Choice| {
        subject.clusters.is_empty() || subject.clusters.iter().any(|text| is_named(&choice.cluster, text))
    };
    let own: Vec<&Choice> = chosen.iter().filter(is_own).collect();
    if own.is_empty() {
        let theirs = format!("cluster `{}`", subject.clusters.join("`, `"));
        return Some(foreign(&theirs, &format!("`{}`", state.shown(&first.cluster))));
    }
    let place = |choice: &Choice, storage: &str| {
        state.cluster(&choice.cluster).and_then(|cluster| endpoint_of(cluster, storage))
    };
    if subject.storages.is_empty() {
        let named = diagnosis.0.leading.endpoint.as_ref()?;
        let places: Vec<String> = own.iter().filter_map(|choice| place(choice, &choice.storage)).collect();
        let is_other = !places.is_empty() && !places.iter().any(|place| is_at(named, place));
        return is_other.then(|| foreign(&format!("`{named}`"), &format!("`{}`", places[0])));
    }
    let is_there = |choice: &Choice, storage: &String| {
        let places = (place(choice, storage), place(choice, &choice.storage));
        *storage == choice.storage || (places.0.is_some() && places.0 == places.1)
    };
    let is_same = |choice: &&Choice| subject.storages.iter().any(|storage| is_there(choice, storage));
    let theirs = || format!("storage `{}`", subject.storages.join("`, `"));
    (!own.iter().any(is_same)).then(|| foreign(&theirs(), &format!("`{}`", first.storage)))
}

/// Returns whether a host is that of an endpoint. A bucket can have a host of its own below that of its server.
fn is_at(host: &str, endpoint: &str) -> bool {
    host == endpoint || host.ends_with(&format!(".{endpoint}"))
}

/// Returns whether a text names a cluster. If Git does not say its namespace, any namespace fits.
fn is_named(cluster: &ClusterId, text: &str) -> bool {
    let name = text.rsplit(['/', ':']).next().unwrap_or(text);
    cluster.is_named(text) || (cluster.namespace.is_none() && cluster.name == name)
}
