//! How the API server is reached: from `--kubeconfig`, `$KUBECONFIG`, `~/.kube/config` or the pod's service account, to
//! a client. Must never fall through from a broken kubeconfig to another way in, and never name a credential.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use kube::client::ClientBuilder;
use kube::config::KubeConfigOptions;
use kube::{Client, Config};
use secrecy::ExposeSecret as _;
use tokio::runtime::Runtime;

use super::kubeconfig::{self, Chosen, Used};
use super::wire::Wire;
use super::{fault, proxy};
use crate::failure::{outside, refused};
use crate::suggestion::Arguments;

/// The longest wait for a connection.
const CONNECT: Duration = Duration::from_secs(10);
/// Set in every pod.
const IN_POD: &str = "KUBERNETES_SERVICE_HOST";

/// Which API server, as whom, for how long.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Access {
    /// The kubeconfig; else `$KUBECONFIG`, `~/.kube/config`, the pod.
    pub kubeconfig: Option<PathBuf>,
    /// The context; else the current one.
    pub context: Option<String>,
    /// How long everything may take, from the connection on.
    pub deadline: Duration,
    /// How long one request may take, its repetitions included.
    pub request_timeout: Duration,
}

impl Default for Access {
    fn default() -> Self {
        Self {
            kubeconfig: None,
            context: None,
            deadline: Duration::from_mins(1),
            request_timeout: Duration::from_secs(15),
        }
    }
}

impl Access {
    /// Returns the way to a cluster as flags name it; all reads together take so long at most.
    pub fn named(context: Option<&String>, kubeconfig: Option<&PathBuf>, deadline: Duration) -> Self {
        let request_timeout = deadline.min(Self::default().request_timeout);
        Self { context: context.cloned(), kubeconfig: kubeconfig.cloned(), deadline, request_timeout }
    }

    /// Returns `--context` and `--kubeconfig` for a suggested command.
    pub fn to_flags(&self) -> Arguments {
        Arguments::new()
            .optional_flag("--context", self.context.as_ref())
            .optional_flag("--kubeconfig", self.kubeconfig.as_ref().map(|path| path.display()))
    }

    /// Like [`Self::to_flags`], but a cluster's context from `leeward.yaml` replaces an explicit `--context`.
    pub fn to_flags_for(&self, configured_context: Option<&str>) -> Arguments {
        let context = self.context.as_deref().map(|flag| configured_context.unwrap_or(flag).to_owned());
        Self { context, ..self.clone() }.to_flags()
    }

    /// Returns the current context of the kubeconfig, if there is a usable one. Contacts no server.
    pub fn current_context(&self) -> Option<String> {
        let paths = kubeconfigs(self).ok()??;
        Some(kubeconfig::read(&paths).ok()?.context(None).ok()?.name)
    }

    /// Returns whether a context or a kubeconfig is named explicitly.
    pub fn is_named(&self) -> bool {
        self.context.is_some() || self.kubeconfig.is_some()
    }

    /// Returns whether anything leads to an API server: a kubeconfig that is named or lies where it usually does, or a pod.
    pub fn is_there(&self) -> bool {
        kubeconfigs(self).is_ok()
    }
}

/// A client for one API server.
pub(super) struct Connection {
    pub(super) wire: Wire,
    /// The context and the server, for messages.
    pub(super) described: String,
    pub(super) context: Option<String>,
}

/// Creates the client without sending a request.
pub(super) fn connect(access: &Access, runtime: &Runtime) -> anyhow::Result<Connection> {
    let started = Instant::now();
    let (mut config, context, plugin) = match kubeconfigs(access)? {
        None => (pod()?, None, None),
        Some(paths) => chosen(&kubeconfig::read(&paths)?, access, runtime)?,
    };
    let named = context.as_ref().map_or("the cluster this runs in".to_owned(), |name| format!("context `{name}`"));
    let uri = &config.cluster_url;
    let (Some(scheme), Some(host)) = (uri.scheme_str(), uri.host()) else {
        return Err(refused(format!("the server of {named} is not a URL with a scheme and a host"))
            .hint("server: https://HOST:PORT")
            .into());
    };
    let server = format!("{scheme}://{host}{}", uri.port_u16().map(|port| format!(":{port}")).unwrap_or_default());
    config.connect_timeout = Some(CONNECT.min(access.request_timeout));
    config.read_timeout = None;
    config.default_retry = false;
    let client = client(config, plugin.as_deref(), access, runtime)?;
    let described = format!("{named} at `{server}`");
    Ok(Connection { wire: Wire::new(client, server, started, access), described, context })
}

