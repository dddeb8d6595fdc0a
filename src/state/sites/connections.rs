//! Reuses connections, because a new one reads the kubeconfig and may run a credential plugin.

use std::ops::{Deref, DerefMut};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, PortForwards};

/// The most clients that are kept for reuse. An idle client keeps its sockets, which count against
/// the limit of open files.
const MAX_IDLE_CLIENTS: usize = 16;

/// The connections and the port forwards of one command. Clones share them.
///
/// A client serves one thread at a time, so a context has more than one only during parallel work.
#[derive(Clone, Default)]
pub(crate) struct Sites {
    idle: Arc<Mutex<Vec<(KubeOptions, KubeClient)>>>,
    forwards: PortForwards,
}

/// A client that returns to its [`Sites`] when it is dropped.
pub(crate) struct Connection {
    /// `None` only during `drop`.
    client: Option<KubeClient>,
    access: KubeOptions,
    sites: Sites,
}

impl Sites {
    /// Returns a client whose time limit starts now. Sends no request.
    pub(crate) fn connect(&self, access: &KubeOptions) -> anyhow::Result<Connection> {
        let mut client = match self.take_idle(access) {
            Some(client) => client,
            None => KubeClient::connect(access)?,
        };
        client.share_forwards(&self.forwards);
        Ok(Connection {
            client: Some(client),
            access: access.clone(),
            sites: self.clone(),
        })
    }

    pub(crate) fn forwards(&self) -> &PortForwards {
        &self.forwards
    }

    fn take_idle(&self, access: &KubeOptions) -> Option<KubeClient> {
        let mut idle = self.lock();
        let index = idle.iter().rposition(|(other, _)| other == access)?;
        let (_, mut client) = idle.remove(index);
        client.set_time_limit(access.time_limit);
        Some(client)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(KubeOptions, KubeClient)>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Deref for Connection {
    type Target = KubeClient;

    fn deref(&self) -> &KubeClient {
        self.client.as_ref().expect("only `drop` takes the client")
    }
}

impl DerefMut for Connection {
    fn deref_mut(&mut self) -> &mut KubeClient {
        self.client.as_mut().expect("only `drop` takes the client")
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let mut idle = self.sites.lock();
        idle.extend(
            self.client
                .take()
                .map(|client| (self.access.clone(), client)),
        );
        if idle.len() > MAX_IDLE_CLIENTS {
            idle.remove(0);
        }
    }
}
