//! A response of a forge, with the headers that leeward reads.

use std::time::Duration;

#[derive(Debug)]
pub(super) struct ForgeResponse {
    pub(super) code: u16,
    /// The media type, without parameters.
    pub(super) media_type: String,
    /// How long the forge asks to wait.
    pub(super) retry_after: Option<Duration>,
    pub(super) is_rate_limited: bool,
    /// Whether an earlier request with the same token succeeded.
    pub(super) token_worked_before: bool,
    pub(super) has_next_page: bool,
    /// The number of items on all pages, if the forge reports it.
    pub(super) total_items: Option<usize>,
    pub(super) token: TokenHeaders,
    pub(super) body: Vec<u8>,
}

/// The response headers in which GitHub describes the token.
#[derive(Debug, Default)]
pub(super) struct TokenHeaders {
    /// The comma-separated scopes of a classic token.
    pub(super) scopes: Option<String>,
    /// A time such as `2027-01-31 12:00:00 UTC` or `2027-01-31 12:00:00 +0100`.
    pub(super) expiry: Option<String>,
}
