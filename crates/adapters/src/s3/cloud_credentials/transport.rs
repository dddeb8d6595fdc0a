//! Sends the requests of the AWS library with leeward's HTTP client.
//!
//! A private CA comes from `SSL_CERT_FILE`. Unlike the certificate of a storage, that of a token
//! service cannot be its own CA.

use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::Duration;

use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::body::SdkBody;
use leeward_core::failure::{Failure, external};
use regex::bytes::Regex;

use crate::net::small_request;

/// The time limit for one attempt. The library makes up to three.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(8);

static ERROR_CODE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("<Code>([A-Za-z]{1,64})</Code>").expect("the pattern is valid"));

/// The HTTP connector for the AWS library. It records why the last request failed, so that leeward
/// can report that instead of the library's error, which can quote a token from the response.
#[derive(Debug, Clone, Default)]
pub(super) struct Transport {
    last_failure: Arc<Mutex<Option<Failure>>>,
}

impl Transport {
    pub(super) fn to_client(&self) -> SharedHttpClient {
        let connector = SharedHttpConnector::new(self.clone());
        http_client_fn(move |_, _| connector.clone())
    }

    pub(super) fn last_failure(&self) -> Option<Failure> {
        self.last_failure
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    fn record(&self, failure: Option<Failure>) {
        *self
            .last_failure
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = failure;
    }

    async fn send(&self, request: HttpRequest) -> Result<HttpResponse, Failure> {
        let request =
            convert(request).ok_or_else(|| external("an AWS endpoint is not a valid URL"))?;
        let server = request.url().origin().ascii_serialization();
        let mut client = small_request::client(request.url(), REQUEST_TIMEOUT)?;
        // Plain HTTP is for the metadata and container services, which are on this machine.
        if request.url().scheme() == "http" {
            client = client.no_proxy();
        }

        let request = reqwest::RequestBuilder::from_parts(small_request::build(client)?, request);
        let response = small_request::send(request).await?;
        let status = response.status();
        self.record((!status.is_success()).then(|| {
            let code = ERROR_CODE
                .captures(response.body())
                .map_or_default(|found| format!(" ({})", String::from_utf8_lossy(&found[1])));
            external(format!("`{server}` answered {status}{code}"))
        }));
        HttpResponse::try_from(response.map(|body| without_empty_user(&body)))
            .map_err(|_| external(format!("`{server}` sent an invalid header")))
    }
}

/// MinIO's token service returns a user with an empty ARN, which the library rejects. That element
/// is optional.
fn without_empty_user(body: &[u8]) -> SdkBody {
    static EMPTY_USER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new("<AssumedRoleUser><Arn></Arn>.*?</AssumedRoleUser>")
            .expect("the pattern is valid")
    });
    EMPTY_USER.replace(body, b"").into_owned().into()
}

fn convert(request: HttpRequest) -> Option<reqwest::Request> {
    let request = request.try_into_http1x().ok()?;
    let request = request.map(|body| body.bytes().unwrap_or_default().to_vec());
    request.try_into().ok()
}

impl HttpConnector for Transport {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let transport = self.clone();
        HttpConnectorFuture::new(async move {
            transport.send(request).await.map_err(|failure| {
                transport.record(Some(failure.clone()));
                ConnectorError::io(failure.into())
            })
        })
    }
}

/// Returns a client that sends nothing. The library then skips the provider that uses it.
pub(super) fn offline_client() -> SharedHttpClient {
    http_client_fn(|_, _| SharedHttpConnector::new(Offline))
}

#[derive(Debug)]
struct Offline;

impl HttpConnector for Offline {
    fn call(&self, _: HttpRequest) -> HttpConnectorFuture {
        HttpConnectorFuture::ready(Err(ConnectorError::user("not allowed".into())))
    }
}
