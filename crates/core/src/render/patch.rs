//! Renders the planned changes of a cluster as a JSON 6902 patch, with comments that explain each
//! step to a reviewer.
//!
//! List indices and `test` values come from a partial build that stops where kustomize applies the
//! patch. The final build cannot be used, because later steps may change these values. See "The
//! overlay" in docs/internals/architecture.md.
//!
//! The patch belongs to an *overlay*: the folder that leeward adds for one incident and one
//! cluster. If this cluster's kustomization includes another cluster's (a *shared base*), the other
//! overlay runs first and may already have made some of the changes.

mod storage;

use serde::Serialize;
use serde_json::{Value, json};

use super::{json_patch, template, values_text};
use crate::failure::refused;
use crate::model::backup::Schedule;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, EXPIRY_ANNOTATION, Incident, Stage};
use crate::model::json_pointer;
use crate::model::object::child_pointer;
use crate::plan::{BackupChange, StorageRole};

/// The path of an operation that changes nothing.
pub const NO_OP_PATH: &str = "/kind";

/// Operations that share one explanatory comment.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct PatchStep {
    comment: String,
    ops: Vec<PatchOperation>,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
struct PatchOperation {
    kind: OperationKind,
    /// JSON pointer.
    path: String,
    /// The value, in the form that the template expects for `kind`.
    value: Value,
}

/// Selects the branch of `backup-patch.yaml.j2` that writes an operation. The last five are an
/// `add` or a `replace` whose value is written as a block, one field per line.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum OperationKind {
    Test,
    Replace,
    Add,
    Remove,
    AddS3,
    AddVolume,
    AddRetention,
    ReplaceRetention,
    /// An `add` of a list, with one item per line.
    AddList,
}

/// Renders `backup-patch.yaml`. `cluster` is the cluster at the point of the build where the patch
/// is applied.
///
/// # Errors
/// Refuses to move a schedule that `cluster` lacks, or to add a storage that the template cannot
/// write.
pub(crate) fn render_backup_patch(
    incident: &Incident,
    changes: &[BackupChange],
    cluster: &Cluster,
    cluster_name: &str,
) -> anyhow::Result<Vec<u8>> {
    let source = &cluster.backup_source;
    let written = match source.document() {
        Some(document) => source.expand(document)?,
        None => json!({"spec": {"backup": cluster.backup.value}}),
    };
    let mut builder = PatchBuilder {
        cluster,
        written,
        spec_pointer: &source.json_pointer,
        created_parents: Vec::new(),
    };
    let steps: Vec<PatchStep> = changes
        .iter()
        .map(|change| builder.build_step(incident, change))
        .collect::<anyhow::Result<_>>()?;
    let mut steps = merge_steps(steps);
    if steps.is_empty() {
        steps.push(no_op_step(cluster));
    }

    let context = json!({
        "id": incident.id,
        "stage": incident.stage,
        "summary": summary(cluster, incident, cluster_name),
        "steps": steps,
    });

    let patch = template::render("backup-patch.yaml.j2", &context)?;

    // If the Helm values are one string inside a manifest, render the patch again so that it
    // replaces the whole string. kustomize cannot patch the inside of a string.
    let text = (source.location().zip(source.document()))
        .filter(|(location, _)| location.is_text && location.file.is_none() && !changes.is_empty());
    let Some((location, document)) = text else {
        return Ok(patch);
    };

    let operations = json_patch::parse(&patch).unwrap_or_default();
    let operations = values_text::replace_operations(location, document, &operations)?;
    let mut context = context;
    context["steps"] = json!([{
        "comment": "The values are one string, so the patch replaces all of it. Only `backup` differs.",
        "ops": operations.map(|operation| text_operation(&operation)),
    }]);
    template::render("backup-patch.yaml.j2", &context)
}

