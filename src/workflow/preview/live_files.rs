//! Reads live objects from saved `kubectl get` output: YAML or JSON, as one object, a `List` or a
//! stream.
//!
//! An object that is missing from the files counts as not read. It may still exist in the cluster.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_core::failure::{Failure, refused};
use leeward_core::model::live::{ErrorReason, ReadResult, RequestError};
use leeward_core::model::object::{Object, ObjectId, PXC_GROUP, UnversionedKey};
use leeward_core::model::shell::kubectl_command_for;
use leeward_core::model::yaml;
use leeward_core::redact::secret_filter;
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};
use serde_json::Value;

use crate::state::files::{decode_text, read_text};

const MAX_FILE_MIB: u64 = 256;
const MAX_FILE_BYTES: u64 = MAX_FILE_MIB * 1024 * 1024;

pub(super) struct LiveFiles {
    /// The key has no API version, because `kubectl` may print any version that the API server
    /// serves.
    objects: BTreeMap<UnversionedKey<String>, Value>,
    /// The name of this source in the report.
    pub(super) name: String,
}

impl LiveFiles {
    /// Reads files, folders of files, and `-` for stdin.
    ///
    /// # Errors
    /// Fails if a file contains no objects, or if an object appears twice with different content.
    pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<Self> {
        let names: Vec<String> = paths
            .iter()
            .map(|path| path.display().to_string())
            .collect();
        let mut files = Self {
            objects: BTreeMap::new(),
            name: format!("files: {}", names.join(", ")),
        };
        for path in paths {
            let read = files.add_path(path);
            read.with_context(|| format!("failed to read live objects from `{}`", path.display()))?;
        }

        Ok(files)
    }

    pub(super) fn get(&self, id: &ObjectId) -> ReadResult {
        let Some(object) = self.objects.get(&id.owned_key()) else {
            return ReadResult::Unread(not_in_files_error(id));
        };
        let mut object = object.clone();
        // All API versions of the operator's kinds are equivalent, and `kubectl` prints the
        // preferred one.
        if id.group == PXC_GROUP {
            object["apiVersion"] = id.api_version().into();
        }
        ReadResult::Found(object)
    }

    fn add_path(&mut self, path: &Path) -> anyhow::Result<()> {
        if path == Path::new("-") {
            let mut bytes = Vec::new();
            std::io::stdin()
                .lock()
                .take(MAX_FILE_BYTES + 1)
                .read_to_end(&mut bytes)?;
            if bytes.len() as u64 > MAX_FILE_BYTES {
                return Err(refused(format!("it has more than {MAX_FILE_MIB} MiB"))
                    .hint(live_flag_hint())
                    .into());
            }

            return self.add_text(&decode_text(&bytes, live_flag_hint())?);
        }

        if !path.is_dir() {
            return self.add_text(&read_text(path, MAX_FILE_BYTES, live_flag_hint())?);
        }

        let entries = std::fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
        let mut files = entries.collect::<std::io::Result<Vec<PathBuf>>>()?;
        // Read only regular files: a named pipe would block forever.
        files.retain(|file| {
            let is_known = |extension: &std::ffi::OsStr| {
                ["yaml", "yml", "json"]
                    .iter()
                    .any(|known| extension == *known)
            };
            file.is_file() && file.extension().is_some_and(is_known)
        });

        files.sort();
        if files.is_empty() {
            return Err(refused("no YAML or JSON file in the folder")
                .hint(export_hint())
                .into());
        }

        for file in files {
            let read = read_text(&file, MAX_FILE_BYTES, export_hint())
                .map_err(anyhow::Error::from)
                .and_then(|text| self.add_text(&text));
            read.with_context(|| format!("failed to read file `{}`", file.display()))?;
        }

        Ok(())
    }

    fn add_text(&mut self, text: &str) -> anyhow::Result<()> {
        let values = parse_documents(text)?;
        if values.is_empty() {
            return Err(refused("it has no object").hint(export_hint()).into());
        }
        values
            .into_iter()
            .try_for_each(|value| self.add_object(value))
    }

    /// Adds an object, or the items of a `List`.
    fn add_object(&mut self, mut value: Value) -> anyhow::Result<()> {
        let is_list = value
            .get("kind")
            .and_then(Value::as_str)
            .is_some_and(|kind| kind.ends_with("List"));
        if is_list && let Some(Value::Array(items)) = value.get_mut("items") {
            return std::mem::take(items)
                .into_iter()
                .try_for_each(|item| self.add_object(item));
        }

        let Object { id, value } = Object::new(value);
        if id.kind.is_empty() || id.name.is_empty() {
            return Err(refused("it has an entry without `kind` or `metadata.name`")
                .hint(export_hint())
                .into());
        }

        let key = id.owned_key();
        // Two exports of the same object may differ in nothing but their `resourceVersion`.
        let conflicts_with_earlier_copy = self.objects.get(&key).is_some_and(|earlier| {
            without_resource_version(earlier) != without_resource_version(&value)
        });
        if conflicts_with_earlier_copy {
            return Err(refused(format!("`{id}` is there twice, with differences"))
                .hint(live_flag_hint())
                .into());
        }

        secret_filter().observe(&id.kind, &value);
        self.objects.insert(key, value);
        Ok(())
    }
}

fn live_flag_hint() -> Hint {
    Hint::flag(Flag::LIVE, placeholder("PATH"))
}

