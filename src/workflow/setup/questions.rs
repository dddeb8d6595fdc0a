//! Asks the user whether a source is deployed, if neither Git nor a site proves it. A *source* is a
//! folder or a file that may define a cluster.

use std::collections::BTreeSet;

use leeward_core::model::config::HelmValuesEntry;
use leeward_core::setup::{FoundSource, SourceKind, declare_from_sites};
use leeward_core::source_proof::Declaration;

const ANSWERS: &str = "y = yes, n = it is not deployed at all, Enter = leave it open";

/// Shows a question and returns the answer, or `None` for an empty line.
pub(crate) type Prompt<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns the entries for `leeward.yaml`: those that the sites prove, and the user's answers.
pub(super) fn settle(sources: &[FoundSource], prompt: Option<Prompt<'_>>) -> Vec<Declaration> {
    let from_sites = declare_from_sites(sources);
    let mut seen = BTreeSet::new();
    sources
        .iter()
        .filter(|source| source.is_unsettled() && seen.insert(&source.path))
        .filter_map(|source| {
            from_sites
                .get(&source.path)
                .cloned()
                .or_else(|| ask(source, prompt?))
        })
        .collect()
}

/// Returns the entry for the user's answer, or `None` if there is nothing to record.
fn ask(source: &FoundSource, prompt: Prompt<'_>) -> Option<Declaration> {
    let path = &source.path;
    let question = match &source.kind {
        SourceKind::Root { cluster, .. } if cluster.root == *path => {
            format!("Is `{path}` deployed, by a tool that builds kustomizations?")
        }
        _ => format!("Is a cluster deployed from `{path}`?"),
    };

    let mut text = format!("\n{}\n{question}\n{ANSWERS}", source.evidence());
    loop {
        match prompt(&text)?.to_lowercase().as_str() {
            "y" | "yes" => return declare_deployed(source, prompt),
            "n" | "no" => return Some(Declaration::NotCluster(path.clone())),
            _ => ANSWERS.clone_into(&mut text),
        }
    }
}

fn declare_deployed(source: &FoundSource, prompt: Prompt<'_>) -> Option<Declaration> {
    match &source.kind {
        SourceKind::Root { cluster, .. } => Some(Declaration::DeployedRoot(cluster.root.clone())),
        SourceKind::Values(_) => ask_for_release(source, None, prompt).map(Declaration::Release),
        SourceKind::OtherTool { entry, .. } => {
            let version = entry.as_ref()?.chart_version.as_deref();
            ask_for_release(source, version, prompt).map(Declaration::Release)
        }
    }
}

fn ask_for_release(
    source: &FoundSource,
    chart_version: Option<&str>,
    prompt: Prompt<'_>,
) -> Option<HelmValuesEntry> {
    let question = "Its Helm release, as NAMESPACE/NAME";
    let mut text = question.to_owned();
    loop {
        let answer = prompt(&text)?;
        let Some((namespace, name)) = answer.split_once('/') else {
            continue;
        };
        let entry = match source.live_release().map(|live| &live.entry) {
            // The live release also shows the version of the chart.
            Some(live) if live.namespace == namespace && live.release == name => live.clone(),
            _ => HelmValuesEntry {
                chart_version: chart_version.map(str::to_owned),
                ..HelmValuesEntry::new(&source.path, name, namespace)
            },
        };
        match entry.validate() {
            Ok(()) => return Some(entry),
            Err(failure) => text = format!("{}\n{question}", failure.message),
        }
    }
}
