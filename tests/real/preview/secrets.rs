//! Checks that no output of `preview` contains a secret, whether plain, escaped, in hex, or in
//! base64 at any offset.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::environment::{PreviewEnv, assert_eventually};
use super::repository::{ChangeRepo, kustomization_files};
use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::testbed::{Testbed, pxc_objects};

const NAMESPACE: &str = "masked";

/// The secrets on one side of the change. They are short, so that line wrapping does not split
/// them.
#[derive(Clone, Copy)]
struct Secrets {
    /// Goes into the other fields that differ between the two sides.
    revision: u8,
    in_string_data: &'static str,
    in_data: &'static str,
    in_template: &'static str,
    in_environment: &'static str,
}

const OLD: Secrets = Secrets {
    revision: 0,
    in_string_data: "S3cr3t/stringData+\"old\"",
    in_data: "S3cr3t/data+&<old>",
    in_template: "S3cr3t/template=old",
    in_environment: "S3cr3tEnvironmentOld",
};
const NEW: Secrets = Secrets {
    revision: 1,
    in_string_data: "S3cr3t/stringData+\"new\"",
    in_data: "S3cr3t/data+&<new>",
    in_template: "S3cr3t/template=new",
    in_environment: "S3cr3tEnvironmentNew",
};

impl Secrets {
    fn values(self) -> [&'static str; 4] {
        [
            self.in_string_data,
            self.in_data,
            self.in_template,
            self.in_environment,
        ]
    }
}

/// Returns objects of several kinds that contain the secrets.
fn objects(secrets: Secrets) -> Vec<Value> {
    let Secrets {
        revision,
        in_string_data,
        in_data,
        in_template,
        in_environment,
    } = secrets;
    let meta = |name: &str| json!({"name": name, "namespace": NAMESPACE});
    let mut cluster = pxc_objects::sample_cluster(NAMESPACE);
    cluster["spec"]["backup"]["storages"]["minio"]["containerOptions"] =
        json!({"env": [{"name": "AWS_SECRET_ACCESS_KEY", "value": in_environment}]});
    let template = json!({"data": {"password": in_template}, "type": "Opaque"});

    vec![
        cluster,
        json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": meta("keys"),
            "type": "Opaque",
            "stringData": {"AWS_SECRET_ACCESS_KEY": in_string_data},
            "data": {"CA": STANDARD.encode(in_data)},
        }),
        json!({
            "apiVersion": "external-secrets.io/v1",
            "kind": "ExternalSecret",
            "metadata": meta("keys"),
            "spec": {"refreshInterval": format!("{revision}h"), "target": {"template": template}},
        }),
        json!({
            "apiVersion": "bitnami.com/v1alpha1", "kind": "SealedSecret", "metadata": meta("keys"),
            "spec": {"template": template, "encryptedData": {"a": format!("sealed{revision}")}},
        }),
        json!({
            "apiVersion": "v1", "kind": "ConfigMap", "metadata": meta("settings"),
            "data": {"password": in_environment, "token": in_template},
        }),
    ]
}

/// Returns the encodings in which a secret could leak.
fn encodings(secret: &str) -> Vec<String> {
    let hex = secret
        .bytes()
        .fold(String::new(), |hex, byte| hex + &format!("{byte:02x}"));
    let percent_encode = |safe: fn(u8) -> bool| -> String {
        let encode = |byte: u8| {
            if safe(byte) {
                char::from(byte).to_string()
            } else {
                format!("%{byte:02X}")
            }
        };
        secret.bytes().map(encode).collect()
    };

    let quoted = Value::from(secret).to_string();
    let escaped = quoted.trim_matches('"').to_owned();
    // Plain, hex, JSON as different encoders escape it, and percent-encoded.
    let mut encodings = vec![
        secret.to_owned(),
        hex.to_uppercase(),
        hex,
        escaped.replace('/', "\\/"),
    ];

    encodings.extend([
        escaped
            .replace('&', "\\u0026")
            .replace('<', "\\u003c")
            .replace('>', "\\u003e"),
        escaped,
    ]);
    encodings.extend([
        percent_encode(|byte| byte.is_ascii_alphanumeric()),
        percent_encode(|byte| byte.is_ascii_alphanumeric() || byte == b'/'),
    ]);

    // Base64 encodes 3 bytes as 4 characters, so a secret in a longer text has three alignments.
    for offset in 0..3 {
        let padded = [&b"xxx"[..offset], secret.as_bytes()].concat();
        let complete_length = padded.len() / 3 * 4;
        // Drop the first and last base64 group, which depend on the surrounding bytes.
        let start = if offset == 0 { 0 } else { 4 };
        let text = STANDARD.encode(&padded)[start..complete_length].to_owned();
        // The URL-safe alphabet, and the standard one.
        encodings.push(text.replace('+', "-").replace('/', "_"));
        encodings.push(text);
    }

    encodings
}

