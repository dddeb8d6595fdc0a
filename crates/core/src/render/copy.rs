//! Renders a shell script that copies backups to another storage with rclone and kubectl. The user
//! runs it, not leeward.
//!
//! The script copies the data, compares it with the backup's `.md5` manifest, and copies that
//! manifest last. It then writes a manifest that restores the copy. It contains no access keys, but
//! reads them when it runs.

mod options;
mod restore;
mod settings;

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::{rclone_environment, template};
use crate::model::location::{Endpoint, canonical_endpoint_in_region};
use crate::model::port_forward::ServicePort;
use crate::model::target::SecretKeyRef;
use crate::redact::Resolved;
use crate::suggestion::variables::require_variables;
use crate::suggestion::{Flag, Subcommand, SuggestedCommand, placeholder};
pub use options::{RestoreOptions, fill_in};
pub use restore::{
    CopyRestore, RestoreSource, render_copy_restore, render_gap_condition, render_pitr_section,
};
pub use settings::{STORED_MANIFEST_SUFFIX, StoredSettings};

/// The input of the script's template.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CopyScript {
    /// `NAMESPACE/NAME`, for a comment.
    pub cluster: String,
    /// The value of `--copy-to`, for a comment.
    pub target: String,
    pub namespace: String,
    /// The context and the kubeconfig of this run. Each is empty unless the user specified it.
    pub context: String,
    pub kubeconfig: String,
    /// The local folder for the restore manifests.
    pub restore_folder: String,
    /// One message for each item that is not copied, with the reason.
    pub skip_messages: Vec<String>,
    /// The storages. The one that copies go to is called `TO`.
    pub remotes: Vec<RcloneRemote>,
    pub backups: Vec<BackupCopy>,
    pub binlogs: Vec<BinlogCopy>,
    /// The output of [`render_gap_condition`].
    pub gap_condition: String,
    /// The command that checks a copy, without the flags in [`Destination::url_flag`].
    pub check_command: String,
}

/// The rclone settings for a storage.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct RcloneRemote {
    /// Only capitals, digits and `_`, because it becomes part of environment variable names.
    pub name: String,
    /// rclone's name for this kind of S3 server.
    pub provider: &'static str,
    pub endpoint: String,
    pub region: String,
    /// The Secret with the access keys. If empty, the script uses the credentials of its
    /// environment.
    pub secret: String,
    /// A CA bundle to trust in addition to the system's.
    pub ca: Option<SecretKeyRef>,
    /// Whether TLS verification is off.
    pub skips_tls_verification: bool,
}

/// A backup to copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BackupCopy {
    /// The Backup object.
    pub backup: String,
    pub uid: String,
    /// The name of the remote that holds the backup.
    pub remote: String,
    /// `BUCKET/PREFIX` that holds its objects.
    pub from: String,
    pub to: Destinations,
    /// The common prefix of the backup's object names.
    pub name: String,
    /// Whether the operator has already reported a gap in the binlogs after this backup.
    pub has_gap: bool,
    /// Whether leeward found the backup complete at the source.
    pub is_verified: bool,
    /// The damage that leeward found at the source. Empty if it found none or could not check.
    pub damage: String,
    /// The binlogs that leeward found to continue this backup.
    pub pitr: Option<ContinuingBinlogs>,
}

/// Binlogs that continue a backup without a gap.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ContinuingBinlogs {
    /// The storage of a [`BinlogCopy`].
    pub storage: String,
    /// The time that a restore with them reaches, if it is known.
    pub until: Option<Timestamp>,
}

/// Binlogs to copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct BinlogCopy {
    /// The storage entry.
    pub storage: String,
    pub remote: String,
    /// `BUCKET/PATH` that the collector writes to.
    pub from: String,
    /// `BUCKET/PATH` that the storage's backups go to. Unlike `from`, it includes `s3.prefix`.
    pub backups_folder: String,
    pub to: Destinations,
    /// The [`listing_digest`] of the binlogs that leeward checked. Empty if it checked none.
    pub checked_digest: String,
}

/// The folders on the target that may hold a copy.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Destinations {
    /// The folder that the script copies to.
    pub own: Destination,
    /// The folder that earlier releases of leeward copied to, which clusters with the same name
    /// share. A copy there is reused if it equals the source.
    pub legacy: Destination,
}

/// A folder on the target.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Destination {
    /// `BUCKET/PATH`.
    pub folder: String,
    /// The YAML that restores from the folder: a manifest for a backup, or its `pitr` section for
    /// binlogs.
    pub manifest: String,
    /// The flag that passes the folder to [`CopyScript::check_command`], with its quoted value.
    pub url_flag: String,
}

/// What ties a script to the site for which it is made.
#[derive(Debug, Clone, Default)]
pub struct ScriptSite {
    /// The UID of the cluster object. If it is empty, the script cannot check its site.
    pub cluster_uid: String,
    /// The commands that compare the script's shell variables with the live objects.
    pub comparisons: Vec<SuggestedCommand>,
    /// The names of the remotes whose address the user has chosen. No port is forwarded to them.
    pub local_remotes: BTreeSet<String>,
}

/// A remote that the script reaches through `kubectl port-forward`.
#[derive(Serialize)]
struct ForwardedRemote<'a> {
    name: &'a str,
    namespace: String,
    /// The argument that selects the pods.
    target: String,
    port: u16,
    /// False if the host may be an ordinary DNS name.
    is_certain: bool,
    uses_tls: bool,
}

