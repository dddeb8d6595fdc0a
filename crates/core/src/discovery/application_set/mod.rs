//! Predicts the Applications that an Argo CD `ApplicationSet` generates.
//!
//! Each generator yields outputs, which are sets of parameters, and the template makes an
//! Application from each output. The rules are those of Argo CD's controller with its default
//! flags.
//!
//! Git *settles* an Application if leeward can predict it exactly from the repository alone.
//! Otherwise the Application has a *doubt*, which is a phrase that says why not, and each
//! expression that cannot be evaluated stays as `{{...}}`. If even the number of Applications is
//! unknown, one *open-ended* Application represents all of them.

mod application;
mod cluster_secret;
mod clusters;
mod generator;
mod git;
mod go_template;
mod list;
mod live;
mod merge;
mod output;
mod parameters;
mod patterns;
mod selector;
mod template;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde_json::Value;

pub(super) use self::application::GeneratedApplication;
use self::generator::Evaluator;
pub(super) use self::git::find_broken_files;
pub use self::live::{LiveApplications, UnsettledSet};
use self::output::{MAX_APPLICATIONS, truncate_outputs};
use self::parameters::Syntax;
use super::scan::TreeScan;
use crate::model::json_fields::items;
use crate::model::object::{Object, ObjectId};

/// The Applications of a set, by name. `None` if Git does not settle all of them.
pub(crate) type Applications = Option<BTreeMap<String, Object>>;

/// A set on one site, with its Applications.
pub(super) struct GeneratedSet {
    id: ObjectId,
    applications: Applications,
}

impl GeneratedSet {
    pub(super) fn new(set: &Object, predicted: &[GeneratedApplication]) -> Self {
        let settled = predicted.iter().map(|entry| {
            let object = &entry.object;
            (entry.doubt.is_none()).then(|| (object.id.name.clone(), object.clone()))
        });
        Self {
            id: live::live_id(set),
            applications: settled.collect(),
        }
    }

    /// Joins the Applications of the sets with one id on all sites.
    pub(super) fn join(sets: &[Self]) -> BTreeMap<ObjectId, Applications> {
        let mut by_id: BTreeMap<ObjectId, Applications> = BTreeMap::new();
        for set in sets {
            let all = by_id.entry(set.id.clone()).or_insert(Some(BTreeMap::new()));
            match (all.as_mut(), &set.applications) {
                (Some(all), Some(own)) => all.extend(own.clone()),
                _ => *all = None,
            }
        }
        by_id
    }
}

/// Returns the Applications that `set` generates. `is_this_repository` says whether the `repoURL`
/// of a Git generator is the repository of `scan`.
pub(super) fn expand(
    set: &Object,
    scan: &TreeScan<'_>,
    is_this_repository: &dyn Fn(&str) -> bool,
) -> anyhow::Result<Vec<GeneratedApplication>> {
    let syntax = Syntax::from_spec(&set.value["spec"]);
    let mut evaluator = Evaluator::new(set, scan, is_this_repository);

    let mut applications = Vec::new();
    for generator in items(&set.value["spec"]["generators"]) {
        let mut outputs = evaluator.evaluate(generator)?;
        let room = MAX_APPLICATIONS.saturating_sub(applications.len());
        truncate_outputs(&mut outputs, room);

        let template = application::template_for(set, generator);
        for output in &outputs {
            applications.push(application::generate(set, &template, output, syntax));
        }
    }

    application::doubt_duplicate_names(&mut applications);
    Ok(applications)
}

/// Returns the Applications that `set` generates, without comparing repository URLs: Git generators
/// are first assumed to read this repository. Unknown destinations are numbered, so that the caller
/// can count the sites.
pub(super) fn generate_applications(
    set: &Object,
    scan: &TreeScan<'_>,
) -> anyhow::Result<Vec<Object>> {
    let mut applications = expand(set, scan, &|_| true)?;
    if applications.is_empty() {
        // Git generators that match nothing here may read another repository.
        applications = expand(set, scan, &|_| false)?;
    }

    let mut objects = Vec::new();
    for mut application in applications {
        // An open-ended Application keeps its `{{...}}`, which stands for any number of sites.
        if !application.is_open_ended {
            number_destination(&mut application.object.value, objects.len() + 1);
        }
        objects.push(application.object);
    }
    Ok(objects)
}

/// Replaces the unevaluated parts of a destination, so that it counts as one site that differs from
/// all others.
pub(super) fn number_destination(application: &mut Value, number: usize) {
    let Some(Value::Object(destination)) = application.pointer_mut("/spec/destination") else {
        return;
    };
    for value in destination
        .values_mut()
        .filter(|value| parameters::has_expression(value))
    {
        *value = format!("<destination {number}>").into();
    }
}