pub(crate) fn no_output_shows_a_secret_in_any_form(testbed: &Testbed) {
    let env = testbed.preview_env();
    pxc_objects::install_crds(&env.kubernetes);

    env.kubernetes.create_namespace(NAMESPACE).unwrap();
    let stream: Vec<String> = objects(OLD).iter().map(Value::to_string).collect();
    // Client-side apply also copies the secrets into the last-applied annotation.
    env.kubernetes
        .kubectl_with_input(&["apply", "-f", "-"], &stream.join("\n---\n"))
        .unwrap();
    env.kubernetes.apply(LEAKING_POLICY).unwrap();

    let change = ChangeRepo::new(
        env.folder("masked"),
        &kustomization_files("masked", &objects(OLD)),
        &kustomization_files("masked", &objects(NEW)),
    );
    let dry_run_args = [
        "--format",
        "json",
        "--server-dry-run",
        "--controller",
        "flux",
    ];
    // Wait until the admission policy is active.
    assert_eventually(&true, || {
        env.preview(&change, &dry_run_args)
            .stdout
            .contains("refused with")
    });

    for controller in ["flux", "argocd", "argocd-ssa"] {
        for format in ["text", "markdown", "json"] {
            for secrets in ["none", "metadata", "keyed-digest"] {
                for dry_run in [&[][..], &["--server-dry-run"]] {
                    let args = [
                        "--controller",
                        controller,
                        "--format",
                        format,
                        "--secrets",
                        secrets,
                    ];

                    assert_no_secret(env, &change, &[&args, dry_run].concat());
                }
            }
        }
    }
}

/// An admission policy that quotes the secret in its rejection message.
const LEAKING_POLICY: &str = r#"
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: repeats}
spec:
  failurePolicy: Fail
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: masked}}
    resourceRules:
      - {apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [externalsecrets, sealedsecrets, configmaps, secrets]}
  validations:
    - expression: "false"
      message: refused
      messageExpression: >-
        "refused with " + (object.kind == "ConfigMap" ? object.data.token : object.kind == "SealedSecret" ?
        object.spec.template.data.password : object.kind == "ExternalSecret" ? object.spec.target.template.data.password :
        string(object.data.AWS_SECRET_ACCESS_KEY))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: repeats}
spec: {policyName: repeats, validationActions: [Deny]}
"#;

/// Asserts that the preview reports a change or an error, and shows no secret.
fn assert_no_secret(env: &PreviewEnv, change: &ChangeRepo, args: &[&str]) {
    let output = env.preview(change, args);
    let text = output.transcript();
    assert!([FOUND, EXTERNAL].contains(&output.code), "{args:?}: {text}");

    // Also search without whitespace, in case line wrapping splits an encoded secret.
    let joined: String = text.split_whitespace().collect();
    for secret in [OLD, NEW].into_iter().flat_map(Secrets::values) {
        for encoding in encodings(secret) {
            assert!(
                !text.contains(&encoding) && !joined.contains(&encoding),
                "{args:?} shows `{encoding}`: {text}"
            );
        }
    }
}
