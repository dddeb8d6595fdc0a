//! An HTTP proxy for the API server, which holds each write until the test delivers it.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::mpsc::{self, Receiver, Sender};

use serde_json::{Value, json};

use super::commands::Background;
use super::environment::{DRILL, DrillEnv};
use crate::support::http::{Request, Response, Server};
use crate::testbed::http_client::exchange;
use crate::testbed::kubernetes::start_proxy;
use crate::testbed::process::ServerProcess;

pub(super) struct WriteProxy {
    writes: Receiver<HeldWrite>,
    kubeconfig: PathBuf,
    _server: Server,
    /// Adds TLS and the account's token.
    _kubectl: ServerProcess,
}

/// A write that reaches the API server only through [`Self::deliver`].
pub(super) struct HeldWrite {
    /// The method and the path within the drill namespace, such as `POST jobs`.
    pub(super) name: String,
    request: Request,
    port: u16,
    client: Sender<Response>,
}

impl WriteProxy {
    pub(super) fn start(env: &DrillEnv<'_>) -> Self {
        let account = env.kubeconfig(DRILL);
        let (kubectl, port) = start_proxy(&env.sites.env.sandbox, &account).unwrap();
        let (sender, writes) = mpsc::channel();
        let namespace = format!("/namespaces/{}/", env.namespace);
        let server = Server::start(move |request| {
            if request.method == "GET" || request.parameter("dryRun").is_some() {
                return forward(request, port).1;
            }
            let object = request.path.rsplit(&namespace).next().unwrap();
            let (client, response) = mpsc::channel();
            sender
                .send(HeldWrite {
                    name: format!("{} {object}", request.method),
                    request: request.clone(),
                    port,
                    client,
                })
                .unwrap();
            response.recv().unwrap_or(Response::Disconnect)
        });

        let mut config: Value = serde_json::from_slice(&std::fs::read(account).unwrap()).unwrap();
        config["clusters"][0]["cluster"] = json!({"server": server.url()});
        config["users"][0]["user"] = json!({});
        let kubeconfig = env.kubeconfig("proxy");
        std::fs::write(&kubeconfig, config.to_string()).unwrap();

        Self {
            writes,
            kubeconfig,
            _server: server,
            _kubectl: kubectl,
        }
    }

    pub(super) fn start_drill(&self, env: &DrillEnv<'_>, args: &[&str]) -> Background {
        Background::start(env.drill_command(args).env("KUBECONFIG", &self.kubeconfig))
    }

    pub(super) fn next_write(&self) -> Option<HeldWrite> {
        let write = self.writes.try_recv().ok()?;
        assert!(
            !write.name.contains(" /"),
            "outside the drill namespace: {}",
            write.name
        );
        Some(write)
    }
}

impl HeldWrite {
    /// Returns the status of the API server's response. Only the first response goes to leeward.
    pub(super) fn deliver(&self) -> u16 {
        let (status, response) = forward(&self.request, self.port);
        let _ignored = self.client.send(response);
        status
    }
}

fn forward(request: &Request, port: u16) -> (u16, Response) {
    let mut text = format!(
        "{} {} HTTP/1.0\r\nHost: 127.0.0.1\r\n",
        request.method, request.target
    );
    for name in ["accept", "content-type", "content-length"] {
        if let Some(value) = request.header(name) {
            write!(text, "{name}: {value}\r\n").unwrap();
        }
    }

    let response = exchange(port, &format!("{text}\r\n{}", request.text())).unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (status, Response::json(status, body))
}
