//! One Kubernetes cluster, with Flux and the Percona operator.

use jiff::Timestamp;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::api_server::{ApiServer, BACKUP};
use super::http::Server;
use super::operator::{self, Operator};
use super::storage::Storage;
use super::{flux, text_at};

pub(crate) struct Site {
    pub(crate) name: &'static str,
    api: Server<ApiServer>,
    operator: Operator,
}

impl Site {
    pub(crate) fn start(name: &'static str) -> anyhow::Result<Self> {
        Ok(Self {
            name,
            api: Server::start()?,
            operator: Operator::default(),
        })
    }

    pub(crate) fn set_clock(&self, now: Timestamp) {
        self.api.state().now = now;
    }

    /// Creates the objects in a YAML stream.
    pub(crate) fn create(&self, manifests: &str) -> anyhow::Result<()> {
        for document in serde_yaml::Deserializer::from_str(manifests) {
            self.api.state().put(Value::deserialize(document)?);
        }
        Ok(())
    }

    /// Lets Flux apply the manifest of the database cluster, as built from `commit`.
    pub(crate) fn run_flux(&self, manifest: &str, commit: &str) -> anyhow::Result<()> {
        let cluster = serde_yaml::from_str(manifest)?;
        flux::reconcile(&mut self.api.state(), cluster, commit);
        Ok(())
    }

    pub(crate) fn run_operator(&mut self, storages: &[&Server<Storage>]) -> anyhow::Result<()> {
        self.operator.reconcile(&mut self.api.state(), storages)
    }

    pub(crate) fn trigger_schedule(&self) {
        operator::trigger_schedule(&mut self.api.state());
    }

    /// Deletes the Backup objects of a storage.
    pub(crate) fn delete_backups(&self, storage_name: &str) {
        let mut api = self.api.state();
        for backup in api.list(BACKUP) {
            if backup["spec"]["storageName"] == storage_name {
                api.delete(BACKUP, text_at(&backup, "/metadata/name"));
            }
        }
    }
}

/// Returns a kubeconfig with the context `demo-NAME` for each site.
///
/// The prefix keeps the demo's repository from naming a context in the user's own kubeconfig.
pub(crate) fn kubeconfig(sites: &[Site]) -> String {
    let cluster = |site: &Site| json!({"name": site.name, "cluster": {"server": site.api.url()}});
    let context = |site: &Site| {
        let name = format!("demo-{}", site.name);
        json!({"name": name, "context": {"cluster": site.name, "user": "demo"}})
    };

    let config = json!({
        "apiVersion": "v1",
        "kind": "Config",
        "users": [{"name": "demo", "user": {}}],
        "clusters": sites.iter().map(cluster).collect::<Value>(),
        "contexts": sites.iter().map(context).collect::<Value>(),
    });
    config.to_string()
}