/// Returns the template context for an operation whose value is a string. Its `kind` is `block` if
/// the string can be written as a YAML block scalar.
fn text_operation(operation: &Value) -> Value {
    let text = operation["value"].as_str().unwrap_or_default();
    let is_plain = |character: char| character == '\n' || (' '..='~').contains(&character);
    let is_block = text.chars().all(is_plain)
        && !text.starts_with([' ', '\n'])
        && !text.ends_with("\n\n")
        && !text.contains(" \n");

    json!({
        "kind": if is_block { json!("block") } else { operation["op"].clone() },
        "op": operation["op"],
        "path": operation["path"],
        "value": text,
        "lines": text.lines().collect::<Vec<_>>(),
        "header": if text.ends_with('\n') { "|" } else { "|-" },
    })
}

/// Returns one line that says what the file does.
fn summary(cluster: &Cluster, incident: &Incident, cluster_name: &str) -> String {
    let from = describe_failed_storage(cluster, incident);
    // For a key rotation, the target is the name of the new Secret, or empty if the Secret stays.
    match incident.action {
        _ if incident.binlogs_remain_on.is_some() => {
            format!("full backups of {cluster_name} go to {from} again, but its binlogs do not")
        }
        Action::Failover => format!(
            "backups of {cluster_name} go to {} while {from} is down",
            incident.destination.target
        ),
        Action::Buffer => {
            format!(
                "backups of {cluster_name} go to volumes of {} while {from} is down",
                incident.destination.target
            )
        }
        Action::Rotate if incident.stage == Stage::Failback => {
            format!("{cluster_name} has its old keys for {from} again")
        }
        Action::Rotate if incident.destination.target.is_empty() => {
            format!("{cluster_name} takes up new keys for {from}")
        }
        Action::Rotate => format!(
            "{cluster_name} takes its keys for {from} from Secret {}",
            incident.destination.target
        ),
        Action::Repair if incident.stage == Stage::Failback => {
            format!("{cluster_name} has its old settings for {from} again")
        }
        Action::Repair => format!("{cluster_name} has new settings for {from}"),
        Action::Move if incident.writes_to_target() => {
            format!(
                "backups of {cluster_name} go to {}, not to {from}",
                incident.destination.target
            )
        }
        Action::Move => format!(
            "{cluster_name} gets storage {} beside {from}; nothing moves yet",
            incident.destination.target
        ),
    }
}

/// Returns the endpoint of the failed storages if it is known and has a dot, as a domain name or an
/// IPv4 address does. Otherwise returns their names.
fn describe_failed_storage(cluster: &Cluster, incident: &Incident) -> String {
    match cluster.known_endpoint(incident) {
        Some(endpoint) if endpoint.contains('.') => endpoint.to_owned(),
        _ => incident.affected.storages.join(" and "),
    }
}

/// Returns a step that changes nothing, since kustomize refuses a patch without operations.
fn no_op_step(cluster: &Cluster) -> PatchStep {
    let comment = "The manifests say all of it: stage cleanup removes this overlay.".to_owned();
    PatchStep {
        comment,
        ops: vec![PatchOperation {
            kind: OperationKind::Test,
            path: NO_OP_PATH.to_owned(),
            value: match cluster.backup_source.document() {
                Some(document) => document["kind"].clone(),
                None => json!(cluster.backup_source.object.kind),
            },
        }],
    }
}

/// Merges adjacent steps that have the same comment, and drops empty steps.
fn merge_steps(steps: Vec<PatchStep>) -> Vec<PatchStep> {
    let mut merged: Vec<PatchStep> = Vec::new();
    for step in steps.into_iter().filter(|step| !step.ops.is_empty()) {
        match merged
            .last_mut()
            .filter(|last| last.comment == step.comment)
        {
            Some(last) => last.ops.extend(step.ops),
            None => merged.push(step),
        }
    }

    merged
}

