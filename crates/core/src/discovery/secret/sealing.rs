//! Finds the Sealed Secrets certificate and controller of a site (Kubernetes cluster).
//!
//! Each controller has its own key, so a certificate is only used if it clearly belongs to that
//! site.

use super::manifests::SecretPurpose;
use super::{CandidateObject, SecretSources, unique_candidate};
use crate::model::cluster::ClusterId;
use crate::model::flux::FluxObject;
use crate::model::path::RepoPath;

/// Words that are expected in a certificate's file name. Any other word could be the name of a
/// different site.
const GENERIC_WORDS: [&str; 11] = [
    "cert",
    "controller",
    "crt",
    "key",
    "kubeseal",
    "pem",
    "pub",
    "public",
    "sealed",
    "secret",
    "secrets",
];

/// The Sealed Secrets installation of a site, as far as Git shows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Sealing {
    pub(crate) certificate: Option<RepoPath>,
    pub(crate) controller: Option<SealingController>,
}

/// The Service from which `kubeseal` fetches the certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SealingController {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl SecretSources {
    /// Finds the Sealed Secrets installation of a cluster's site.
    pub(crate) fn find_sealing(&self, cluster: &ClusterId) -> Sealing {
        // Find the deepest folder that belongs to this site alone. A folder sorts after its
        // parents, so search in reverse.
        let nearest = self
            .certificates
            .iter()
            .rev()
            .find(|(folder, _)| self.sites.is_exclusive_folder(cluster, folder));
        let certificate = match nearest.map(|(_, files)| files.as_slice()) {
            Some([file]) if has_generic_name(file) => Some(file.clone()),
            _ => None,
        };

        let releases = self.find_on_site(cluster, &SecretPurpose::SealingController);
        Sealing {
            certificate,
            controller: unique_candidate(&releases).and_then(read_controller),
        }
    }
}

fn has_generic_name(file: &RepoPath) -> bool {
    file.name()
        .split(['-', '_', '.'])
        .all(|word| word.is_empty() || GENERIC_WORDS.contains(&word))
}

/// Returns the Service that the chart of a Flux `HelmRelease` creates.
fn read_controller(candidate: CandidateObject<'_>) -> Option<SealingController> {
    let object = candidate.object;
    let target = FluxObject(&object.value).target_namespace();
    let release = FluxObject(&object.value).release_name();

    // Follow the chart's `fullname` template.
    let chart = object
        .string_at("/spec/values/nameOverride")
        .unwrap_or("sealed-secrets");
    let name = match object.string_at("/spec/values/fullnameOverride") {
        Some(name) => name.to_owned(),
        // Values from another object could override the name.
        None if object.value["spec"].get("valuesFrom").is_some() => return None,
        None if release.contains(chart) => release,
        None => format!("{release}-{chart}"),
    };

    Some(SealingController {
        namespace: target.or(candidate.namespace())?.to_owned(),
        name,
    })
}
