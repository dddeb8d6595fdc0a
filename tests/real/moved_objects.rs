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

/// How the `Kustomizations` of the folders `from` and `to` relate. The object moves from `from` to
/// `to`.
#[derive(Clone, Copy, PartialEq)]
enum Case {
    FromDoesNotPrune,
    FromDependsOnTo,
    ToDependsOnFrom,
    Unordered,
    /// A single `Kustomization` changes its path, and both folders exist before and after.
    PathChanged,
    /// A single `Kustomization` changes its path, and the folder is renamed.
    FolderRenamed,
}

const CASES: [Case; 6] = [
    Case::FromDoesNotPrune,
    Case::FromDependsOnTo,
    Case::ToDependsOnFrom,
    Case::Unordered,
    Case::PathChanged,
    Case::FolderRenamed,
];

impl Case {
    /// Returns the name of the folder that contains the case's `from` and `to`.
    fn name(self) -> &'static str {
        match self {
            Self::FromDoesNotPrune => "no-prune",
            Self::FromDependsOnTo => "from-waits",
            Self::ToDependsOnFrom => "to-waits",
            Self::Unordered => "unordered",
            Self::PathChanged => "path-changed",
            Self::FolderRenamed => "folder-renamed",
        }
    }

    fn namespace(self) -> String {
        format!("moved-{}", self.name())
    }

    /// Returns the action that `preview` must predict for the object in `from`, and in `to`.
    fn expected_actions(self) -> [&'static str; 2] {
        match self {
            Self::FromDoesNotPrune | Self::FromDependsOnTo | Self::FolderRenamed => {
                ["unchanged", "change"]
            }
            Self::ToDependsOnFrom => ["delete", "create"],
            Self::Unordered | Self::PathChanged => ["cannot-tell", "cannot-tell"],
        }
    }
}

/// The state of the repository, relative to the commit that moves the object.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Before,
    After,
}

/// Returns a folder with one object that stays. With `moved_value`, the folder also contains the
/// moving object.
fn folder_files(case: Case, side: &str, moved_value: Option<&str>) -> FileTree {
    let config_map = |name: &str, value: &str| {
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": {"name": name, "namespace": case.namespace()},
            "data": {"word": value},
        })
    };
    let mut objects = vec![config_map(&format!("stays-{side}"), "old")];
    objects.extend(moved_value.map(|value| config_map("moved", value)));
    crate::preview::repository::kustomization_files(&format!("{}/{side}", case.name()), &objects)
}

/// Returns the `Kustomizations` of a case, before or after the move.
fn owners(repository: &GiteaRepo<'_>, case: Case, phase: Phase) -> Vec<Value> {
    let [from, to] = ["from", "to"].map(|side| format!("{}/{side}", case.name()));
    let mut source = kustomization(repository, &from);
    let mut destination = kustomization(repository, &to);
    let depends_on = |folder: &str| json!([{"name": deployer_name(&repository.name, folder)}]);
    match case {
        Case::FromDoesNotPrune => source["spec"]["prune"] = false.into(),
        Case::FromDependsOnTo => source["spec"]["dependsOn"] = depends_on(&to),
        Case::ToDependsOnFrom => destination["spec"]["dependsOn"] = depends_on(&from),
        Case::PathChanged | Case::FolderRenamed => {
            let folder = if phase == Phase::After { &to } else { &from };
            source["spec"]["path"] = format!("./{folder}").into();
            return vec![source];
        }
        Case::Unordered => {}
    }

    vec![source, destination]
}

/// Returns the files of all cases, before or after the move.
fn tree(repository: &GiteaRepo<'_>, phase: Phase) -> FileTree {
    let mut tree = FileTree::new();
    for case in CASES {
        let (with_object, without_object, value) = if phase == Phase::After {
            ("to", "from", "new")
        } else {
            ("from", "to", "old")
        };
        tree.extend(folder_files(case, with_object, Some(value)));
        if case != Case::FolderRenamed {
            tree.extend(folder_files(case, without_object, None));
        }

        for (index, owner) in owners(repository, case, phase).iter().enumerate() {
            tree.insert(
                format!("owners/{}-{index}.json", case.name()),
                owner.to_string(),
            );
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
    // The folder `owners` has the Kustomizations themselves, two of which change their path.
    let roots = report["roots"].as_array().unwrap().iter();
    for root in roots.filter(|root| root["path"] != "owners") {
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
fn read_moved_object(testbed: &Testbed, case: Case) -> (String, String) {
    let object = testbed
        .kubernetes()
        .get(&["configmap", "moved", "-n", &case.namespace()])
        .unwrap();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    (
        text(&object["metadata"]["uid"]),
        text(&object["data"]["word"]),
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
    let kubernetes = testbed.kubernetes();
    let flux = testbed.flux();
    for case in CASES {
        kubernetes.create_namespace(&case.namespace()).unwrap();
    }

    let repository = testbed.gitea().create_repository("moved").unwrap();
    let kustomizations = |phase| {
        CASES
            .into_iter()
            .flat_map(|case| owners(&repository, case, phase))
            .collect::<Vec<_>>()
    };
    let first_commit = repository
        .push(&tree(&repository, Phase::Before), "before")
        .unwrap();
    flux.deploy(&repository, &kustomizations(Phase::Before))
        .unwrap();
    reconcile_all(testbed, &repository, &first_commit);
    let objects_before = CASES.map(|case| read_moved_object(testbed, case));

    repository.git(&["fetch", "-q", "origin"]).unwrap();
    repository
        .git(&["remote", "set-head", "origin", "main"])
        .unwrap();
    repository.git(&["checkout", "-q", "-b", "change"]).unwrap();
    repository
        .git(&["rm", "-q", "-r", "folder-renamed/from"])
        .unwrap();
    repository
        .push(&tree(&repository, Phase::After), "after")
        .unwrap();

    // The folder that loses the object sorts before the one that gets it.
    let expected: BTreeMap<String, Vec<String>> = CASES
        .map(|case| {
            (
                case.name().to_owned(),
                case.expected_actions().map(str::to_owned).to_vec(),
            )
        })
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

    for (case, (old_uid, _)) in CASES.into_iter().zip(objects_before) {
        let name = case.name();
        let (new_uid, value) = read_moved_object(testbed, case);
        assert_eq!(value, "new", "{name}");

        let [action_in_from, _] = case.expected_actions();
        match action_in_from {
            "delete" => assert_ne!(new_uid, old_uid, "{name}: must be recreated"),
            "unchanged" => assert_eq!(new_uid, old_uid, "{name}: must be kept"),
            // With `cannot-tell`, either may happen.
            _ => {}
        }
    }
}
