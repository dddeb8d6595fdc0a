//! Misspells and misplaces each backup setting, follows the hint as a user would, and lets the API
//! server judge the result with the operator's CRD.

use std::collections::BTreeMap;

use leeward_core::preview::schema::spelling::check_cluster_spec;
use leeward_core::version_check::Crds;
use serde_json::{Value, json};

use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::{Testbed, pxc_objects};

const NAMESPACE: &str = "followed-hints";

/// A cluster with one field in the wrong place, or under the wrong name.
struct Mistake {
    cluster: Value,
    /// A JSON pointer to the object that has the field.
    block: String,
    name: String,
}

fn valid_cluster() -> Value {
    let mut cluster = pxc_objects::sample_cluster(NAMESPACE);
    let resources = json!({"limits": {"memory": "1Gi"}});
    cluster["spec"]["backup"] = json!({
        "image": "backup",
        "backoffLimit": 3,
        "pitr": {"enabled": true, "storageName": "minio", "timeBetweenUploads": 60, "resources": resources},
        "schedule": [{
            "name": "daily", "schedule": "0 3 * * *", "storageName": "minio", "keep": 3,
            "retention": {"type": "count", "count": 3, "deleteFromStorage": true},
        }],
        "storages": {
            "minio": {
                "type": "s3", "verifyTLS": true, "resources": resources,
                "containerOptions": {"args": {"xbcloud": ["--parallel=4"]}},
                "s3": {
                    "bucket": "b", "region": "r", "endpointUrl": "https://minio", "credentialsSecret": "keys",
                    "forcePathStyle": true, "caBundle": {"name": "ca", "key": "ca.crt"},
                },
            },
            "disk": {"type": "filesystem", "volume": {"hostPath": {"path": "/backups"}}},
        },
    });
    cluster
}

/// Returns a pointer to each object in `value`, including itself.
fn list_blocks(value: &Value, pointer: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, child)| (name.clone(), child))
            .collect(),
        Value::Array(items) => items.iter().map(|item| ("0".to_owned(), item)).collect(),
        _ => Vec::new(),
    };
    let mut blocks = Vec::from_iter(value.is_object().then(|| pointer.to_owned()));
    for (name, child) in children {
        blocks.extend(list_blocks(child, &format!("{pointer}/{name}")));
    }
    blocks
}

/// Returns the pointer to the object around `block`, past any list or map of storages.
fn parent_block(block: &str) -> &str {
    let (parent, _) = block.rsplit_once('/').unwrap();
    if parent.ends_with("/schedule") || parent.ends_with("/storages") {
        parent_block(parent)
    } else {
        parent
    }
}

fn list_mistakes() -> Vec<Mistake> {
    let valid = valid_cluster();
    let mut blocks = list_blocks(&valid["spec"]["backup"], "/spec/backup");
    blocks.retain(|block| !block.ends_with("/storages") && !block.ends_with("/limits"));

    let mut mistakes = Vec::new();
    for block in &blocks {
        for (name, value) in valid.pointer(block).unwrap().as_object().unwrap() {
            let mut without_field = valid.clone();
            take(&mut without_field, block, name);

            let is_neighbour =
                |other: &&String| parent_block(other) == block || parent_block(block) == *other;
            let moves = blocks
                .iter()
                .filter(is_neighbour)
                .map(|other| (other, name.clone()));
            let typos = [format!("{name}s"), name.to_uppercase()].map(|typo| (block, typo));
            for (destination, new_name) in moves.chain(typos) {
                // The misplaced field is either the only one of its name, or a second one.
                for mut cluster in [without_field.clone(), valid.clone()] {
                    if let Some(fields) = cluster.pointer_mut(destination)
                        && fields.get(&new_name).is_none()
                    {
                        fields[&new_name] = value.clone();
                        mistakes.push(Mistake {
                            cluster,
                            block: destination.clone(),
                            name: new_name.clone(),
                        });
                    }
                }
            }
        }
    }
    mistakes
}

