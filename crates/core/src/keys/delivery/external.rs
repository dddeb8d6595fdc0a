//! Generates the commands that update the key behind an `ExternalSecret`.
//!
//! They write each field to the store entry from which External Secrets Operator reads it, and then
//! trigger a refresh.
//!
//! The key is an S3 credential with two or three fields. An `Err(String)` tells the user why there
//! is no command.

use std::collections::BTreeSet;

use serde_json::Value;

use super::DeliveryRequest;
use super::quoting::quote_name;
use super::request::{SECRET_KEY, SESSION_TOKEN};
use super::steps::DeliverySteps;
use super::store::{self, RemoteRef};
use crate::model::object::Object;
use crate::suggestion::quoted;

/// Returns commands for all fields of the key or for none: half a key locks the cluster out.
pub(super) fn update(
    request: &DeliveryRequest<'_>,
    external: &Object,
    store: &Result<Object, String>,
) -> Result<DeliverySteps, String> {
    let store_name = external
        .string_at("/spec/secretStoreRef/name")
        .unwrap_or_default();
    let references = resolve_fields(request, &external.value["spec"])
        .map_err(|reason| format!("{reason}: write the key to store `{store_name}` yourself"))?;
    let fields = || request.fields().iter().zip(&references);

    let advise = |reason: &str| {
        let entries: Vec<_> = fields()
            .map(|(field, reference)| format!("`{field}` to {reference}"))
            .collect();
        format!(
            "{reason}: write {} in store `{store_name}`",
            entries.join(", ")
        )
    };
    let provider = &store.as_ref().map_err(|reason| advise(reason))?.value["spec"]["provider"];

    let mut steps = DeliverySteps {
        commands: Vec::new(),
        note: store::account_note(provider),
        encryption: None,
    };
    for (field, reference) in fields() {
        let write = store::write_command(provider, reference).map_err(|reason| advise(&reason))?;
        steps
            .commands
            .push(format!("{} | {write}", request.print_value(field)));
    }

    match refresh_command(request, external) {
        Ok(command) => steps.commands.push(command),
        Err(reason) => steps = steps.with_note(&reason),
    }
    Ok(steps)
}

/// Returns a string that is equal for two `ExternalSecret` objects if they read the secret access
/// key from the same store entry.
///
/// The write command serves as that string, because it contains the entry's full address. If there
/// is no such command, the store and the references are compared as they are written.
pub(super) fn store_entry_id(external: &Object, store: Option<&Object>) -> String {
    let spec = &external.value["spec"];
    let provider = store.map_or(&spec["secretStoreRef"]["name"], |store| {
        &store.value["spec"]["provider"]
    });

    match resolve_field(spec, SECRET_KEY) {
        Ok(reference) => store::write_command(provider, &reference)
            .unwrap_or_else(|_| format!("{provider} {reference}")),
        Err(_) => format!("{provider} {} {}", spec["data"], spec["dataFrom"]),
    }
}

fn resolve_fields<'a>(
    request: &DeliveryRequest<'_>,
    spec: &'a Value,
) -> Result<Vec<RemoteRef<'a>>, String> {
    let reads_token = find_data(spec, SESSION_TOKEN).is_some()
        || spec["target"]["template"]["data"]
            .get(SESSION_TOKEN)
            .is_some();
    if reads_token && !request.has_token {
        return Err(format!(
            "it reads `{SESSION_TOKEN}`, which the new key does not have"
        ));
    }

    let references = request
        .fields()
        .iter()
        .map(|field| resolve_field(spec, field))
        .collect::<Result<Vec<_>, _>>()?;
    if references.iter().collect::<BTreeSet<_>>().len() < references.len() {
        return Err("it reads two fields from one value".to_owned());
    }
    Ok(references)
}

