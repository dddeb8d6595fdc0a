//! Tests that leeward builds the folder of a generated Flux Kustomization as `flux build` does.
//!
//! A commit adds the owner and its folder, so its preview has every field of every object. If Flux
//! cannot build the folder, the preview must fail too.

mod builds;
mod folder;
mod settings;

use serde_json::{Value, json};

use super::{case_count, for_each_seed};
use crate::support::random::Random;
use crate::support::repo::TestRepo;

/// A case takes a fraction of the time of an incident.
const CASES_PER_UNIT: u64 = 8;
const FOLDER: &str = "apps/shop";
const OWNER_FILE: &str = "clusters/eu/shop.yaml";
const OWNER_NAME: &str = "shop";

#[test_with::executable(flux)]
#[test]
fn generated_owners_build_as_in_flux() {
    let mut refused = 0;
    let cases = for_each_seed(0..case_count() * CASES_PER_UNIT, |seed| {
        let repo = generate(&mut Random::new(seed));

        let actual = builds::by_leeward(&repo);
        let expected = builds::by_flux(&repo);

        refused += u64::from(expected.is_err());
        let differences = builds::differences(&expected, &actual);
        assert!(
            differences.is_empty(),
            "{}\n\n{}",
            differences.join("\n"),
            repo.git(&["grep", "--heading", "", "HEAD"])
        );
    });

    println!("{cases} owners, of which Flux refuses {refused}");
    assert!(
        cases == 1 || refused * 3 < cases,
        "too few owners build: {refused} of {cases} are refused"
    );
}

/// Commits a source on `main`, and a folder with its owner on the current branch.
fn generate(random: &mut Random) -> TestRepo {
    let source = json!({
        "apiVersion": "source.toolkit.fluxcd.io/v1",
        "kind": "GitRepository",
        "metadata": {"name": "flux-system", "namespace": "flux-system"},
        "spec": {"url": "https://git.example.com/gitops.git", "ref": {"branch": "main"}},
    });
    let folder = folder::generate(random);
    let mut spec = settings::generate(random, folder.namespace);
    spec["path"] = json!(format!("./{FOLDER}"));
    spec["prune"] = json!(true);
    spec["sourceRef"] = json!({"kind": "GitRepository", "name": "flux-system"});
    let owner = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": OWNER_NAME, "namespace": "flux-system"},
        "spec": spec,
    });

    let repo = TestRepo::with_files([("clusters/eu/source.yaml", to_yaml(&source))]);
    repo.git(&["switch", "-q", "-c", "deploy"]);
    for (path, text) in folder.files.into_iter().chain(settings::component_files()) {
        repo.write(&path, &text);
    }
    repo.write(OWNER_FILE, &to_yaml(&owner));
    repo.commit("Deploy the folder");
    repo
}

fn to_yaml(document: &Value) -> String {
    serde_yaml::to_string(document).unwrap()
}