fn take(cluster: &mut Value, block: &str, name: &str) -> Value {
    let fields = cluster.pointer_mut(block).unwrap().as_object_mut().unwrap();
    fields.remove(name).unwrap()
}

/// Returns a cluster for each choice that the hint leaves, or none if it neither moves nor renames.
fn follow(mistake: &Mistake, hint: &str) -> Vec<Value> {
    let Mistake { block, name, .. } = mistake;
    let (action, addition) = hint.split_once(", and add ").unwrap_or((hint, ""));
    let quoted: Vec<&str> = action.split('`').skip(1).step_by(2).collect();

    let mut destinations = Vec::new();
    if action.starts_with("rename it") {
        destinations.push((block.clone(), quoted[0]));
    } else if action.starts_with("move it one level up") {
        destinations.push((parent_block(block).to_owned(), name));
    } else if action.starts_with("move it into") {
        for path in quoted {
            let pointer = format!(
                "/{}",
                path.replace("[]", ".0")
                    .replace("[0]", ".0")
                    .replace('.', "/")
            );
            destinations.extend(
                ["minio", "disk"].map(|storage| (pointer.replace("NAME", storage), name.as_str())),
            );
        }
    }

    let mut results = Vec::new();
    for (destination, new_name) in destinations {
        let mut cluster = mistake.cluster.clone();
        let value = take(&mut cluster, block, name);
        let fields = destination
            .split('/')
            .skip(1)
            .fold(&mut cluster, |value, part| match part {
                "0" => &mut value[0],
                _ => &mut value[part],
            });
        fields[new_name] = value;
        match addition {
            "" => {}
            "`type: count` there" => fields["type"] = "count".into(),
            "`key` there" => fields["key"] = "ca.crt".into(),
            _ => panic!("{hint}"),
        }
        results.push(cluster);
    }
    results
}

fn is_valid(kubernetes: &ControlPlane, cluster: &Value) -> bool {
    // The operator also rejects a reference to a storage that does not exist.
    let backup = &cluster["spec"]["backup"];
    let has_storage = |user: &Value| {
        backup["storages"]
            .get(user["storageName"].as_str().unwrap_or_default())
            .is_some()
    };
    let has_binlog_storage = backup["pitr"]["enabled"] != true || has_storage(&backup["pitr"]);

    let create = ["create", "--dry-run=server", "--validate=strict", "-f", "-"];
    has_binlog_storage
        && backup["schedule"]
            .as_array()
            .into_iter()
            .flatten()
            .all(has_storage)
        && kubernetes
            .kubectl_with_input(&create, &cluster.to_string())
            .is_ok()
}

pub(crate) fn a_followed_hint_leaves_a_valid_cluster(testbed: &Testbed) {
    let env = testbed.preview_env();
    let kubernetes = &env.kubernetes;
    pxc_objects::install_crds(kubernetes);
    kubernetes.create_namespace(NAMESPACE).unwrap();
    assert!(is_valid(kubernetes, &valid_cluster()));

    let mut verdicts = BTreeMap::new();
    let mut followed_count = 0;
    let mut failures = Vec::new();
    for mistake in list_mistakes() {
        let findings = check_cluster_spec(&mistake.cluster["spec"], None, &Crds::default());
        // A block can be valid in its new place, although its own fields are not.
        let path_end = format!(".{}`", mistake.name);
        let own = findings
            .iter()
            .find(|finding| finding.message.contains(&path_end));
        let Some(hint) = own.and_then(|finding| finding.hint.as_ref()) else {
            continue;
        };

        let results = follow(&mistake, &hint.to_string());
        let mut is_accepted = |cluster: &Value| {
            *verdicts
                .entry(cluster.to_string())
                .or_insert_with(|| is_valid(kubernetes, cluster))
        };
        followed_count += usize::from(!results.is_empty());
        if !results.is_empty() && !results.iter().any(&mut is_accepted) {
            failures.push(format!("{}/{}: {hint}", mistake.block, mistake.name));
        }
    }

    assert!(failures.is_empty(), "{failures:#?}");
    assert!(followed_count > 100, "{followed_count}");
}
