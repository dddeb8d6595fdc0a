//! Moves an object from one Flux `Kustomization` to another in a single commit.
//!
//! Depending on their order, Flux keeps the object or deletes and recreates it. `preview` must
//! predict which.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;
use crate::testbed::flux::{deployer_name, kustomization};
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::wait::wait_until;

/// Each case with the expected action for the object in the folders `from` and `to`.
const CASES: [(&str, [&str; 2]); 6] = [
    // `from` does not prune.
    ("kept", ["unchanged", "change"]),
    // `from` depends on `to`.
    ("first", ["unchanged", "change"]),
    // `to` depends on `from`.
    ("second", ["delete", "create"]),
    // Neither depends on the other.
    ("open", ["cannot-tell", "cannot-tell"]),
    // A single Kustomization changes its path, and both folders exist before and after.
    ("half", ["cannot-tell", "cannot-tell"]),
    // A single Kustomization changes its path, and the folder is renamed.
    ("whole", ["unchanged", "change"]),
];

/// The state of the repository, relative to the commit that moves the object.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Before,
    After,
}

fn namespace(case: &str) -> String {
    format!("moved-{case}")
}

/// Returns a folder with one object that stays. If `moved` has a value, the folder also contains
/// the moving object.
fn folder_files(case: &str, side: &str, moved: Option<&str>) -> FileTree {
    let config_map = |name: &str, value: &str| {
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": name, "namespace": namespace(case)},
            "data": {"word": value},
        })
    };
    let mut objects = vec![config_map(&format!("stays-{side}"), "old")];
    objects.extend(moved.map(|value| config_map("moved", value)));
    crate::preview::repository::kustomization_files(&format!("{case}/{side}"), &objects)
}

/// Returns the `Kustomizations` of a case, before or after the move.
fn owners(repository: &GiteaRepo<'_>, case: &str, phase: Phase) -> Vec<Value> {
    let [from, to] = ["from", "to"].map(|side| format!("{case}/{side}"));
    let mut source = kustomization(repository, &from);
    let mut destination = kustomization(repository, &to);
    let depends_on = |folder: &str| json!([{"name": deployer_name(&repository.name, folder)}]);
    match case {
        "kept" => source["spec"]["prune"] = false.into(),
        "first" => source["spec"]["dependsOn"] = depends_on(&to),
        "second" => destination["spec"]["dependsOn"] = depends_on(&from),
        "half" | "whole" => {
            let folder = if phase == Phase::After { &to } else { &from };
            source["spec"]["path"] = format!("./{folder}").into();
            return vec![source];
        }
        _ => {}
    }

    vec![source, destination]
}

/// Returns the files of all cases, before or after the move.
fn tree(repository: &GiteaRepo<'_>, phase: Phase) -> FileTree {
    let mut tree = FileTree::new();
    for (case, _) in CASES {
        let (with_object, without_object, value) = if phase == Phase::After {
            ("to", "from", "new")
        } else {
            ("from", "to", "old")
        };
        tree.extend(folder_files(case, with_object, Some(value)));
        if case != "whole" {
            tree.extend(folder_files(case, without_object, None));
        }

        for (index, owner) in owners(repository, case, phase).iter().enumerate() {
            tree.insert(format!("owners/{case}-{index}.json"), owner.to_string());
        }
    }

    tree
}

/// Runs `preview` and returns for each case the actions for the moving object, in the order of the
/// folders.
fn predicted_actions(
    testbed: &Testbed,
    repository: &GiteaRepo<'_>,
) -> BTreeMap<String, Vec<String>> {
    let output = testbed
        .leeward(repository.folder())
        .args(["preview", "--head", "change", "--format", "json"])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let report: Value = serde_json::from_str(&text)
        .map_err(|error| format!("{error}: {output:?}"))
        .unwrap();
    assert_eq!(output.status.code(), Some(FOUND), "{text}");

    let mut by_case: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for root in report["roots"].as_array().unwrap() {
        let objects = root["objects"].as_array().unwrap().iter();
        let case = root["path"].as_str().unwrap().split('/').next().unwrap();
        let actions = objects
            .filter(|object| object["id"]["name"] == "moved")
            .map(|object| &object["action"]);
        by_case
            .entry(case.to_owned())
            .or_default()
            .extend(actions.map(|action| action.as_str().unwrap().to_owned()));
    }

    by_case
}

/// Returns the UID and the value of the moving object.
fn read_moved_object(testbed: &Testbed, case: &str) -> (String, String) {
    let found = testbed
        .kubernetes()
        .get(&["configmap", "moved", "-n", &namespace(case)])
        .unwrap();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    (
        text(&found["metadata"]["uid"]),
        text(&found["data"]["word"]),
    )
}

/// Reconciles until all `Kustomizations` have applied `revision`. One with `dependsOn` may need a
/// second request.
fn reconcile_all(testbed: &Testbed, repository: &GiteaRepo<'_>, revision: &str) {
    let result = wait_until(Duration::from_mins(3), || {
        let applied = testbed.flux().reconcile(repository, revision)?;
        if applied.values().all(Result::is_ok) {
            Ok(())
        } else {
            Err(format!("{applied:?}"))
        }
    });
    assert_eq!(result, Ok(()));
}

pub(crate) fn predicts_whether_flux_keeps_or_recreates_a_moved_object(testbed: &Testbed) {
    let cluster = testbed.kubernetes();
    let flux = testbed.flux();
    for (case, _) in CASES {
        cluster.create_namespace(&namespace(case)).unwrap();
    }

    let repository = testbed.gitea().create_repository("moved").unwrap();
    let kustomizations = |phase| {
        CASES
            .iter()
            .flat_map(|(case, _)| owners(&repository, case, phase))
            .collect::<Vec<_>>()
    };
    let first = repository
        .push(&tree(&repository, Phase::Before), "before")
        .unwrap();
    flux.deploy(&repository, &kustomizations(Phase::Before))
        .unwrap();
    reconcile_all(testbed, &repository, &first);
    let before: Vec<_> = CASES
        .iter()
        .map(|(case, _)| read_moved_object(testbed, case))
        .collect();

    repository.git(&["fetch", "-q", "origin"]).unwrap();
    repository
        .git(&["remote", "set-head", "origin", "main"])
        .unwrap();
    repository.git(&["checkout", "-q", "-b", "change"]).unwrap();
    repository.git(&["rm", "-q", "-r", "whole/from"]).unwrap();
    repository
        .push(&tree(&repository, Phase::After), "after")
        .unwrap();

    // The folder that loses the object sorts before the one that gets it.
    let expected: BTreeMap<String, Vec<String>> = CASES
        .map(|(case, actions)| (case.to_owned(), actions.map(str::to_owned).to_vec()))
        .into();
    assert_eq!(predicted_actions(testbed, &repository), expected);

    repository.merge("change", "after").unwrap();
    repository.git(&["fetch", "-q", "origin"]).unwrap();
    flux.deploy(&repository, &kustomizations(Phase::After))
        .unwrap();
    reconcile_all(
        testbed,
        &repository,
        &repository.git(&["rev-parse", "origin/main"]).unwrap(),
    );

    for ((case, actions), (uid, _)) in CASES.iter().zip(before) {
        let (new_uid, value) = read_moved_object(testbed, case);
        assert_eq!(value, "new", "{case}");
        match actions {
            ["delete", _] => assert_ne!(new_uid, uid, "{case}: must be recreated"),
            ["unchanged", _] => assert_eq!(new_uid, uid, "{case}: must be kept"),
            _ => {}
        }
    }
}
