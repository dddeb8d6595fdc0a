//! Builds the responses that all three fake forges have in common.

use std::sync::LazyLock;

use serde_json::{Value, json};

use crate::support::http::{Request, Response, closed_port};

/// Pages are short so that small tests cover pagination.
const PAGE_SIZE: usize = 2;

pub(crate) fn json_response(status: u16, body: &Value) -> Response {
    Response::new(status, body.to_string()).with_content_type("application/json; charset=utf-8")
}

pub(crate) fn error_response(status: u16, message: &str) -> Response {
    json_response(status, &json!({"message": message}))
}

pub(crate) fn html_response(status: u16, body: &str) -> Response {
    Response::new(status, body).with_content_type("text/html")
}

/// Returns a successful response whose connection closes in the middle of the body.
pub(crate) fn truncated_response() -> Response {
    Response::json(200, "[]").cut_in_body()
}

/// Returns an entry for the `Link` header. It points to a closed port, because the client must
/// build the URL of the next page itself instead of sending its token wherever a link leads.
pub(crate) fn page_link(page: usize, relation: &str) -> String {
    static PORT: LazyLock<u16> = LazyLock::new(closed_port);
    format!(
        "<http://127.0.0.1:{}/elsewhere?page={page}>; rel=\"{relation}\"",
        *PORT
    )
}

/// Returns the requested page of `items`. The `Link` header shows whether more pages follow.
pub(super) fn page_with_links(request: &Request, items: &[Value]) -> Response {
    let has_more = page_number(request) * PAGE_SIZE < items.len();
    // The page numbers are arbitrary. Only the presence of a `next` link matters.
    let links = if has_more {
        format!("{}, {}", page_link(2, "next"), page_link(9, "last"))
    } else {
        page_link(1, "first")
    };
    page(request, items).with_header("link", &links)
}

/// Returns the requested page of `items`. Only the total count shows whether more pages follow.
pub(super) fn page_with_total(request: &Request, items: &[Value]) -> Response {
    page(request, items).with_header("x-total-count", &items.len().to_string())
}

/// Describes a user with the fields of all three forges.
pub(super) fn user_json(name: &str) -> Value {
    let user_type = if name.ends_with("[bot]") {
        "Bot"
    } else {
        "User"
    };
    json!({"login": name, "username": name, "id": 1, "type": user_type})
}

fn page(request: &Request, items: &[Value]) -> Response {
    let page = items
        .chunks(PAGE_SIZE)
        .nth(page_number(request) - 1)
        .unwrap_or_default();
    Response::json(200, &json!(page))
}

fn page_number(request: &Request) -> usize {
    request.parameter("page").unwrap().parse().unwrap()
}
