//! Starts and controls the real components. This module contains no tests.
//!
//! A shared component starts when the first test uses it, and stops at the end of the run. There
//! are three shared API servers: a general one, one for the `preview` tests, and one with the PXC
//! operator.

pub(crate) mod alerts;
pub(crate) mod application_sets;
pub(crate) mod argocd;
pub(crate) mod argocd_processes;
pub(crate) mod certificate;
pub(crate) mod chart_repository;
pub(crate) mod crashing_proxy;
pub(crate) mod domain;
pub(crate) mod flux;
pub(crate) mod gitea;
pub(crate) mod http_client;
pub(crate) mod kubernetes;
pub(crate) mod operator;
pub(crate) mod process;
pub(crate) mod program;
pub(crate) mod pushgateway;
pub(crate) mod pxc_cluster;
pub(crate) mod pxc_objects;
pub(crate) mod runner;
pub(crate) mod s3_server;
pub(crate) mod s3_software;
pub(crate) mod sandbox;
pub(crate) mod wait;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use crate::preview::environment::PreviewEnv;
use crate::testbed::application_sets::ApplicationSetController;
use crate::testbed::argocd_processes::ArgoCd;
use crate::testbed::flux::FluxControllers;
use crate::testbed::gitea::{GiteaServer, LOOPBACK};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::operator::RunningOperator;
use crate::testbed::process::{ServerProcess, clean_command};
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::sandbox::Sandbox;

/// The components that all tests share. Each test uses its own namespaces and repositories.
pub(crate) struct Testbed {
    application_sets: OnceLock<Result<ApplicationSetController, String>>,
    argo: OnceLock<Result<ArgoCd, String>>,
    domain_gitea: OnceLock<Result<GiteaServer, String>>,
    flux: OnceLock<Result<FluxControllers, String>>,
    gitea: OnceLock<Result<GiteaServer, String>>,
    kubernetes: OnceLock<Result<Arc<ControlPlane>, String>>,
    // These two are clients of the operator's API server, so they must be dropped before it.
    operator_argo: OnceLock<Result<ArgoCd, String>>,
    operator_flux: OnceLock<Result<FluxControllers, String>>,
    operator: OnceLock<Result<RunningOperator, String>>,
    preview_env: OnceLock<Result<PreviewEnv, String>>,
    sandbox: Arc<Sandbox>,
}

impl Testbed {
    /// Returns a testbed in which nothing runs yet.
    pub(crate) fn new() -> Self {
        Self {
            application_sets: OnceLock::new(),
            argo: OnceLock::new(),
            domain_gitea: OnceLock::new(),
            flux: OnceLock::new(),
            gitea: OnceLock::new(),
            kubernetes: OnceLock::new(),
            operator_argo: OnceLock::new(),
            operator_flux: OnceLock::new(),
            operator: OnceLock::new(),
            preview_env: OnceLock::new(),
            sandbox: Arc::new(Sandbox::new()),
        }
    }

    /// Returns the general API server.
    pub(crate) fn kubernetes(&self) -> &Arc<ControlPlane> {
        get_or_start("Kubernetes", &self.kubernetes, || {
            ControlPlane::start(&self.sandbox).map(Arc::new)
        })
    }

    /// Returns the API server of the `preview` tests.
    pub(crate) fn preview_env(&self) -> &PreviewEnv {
        get_or_start(
            "the preview's Kubernetes",
            &self.preview_env,
            PreviewEnv::start,
        )
    }

    /// Returns the PXC operator, which has its own API server.
    pub(crate) fn operator(&self) -> &RunningOperator {
        get_or_start("the operator", &self.operator, RunningOperator::start)
    }

    /// Returns Flux on the operator's API server.
    pub(crate) fn operator_flux(&self) -> &FluxControllers {
        let operator = self.operator();
        get_or_start("the operator's Flux", &self.operator_flux, || {
            FluxControllers::start(operator.sandbox(), &operator.kubernetes)
        })
    }

    /// Returns Argo CD on the operator's API server.
    pub(crate) fn operator_argo(&self) -> &ArgoCd {
        let operator = self.operator();
        get_or_start("the operator's Argo CD", &self.operator_argo, || {
            ArgoCd::start(operator.sandbox(), &operator.kubernetes)
        })
    }

    pub(crate) fn gitea(&self) -> &GiteaServer {
        get_or_start("Gitea", &self.gitea, || {
            GiteaServer::start(&self.sandbox, "gitea", LOOPBACK)
        })
    }

    /// Returns a Gitea whose links are on [`domain::FORGE_HOST`].
    pub(crate) fn domain_gitea(&self) -> &GiteaServer {
        get_or_start("the domain's Gitea", &self.domain_gitea, || {
            GiteaServer::start(&self.sandbox, "domain-gitea", domain::FORGE_HOST)
        })
    }