/// Returns the kubeconfigs that give the settings of the connection; `None` where the pod's service account does.
#[expect(clippy::disallowed_methods, reason = "the variables of kubectl and of pods, which clap does not know")]
fn kubeconfigs(access: &Access) -> anyhow::Result<Option<Vec<PathBuf>>> {
    if let Some(path) = &access.kubeconfig {
        return Ok(Some(vec![path.clone()]));
    }
    let listed = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let listed: Vec<PathBuf> = std::env::split_paths(&listed).filter(|path| !path.as_os_str().is_empty()).collect();
    if !listed.is_empty() {
        return Ok(Some(listed));
    }
    let usual = std::env::home_dir().map(|home| home.join(".kube/config")).filter(|path| path.exists());
    if usual.is_none() && std::env::var_os(IN_POD).is_none() {
        let fact = "there is no kubeconfig, and this is not a pod";
        return Err(refused(fact).hint("--kubeconfig FILE").into());
    }
    Ok(usual.map(|path| vec![path]))
}

/// Returns the settings of a pod.
fn pod() -> anyhow::Result<Config> {
    let no_pod = |error: kube::config::InClusterError| {
        refused(format!("the pod's service account cannot be used: {error}")).hint("--kubeconfig FILE")
    };
    Config::incluster().map_err(no_pod).context("failed to use the service account of the pod")
}

/// Returns the settings of the context that a kubeconfig gives, its name, and its credential plugin.
fn chosen(
    chosen: &Chosen,
    access: &Access,
    runtime: &Runtime,
) -> anyhow::Result<(Config, Option<String>, Option<String>)> {
    let Used { name, plugin, has_proxy } = chosen
        .context(access.context.as_deref())
        .with_context(|| format!("failed to use kubeconfig {}", chosen.named))?;
    let failed = || format!("failed to use context `{name}` of kubeconfig {}", chosen.named);
    let options = KubeConfigOptions { context: Some(name.clone()), ..KubeConfigOptions::default() };
    let config = runtime.block_on(Config::from_custom_kubeconfig(chosen.content.clone(), &options));
    let mut config = config.map_err(|error| fault::kubeconfig(&error)).with_context(failed)?;
    if !has_proxy {
        config.proxy_url = proxy::of_environment(&config.cluster_url).with_context(failed)?;
    }
    plain_token(&mut config).with_context(failed)?;
    Ok((config, Some(name), plugin))
}

/// Takes the line end off a token, with which kube would not send it, and refuses one that kube would panic over.
fn plain_token(config: &mut Config) -> anyhow::Result<()> {
    let token = match (&config.auth_info.token, &config.auth_info.token_file) {
        (Some(token), _) => token.expose_secret().to_owned(),
        (None, Some(path)) => {
            std::fs::read_to_string(path).map_err(|error| fault::unreadable("tokenFile", Path::new(path), &error))?
        }
        (None, None) => return Ok(()),
    };
    if token.trim() != token {
        config.auth_info.token = Some(token.trim().to_owned().into());
    }
    if http::HeaderValue::from_str(token.trim()).is_err() {
        return Err(fault::unsendable().into());
    }
    Ok(())
}

/// Makes the client, which runs the credential plugin of the context, if it has one, within the time of the run.
fn client(config: Config, plugin: Option<&str>, access: &Access, runtime: &Runtime) -> anyhow::Result<Client> {
    let _call = plugin.map(|plugin| tracing::info_span!("credential plugin", %plugin));
    let (sender, receiver) = mpsc::channel();
    let handle = runtime.handle().clone();
    // kube runs the plugin while it makes the client and waits without end; the thread ends with the program.
    std::thread::spawn(move || {
        let _context = handle.enter();
        let client = ClientBuilder::try_from(config).map(ClientBuilder::build);
        // Nobody listens any more when the time was over.
        drop(sender.send(client));
    });
    match receiver.recv_timeout(access.deadline) {
        Ok(client) => client.map_err(|error| fault::client(&error, plugin).into()),
        // kube panicked: over a token of the plugin that no header can hold.
        Err(RecvTimeoutError::Disconnected) => Err(fault::unsendable().into()),
        Err(RecvTimeoutError::Timeout) => {
            let named = plugin.map(|plugin| format!("`{plugin}` ")).unwrap_or_default();
            let fact =
                format!("credential plugin {named}gave no credentials within {} s", access.deadline.as_secs_f64());
            Err(outside(fact).hint(format!("--timeout {}", 2 * access.deadline.as_secs().max(1))).into())
        }
    }
}
