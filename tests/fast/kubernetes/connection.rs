//! Connecting to an API server. Errors name the faulty kubeconfig entry or credential plugin, but
//! never quote its content, which may include a token.
//!
//! `kubeconfig_for(port, user)` has one context, `here`, with the cluster `c` and the user `u`.

use std::path::Path;
use std::time::{Duration, Instant};

use leeward_adapters::kubernetes::{KubeClient, KubeOptions, ReadDetail};
use leeward_core::failure::{FailureKind, hint_of, kind_of};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use tempfile::TempDir;

use super::fixtures::{healthy_api, object_id, pxc_id, pxc_object, read_request};
use crate::support::http::{Server, closed_port};
use crate::support::kube_api::responses::page_not_found;
use crate::support::kube_api::{FakeKubeApi, kubeconfig_for};

/// Writes a kubeconfig and returns the [`connection_error`] that it causes.
fn error_for_kubeconfig(
    folder: &Path,
    text: &str,
    context: Option<&str>,
) -> (FailureKind, String, Option<String>) {
    let path = folder.join("kubeconfig");
    std::fs::write(&path, text).unwrap();
    connection_error(
        folder,
        &KubeOptions {
            kubeconfig: Some(path),
            context: context.map(str::to_owned),
            ..KubeOptions::default()
        },
    )
}