    /// Returns Flux on the general API server.
    pub(crate) fn flux(&self) -> &FluxControllers {
        let kubernetes = self.kubernetes();
        get_or_start("Flux", &self.flux, || {
            FluxControllers::start(&self.sandbox, kubernetes)
        })
    }

    /// Returns Argo CD on the general API server.
    pub(crate) fn argo(&self) -> &ArgoCd {
        let kubernetes = self.kubernetes();
        get_or_start("Argo CD", &self.argo, || {
            ArgoCd::start(&self.sandbox, kubernetes)
        })
    }

    /// Returns the ApplicationSet controller on the general API server.
    pub(crate) fn application_sets(&self) -> &ApplicationSetController {
        let kubernetes = self.kubernetes();
        get_or_start(
            "the ApplicationSet controller",
            &self.application_sets,
            || ApplicationSetController::start(kubernetes),
        )
    }

    /// Returns a `leeward` command that runs in `folder` as administrator of the general API
    /// server.
    pub(crate) fn leeward(&self, folder: &Path) -> Command {
        let mut command = clean_command(&self.sandbox, env!("CARGO_BIN_EXE_leeward"));
        command
            .current_dir(folder)
            .env("KUBECONFIG", self.kubernetes().kubeconfig());
        command
    }

    /// Returns a command that inherits only `PATH` from the environment.
    pub(crate) fn command(&self, program: &str) -> Command {
        clean_command(&self.sandbox, program)
    }

    /// Like [`Self::command`], for a program that has to resolve the hosts of [`domain`].
    pub(crate) fn domain_command(&self, program: &str) -> Command {
        domain::command(&self.sandbox, program)
    }

    /// Starts a server for one test.
    pub(crate) fn start_process(
        &self,
        name: &'static str,
        command: Command,
    ) -> Result<ServerProcess, String> {
        ServerProcess::start(&self.sandbox, name, command)
    }

    /// Starts a separate Gitea, which the test may stop.
    pub(crate) fn start_gitea(&self, name: &'static str) -> GiteaServer {
        GiteaServer::start(&self.sandbox, name, LOOPBACK).unwrap()
    }

    /// Starts an S3 server for one test. `name` must be unique in the run.
    pub(crate) fn start_s3(&self, name: &'static str, options: S3Options) -> S3Server {
        S3Server::start(&self.sandbox, name, options).unwrap()
    }

    /// Creates a temporary folder, unless it exists, and returns its path.
    pub(crate) fn folder(&self, test: &str) -> PathBuf {
        self.sandbox.folder(test)
    }

    /// Returns the name and the memory in MiB of each shared process.
    pub(crate) fn memory_usage(&self) -> Vec<(&'static str, u64)> {
        let mut usage =
            if_running(&self.kubernetes).map_or_default(|kubernetes| kubernetes.memory_usage());
        usage.extend(
            if_running(&self.preview_env).map_or_default(|env| env.kubernetes.memory_usage()),
        );
        usage.extend(if_running(&self.operator).map_or_default(RunningOperator::memory_usage));
        usage.extend(
            if_running(&self.operator_argo)
                .into_iter()
                .flat_map(ArgoCd::memory_usage),
        );
        usage.extend(
            if_running(&self.operator_flux)
                .into_iter()
                .flat_map(FluxControllers::memory_usage),
        );
        usage.extend(if_running(&self.gitea).map(GiteaServer::memory_usage));
        usage.extend(if_running(&self.domain_gitea).map(GiteaServer::memory_usage));
        usage.extend(
            if_running(&self.flux)
                .into_iter()
                .flat_map(FluxControllers::memory_usage),
        );
        usage.extend(
            if_running(&self.argo)
                .into_iter()
                .flat_map(ArgoCd::memory_usage),
        );
        usage.extend(
            if_running(&self.application_sets)
                .into_iter()
                .flat_map(ApplicationSetController::memory_usage),
        );

        usage
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        // Signal all processes first, so that their grace periods overlap.
        self.sandbox.terminate_all();
        if let Some(operator) = if_running(&self.operator) {
            operator.terminate_all();
        }
    }
}

/// Returns a component, and starts it on first use. If the start failed, every test that uses the
/// component fails.
fn get_or_start<'a, T>(
    name: &str,
    slot: &'a OnceLock<Result<T, String>>,
    start: impl FnOnce() -> Result<T, String>,
) -> &'a T {
    let component = slot.get_or_init(|| {
        let started = Instant::now();
        let component = start();
        println!(
            "{name}: {} after {:.1?}",
            if component.is_ok() { "up" } else { "down" },
            started.elapsed()
        );
        component
    });

    component
        .as_ref()
        .unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Returns the component if it has started successfully.
fn if_running<T>(slot: &OnceLock<Result<T, String>>) -> Option<&T> {
    slot.get().and_then(|component| component.as_ref().ok())
}