/// Returns the command that prints objects in the expected format.
fn export_hint() -> Hint {
    SuggestedCommand::kubectl("get")
        .operand(placeholder("KIND"))
        .switch("-A")
        .flag("-o", "json")
        .switch("--show-managed-fields")
        .into()
}

fn without_resource_version(object: &Value) -> Value {
    let mut object = object.clone();
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.remove("resourceVersion");
    }
    object
}

/// Parses JSON or YAML. JSON is valid YAML, but is tried first to avoid the size limits of the YAML
/// parser.
fn parse_documents(text: &str) -> Result<Vec<Value>, Failure> {
    if text.trim_start().starts_with(['{', '[']) {
        let json = serde_json::Deserializer::from_str(text)
            .into_iter()
            .collect::<Result<Vec<Value>, _>>();
        let not_json = |error| refused(format!("it is not JSON: {error}")).hint(export_hint());
        // YAML in flow style starts like JSON. If both parsers fail, report the JSON error.
        return json
            .map_err(not_json)
            .or_else(|failure| yaml::parse_documents(text).map_err(|_| failure));
    }
    yaml::parse_kubectl_output(text).map_err(|failure| failure.hint(export_hint()))
}

fn not_in_files_error(id: &ObjectId) -> RequestError {
    let mut error = RequestError::new(
        ErrorReason::NotRequested,
        "the files do not have it, but the cluster may",
    );
    error.hint = kubectl_command_for("get", id).map(|command| {
        command
            .flag("-o", "yaml")
            .switch("--show-managed-fields")
            .into()
    });

    error
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_keys(text: &str) -> Result<Vec<UnversionedKey<String>>, String> {
        let mut files = LiveFiles {
            objects: BTreeMap::new(),
            name: String::new(),
        };
        files.add_text(text).map_err(|error| error.to_string())?;
        Ok(files.objects.into_keys().collect())
    }

    #[test]
    fn reads_objects_lists_and_streams_in_yaml_and_json() {
        let key = |kind: &str, name: &str| {
            let core_group = String::new();
            let namespace = Some("a".to_owned());
            (core_group, kind.to_owned(), namespace, name.to_owned())
        };

        let one = key("ConfigMap", "one");
        let two = key("ConfigMap", "two");
        let object = |name: &str| {
            format!("{{kind: ConfigMap, apiVersion: v1, metadata: {{name: {name}, namespace: a}}}}")
        };
        let expected = Ok(vec![one, two]);
        let first = object("one");
        let second = object("two");

        assert_eq!(
            read_keys(&format!("---\n{first}\n---\n{second}\n---\n")),
            expected
        );
        assert_eq!(
            read_keys(&format!(
                "apiVersion: v1\nkind: List\nitems: [{first}, {second}]\n"
            )),
            expected
        );

        let json = |name: &str| {
            format!(r#"{{"kind":"ConfigMap","metadata":{{"name":"{name}","namespace":"a"}}}}"#)
        };
        assert_eq!(
            read_keys(&format!("{}\n{}", json("one"), json("two"))),
            expected
        );

        let list = format!(
            r#"{{"kind":"ConfigMapList","items":[{},{}]}}"#,
            json("one"),
            json("two")
        );
        assert_eq!(read_keys(&list), expected);
    }

    #[test]
    fn a_cluster_is_read_in_the_version_that_git_names() {
        let mut files = LiveFiles {
            objects: BTreeMap::new(),
            name: String::new(),
        };
        files
            .add_text("{apiVersion: pxc.percona.com/v1, kind: PerconaXtraDBCluster, metadata: {name: a, namespace: b}}")
            .unwrap();
        let id = ObjectId::namespaced(PXC_GROUP, "v1-11-0", "PerconaXtraDBCluster", "b", "a");

        assert_eq!(
            files.get(&id).found().unwrap()["apiVersion"],
            "pxc.percona.com/v1-11-0"
        );
    }

    #[test]
    fn rejects_empty_invalid_and_conflicting_input() {
        assert_eq!(read_keys(""), Err("it has no object".to_owned()));
        assert_eq!(
            read_keys("a: 1"),
            Err("it has an entry without `kind` or `metadata.name`".to_owned())
        );

        let twice = "{kind: A, metadata: {name: x}}\n---\n{kind: A, metadata: {name: x}, spec: 1}";
        assert_eq!(
            read_keys(twice),
            Err("`A x` is there twice, with differences".to_owned())
        );
        assert!(
            read_keys("{\"kind\": ")
                .unwrap_err()
                .starts_with("it is not JSON: ")
        );
    }

    #[test]
    fn keeps_the_items_field_of_an_object_that_is_not_a_list() {
        let mut files = LiveFiles {
            objects: BTreeMap::new(),
            name: String::new(),
        };
        files
            .add_text("{apiVersion: x.example/v1, kind: Menu, metadata: {name: m}, items: [1, 2]}")
            .unwrap();
        let menu = files.objects.values().next().unwrap();
        assert_eq!(menu["items"], serde_json::json!([1, 2]));
    }

    #[test]
    fn hint_quotes_names_and_omits_those_that_look_like_flags() {
        let hint = |name: &str| {
            let value = serde_json::json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}});
            not_in_files_error(&Object::new(value).id).hint_text()
        };
        let quoted = "kubectl get configmap 'x; reboot' -o yaml --show-managed-fields";
        assert_eq!(hint("x; reboot").as_deref(), Some(quoted));
        assert_eq!(hint("--server=http://evil"), None);
    }
}