/// Returns the entry whose latest value becomes a field of the Secret unchanged.
fn resolve_field<'a>(spec: &'a Value, field: &'a str) -> Result<RemoteRef<'a>, String> {
    let name = resolve_template(&spec["target"]["template"], field)
        .ok_or_else(|| format!("a template decides `{field}`"))?;
    let unclear = || format!("Git does not show which entry holds `{field}`");

    // An entry of `data` names its remote value directly. Failing that, a single `dataFrom.extract`
    // copies all properties of one remote entry, so the property is `name` itself.
    let (entry, reference, property) = match (
        find_data(spec, name),
        spec["dataFrom"].as_array().map(Vec::as_slice),
    ) {
        (Some(entry), _) => (
            entry,
            &entry["remoteRef"],
            entry["remoteRef"]["property"].as_str().unwrap_or_default(),
        ),
        (None, Some([entry])) if entry["extract"].get("property").is_none() => {
            (entry, &entry["extract"], name)
        }
        (None, _) => return Err(unclear()),
    };

    if let Some(option) = ["sourceRef", "rewrite"]
        .iter()
        .find(|option| entry.get(option).is_some())
    {
        return Err(format!("it reads `{field}` with `{option}`"));
    }

    // With any other value of these options, the Secret would not get what the command writes.
    for (option, neutral) in [
        ("version", "latest"),
        ("decodingStrategy", "None"),
        ("metadataPolicy", "None"),
    ] {
        if reference
            .get(option)
            .is_some_and(|value| value != neutral && value != "")
        {
            return Err(format!("it reads `{field}` with `{option}`"));
        }
    }

    Ok(RemoteRef {
        key: reference["key"].as_str().ok_or_else(unclear)?,
        property,
    })
}

/// Returns the entry of `spec.data` for a name. A later entry overrides an earlier one.
fn find_data<'a>(spec: &'a Value, name: &str) -> Option<&'a Value> {
    spec["data"]
        .as_array()?
        .iter()
        .rfind(|entry| entry["secretKey"] == name)
}

/// Returns the name of the fetched value that a template copies to a field, or `None` if it does
/// more than copy.
fn resolve_template<'a>(template: &'a Value, field: &'a str) -> Option<&'a str> {
    if template.get("templateFrom").is_some() {
        return None;
    }
    let Some(text) = template["data"].get(field) else {
        // A template with `data` drops the fields that it does not list, unless it merges.
        let keeps_unlisted_fields =
            template.get("data").is_none() || template["mergePolicy"] == "Merge";
        return keeps_unlisted_fields.then_some(field);
    };

    // Accept only the form `{{ .name }}`.
    let name = text
        .as_str()?
        .strip_prefix("{{")?
        .strip_suffix("}}")?
        .trim()
        .strip_prefix('.')?;
    name.chars()
        .all(|c| c.is_ascii_alphanumeric() || c == '_')
        .then_some(name)
}

fn refresh_command(request: &DeliveryRequest<'_>, external: &Object) -> Result<String, String> {
    if let Some(setting) = find_refresh_blocker(&external.value["spec"]) {
        return Err(format!(
            "with `{setting}` the operator does not refresh the Secret, so the old key stays until you change that \
             setting or have the Secret recreated"
        ));
    }

    let advise_manual_refresh =
        |reason| format!("refresh the ExternalSecret yourself, since {reason}");
    Ok(format!(
        "kubectl{} annotate externalsecret {} -n {} --overwrite force-sync=$(date +%s)",
        request.connection_flags().map_err(advise_manual_refresh)?,
        quote_name(&external.id.name)?,
        quoted(request.require_namespace().map_err(advise_manual_refresh)?),
    ))
}

/// Returns the setting that keeps the operator from updating the Secret.
fn find_refresh_blocker(spec: &Value) -> Option<&'static str> {
    // An interval such as `0` or `0h0m` has no other digit than 0. A `$` variable may have any
    // value.
    let is_zero = |interval: &Value| {
        !interval
            .to_string()
            .contains(|c| matches!(c, '1'..='9' | '$'))
    };

    match spec["refreshPolicy"].as_str() {
        _ if spec["target"]["immutable"] == true => Some("immutable: true"),
        _ if spec["target"]["creationPolicy"] == "None" => Some("creationPolicy: None"),
        Some("CreatedOnce") => Some("refreshPolicy: CreatedOnce"),
        Some("OnChange") => None,
        _ => spec
            .get("refreshInterval")
            .is_some_and(is_zero)
            .then_some("refreshInterval: 0"),
    }
}
