//! The connection to one API server, together with the resources that it is known to serve.

use super::discovery::DiscoveryCache;
use super::transport::Transport;

/// `discovery` finds the URL of an object, and `transport` sends the request.
pub(super) struct ApiServer {
    pub(super) transport: Transport,
    pub(super) discovery: DiscoveryCache,
}
