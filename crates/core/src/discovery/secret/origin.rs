//! Traces a deployed Secret back to the file that holds its S3 credentials. Overlays can rename and
//! patch a Secret, so the file is recognized by its (usually encrypted) values.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::manifests::{CandidateObject, GENERATOR_KIND, Manifests, list_env_files};
use super::source::{SecretForm, SecretSource};
use crate::model::object::Object;
use crate::model::path::RepoPath;

const ACCESS_KEY_FIELD: &str = "AWS_ACCESS_KEY_ID";
const SECRET_KEY_FIELD: &str = "AWS_SECRET_ACCESS_KEY";

/// The S3 credentials in an object, neither decoded nor decrypted.
#[derive(PartialEq)]
struct RawCredentials<'a> {
    access_key: Option<&'a Value>,
    secret_key: Option<&'a Value>,
}

/// An object as written in its file, before the build.
#[derive(Clone, Copy)]
struct WrittenObject<'a> {
    file: &'a RepoPath,
    object: &'a Object,
}

/// Returns the file that defines a deployed object, or `None` if Git does not show which one does.
pub(super) fn trace_source(
    manifests: &Manifests,
    candidate: CandidateObject<'_>,
) -> Option<SecretSource> {
    let deployed = candidate.object;
    let inputs = find_similarly_named(manifests, candidate);

    let kind = deployed.id.kind.as_str();
    let (file, form) = match kind {
        "Secret" | "SealedSecret" => trace_credentials(manifests, deployed, &inputs)?,
        // An entry of `secretGenerator` stays as it is if its kustomization was not built.
        GENERATOR_KIND => (first_file_of_kind(&inputs, kind)?, SecretForm::Generator),
        // An operator creates the Secret from this object, so there are no values to compare.
        _ => (first_file_of_kind(&inputs, kind)?, SecretForm::Other),
    };

    Some(SecretSource {
        file,
        object: deployed.clone(),
        form,
    })
}

/// Returns the objects in the input files of the build that may have become `candidate`. Those with
/// exactly its name come first.
fn find_similarly_named<'a>(
    manifests: &'a Manifests,
    candidate: CandidateObject<'a>,
) -> Vec<WrittenObject<'a>> {
    let deployed_name = &candidate.object.id.name;
    let mut inputs = Vec::new();
    for file in &candidate.unit.files {
        // kustomize may add a prefix and a suffix to a name.
        let objects = manifests.files[file]
            .objects
            .iter()
            .filter(|object| deployed_name.contains(&object.id.name));
        inputs.extend(objects.map(|object| WrittenObject { file, object }));
    }

    inputs.sort_by_key(|input| input.object.id.name != *deployed_name);
    inputs
}

fn first_file_of_kind(inputs: &[WrittenObject<'_>], kind: &str) -> Option<RepoPath> {
    let input = inputs.iter().find(|input| input.object.id.kind == kind)?;
    Some(input.file.clone())
}

/// Finds the manifest, or else the generator's env file, with the credentials of `secret`. Falls
/// back to the kustomization of a generator, which may get them from literals or whole files.
/// Returns `None` if several files have them.
fn trace_credentials(
    manifests: &Manifests,
    secret: &Object,
    inputs: &[WrittenObject<'_>],
) -> Option<(RepoPath, SecretForm)> {
    let matching_manifests: Vec<_> = inputs
        .iter()
        .filter(|input| input.object.id.kind == secret.id.kind)
        .filter(|input| read_credentials(input.object) == read_credentials(secret))
        .collect();
    if matching_manifests.len() > 1 {
        return None;
    }
    if let Some(manifest) = matching_manifests.first() {
        let definition_count = inputs
            .iter()
            .filter(|input| input.object.id.name == manifest.object.id.name)
            .count();
        let form = SecretForm::Manifest {
            written: manifest.object.clone(),
            is_shared: manifests.files[manifest.file].is_shared,
            is_merged: definition_count > 1,
        };
        return Some((manifest.file.clone(), form));
    }

    let matching_env_files = find_env_files(manifests, secret, inputs);
    if matching_env_files.len() > 1 {
        return None;
    }
    if let Some(file) = matching_env_files.first() {
        let is_encrypted = manifests.env_files[file]
            .lines()
            .any(|line| line.starts_with("AWS_SECRET_ACCESS_KEY=ENC["));
        return Some((file.clone(), SecretForm::EnvFile { is_encrypted }));
    }

    let kustomization = first_file_of_kind(inputs, GENERATOR_KIND)?;
    Some((kustomization, SecretForm::Generator))
}

/// Returns the env files of the generators among `inputs` that hold the credentials of `secret`.
fn find_env_files(
    manifests: &Manifests,
    secret: &Object,
    inputs: &[WrittenObject<'_>],
) -> BTreeSet<RepoPath> {
    inputs
        .iter()
        .filter(|input| input.object.id.kind == GENERATOR_KIND)
        // Skip a generator whose name got a suffix. That may be a hash of the content, so editing
        // the env file would rename the Secret.
        .filter(|generator| secret.id.name.ends_with(&generator.object.id.name))
        .flat_map(|generator| list_env_files(generator.file, generator.object))
        .filter(|file| {
            manifests
                .env_files
                .get(file)
                .is_some_and(|content| holds_credentials(content, secret))
        })
        .collect()
}

fn read_credentials(object: &Object) -> RawCredentials<'_> {
    let sections = ["/stringData", "/data", "/spec/encryptedData"];
    let read_field = |field: &str| {
        sections
            .iter()
            .find_map(|section| object.value.pointer(section)?.get(field))
    };
    RawCredentials {
        access_key: read_field(ACCESS_KEY_FIELD),
        secret_key: read_field(SECRET_KEY_FIELD),
    }
}

/// Returns whether an env file holds both values of a generated Secret.
fn holds_credentials(content: &str, secret: &Object) -> bool {
    [ACCESS_KEY_FIELD, SECRET_KEY_FIELD].iter().all(|field| {
        // kustomize wraps long values.
        let encoded = secret.value["data"][field]
            .as_str()
            .unwrap_or_default()
            .replace('\n', "");
        let value = STANDARD.decode(encoded).unwrap_or_default();

        let expected = format!("{field}={}", String::from_utf8_lossy(&value));
        content.lines().any(|line| line == expected)
    })
}