/// Returns the kind, message and hint of a failure to connect, with the folder replaced by `DIR`.
fn connection_error(folder: &Path, options: &KubeOptions) -> (FailureKind, String, Option<String>) {
    let Err(error) = KubeClient::connect(options) else {
        panic!("connected")
    };
    let mask_folder = |text: &str| text.replace(folder.to_str().unwrap(), "DIR");
    (
        kind_of(&error),
        mask_folder(&format!("{error:#}")),
        hint_of(&error).map(|hint| mask_folder(&hint.to_string())),
    )
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn an_unusable_kubeconfig_is_refused_with_the_faulty_entry() {
    let folder = TempDir::new().unwrap();
    let context_prefix = "failed to use context `here` of kubeconfig `DIR/kubeconfig`: ";
    let file_prefix = "failed to use kubeconfig `DIR/kubeconfig`: ";
    let valid = || kubeconfig_for(1, "{token: t0ken-t0ken}");
    // Adds a field to the cluster and switches its server to HTTPS.
    let with_tls_field =
        |field: &str| valid().replace("server: \"http", &format!("{field}, server: \"https"));
    let context_hint = Some("--context here");
    let view_hint = Some("kubectl config view");

    for (text, requested_context, message, hint) in [
        (
            "users: [\n - token: t0ken-t0ken\n - {".to_owned(),
            None,
            "failed to read kubeconfig `DIR/kubeconfig`: line 2: this is not a kubeconfig"
                .to_owned(),
            Some("kubectl config view --kubeconfig FILE"),
        ),
        (
            "t0ken-t0ken".to_owned(),
            None,
            "failed to read kubeconfig `DIR/kubeconfig`: line 1: this is not a kubeconfig"
                .to_owned(),
            Some("kubectl config view --kubeconfig FILE"),
        ),
        (
            String::new(),
            None,
            format!("{file_prefix}it has no current context; it has no contexts"),
            Some("--kubeconfig FILE"),
        ),
        (
            valid().replace("current-context: here\n", ""),
            None,
            format!("{file_prefix}it has no current context; it has `here`"),
            context_hint,
        ),
        (
            valid(),
            Some("there"),
            format!("{file_prefix}it has no context `there`; it has `here`"),
            context_hint,
        ),
        (
            valid().replace("cluster: c,", "cluster: d,"),
            None,
            format!(
                "{file_prefix}context `here` uses cluster `d`, which it does not have; it has `here`"
            ),
            Some("--kubeconfig FILE"),
        ),
        (
            valid().replace("user: u}", "user: v}"),
            None,
            format!(
                "{file_prefix}context `here` uses user `v`, which it does not have; it has `here`"
            ),
            Some("--kubeconfig FILE"),
        ),
        (
            valid().replace("http://127.0.0.1:1", ""),
            None,
            format!("{file_prefix}cluster `c` has no `server`"),
            Some("server: https://HOST:PORT"),
        ),
        (
            valid().replace("http://127.0.0.1:1", "here"),
            None,
            "the server of context `here` is not a URL with a scheme and a host".to_owned(),
            Some("server: https://HOST:PORT"),
        ),
        (
            with_tls_field("certificate-authority: ca.crt"),
            None,
            format!("{context_prefix}`certificate-authority` `DIR/ca.crt`: no such file"),
            view_hint,
        ),
        (
            with_tls_field("certificate-authority-data: \"%%\""),
            None,
            format!("{context_prefix}`certificate-authority-data` is not base64"),
            Some("certificate-authority: FILE"),
        ),
        (
            kubeconfig_for(1, "{client-certificate: c.crt, client-key: c.key}"),
            None,
            "`client-certificate` `DIR/c.crt`: no such file".to_owned(),
            view_hint,
        ),
        (
            kubeconfig_for(1, "{tokenFile: token}"),
            None,
            format!("{context_prefix}`tokenFile` `DIR/token`: no such file"),
            view_hint,
        ),
        (
            kubeconfig_for(1, "{token: \"a\\nb\"}"),
            None,
            format!("{context_prefix}the token or password has characters that cannot be sent"),
            view_hint,
        ),
    ] {
        let expected = (FailureKind::Refused, message, hint.map(str::to_owned));
        assert_eq!(
            error_for_kubeconfig(folder.path(), &text, requested_context),
            expected,
            "{text}"
        );
    }
}

#[test]
fn a_missing_kubeconfig_is_refused() {
    let folder = TempDir::new().unwrap();
    let missing = KubeOptions {
        kubeconfig: Some(folder.path().join("missing")),
        ..KubeOptions::default()
    };
    let message = "failed to read kubeconfig `DIR/missing`: no such file".to_owned();
    assert_eq!(
        connection_error(folder.path(), &missing),
        (
            FailureKind::Refused,
            message,
            Some("--kubeconfig FILE".to_owned())
        )
    );
}

/// Returns a kubeconfig whose user runs `command`, which may be followed by `, args: [...]`.
fn kubeconfig_with_plugin(command: &str) -> String {
    let user = "{exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: COMMAND}}";
    kubeconfig_for(1, &user.replace("COMMAND", command))
}

#[test]
fn a_failing_credential_plugin_is_named_but_not_quoted() {
    let folder = TempDir::new().unwrap();
    let whoami = Some("kubectl auth whoami".to_owned());

    for (command, message, hint) in [
        (
            "nowhere-to-be-found",
            "credential plugin `nowhere-to-be-found` does not start: no such file",
            Some("install `nowhere-to-be-found`, or pass --kubeconfig FILE".to_owned()),
        ),
        (
            "/bin/sh, args: [-c, \"echo t0ken; echo t0ken >&2; exit 3\"]",
            "credential plugin `/bin/sh` ended with 3",
            whoami.clone(),
        ),
        (
            "/bin/sh, args: [-c, \"echo t0ken\"]",
            "credential plugin `/bin/sh` printed no `ExecCredential`",
            whoami,
        ),
    ] {
        assert_eq!(
            error_for_kubeconfig(folder.path(), &kubeconfig_with_plugin(command), None),
            (FailureKind::External, message.to_owned(), hint),
            "{command}"
        );
    }
}

#[test]
fn a_hanging_credential_plugin_is_abandoned_at_the_deadline() {
    let folder = TempDir::new().unwrap();
    std::fs::write(
        folder.path().join("kubeconfig"),
        kubeconfig_with_plugin("/bin/sh, args: [-c, \"exec sleep 5\"]"),
    )
    .unwrap();
    let options = KubeOptions {
        kubeconfig: Some(folder.path().join("kubeconfig")),
        time_limit: Duration::from_millis(500),
        ..KubeOptions::default()
    };
    let started = Instant::now();
    let message = "credential plugin `/bin/sh` gave no credentials within 0.5 s".to_owned();

    assert_eq!(
        connection_error(folder.path(), &options),
        (
            FailureKind::External,
            message,
            Some("--timeout 2".to_owned())
        )
    );
    assert!(started.elapsed() < Duration::from_secs(4));
}

#[test]
fn the_token_from_a_credential_plugin_is_sent() {
    let api = healthy_api();
    let credential = "{apiVersion: client.authentication.k8s.io/v1, kind: ExecCredential, status: {token: p1ugged}}";
    let user = format!(
        "{{exec: {{apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: echo, args: [\"{credential}\"]}}}}"
    );
    std::fs::write(api.kubeconfig_path(), kubeconfig_for(api.port, &user)).unwrap();

    assert_eq!(
        api.read(&pxc_id(), ReadDetail::Whole),
        ReadResult::Found(pxc_object())
    );
    assert!(
        api.requests()
            .iter()
            .all(|request| request.headers["authorization"] == "Bearer p1ugged")
    );
}

#[test]
fn a_trimmed_token_file_and_impersonation_headers_are_sent() {
    let api = healthy_api();
    std::fs::write(api.kubeconfig_path().with_file_name("token"), "f1le\n").unwrap();
    let user = "{tokenFile: token, as: ops, as-groups: [a, b]}";
    std::fs::write(api.kubeconfig_path(), kubeconfig_for(api.port, user)).unwrap();
    assert_eq!(
        api.read(&pxc_id(), ReadDetail::Whole),
        ReadResult::Found(pxc_object())
    );

    for request in api.requests() {
        assert_eq!(request.headers["authorization"], "Bearer f1le");
        assert_eq!(request.headers["impersonate-user"], "ops");
    }
}

#[test]
fn the_description_of_a_connection_has_no_credentials() {
    let api = healthy_api();
    assert_eq!(
        api.mask_url(&api.client().describe()),
        "context `here` at `SERVER`"
    );
}

/// Asserts that each read from this `server` of a kubeconfig fails as unreachable, with the given
/// message.
#[track_caller]
fn assert_unreachable(server: &str, message: &str) {
    let api = FakeKubeApi::with_routes(Vec::new());
    std::fs::write(
        api.kubeconfig_path(),
        api.mask_url(&api.kubeconfig()).replace("SERVER", server),
    )
    .unwrap();
    let config_map_id = object_id("", "ConfigMap", "m");

    let results = api.client().read(&[
        read_request(&pxc_id(), ReadDetail::Whole),
        read_request(&config_map_id, ReadDetail::Whole),
    ]);

    let expected = ReadResult::Unread(RequestError::new(ErrorReason::Unreachable, message));
    assert_eq!(
        results,
        [(pxc_id(), expected.clone()), (config_map_id, expected)].into()
    );
}

#[test]
fn a_closed_port_is_unreachable() {
    let url = format!("http://127.0.0.1:{}", closed_port());
    assert_unreachable(&url, &format!("`{url}` refuses the connection"));
}

#[test]
fn an_unresolvable_host_is_unreachable() {
    assert_unreachable(
        "http://nowhere.invalid:1",
        "the host name in `http://nowhere.invalid:1` does not resolve",
    );
}

#[test]
fn an_https_url_of_a_plain_http_server_is_unreachable() {
    let url = format!(
        "https://127.0.0.1:{}",
        Server::always(page_not_found()).port
    );
    let message = format!(
        "`{url}` closes the connection during the TLS handshake: it is stopping, or does not use TLS"
    );
    assert_unreachable(&url, &message);
}

#[test]
fn a_server_behind_a_refusing_proxy_is_unreachable() {
    let proxy = Server::always(page_not_found());
    // The text goes inside the quotes of `server: "..."`, so it can close them and add a field.
    let server_and_proxy = format!("https://api.example.com\", proxy-url: \"{}", proxy.url());
    assert_unreachable(
        &server_and_proxy,
        "the proxy cannot connect to `https://api.example.com`",
    );
}
