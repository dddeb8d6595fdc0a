//! The flags with which many commands select a Kubernetes API server.

use std::path::{Path, PathBuf};

use clap::Args;
use leeward_adapters::kubernetes::KubeOptions;
use serde::Serialize;

/// Selects the Kubernetes API server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args, Serialize)]
#[command(next_help_heading = "Kubernetes")]
pub(crate) struct ApiServerArgs {
    /// Kubeconfig context of the cluster
    #[arg(long, env = "LEEWARD_CONTEXT", value_name = "NAME")]
    pub(crate) context: Option<String>,

    /// Kubeconfig file [default: `KUBECONFIG`, else ~/.kube/config, else the service account of the
    /// pod]
    #[arg(long, env = "LEEWARD_KUBECONFIG", value_name = "FILE")]
    pub(crate) kubeconfig: Option<PathBuf>,
}

impl ApiServerArgs {
    /// `time_limit` applies to all requests together.
    pub(crate) fn to_kube_options(&self, time_limit: std::time::Duration) -> KubeOptions {
        KubeOptions::new(self.context.as_ref(), self.kubeconfig.as_ref(), time_limit)
    }

    /// Returns these flags for a suggested command.
    pub(crate) fn to_flags(&self) -> leeward_core::suggestion::Arguments {
        leeward_core::suggestion::Arguments::new()
            .optional_flag("--context", self.context.as_ref())
            .optional_flag(
                "--kubeconfig",
                self.kubeconfig.as_deref().map(Path::display),
            )
    }

    /// Returns whether `--context` or `--kubeconfig` is set.
    pub(crate) fn is_explicit(&self) -> bool {
        self.context.is_some() || self.kubeconfig.is_some()
    }
}
