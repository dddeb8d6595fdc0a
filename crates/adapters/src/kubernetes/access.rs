//! Creates a client from `--kubeconfig`, `$KUBECONFIG`, `~/.kube/config` or the pod's service
//! account, in that order.
//!
//! A broken kubeconfig is an error. Falling back to the next source could connect to the wrong
//! cluster.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use kube::client::ClientBuilder;
use kube::config::KubeConfigOptions;
use kube::{Client, Config};
use leeward_core::failure::{external, refused};
use leeward_core::model::port_forward::SiteAccess;
use leeward_core::model::probe::ValidityPeriod;
use leeward_core::redact::secret_filter;
use leeward_core::suggestion::{Arguments, Flag, Hint, placeholder};
use secrecy::ExposeSecret as _;
use tokio::runtime::Runtime;

use super::kubeconfig::{self, LoadedKubeconfig, SelectedContext};
use super::transport::{Transport, double_timeout_hint};
use super::{config_error, token};
use crate::net::http_client::proxy;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Set in every pod.
const IN_POD_VARIABLE: &str = "KUBERNETES_SERVICE_HOST";

/// Selects the API server and limits how long requests may take.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubeOptions {
    /// Defaults to `$KUBECONFIG`, then `~/.kube/config`, then the pod's service account.
    pub kubeconfig: Option<PathBuf>,
    /// Defaults to the current context.
    pub context: Option<String>,
    /// The time limit for all requests together, starting when the client is created.
    pub time_limit: Duration,
    /// The time limit for one request, including its retries.
    pub request_timeout: Duration,
}

impl Default for KubeOptions {
    fn default() -> Self {
        Self {
            kubeconfig: None,
            context: None,
            time_limit: Duration::from_mins(1),
            request_timeout: Duration::from_secs(15),
        }
    }
}

impl KubeOptions {
    pub fn new(
        context: Option<&String>,
        kubeconfig: Option<&PathBuf>,
        time_limit: Duration,
    ) -> Self {
        let request_timeout = time_limit.min(Self::default().request_timeout);
        Self {
            context: context.cloned(),
            kubeconfig: kubeconfig.cloned(),
            time_limit,
            request_timeout,
        }
    }

    /// Returns the selection of the API server, without the time limits.
    pub fn site(&self) -> SiteAccess {
        SiteAccess {
            context: self.context.clone(),
            kubeconfig: self.kubeconfig.clone(),
        }
    }

    /// Returns `--context` and `--kubeconfig` for a suggested command.
    pub fn to_flags(&self) -> Arguments {
        Arguments::new()
            .optional_flag(Flag::CONTEXT, self.context.as_ref())
            .optional_flag(
                Flag::KUBECONFIG,
                self.kubeconfig.as_ref().map(|path| path.display()),
            )
    }

    /// Like [`Self::to_flags`], but a cluster's context from `leeward.yaml` replaces an explicit
    /// `--context`. If the user gave no `--context`, the result has none either.
    pub fn to_flags_for(&self, configured_context: Option<&str>) -> Arguments {
        let context = match (&self.context, configured_context) {
            (Some(_), Some(configured)) => Some(configured.to_owned()),
            (from_flag, _) => from_flag.clone(),
        };
        Self {
            context,
            ..self.clone()
        }
        .to_flags()
    }

    /// Returns these options with the name of the current context, unless they name a context. A
    /// printed command may run later, when another context is current.
    #[must_use]
    pub fn with_named_context(&self) -> Self {
        Self {
            context: self.context.clone().or_else(|| self.current_context()),
            ..self.clone()
        }
    }

    /// Returns the current context of the kubeconfig, if there is a usable one. Contacts no server.
    pub fn current_context(&self) -> Option<String> {
        let Ok(ConfigSource::Kubeconfig(paths)) = find_config_source(self) else {
            return None;
        };
        let loaded = kubeconfig::read(&paths).ok()?;
        Some(loaded.select_context(None).ok()?.name)
    }

    /// Returns the contexts of the kubeconfig, the current one first. Contacts no server.
    ///
    /// # Errors
    /// Fails if a kubeconfig cannot be read. Having none is no error.
    pub fn context_names(&self) -> anyhow::Result<Vec<String>> {
        let Ok(ConfigSource::Kubeconfig(paths)) = find_config_source(self) else {
            return Ok(Vec::new());
        };
        let content = kubeconfig::read(&paths)?.content;

        let mut names: Vec<String> = content
            .contexts
            .into_iter()
            .map(|entry| entry.name)
            .collect();
        names.sort_by_key(|name| Some(name) != content.current_context.as_ref());
        Ok(names)
    }