#[derive(Serialize)]
struct ScriptInput<'a> {
    #[serde(flatten)]
    script: &'a CopyScript,
    forwards: Vec<ForwardedRemote<'a>>,
    endpoints: BTreeMap<&'a str, String>,
    /// The command that stops the script unless its shell variables are set.
    variable_check: Option<String>,
    /// The commands that compare those variables with the live objects.
    comparisons: Vec<String>,
    /// Whether a remote is a Service whose name is secret. It gets no port forward, because the
    /// command would show that name.
    has_secret_service: bool,
    cluster_name: &'a str,
    cluster_uid: &'a str,
    /// The command that prints a new script.
    print_command: String,
    /// Says how to reach a storage without a forward.
    endpoint_advice: String,
    /// Says how to use earlier copies if the site is lost.
    without_site: String,
    /// The shell pattern for the variables of rclone that cannot change what is copied.
    accepted_variables: String,
}

impl<'a> ForwardedRemote<'a> {
    /// Returns the port forward for a remote, and whether the name of its Service is secret.
    /// Returns `None` if the remote's endpoint cannot be a Kubernetes Service.
    fn new(remote: &'a RcloneRemote, namespace: &str) -> Option<(Self, bool)> {
        let endpoint = Endpoint::parse(&remote.endpoint).ok()?;
        let service = ServicePort::parse(endpoint.authority(), Some(namespace))?;

        let forward = Self {
            name: &remote.name,
            target: service.kubectl_target(),
            port: service.port,
            is_certain: service.is_certain,
            uses_tls: endpoint.url().starts_with("https://"),
            namespace: service.namespace,
        };
        Some((forward, endpoint.resolved_url().is_secret()))
    }
}

impl CopyScript {
    fn print_command(&self) -> SuggestedCommand {
        let [context, kubeconfig] =
            [&self.context, &self.kubeconfig].map(|text| (!text.is_empty()).then_some(text));
        SuggestedCommand::leeward(Subcommand::Backups)
            .flag(Flag::CLUSTER, &self.cluster)
            .flag(Flag::COPY_TO, &self.target)
            .switch(Flag::READ_SECRETS)
            .optional_flag(Flag::CONTEXT, context)
            .optional_flag(Flag::KUBECONFIG, kubeconfig)
    }

    /// Returns the canonical endpoint of each remote.
    fn endpoints(&self) -> BTreeMap<&str, String> {
        let to_endpoint = |remote: &RcloneRemote| {
            canonical_endpoint_in_region(&remote.endpoint, Some(&remote.region))
        };
        let remotes = self.remotes.iter();
        remotes
            .map(|remote| (remote.name.as_str(), to_endpoint(remote)))
            .collect()
    }

    /// Returns the variables that stand for the settings from Secrets.
    pub fn shell_variables(&self) -> BTreeSet<String> {
        let endpoints = self.endpoints();
        let mut variables = BTreeSet::new();
        let mut add = |remote: &str, settings: &[&String]| {
            let endpoint = endpoints.get(remote).map_or("", String::as_str);
            for setting in settings {
                variables.extend(
                    Resolved::at(endpoint, setting)
                        .to_argument()
                        .shell_variables(),
                );
            }
        };

        for remote in &self.remotes {
            add(
                &remote.name,
                &[&remote.endpoint, &remote.region, &remote.secret],
            );
            if let Some(ca) = &remote.ca {
                add(&remote.name, &[&ca.secret]);
            }
        }
        for copy in &self.backups {
            add(&copy.remote, &[&copy.from]);
            add("TO", &[&copy.to.own.folder]);
        }
        for copy in &self.binlogs {
            add(&copy.remote, &[&copy.from, &copy.backups_folder]);
            add("TO", &[&copy.to.own.folder]);
        }
        variables
    }
}

/// Returns the script.
///
/// The script stops unless it runs against `site`.
///
/// # Errors
/// Fails if a value for a comment contains a control character.
pub fn render_copy_script(copies: &CopyScript, site: &ScriptSite) -> anyhow::Result<String> {
    let (secret_services, forwards): (Vec<_>, Vec<_>) = (copies.remotes.iter())
        .filter(|remote| !site.local_remotes.contains(&remote.name))
        .filter_map(|remote| ForwardedRemote::new(remote, &copies.namespace))
        .partition(|(_, is_secret)| *is_secret);
    let with_endpoint =
        (copies.print_command()).flag(Flag::COPY_ENDPOINT, placeholder("STORAGE=URL"));

    let input = ScriptInput {
        script: copies,
        forwards: forwards.into_iter().map(|(forward, _)| forward).collect(),
        has_secret_service: !secret_services.is_empty(),
        endpoints: copies.endpoints(),
        variable_check: require_variables(copies.shell_variables()),
        comparisons: site.comparisons.iter().map(ToString::to_string).collect(),
        cluster_name: copies.cluster.rsplit('/').next().unwrap_or_default(),
        cluster_uid: &site.cluster_uid,
        print_command: copies.print_command().to_string(),
        endpoint_advice: format!(
            "If this machine reaches the storage of this site at another address, print a new script:\n  {with_endpoint}"
        ),
        accepted_variables: rclone_environment::accepted_pattern(),
        without_site: format!(
            "Earlier copies do not need the site. Their restore manifests are in {}, and beside each copy as NAME{STORED_MANIFEST_SUFFIX}.",
            copies.restore_folder
        ),
    };
    Ok(String::from_utf8(template::render("copy.sh.j2", &input)?)?)
}

/// Returns the SHA-256 of the sorted object names, one on each line. The script computes the same
/// digest of a copy.
pub fn listing_digest<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let mut hasher = Sha256::new();
    for name in BTreeSet::from_iter(names) {
        hasher.update(name);
        hasher.update("\n");
    }
    hex::encode(hasher.finalize())
}
