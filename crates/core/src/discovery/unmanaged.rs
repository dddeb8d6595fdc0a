//! Describes a database cluster that leeward can report but cannot change.

use std::fmt;

use serde_json::json;

use super::classify::Tool;
use super::classify::helm_markers::PXC_CHART;
use super::read_error::UnreadableFile;
use crate::model::backup::BackupSpec;
use crate::model::config::HelmValuesEntry;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::selector::Selector;

/// How a cluster is created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClusterOrigin {
    /// A release of this Helm chart.
    Chart(String),
    /// Helm values whose release was not found.
    Values,
    /// A template for Helm or another tool.
    Template(RepoPath),
    /// A component that a field of a controller's object adds to a root.
    Component {
        field: String,
        owner: String,
        root: RepoPath,
    },
    /// A manifest that nothing in the repository includes or deploys.
    Manifest,
    /// A manifest that this script applies without kustomize.
    Applied(RepoPath),
    /// The `spec` in a settings file, with the file that reads it, if one was found.
    Spec(Option<RepoPath>),
    /// The Component in this folder, which nothing includes.
    UnusedComponent(RepoPath),
    /// A patch for a cluster that is defined elsewhere.
    Fragment,
}

/// A cluster that no root builds.
#[derive(Debug, Clone, PartialEq)]
pub struct UnmanagedCluster {
    /// `[NAMESPACE/]NAME` of the cluster or its Helm release, if known.
    pub name: Option<String>,
    pub origin: ClusterOrigin,
    /// The file that creates the cluster.
    pub file: RepoPath,
    /// The files that have its backup settings, lowest precedence first.
    pub settings_files: Vec<RepoPath>,
    /// The JSON pointer to the backup settings in the values, if a Helm release has them.
    pub values_pointer: Option<String>,
    /// The backup settings, as far as they can be read.
    pub backup: Option<BackupSpec>,
    /// Descriptions of the inputs that were not evaluated and may change the settings.
    pub unread_inputs: Vec<String>,
    /// The reason why leeward cannot change these Helm values, if the origin does not say it.
    pub obstacle: Option<String>,
    /// Whether the obstacle is one of the unreadable files of the inventory.
    pub is_unreadable: bool,
    /// The tool that creates the cluster, unless the origin says it.
    pub tool: Option<Tool>,
    /// The entry of `helmValues` with which leeward could change the cluster.
    pub helm_values_entry: Option<HelmValuesEntry>,
    /// Whether Git shows that `file` is deployed, so that `notClusters` has no effect on it.
    pub is_deployed: bool,
}

impl UnmanagedCluster {
    /// Returns whether the values of a release are known to schedule no backups.
    pub fn has_disabled_backups(&self) -> bool {
        matches!(self.origin, ClusterOrigin::Chart(_))
            && self.unread_inputs.is_empty()
            && self
                .backup
                .as_ref()
                .is_some_and(|spec| spec.value.is_null() || spec.value["schedule"] == json!([]))
    }

    /// Returns whether nothing in the repository uses the file.
    pub fn is_unreferenced(&self) -> bool {
        matches!(
            self.origin,
            ClusterOrigin::Manifest | ClusterOrigin::UnusedComponent(_) | ClusterOrigin::Fragment
        )
    }

    /// Returns a cluster whose name and settings are unknown.
    pub(super) fn new(origin: ClusterOrigin, file: &RepoPath) -> Self {
        Self {
            name: None,
            origin,
            file: file.clone(),
            settings_files: Vec::new(),
            values_pointer: None,
            backup: None,
            unread_inputs: Vec::new(),
            obstacle: None,
            is_unreadable: false,
            tool: Tool::from_path(file.as_str()),
            helm_values_entry: None,
            is_deployed: false,
        }
    }

    pub(super) fn mark_unreadable(&mut self, file: &UnreadableFile) {
        self.obstacle = Some(file.failure.message.clone());
        self.is_unreadable = true;
    }

    /// Returns whether the selector `[ROOT:][NAMESPACE/]NAME` may refer to this cluster.
    /// Percona's chart appends its own name to the release name, so both forms match.
    pub fn matches_selector(&self, text: &str) -> bool {
        let Some(name) = &self.name else { return false };
        // The leading slashes make `ends_with` compare whole segments, with or without a namespace.
        let wanted = format!("/{}", Selector::new(text).without_root);
        [format!("/{name}"), format!("/{name}-{PXC_CHART}")]
            .iter()
            .any(|name| name.ends_with(&wanted))
    }

    pub(super) fn from_object(object: &Object, origin: ClusterOrigin, file: &RepoPath) -> Self {
        Self {
            name: Some(qualified_name(
                object.id.namespace.as_deref(),
                &object.id.name,
            )),
            backup: BackupSpec::from_value(&object.value["spec"]["backup"]).ok(),
            ..Self::new(origin, file)
        }
    }
}

impl fmt::Display for UnmanagedCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.name {
            Some(name) if self.values_pointer.is_some() => {
                write!(f, "the release `{name}` from ")?;
            }
            Some(name) => write!(f, "`{name}` from ")?,
            None => f.write_str("the cluster from ")?,
        }

        let tool = self.tool.as_ref().unwrap_or(&Tool::Template);
        match &self.origin {
            ClusterOrigin::Chart(chart) if self.tool.is_some() => {
                write!(f, "the Helm chart `{chart}` in {tool}")?;
            }
            ClusterOrigin::Chart(chart) => write!(f, "the Helm chart `{chart}` in")?,
            ClusterOrigin::Values => f.write_str("the Helm values in")?,
            ClusterOrigin::Template(template) if *template == self.file => {
                write!(f, "{tool}")?;
            }
            ClusterOrigin::Template(template) => {
                write!(f, "the template `{template}`, installed by")?;
            }
            ClusterOrigin::Component { field, owner, .. } => {
                write!(f, "`{field}` of `{owner}` in")?;
            }
            ClusterOrigin::Manifest => f.write_str("the unreferenced manifest")?,
            ClusterOrigin::Applied(script) => write!(f, "`{script}`, which applies")?,
            ClusterOrigin::Spec(Some(reader)) => {
                write!(f, "{tool} `{reader}`, which reads its `spec` from")?;
            }
            ClusterOrigin::Spec(None) => {
                f.write_str("an unknown tool, which reads its `spec` from")?;
            }
            ClusterOrigin::UnusedComponent(folder) => {
                write!(f, "the Component `{folder}`, which nothing includes, in")?;
            }
            ClusterOrigin::Fragment => f.write_str("an unknown source: Git has only the patch")?,
        }

        write!(f, " `{}`", self.file)?;

        if self.settings_files.iter().any(|file| *file != self.file) {
            let files: Vec<&str> = self.settings_files.iter().map(RepoPath::as_str).collect();
            write!(f, " (backup settings: `{}`)", files.join("`, `"))?;
        }
        if let Some(obstacle) = &self.obstacle {
            write!(f, " ({obstacle})")?;
        }
        if !self.unread_inputs.is_empty() && !self.is_unreadable {
            write!(f, " (not read: {})", self.unread_inputs.join(", "))?;
        }
        Ok(())
    }
}

pub(super) fn qualified_name(namespace: Option<&str>, name: &str) -> String {
    namespace.map_or_else(
        || name.to_owned(),
        |namespace| format!("{namespace}/{name}"),
    )
}