    /// Returns the validity of a service account token that is written into the kubeconfig. The
    /// tokens of files and plugins renew themselves, and have none. Contacts no server.
    ///
    /// An unusable kubeconfig has none either. Connecting reports its error.
    pub fn stored_token_validity(&self) -> Option<ValidityPeriod> {
        let Ok(ConfigSource::Kubeconfig(paths)) = find_config_source(self) else {
            return None;
        };
        let content = kubeconfig::read(&paths).ok()?.content;
        let context_name = self.context.as_ref().or(content.current_context.as_ref())?;
        let context = content
            .contexts
            .iter()
            .find(|entry| entry.name == *context_name)?;
        let user_name = context.context.as_ref()?.user.as_ref()?;
        let user = content
            .auth_infos
            .iter()
            .find(|entry| entry.name == *user_name)?;
        token::validity(user.auth_info.as_ref()?.token.as_ref()?.expose_secret())
    }

    /// Returns whether a context or a kubeconfig is named explicitly.
    pub fn is_explicit(&self) -> bool {
        self.context.is_some() || self.kubeconfig.is_some()
    }

    /// Returns whether there is a kubeconfig or a service account to try. It may still be invalid.
    pub fn is_available(&self) -> bool {
        find_config_source(self).is_ok()
    }
}

/// A client for one API server.
pub(super) struct Connection {
    pub(super) transport: Transport,
    /// The context and the server, for messages.
    pub(super) description: String,
    pub(super) context: Option<String>,
}

enum ConfigSource {
    /// These files, merged.
    Kubeconfig(Vec<PathBuf>),
    /// The service account of the pod that leeward runs in.
    ServiceAccount,
}

/// The client configuration and its origin.
struct ResolvedConfig {
    config: Config,
    /// `None` for the service account of a pod.
    context: Option<String>,
    /// The command of the user's credential plugin.
    plugin: Option<String>,
}

/// Creates the client without sending a request.
pub(super) fn connect(options: &KubeOptions, runtime: &Runtime) -> anyhow::Result<Connection> {
    let started = Instant::now();
    let ResolvedConfig {
        mut config,
        context,
        plugin,
    } = match find_config_source(options)? {
        ConfigSource::ServiceAccount => ResolvedConfig {
            config: in_cluster_config()?,
            context: None,
            plugin: None,
        },
        ConfigSource::Kubeconfig(paths) => {
            resolve_context(&kubeconfig::read(&paths)?, options, runtime)?
        }
    };

    let context_description = context
        .as_ref()
        .map_or("the cluster this runs in".to_owned(), |name| {
            format!("context `{name}`")
        });
    let uri = &config.cluster_url;

    let (Some(scheme), Some(host)) = (uri.scheme_str(), uri.host()) else {
        return Err(refused(format!(
            "the server of {context_description} is not a URL with a scheme and a host"
        ))
        .hint("server: https://HOST:PORT")
        .into());
    };

    let server = format!(
        "{scheme}://{host}{}",
        uri.port_u16().map_or_default(|port| format!(":{port}"))
    );

    // `Transport` handles read timeouts and retries.
    config.connect_timeout = Some(CONNECT_TIMEOUT.min(options.request_timeout));
    config.read_timeout = None;
    config.default_retry = false;
    let client = build_client(config, plugin.as_deref(), options, runtime)?;

    let description = format!("{context_description} at `{server}`");
    Ok(Connection {
        transport: Transport::new(client, server, started, options),
        description,
        context,
    })
}

#[expect(
    clippy::disallowed_methods,
    reason = "the variables of kubectl and of pods, which clap does not know"
)]
fn find_config_source(options: &KubeOptions) -> anyhow::Result<ConfigSource> {
    if let Some(path) = &options.kubeconfig {
        return Ok(ConfigSource::Kubeconfig(vec![path.clone()]));
    }

    let variable = std::env::var_os("KUBECONFIG").unwrap_or_default();
    let listed_paths: Vec<PathBuf> = std::env::split_paths(&variable)
        .filter(|path| !path.as_os_str().is_empty())
        .collect();
    if !listed_paths.is_empty() {
        return Ok(ConfigSource::Kubeconfig(listed_paths));
    }

    let default_path = std::env::home_dir()
        .map(|home| home.join(".kube/config"))
        .filter(|path| path.exists());
    if let Some(path) = default_path {
        return Ok(ConfigSource::Kubeconfig(vec![path]));
    }
    if is_in_pod() {
        return Ok(ConfigSource::ServiceAccount);
    }

    Err(refused("there is no kubeconfig, and this is not a pod")
        .hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE")))
        .into())
}

