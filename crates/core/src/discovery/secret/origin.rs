//! Traces a deployed Secret back to the file that holds its key. Overlays can rename and patch a
//! Secret, so the file is recognized by its (usually encrypted) values.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::manifests::{GENERATOR, Manifests, list_env_files};
use super::{CandidateObject, SecretForm, SecretSource};
use crate::model::object::Object;
use crate::model::path::RepoPath;

const ACCESS_KEY_FIELD: &str = "AWS_ACCESS_KEY_ID";
const SECRET_KEY_FIELD: &str = "AWS_SECRET_ACCESS_KEY";

/// The S3 credentials in an object, neither decoded nor decrypted.
#[derive(PartialEq)]
struct RawS3Key<'a> {
    access_key: Option<&'a Value>,
    secret_key: Option<&'a Value>,
}

/// An object as written in its file, before the build.
#[derive(Clone, Copy)]
struct WrittenObject<'a> {
    file: &'a RepoPath,
    object: &'a Object,
}

/// Returns the source of a deployed object, or `None` if no single file holds its key.
pub(super) fn trace_source(
    manifests: &Manifests,
    candidate: CandidateObject<'_>,
) -> Option<SecretSource> {
    let deployed = candidate.object;
    let source = |file: &RepoPath, form| SecretSource {
        file: file.clone(),
        object: deployed.clone(),
        form,
    };

    let mut inputs = Vec::new();
    for file in &candidate.unit.files {
        // kustomize may add a prefix and a suffix to a name.
        let objects = manifests.files[file]
            .objects
            .iter()
            .filter(|object| deployed.id.name.contains(&object.id.name));
        inputs.extend(objects.map(|object| WrittenObject { file, object }));
    }
    // Put exact name matches first.
    inputs.sort_by_key(|input| input.object.id.name != deployed.id.name);

    let inputs_of_kind = |kind: &str| {
        inputs
            .iter()
            .copied()
            .filter(|input| input.object.id.kind == kind)
            .collect::<Vec<_>>()
    };
    let same_kind = inputs_of_kind(&deployed.id.kind);
    match deployed.id.kind.as_str() {
        "Secret" | "SealedSecret" => {}
        GENERATOR => return Some(source(same_kind.first()?.file, SecretForm::Generator)),
        _ => return Some(source(same_kind.first()?.file, SecretForm::Other)),
    }

    // First, look for a single manifest with the same S3 key.
    let holders: Vec<_> = same_kind
        .iter()
        .filter(|input| read_key(input.object) == read_key(deployed))
        .collect();
    if let [holder] = holders[..] {
        let definitions = inputs
            .iter()
            .filter(|input| input.object.id.name == holder.object.id.name)
            .count();
        let form = SecretForm::Manifest {
            written: holder.object.clone(),
            is_shared: manifests.files[holder.file].is_shared,
            is_merged: definitions > 1,
        };
        return Some(source(holder.file, form));
    }

    // Otherwise, look for a single env file of a `secretGenerator` with that key.
    let generators = inputs_of_kind(GENERATOR);
    let env_files: Vec<RepoPath> = generators
        .iter()
        // Skip a generator whose name got a suffix. That may be a hash of the content, so editing
        // the env file would rename the Secret.
        .filter(|generator| deployed.id.name.ends_with(&generator.object.id.name))
        .flat_map(|generator| list_env_files(generator.file, generator.object))
        .filter(|file| {
            manifests
                .env_files
                .get(file)
                .is_some_and(|content| holds_key(content, deployed))
        })
        .collect();

    if let [file] = &env_files[..] {
        let is_encrypted = manifests.env_files[file]
            .lines()
            .any(|line| line.starts_with("AWS_SECRET_ACCESS_KEY=ENC["));
        return Some(source(file, SecretForm::EnvFile { is_encrypted }));
    }

    Some(source(generators.first()?.file, SecretForm::Generator))
}

fn read_key(object: &Object) -> RawS3Key<'_> {
    let sections = ["/stringData", "/data", "/spec/encryptedData"];
    let read_field = |field: &str| {
        sections
            .iter()
            .find_map(|section| object.value.pointer(section)?.get(field))
    };
    RawS3Key {
        access_key: read_field(ACCESS_KEY_FIELD),
        secret_key: read_field(SECRET_KEY_FIELD),
    }
}

/// Returns whether an env file holds both values of a generated Secret.
fn holds_key(content: &str, secret: &Object) -> bool {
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
