//! Generates the `sops` commands that store an S3 key in an encrypted file.
//!
//! Recipients and rules come from the file's own metadata, because `.sops.yaml` may be missing or
//! differ.

use regex::Regex;
use serde_json::Value;

use super::quoting::{quote_flags, quote_path};
use super::request::SECRET_KEY;
use super::steps::DeliverySteps;
use super::{DeliveryRequest, Encryption, KEY_FIELDS, SopsValue};
use crate::discovery::SecretSource;
use crate::model::object::Object;
use crate::model::path::RepoPath;

/// The sections of a Secret with values. The first one overrides the second.
const SECTIONS: [&str; 2] = ["stringData", "data"];
/// `kubectl` only formats the Secret here, so it does not matter which cluster it is set up for.
const NO_CONNECTION_FLAGS: &str = "";
/// The metadata that `sops encrypt` reproduces from [`encrypt_flags`].
const REPRODUCIBLE_METADATA: [&str; 6] = [
    "age",
    "pgp",
    "encrypted_regex",
    "lastmodified",
    "mac",
    "version",
];

/// Returns whether SOPS manages a Secret and does not leave its secret key readable.
pub(super) fn is_encrypted(secret: &Object) -> bool {
    let mut values = SECTIONS
        .iter()
        .filter_map(|section| secret.value[section].get(SECRET_KEY));
    secret.value.get("sops").is_some()
        && values.all(|value| value.as_str().is_some_and(|text| text.starts_with("ENC[")))
}

/// Replaces the whole file if nothing is lost that way, because that needs no private key.
/// Otherwise sets each value.
///
/// A file that the build merges with another manifest is never replaced.
pub(super) fn update_manifest(
    request: &DeliveryRequest<'_>,
    file: &RepoPath,
    secret: &Object,
    is_merged_in_build: bool,
) -> Result<DeliverySteps, String> {
    let set = set_values(request, file, secret, manifest_format(file));
    let is_replaceable = !is_merged_in_build && holds_only_key(&secret.value);
    let Some(flags) = encrypt_flags(file, secret).filter(|_| is_replaceable) else {
        return Ok(set);
    };

    let mut metadata = secret.value["metadata"].clone();
    if let Some(fields) = metadata.as_object_mut() {
        fields.remove("creationTimestamp");
    }
    // If the Secret has labels or annotations, print the `sops set` commands instead. Replacing the
    // file would lose them, because `kubectl create secret` has no flag for them.
    let mut steps = if metadata.get("labels").is_some() || metadata.get("annotations").is_some() {
        set
    } else {
        let id = &secret.id;
        let manifest =
            request.print_manifest(&id.name, id.namespace.as_deref(), NO_CONNECTION_FLAGS)?;
        encrypt(&manifest, &flags, file)
    };
    let fallback = steps.encryption.take().map(Box::new);
    Ok(steps.with_encryption(Encryption::SopsEncrypt {
        metadata,
        flags,
        fallback,
    }))
}

pub(super) fn update_env_file(
    request: &DeliveryRequest<'_>,
    source: &SecretSource,
) -> DeliverySteps {
    set_values(request, &source.file, &source.object, SopsFormat::Dotenv)
}

/// Writes a new file with the recipients and rules of `other_secret`.
pub(super) fn create(
    request: &DeliveryRequest<'_>,
    file: &RepoPath,
    other_secret: &Object,
) -> Result<DeliverySteps, String> {
    let flags = encrypt_flags(file, other_secret).ok_or_else(|| {
        format!(
            "create the file, and encrypt it like the Secret `{}`",
            other_secret.id.name
        )
    })?;
    let manifest =
        request.print_manifest(request.secret, request.namespace, NO_CONNECTION_FLAGS)?;
    Ok(encrypt(&manifest, &flags, file))
}

/// Encrypts the output of the pipeline `manifest` into `file`.
fn encrypt(manifest: &str, flags: &[String], file: &RepoPath) -> DeliverySteps {
    DeliverySteps::single(format!(
        "{manifest} | sops --config /dev/null encrypt{} --output {} /dev/stdin",
        quote_flags(flags),
        quote_path(file),
    ))
}

/// Returns the command that opens the file in an editor, for the given `reason`.
pub(super) fn edit(file: &RepoPath, reason: &str) -> DeliverySteps {
    DeliverySteps::single(format!("sops edit {}", quote_path(file)))
        .with_note(&format!("{reason}: enter the key yourself"))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum SopsFormat {
    Yaml,
    Json,
    Dotenv,
}

impl SopsFormat {
    fn as_str(self) -> &'static str {
        match self {
            Self::Yaml => "yaml",
            Self::Json => "json",
            Self::Dotenv => "dotenv",
        }
    }
}