#[expect(clippy::disallowed_methods, reason = "Kubernetes sets this variable")]
pub fn is_in_pod() -> bool {
    std::env::var_os(IN_POD_VARIABLE).is_some()
}

fn in_cluster_config() -> anyhow::Result<Config> {
    let unusable_account = |error: kube::config::InClusterError| {
        refused(format!("the pod's service account cannot be used: {error}"))
            .hint(Hint::flag(Flag::KUBECONFIG, placeholder("FILE")))
    };
    let mut config = Config::incluster()
        .map_err(unusable_account)
        .context("failed to use the service account of the pod")?;
    normalize_token(&mut config)?;
    Ok(config)
}

fn resolve_context(
    loaded: &LoadedKubeconfig,
    options: &KubeOptions,
    runtime: &Runtime,
) -> anyhow::Result<ResolvedConfig> {
    let SelectedContext {
        name,
        plugin,
        has_proxy,
    } = loaded
        .select_context(options.context.as_deref())
        .with_context(|| format!("failed to use kubeconfig {}", loaded.file_names))?;
    let error_context = || {
        format!(
            "failed to use context `{name}` of kubeconfig {}",
            loaded.file_names
        )
    };

    let selection = KubeConfigOptions {
        context: Some(name.clone()),
        ..KubeConfigOptions::default()
    };
    let config = runtime.block_on(Config::from_custom_kubeconfig(
        loaded.content.clone(),
        &selection,
    ));
    let mut config = config
        .map_err(|error| config_error::from_kubeconfig_error(&error))
        .with_context(error_context)?;
    if !has_proxy {
        config.proxy_url =
            proxy::from_environment(&config.cluster_url).with_context(error_context)?;
    }

    normalize_token(&mut config).with_context(error_context)?;
    Ok(ResolvedConfig {
        config,
        context: Some(name),
        plugin,
    })
}

/// Trims the token, because `kube` cannot send a trailing newline, and rejects a token that would
/// make `kube` panic. Also tells the filter about it.
fn normalize_token(config: &mut Config) -> anyhow::Result<()> {
    let token = match (&config.auth_info.token, &config.auth_info.token_file) {
        (Some(token), _) => token.expose_secret().to_owned(),
        (None, Some(path)) => std::fs::read_to_string(path)
            .map_err(|error| config_error::unreadable_file("tokenFile", Path::new(path), &error))?,
        (None, None) => return Ok(()),
    };
    secret_filter().declare_token(token.trim());
    if token.trim() != token {
        config.auth_info.token = Some(token.trim().to_owned().into());
    }
    if http::HeaderValue::from_str(token.trim()).is_err() {
        return Err(config_error::invalid_header_value().into());
    }

    Ok(())
}

/// Builds the client. This runs the credential plugin, if there is one, within the time limit.
fn build_client(
    mut config: Config,
    plugin: Option<&str>,
    options: &KubeOptions,
    runtime: &Runtime,
) -> anyhow::Result<Client> {
    // Without certificates, `kube` would read those of the system, even if it never uses TLS.
    if config.cluster_url.scheme_str() == Some("http") && config.proxy_url.is_none() {
        config.root_cert.get_or_insert_default();
    }

    let _timer = plugin.map(|plugin| tracing::info_span!("credential plugin", %plugin));
    let (sender, receiver) = mpsc::channel();
    let handle = runtime.handle().clone();

    // `kube` waits for the plugin without a timeout, so it runs on a thread that can be abandoned.
    std::thread::spawn(move || {
        let _runtime_guard = handle.enter();
        let client = ClientBuilder::try_from(config).map(ClientBuilder::build);
        // After a timeout, the receiver is gone.
        drop(sender.send(client));
    });

    match receiver.recv_timeout(options.time_limit) {
        Ok(client) => {
            client.map_err(|error| config_error::from_client_error(&error, plugin).into())
        }
        // `kube` panics if the plugin returns a token that is not a valid header value.
        Err(RecvTimeoutError::Disconnected) => Err(config_error::invalid_header_value().into()),
        Err(RecvTimeoutError::Timeout) => {
            let plugin_name = plugin.map_or_default(|plugin| format!("`{plugin}` "));
            let message = format!(
                "credential plugin {plugin_name}gave no credentials within {} s",
                options.time_limit.as_secs_f64()
            );

            Err(external(message)
                .hint(double_timeout_hint(options.time_limit))
                .into())
        }
    }
}