/// Turns planned changes into patch operations. Unless a method says otherwise, its paths are
/// relative to the backup spec.
struct PatchBuilder<'a> {
    /// The cluster as the patch will see it.
    cluster: &'a Cluster,
    /// The document that the patch applies to. Helm values may lack settings that the cluster has.
    written: Value,
    /// The JSON pointer of the backup spec.
    spec_pointer: &'a str,
    /// The mappings that earlier operations create.
    created_parents: Vec<String>,
}

impl PatchBuilder<'_> {
    fn build_step(
        &mut self,
        incident: &Incident,
        change: &BackupChange,
    ) -> anyhow::Result<PatchStep> {
        match change {
            BackupChange::AddStorage { name, value, role } => self.add_storage(name, value, *role),
            BackupChange::RemoveStorage { name } => Ok(PatchStep {
                comment: "No backup is there any more.".to_owned(),
                ops: self.remove(&["storages", name]),
            }),
            BackupChange::SetStorageField {
                storage,
                field,
                now,
                ..
            } => Ok(self.set_storage_field(incident, storage, field, now)),
            BackupChange::MoveSchedule { was, now } => self.move_schedule(was, now),
            BackupChange::SetPitr { field, now, .. } => Ok(self.set_pitr(incident, field, now)),
        }
    }

    /// Adds a storage. If the overlay of a shared base already added it, it is replaced, because
    /// its location belongs to another cluster.
    fn add_storage(
        &mut self,
        name: &str,
        value: &Value,
        role: StorageRole,
    ) -> anyhow::Result<PatchStep> {
        let comment = match role {
            StorageRole::Backups => {
                "The secondary, beside the old storage: old backups keep pointing at where they are.".to_owned()
            }
            StorageRole::Binlogs => {
                "Binlogs get a place of their own: point-in-time recovery reads one place only.".to_owned()
            }
            StorageRole::Buffer => {
                "A buffer: the operator makes one volume per backup, so nothing else has to be mounted.".to_owned()
            }
        };

        let mut ops = self.create_parents(&["storages"]);
        ops.push(storage::add_operation(
            &child_pointer(&format!("{}/storages", self.spec_pointer), name),
            value,
        )?);
        Ok(PatchStep { comment, ops })
    }

    fn set_storage_field(
        &mut self,
        incident: &Incident,
        storage: &str,
        field: &[String],
        new: &Value,
    ) -> PatchStep {
        let comment = match (incident.action, field.last().map(String::as_str)) {
            (Action::Rotate, Some("credentialsSecret")) => {
                "The new keys come under a new Secret name; the old Secret stays while backups name it."
            }
            (Action::Repair, _) => "The repaired settings. Buckets and folders stay the same.",
            (_, Some(EXPIRY_ANNOTATION)) => {
                "The key ends on this day: `leeward status` warns before."
            }
            (Action::Rotate, _) => {
                "Rolls the binlog collector, which alone would keep the old keys; backup jobs read the Secret when they start."
            }
            _ => {
                "A location of its own, apart from that of the cluster whose base this one shares."
            }
        };

        let mut path = vec!["storages", storage];
        path.extend(field.iter().map(String::as_str));
        let mut ops = self.create_parents(&path[..path.len() - 1]);
        ops.extend(self.set(&path, new).unwrap_or_default());
        PatchStep {
            comment: format!("{comment} ({})", incident.affected.storages.join(", ")),
            ops,
        }
    }

    /// Sets the name, the storage and the retention of a schedule.
    fn move_schedule(&mut self, old: &Schedule, new: &Schedule) -> anyhow::Result<PatchStep> {
        let mut ops = self.copy_inherited_schedules();

        let position = |name: &str| {
            self.cluster
                .backup
                .schedules
                .iter()
                .position(|schedule| schedule.name == name)
        };
        let not_found = || {
            refused(format!(
                "schedule `{}` is not in the cluster as the patch sees it",
                old.name
            ))
        };

        let index = position(&old.name)
            .or_else(|| position(&new.name))
            .ok_or_else(not_found)?;
        let already_has_new_name = self.cluster.backup.schedules[index].name == new.name;
        let index = index.to_string();

        if already_has_new_name {
            // Setting the name below adds no operation, so test it here. The patch then fails if
            // the list changes, or if the overlay of a shared base that renamed the schedule is
            // removed.
            let path = format!("{}/schedule/{index}/name", self.spec_pointer);
            ops.push(PatchOperation {
                kind: OperationKind::Test,
                path,
                value: new.value["name"].clone(),
            });
        }

        for field in ["name", "storageName"] {
            ops.extend(
                self.set(&["schedule", &index, field], &new.value[field])
                    .unwrap_or_default(),
            );
        }

        ops.extend(self.set_retention(&index, &new.value));
        let comment = if old.name == new.value["name"] {
            format!(
                "{} moves and keeps its name: retention deletes its backups on {} one by one.",
                old.name, old.storage
            )
        } else {
            format!(
                "{} moves, under a new name: retention counts by schedule name and would delete the good backups on {}.",
                old.name, old.storage
            )
        };

        Ok(PatchStep { comment, ops })
    }

    /// Returns the operations that copy the schedules of a lower layer of Helm values, because Helm
    /// replaces a list as a whole.
    fn copy_inherited_schedules(&mut self) -> Vec<PatchOperation> {
        if self
            .current_value(&["schedule"])
            .is_some_and(Value::is_array)
        {
            return Vec::new();
        }

        let path = format!("{}/schedule", self.spec_pointer);
        let schedules = &self.cluster.backup.value["schedule"];
        let mut ops = self.create_parents(&[]);
        ops.extend(self.test_absent(&path));
        if let Some(written) = json_pointer::get_or_create(&mut self.written, &path) {
            written.clone_from(schedules);
        }

        ops.push(PatchOperation {
            kind: OperationKind::AddList,
            path,
            value: schedules.clone(),
        });
        ops
    }

    /// Returns a test that Helm values lack a field. Without it, an `add` would silently replace
    /// what the user writes there later. `path` is a whole JSON pointer.
    fn test_absent(&self, path: &str) -> Option<PatchOperation> {
        // Only Helm values have a location inside their document.
        self.cluster.backup_source.location()?;
        Some(PatchOperation {
            kind: OperationKind::Test,
            path: path.to_owned(),
            value: Value::Null,
        })
    }

    /// Sets `retention` and removes the deprecated `keep` where `retention` replaces it.
    fn set_retention(&self, index: &str, new: &Value) -> Vec<PatchOperation> {
        let mut ops = Vec::new();
        for field in ["retention", "keep"] {
            let path = ["schedule", index, field];
            match (self.current_value(&path), new.get(field)) {
                (Some(_), None) => ops.extend(self.remove(&path)),
                (_, Some(value)) => ops.extend(self.set(&path, value).unwrap_or_default()),
                (None, None) => {}
            }
        }

        // `retention` is a mapping, which is written as a block. `keep` is a plain number.
        for op in ops.iter_mut().filter(|op| op.value.is_object()) {
            op.kind = match op.kind {
                OperationKind::Add => OperationKind::AddRetention,
                OperationKind::Replace => OperationKind::ReplaceRetention,
                kind => kind,
            };
        }

        ops
    }

    fn set_pitr(&mut self, incident: &Incident, field: &str, new: &Value) -> PatchStep {
        let comment = match (field, incident.action) {
            ("enabled", Action::Buffer) => "Volumes cannot hold binlogs: point-in-time recovery stays off until backups are on S3 again.".to_owned(),
            ("enabled", Action::Repair) => {
                "Point-in-time recovery waits for a backup with these settings: the operator updates its collector only while the cluster is ready.".to_owned()
            }
            (_, Action::Repair) => "The repaired settings of the binlog collector, in seconds.".to_owned(),
            ("enabled", Action::Rotate) if incident.stage == Stage::Failback => {
                "Point-in-time recovery waits for a backup with the old keys: a collector with wrong ones stops every backup.".to_owned()
            }
            ("enabled", Action::Failover | Action::Move) if incident.stage == Stage::Failback => {
                "Point-in-time recovery waits for a second failback: a collector that cannot use its storage stops every backup.".to_owned()
            }
            ("storageName", _) if incident.binlogs_remain_on.is_some() => {
                "Binlogs stay on this storage until a second failback returns them.".to_owned()
            }
            ("enabled", Action::Rotate) => "Point-in-time recovery waits for a backup with the new keys (stage resume): its collector is only replaced while the cluster is ready.".to_owned(),
            ("enabled", Action::Failover | Action::Move) => {
                format!("Point-in-time recovery waits for a full backup on {} (stage resume): on a dead bucket it stops every backup.", incident.destination.target)
            }
            _ => "Binlogs go to the new place, beside the full backups that they follow.".to_owned(),
        };

        let mut ops = self.create_parents(&["pitr"]);
        // Set the value even if the overlay of a shared base already did, because that overlay
        // changes independently.
        let set_again = || {
            vec![PatchOperation {
                kind: OperationKind::Add,
                path: format!("{}/pitr/{field}", self.spec_pointer),
                value: new.clone(),
            }]
        };

        ops.extend(self.set(&["pitr", field], new).unwrap_or_else(set_again));
        PatchStep { comment, ops }
    }

    fn current_value(&self, path: &[&str]) -> Option<&Value> {
        (self.written).pointer(&format!("{}{}", self.spec_pointer, pointer(path)))
    }

    /// Returns the operations that test the current value of a field and set it. Returns `None` if
    /// it is already `new`. Null removes the field.
    fn set(&self, path: &[&str], new: &Value) -> Option<Vec<PatchOperation>> {
        if new.is_null() {
            return Some(self.remove(path));
        }

        let full_path = format!("{}{}", self.spec_pointer, pointer(path));
        let op = |kind, value: &Value| PatchOperation {
            kind,
            path: full_path.clone(),
            value: value.clone(),
        };

        match self.current_value(path) {
            Some(old) if old == new => None,
            Some(old) => Some(vec![
                op(OperationKind::Test, old),
                op(OperationKind::Replace, new),
            ]),
            None => Some(vec![op(OperationKind::Add, new)]),
        }
    }

    /// Returns the operations that test the current value of a field and remove it, if it exists.
    fn remove(&self, path: &[&str]) -> Vec<PatchOperation> {
        let full_path = format!("{}{}", self.spec_pointer, pointer(path));
        let Some(old) = self.current_value(path) else {
            return Vec::new();
        };

        vec![
            PatchOperation {
                kind: OperationKind::Test,
                path: full_path.clone(),
                value: old.clone(),
            },
            PatchOperation {
                kind: OperationKind::Remove,
                path: full_path,
                value: Value::Null,
            },
        ]
    }

    /// Returns the operations that create the missing mappings along `path`, which `add` does not
    /// do by itself.
    fn create_parents(&mut self, path: &[&str]) -> Vec<PatchOperation> {
        let path = format!("{}{}", self.spec_pointer, pointer(path));
        let ends = path.match_indices('/').map(|(index, _)| index).skip(1);

        let mut ops = Vec::new();
        for parent in ends.chain([path.len()]).map(|end| path[..end].to_owned()) {
            let exists = self
                .written
                .pointer(&parent)
                .is_some_and(|value| !value.is_null());
            if !exists && !self.created_parents.contains(&parent) {
                ops.extend(self.test_absent(&parent));
                ops.push(PatchOperation {
                    kind: OperationKind::Add,
                    path: parent.clone(),
                    value: json!({}),
                });
                self.created_parents.push(parent);
            }
        }

        ops
    }
}

fn pointer(path: &[&str]) -> String {
    path.iter()
        .fold(String::new(), |pointer, part| child_pointer(&pointer, part))
}