fn manifest_format(file: &RepoPath) -> SopsFormat {
    if file.name().rsplit('.').next() == Some("json") {
        SopsFormat::Json
    } else {
        SopsFormat::Yaml
    }
}

fn set_values(
    request: &DeliveryRequest<'_>,
    file: &RepoPath,
    secret: &Object,
    format: SopsFormat,
) -> DeliverySteps {
    let set = format!(
        "sops set --input-type {0} --output-type {0} --value-stdin {1}",
        format.as_str(),
        quote_path(file)
    );

    let mut commands = Vec::new();
    let mut values = Vec::new();
    for field in KEY_FIELDS {
        let section = SECTIONS
            .into_iter()
            .find(|section| secret.value[section].get(field).is_some());
        let is_in_new_key = request.fields().contains(&field);
        let section = match section {
            Some(section) if is_in_new_key => section,
            Some(_) => return edit(file, &format!("the old `{field}` has to be removed")),
            // Do not add a field with `sops set`, because the file's rules may leave it
            // unencrypted.
            None if is_in_new_key => return edit(file, &format!("the file has no `{field}`")),
            None => continue,
        };

        // sops addresses a value as `["section"]["field"]`, and a dotenv file has no sections. It
        // reads the value as JSON, so `sed` wraps it in double quotes.
        let (section_path, encode_pipe) = match section {
            _ if format == SopsFormat::Dotenv => ("", ""),
            "data" => (r#"["data"]"#, r" | base64 | tr -d '\n'"),
            _ => (r#"["stringData"]"#, ""),
        };
        let print_value = request.print_value(field);
        let index = format!(r#"{section_path}["{field}"]"#);
        commands.push(format!(
            r#"{print_value}{encode_pipe} | sed 's/.*/"&"/' | {set} '{index}'"#
        ));
        values.push(SopsValue {
            field,
            index,
            is_base64: !encode_pipe.is_empty(),
        });
    }

    DeliverySteps {
        commands,
        note: None,
        encryption: Some(Encryption::SopsSet {
            format: format.as_str(),
            values,
        }),
    }
    .with_note("needs sops 3.11 and a key that decrypts the file")
}

/// Returns the flags that encrypt the output of `kubectl create secret` like `secret`, if flags
/// can express that.
fn encrypt_flags(file: &RepoPath, secret: &Object) -> Option<Vec<String>> {
    let metadata = &secret.value["sops"];
    let is_unset = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
    let is_reproducible = metadata
        .as_object()?
        .iter()
        .all(|(name, value)| REPRODUCIBLE_METADATA.contains(&name.as_str()) || is_unset(value));
    if !is_reproducible {
        return None;
    }

    // kubectl writes `data`, which a rule for `stringData` alone would leave readable.
    let rule = metadata["encrypted_regex"].as_str()?;
    if !Regex::new(rule).ok()?.is_match("data") {
        return None;
    }

    let mut recipients = Vec::new();
    for (kind, field) in [("age", "recipient"), ("pgp", "fp")] {
        let entries = metadata[kind].as_array().into_iter().flatten();
        let names: Vec<&str> = entries
            .map(|entry| entry[field].as_str())
            .collect::<Option<_>>()?;
        if !names.is_empty() {
            recipients.extend([format!("--{kind}"), names.join(",")]);
        }
    }

    if recipients.is_empty() {
        return None;
    }
    let format = manifest_format(file).as_str();
    let settings = [
        "--encrypted-regex",
        rule,
        "--input-type",
        "yaml",
        "--output-type",
        format,
    ];
    Some([recipients, settings.map(str::to_owned).into()].concat())
}

/// Returns whether a Secret holds only the S3 key and readable metadata, so that it can be recreated
/// without decrypting it.
fn holds_only_key(secret: &Value) -> bool {
    let has_only = |value: &Value, allowed: &[&str]| {
        value
            .as_object()
            .into_iter()
            .flatten()
            .all(|(name, _)| allowed.contains(&name.as_str()))
    };

    let top_level_fields = [
        "apiVersion",
        "kind",
        "metadata",
        "type",
        "data",
        "stringData",
        "sops",
    ];
    let metadata_fields = [
        "name",
        "namespace",
        "creationTimestamp",
        "labels",
        "annotations",
    ];

    has_only(secret, &top_level_fields)
        && has_only(&secret["metadata"], &metadata_fields)
        && !secret["metadata"].to_string().contains("ENC[")
        && secret.get("type").is_none_or(|kind| kind == "Opaque")
        && SECTIONS
            .iter()
            .all(|section| has_only(&secret[section], &KEY_FIELDS))
}
