//! A Git server whose behaviour a test can change for each request.

use std::path::Path;
use std::sync::{Arc, Mutex};

use crate::support::git_http;
use crate::support::http::{Request, Response, Server};

/// What the server does with a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ServerAction {
    Serve,
    /// Responds with this HTTP error and does not process the request.
    Status(u16),
    /// Processes the request, but closes the connection after this many bytes of the response.
    CutAfter(usize),
    /// Closes the connection and does not process the request.
    Disconnect,
    /// Sends nothing until the client gives up.
    Stall,
}

type Rule = Box<dyn FnMut(&Request) -> ServerAction + Send>;

pub(crate) struct GitServer {
    http: Server,
    rule: Arc<Mutex<Rule>>,
}

impl GitServer {
    /// Serves the bare repositories below `root`.
    pub(crate) fn start(root: &Path) -> Self {
        let root = root.to_owned();
        let rule: Arc<Mutex<Rule>> = Arc::new(Mutex::new(Box::new(|_| ServerAction::Serve)));

        // The handler lives until the process exits, and must not keep a rule's temporary directory
        // alive.
        let weak_rule = Arc::downgrade(&rule);
        let http = Server::start(move |request| {
            let Some(rule) = weak_rule.upgrade() else {
                return Response::Disconnect;
            };
            let action = rule.lock().unwrap()(request);

            match action {
                ServerAction::Serve => git_http::serve(&root, request),
                ServerAction::Status(status) => git_http::error(status),
                ServerAction::CutAfter(length) => git_http::serve(&root, request).cut_after(length),
                ServerAction::Disconnect => Response::Disconnect,
                ServerAction::Stall => Response::Stall,
            }
        });

        Self { http, rule }
    }

    /// Replaces the function that chooses the action for each request.
    pub(crate) fn set_rule(&self, rule: impl FnMut(&Request) -> ServerAction + Send + 'static) {
        *self.rule.lock().unwrap() = Box::new(rule);
    }

    /// Serves all requests, but calls `callback` before the first one that matches `trigger`.
    pub(crate) fn once_before(
        &self,
        trigger: fn(&Request) -> bool,
        callback: impl FnOnce() + Send + 'static,
    ) {
        let mut pending = Some(callback);
        self.set_rule(move |request| {
            if trigger(request)
                && let Some(callback) = pending.take()
            {
                callback();
            }
            ServerAction::Serve
        });
    }

    pub(crate) fn url(&self, repository: &str) -> String {
        format!("{}/{repository}", self.http.url())
    }
}
