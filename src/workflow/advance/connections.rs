//! Shares the connections to the sites between threads.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use crate::kubernetes::{KubeClient, KubeOptions};

/// The clients that no thread is using, by kubeconfig context.
type IdleClients = BTreeMap<Option<String>, Vec<KubeClient>>;

/// A new client may have to run a credential plugin, so clients are reused.
#[derive(Default)]
pub(super) struct ConnectionPool(Mutex<IdleClients>);

impl ConnectionPool {
    /// Returns a client whose time limit starts now.
    pub(super) fn acquire(&self, access: &KubeOptions) -> anyhow::Result<KubeClient> {
        let idle = self.idle().get_mut(&access.context).and_then(Vec::pop);
        let mut client = idle.map_or_else(|| KubeClient::connect(access), Ok)?;
        client.restart_time_limit();
        Ok(client)
    }

    pub(super) fn release(&self, access: &KubeOptions, client: KubeClient) {
        self.idle()
            .entry(access.context.clone())
            .or_default()
            .push(client);
    }

    fn idle(&self) -> MutexGuard<'_, IdleClients> {
        self.0.lock().expect("no thread panics with the lock")
    }
}
