//! The API server of the `preview` tests, and methods to run `leeward preview` against it.
//!
//! These tests change RBAC rules and admission policies, so they do not share an API server with
//! the others.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};

use super::repository::ChangeRepo;
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::process::clean_command;
use crate::testbed::sandbox::Sandbox;
use crate::testbed::wait::wait_until;

/// How long a change to RBAC rules, admission policies or CRDs may take to become effective.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The field manager that Flux applies with.
const MANAGER: &str = "--field-manager=kustomize-controller";
/// Permissive CRDs for Flux, Argo CD and the secret controllers.
const DEFINITIONS: &str = include_str!("definitions.yaml");

pub(crate) struct PreviewEnv {
    pub(crate) kubernetes: ControlPlane,
    sandbox: Arc<Sandbox>,
}

/// The output of a command. The API server's port is replaced by `PORT`, for snapshots.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PreviewOutput {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl PreviewOutput {
    /// Returns the exit code, stdout and stderr as one text.
    pub(crate) fn transcript(&self) -> String {
        format!("exit {}\n{}{}", self.code, self.stdout, self.stderr)
    }
}

impl PreviewEnv {
    /// Starts an API server and installs [`DEFINITIONS`].
    pub(crate) fn start() -> Result<Self, String> {
        let sandbox = Arc::new(Sandbox::new());
        let kubernetes = ControlPlane::start(&sandbox)?;
        let file = sandbox.path().join("definitions.yaml");
        std::fs::write(&file, DEFINITIONS).map_err(|error| error.to_string())?;
        kubernetes.install_crds(&[&file])?;
        Ok(Self {
            kubernetes,
            sandbox,
        })
    }

    /// Creates a temporary folder for one test.
    pub(crate) fn folder(&self, name: &str) -> PathBuf {
        self.sandbox.folder(name)
    }

    /// Applies objects as Flux does.
    pub(crate) fn deploy(&self, objects: &[Value]) {
        let documents: Vec<String> = objects.iter().map(Value::to_string).collect();
        let stream = documents.join("\n---\n");
        let args = ["apply", "--server-side", MANAGER, "-f", "-"];

        // A CRD is served a moment after it is established.
        wait_until(SETTLE_TIMEOUT, || {
            self.kubernetes.kubectl_with_input(&args, &stream)
        })
        .unwrap();
    }

    /// Previews a change as the administrator.
    pub(crate) fn preview(&self, change: &ChangeRepo, args: &[&str]) -> PreviewOutput {
        self.preview_as(self.kubernetes.kubeconfig(), change, args)
    }

    /// Previews a change with a kubeconfig.
    pub(crate) fn preview_as(
        &self,
        kubeconfig: &Path,
        change: &ChangeRepo,
        args: &[&str],
    ) -> PreviewOutput {
        self.run(&mut self.command(kubeconfig, change, args))
    }

    /// Returns a `preview` command with `--details`, because these tests check the report on each
    /// object.
    pub(crate) fn command(&self, kubeconfig: &Path, change: &ChangeRepo, args: &[&str]) -> Command {
        let mut leeward = clean_command(&self.sandbox, env!("CARGO_BIN_EXE_leeward"));
        leeward
            .current_dir(change.folder())
            .env("KUBECONFIG", kubeconfig);
        leeward
            .args(["preview", "--details", "--base", "main"])
            .args(args);
        leeward
    }

    /// Runs a command and captures its output.
    pub(crate) fn run(&self, command: &mut Command) -> PreviewOutput {
        let output = command.output().unwrap();
        let address = self.address();
        let text = |bytes: &[u8]| {
            String::from_utf8_lossy(bytes).replace(&address, "https://127.0.0.1:PORT")
        };
        PreviewOutput {
            code: output.status.code().unwrap(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        }
    }

    /// Writes a copy of the administrator's kubeconfig with new values at JSON pointers such as
    /// `/users/0/user`.
    pub(crate) fn kubeconfig(&self, name: &str, replaced: &[(&str, Value)]) -> PathBuf {
        let mut config = self.config();
        for (pointer, value) in replaced {
            *config
                .pointer_mut(pointer)
                .expect("a kubeconfig has the part") = value.clone();
        }
        let path = self.sandbox.path().join(format!("{name}.kubeconfig"));
        std::fs::write(&path, config.to_string()).unwrap();
        path
    }

    /// Writes a kubeconfig for a service account and returns its path.
    pub(crate) fn service_account_kubeconfig(&self, namespace: &str, name: &str) -> PathBuf {
        let token = self
            .kubernetes
            .kubectl(&["create", "token", name, "-n", namespace])
            .unwrap();
        self.kubeconfig(name, &[("/users/0/user", json!({"token": token.trim()}))])
    }

    /// Returns the address of the API server.
    pub(crate) fn address(&self) -> String {
        self.config()["clusters"][0]["cluster"]["server"]
            .as_str()
            .unwrap()
            .to_owned()
    }

    pub(super) fn port(&self) -> u16 {
        self.kubernetes.api_port()
    }

    /// Returns the administrator's kubeconfig.
    fn config(&self) -> Value {
        let text = std::fs::read_to_string(self.kubernetes.kubeconfig()).unwrap();
        serde_json::from_str(&text).unwrap()
    }
}

/// Asserts that `read` returns `expected` within [`SETTLE_TIMEOUT`].
pub(crate) fn assert_eventually<T: std::fmt::Debug + PartialEq>(
    expected: &T,
    mut read: impl FnMut() -> T,
) {
    let result = wait_until(SETTLE_TIMEOUT, || {
        let actual = read();
        if actual == *expected {
            Ok(())
        } else {
            Err(format!("expected {expected:?}, got {actual:?}"))
        }
    });
    result.unwrap();
}
