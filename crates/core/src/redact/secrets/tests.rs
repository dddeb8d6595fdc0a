//! Tests which values of an object count as secrets.

use serde_json::json;

use super::*;

#[test]
fn finds_variables_and_options_with_sensitive_names() {
    let object = json!({"containerOptions": {
        "env": [
            {"name": "AWS_SECRET_ACCESS_KEY", "value": "sesame"},
            {"name": "FROM_ELSEWHERE_KEY", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "a"}}},
            {"name": "VERIFY_TLS", "value": "false"},
        ],
        "args": {"xbcloud": ["--s3-secret-key=open sesame", "--parallel=8"]},
    }});
    assert_eq!(secret_values(&object), ["open", "open sesame", "sesame"]);
}

#[test]
fn finds_the_password_in_an_endpoint_with_and_without_a_scheme() {
    let secrets_in = |url: &str| secret_values(&json!({"s3": {"endpointUrl": url}}));
    assert_eq!(
        secrets_in("https://key:open/sesame@minio:9000"),
        ["key:open/sesame", "open/sesame"]
    );
    assert_eq!(
        secrets_in("key:sesame@minio:9000"),
        ["key:sesame", "sesame"]
    );
    assert!(secrets_in("https://minio:9000").is_empty());
}

#[test]
fn finds_keys_pairs_headers_and_scripts_but_no_references() {
    let object = json!({
        "annotations": {"vault.example/token": "sesame-a", "x/secret": "sesame-b", "note": "Bearer sesame-c"},
        "password": "sesame-d", "credentialsSecret": "keys", "secretsName": "users", "caBundle": {"key": "ca.crt"},
        "secretKeyRef": {"name": "keys", "key": "token"}, "topologyKey": "zone", "tokenExpirationSeconds": 3600,
        "env": [{"name": "GPG_PASSPHRASE", "value": "sesame-e"}, {"name": "MY_PWD", "value": "sesame-f"},
            {"name": "AUTH_ON", "value": "true"}],
        "args": ["--s3-secret-key", "sesame-g", "--header=Authorization: Bearer sesame-h", "-H", "X-Key: sesame-i"],
        "command": ["sh", "-c", "run --api-token sesame-j --verbose"],
        "configuration": "[client]\npassword = sesame-k\nforeign_key_checks=1\n",
        "last": "{\"password\":\"sesame-l\"}",
    });

    let found = secret_values(&object);
    for letter in 'a'..='l' {
        assert!(
            found.contains(&format!("sesame-{letter}")),
            "{letter}: {found:?}"
        );
    }

    assert!(
        found.iter().all(|secret| secret.contains("sesame")),
        "{found:?}"
    );
}

#[test]
fn the_name_of_a_secret_does_not_make_the_next_word_a_secret() {
    let applied = json!({"secretsName": "db-secrets", "updateStrategy": "SmartUpdate"});
    let object = json!({"last": applied.to_string(), "names": ["db-secret", "other-name"]});
    assert_eq!(secret_values(&object), [""; 0]);
}

#[test]
fn the_incident_id_of_a_rotation_is_no_secret() {
    let object = json!({"annotations": {
        "leeward/credentials-revision": "minio-a-1122",
        "example.com/credentials-revision": "sesame",
    }});
    assert_eq!(secret_values(&object), ["sesame"]);
}

#[test]
fn recognizes_sensitive_keys_in_any_spelling() {
    for key in [
        "password",
        "passwd",
        "accessKey",
        "secret-key",
        "SECRET_ID",
        "x/api.key",
        "clientSecret",
    ] {
        assert!(is_sensitive_key(key), "{key}");
    }

    for key in ["secretName", "key", "topologyKey", "namespace"] {
        assert!(!is_sensitive_key(key), "{key}");
    }
}

#[test]
fn encodings_include_escaped_forms_and_single_lines() {
    let found = crate::redact::encoding::encodings("it's a: \"sec\"\nsecond line\nx");
    for form in ["it''s a: \"sec\"", "it's a: \\\"sec\\\"", "second line"] {
        assert!(found.contains(&form.to_owned()), "{form}: {found:?}");
    }
    assert!(!found.contains(&"x".to_owned()), "{found:?}");
}

#[test]
fn decodes_wrapped_base64() {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "data": {"password": "c2VzYW1lLXN0cmVl\ndC1odW50ZXItMg==\n"}});
    assert!(secret_values(&secret).contains(&"sesame-street-hunter-2".to_owned()));
}

#[test]
fn finds_a_key_among_several_options_in_one_argument_or_variable() {
    for options in [
        "--encrypt-key=sesame",
        "--encrypt-key=sesame --decrypt=AES256",
        "--decrypt=AES256 --encrypt-key=sesame",
        "--decrypt AES256 --encrypt-key sesame --parallel 4",
    ] {
        for object in [
            json!([options]),
            json!({"name": "XB_EXTRA_ARGS", "value": options}),
        ] {
            let found = secret_values(&object);
            assert!(
                found.iter().any(|secret| secret.starts_with("sesame")),
                "{object}: {found:?}"
            );
        }
    }
}

#[test]
fn finds_the_value_of_an_option_that_ends_the_previous_argument() {
    let arguments = json!(["--decrypt=AES256 --encrypt-key", "sesame"]);
    assert_eq!(secret_values(&arguments), ["sesame"]);
}

#[test]
fn finds_a_key_that_starts_with_a_dash() {
    let options = json!({"args": {"xbstream": ["-k", "-sesame"]}});
    assert_eq!(secret_values(&options), ["-sesame"]);
}

#[test]
fn finds_keys_in_short_options_and_in_referenced_variables() {
    let variable = |name: &str, value: &str| json!({"name": name, "value": value});
    for options in [
        json!({"args": {"xbstream": ["-d", "AES256", "-k", "sesame"]}}),
        json!({"args": {"xbstream": ["-p4", "-ksesame"]}}),
        json!({"args": {"xtrabackup": ["-uroot", "-psesame"]}}),
        json!({"args": {"xtrabackup": "--encrypt-key=sesame"}}),
        json!({"args": {"xbstream": ["-k sesame"]}, "env": [variable("XBSTREAM_EXTRA_ARGS", "-p 4")]}),
        json!({"env": [variable("XBSTREAM_EXTRA_ARGS", "-d AES256 -k \\\n  sesame")]}),
        json!({"env": [variable("AES", "sesame"), variable("XB_EXTRA_ARGS", "--encrypt-key=$(AES)")]}),
        json!({"env": [variable("XB_PW", "sesame")]}),
        json!({"env": {"ENCRYPTION_KEY": "sesame", "REGION": "eu-west-1"}}),
    ] {
        assert_eq!(secret_values(&options), ["sesame"], "{options}");
    }
}
