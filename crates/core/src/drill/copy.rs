//! Builds the one-node copy of a cluster from a list of allowed fields.
//!
//! Many other fields would harm production. For example, `backup.schedule` and `backup.pitr` write
//! to its bucket, `replicationChannels` connect to its source, and `volumeName` claims its disk.

use serde_json::{Map, Value, json};

use super::DrillCause;
use super::cause::unsupported;
use super::objects::new_metadata;
use crate::model::drill::{DrillFailure, Fault};
use crate::model::drill_settings::DrillSettings;
use crate::model::object::{PXC_GROUP, PXC_KIND};
use crate::model::observed::ClusterState;
use crate::readiness::find_storage_class;

const SPEC_FIELDS: &[&str] = &["crVersion", "platform", "initImage"];
const INIT_FIELDS: &[&str] = &["image", "resources", "containerSecurityContext"];
const BACKUP_FIELDS: &[&str] = &["image", "imagePullPolicy", "imagePullSecrets"];
const CLAIM_FIELDS: &[&str] = &["accessModes", "resources", "storageClassName"];
const PXC_FIELDS: &[&str] = &[
    "image",
    "imagePullPolicy",
    "imagePullSecrets",
    "resources",
    "nodeSelector",
    "tolerations",
    "runtimeClassName",
    "podSecurityContext",
    "containerSecurityContext",
];

/// The prefixes of the MySQL options that decide whether the data opens and replays. Others can
/// hold a password, or make the copy join production, as `wsrep_cluster_address` does.
const MYSQL_OPTIONS: &[&str] = &[
    "authentication_policy",
    "character_set_",
    "collation_",
    "default_authentication_plugin",
    "default_time_zone",
    "innodb_",
    "log_bin_trust_function_creators",
    "lower_case_table_names",
    "max_allowed_packet",
    "mysql_native_password",
    "pxc_strict_mode",
    "sql_mode",
    "wsrep_max_ws_",
];

/// The prefixes of the options that size the buffer pool for the cluster's own memory.
const MEMORY_OPTIONS: &[&str] = &["innodb_buffer_pool_", "innodb_dedicated_server"];

/// # Errors
/// Refuses a cluster whose data is not on a volume claim.
pub(super) fn build_copy(
    cluster: &ClusterState,
    settings: &DrillSettings,
) -> Result<Value, DrillFailure> {
    let original = &cluster.value["spec"];
    let mut claim = pick(
        &original["pxc"]["volumeSpec"]["persistentVolumeClaim"],
        CLAIM_FIELDS,
    );
    if claim["resources"]["requests"]["storage"].is_null() {
        return Err(unsupported(
            "the operator restores only into a volume claim, and the cluster requests none",
            "set `pxc.volumeSpec.persistentVolumeClaim`",
        ));
    }
    if let Some(class) = &settings.storage_class {
        claim["storageClassName"] = json!(class);
    }

    let overrides = settings.pxc.clone().unwrap_or_default();
    let unwanted_options = if overrides.has_resources() {
        MEMORY_OPTIONS
    } else {
        &[]
    };
    let configuration = original["pxc"]["configuration"].as_str();

    let mut pxc = pick(&original["pxc"], PXC_FIELDS);
    overrides.apply_to(&mut pxc);
    pxc["size"] = json!(1);
    pxc["volumeSpec"] = json!({"persistentVolumeClaim": claim});
    pxc["configuration"] = json!(filter_configuration(
        configuration.unwrap_or_default(),
        unwanted_options
    ));

    let mut spec = pick(original, SPEC_FIELDS);
    spec["pxc"] = pxc;
    spec["initContainer"] = pick(&original["initContainer"], INIT_FIELDS);
    spec["backup"] = pick(&original["backup"], BACKUP_FIELDS);
    spec["unsafeFlags"] = json!({"pxcSize": true, "proxySize": true});
    spec["haproxy"] = json!({"enabled": false});
    spec["proxysql"] = json!({"enabled": false});
    // `SmartUpdate` needs a proxy.
    spec["updateStrategy"] = json!("RollingUpdate");
    spec["upgradeOptions"] = json!({"apply": "disabled"});

    let source = format!("{}/{}", cluster.meta.namespace, cluster.meta.name);
    Ok(json!({
        "apiVersion": format!("{PXC_GROUP}/v1"),
        "kind": PXC_KIND,
        "metadata": new_metadata(&settings.namespace, &source),
        "spec": spec,
    }))
}

/// Refuses a copy whose disk would outlast its claim. `classes` are those of the site.
pub(super) fn check_volume(copy: &Value, classes: &[Value]) -> Result<(), DrillFailure> {
    let name =
        copy["spec"]["pxc"]["volumeSpec"]["persistentVolumeClaim"]["storageClassName"].as_str();
    let subject = name.map_or_else(
        || "the default StorageClass".to_owned(),
        |name| format!("StorageClass `{name}`"),
    );
    let problem = match find_storage_class(name, classes) {
        None => "does not exist",
        Some(class) if class["reclaimPolicy"] == "Retain" => {
            "retains volumes, so each drill would leave a disk with the data behind"
        }
        Some(_) => return Ok(()),
    };
    Err(DrillCause::Unsupported.failure(
        Fault::Setup,
        format!("{subject} {problem}"),
        "set `drill.storageClass` in leeward.yaml to a class with `reclaimPolicy: Delete`",
    ))
}

/// Returns a mapping with those of `fields` that `object` has.
pub(super) fn pick(object: &Value, fields: &[&str]) -> Value {
    let present = fields.iter().filter(|field| !object[**field].is_null());
    let entries = present.map(|field| ((*field).to_owned(), object[*field].clone()));
    entries.collect::<Map<_, _>>().into()
}

fn filter_configuration(original: &str, unwanted_options: &[&str]) -> String {
    let mut lines = vec!["[mysqld]"];
    let mut is_server_section = false;
    for line in original.lines() {
        let line = line.split('#').next().unwrap_or_default().trim();
        let normalized = line.to_ascii_lowercase().replace('-', "_");
        if line.starts_with('[') {
            is_server_section = ["[mysqld]", "[server]"].contains(&normalized.as_str());
        }

        let option = normalized.trim_start_matches("loose_");
        let is_among = |prefixes: &[&str]| prefixes.iter().any(|prefix| option.starts_with(prefix));
        if is_server_section && is_among(MYSQL_OPTIONS) && !is_among(unwanted_options) {
            lines.push(line);
        }
    }

    // Events in the restored data would change it before the replay.
    lines.push("event_scheduler=DISABLED\n");
    lines.join("\n")
}
