//! Tests for tracing a built Secret back to the file that holds its S3 credentials.

use leeward_kustomize::{Cache, Options};

use super::*;
use crate::discovery::rendering::parse_objects;
use crate::model::cluster::ClusterId;

const CREDENTIALS: &str = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=sesame\n";

/// Looks up the Secret `keys` of an overlay `eu`, which merges its own env file into the Secret
/// that its base generates from [`CREDENTIALS`].
fn find_secret(overlay_env_file: &str) -> SecretLookup {
    let repo = TestRepo::new(&[
        ("base/keys.env", CREDENTIALS),
        (
            "base/kustomization.yaml",
            "secretGenerator: [{name: keys, envs: [keys.env], options: {disableNameSuffixHash: true}}]",
        ),
        ("eu/keys.env", overlay_env_file),
        (
            "eu/kustomization.yaml",
            "resources: [../base]\n\
             secretGenerator: [{name: keys, behavior: merge, envs: [keys.env], options: {disableNameSuffixHash: true}}]",
        ),
    ]);
    let build = |root: &Root| {
        let built = leeward_kustomize::build(
            &repo,
            root.path.as_str(),
            &Options::default(),
            &Cache::default(),
        );
        Some(parse_objects(&built.unwrap().text))
    };
    let sources = SecretSources::read(&SecretTree {
        files: &repo,
        paths: &repo.paths(),
        roots: &[repo.root_at("eu").unwrap()],
        clusters: &[],
        contexts: &BTreeMap::new(),
        build: &build,
    })
    .unwrap();

    let cluster = ClusterId {
        root: path("eu"),
        namespace: None,
        name: "cluster1".to_owned(),
    };
    sources.find(&cluster, "keys")
}

#[test]
fn the_source_is_the_env_file_with_the_deployed_credentials() {
    let lookup = find_secret(&CREDENTIALS.replace("sesame", "other"));
    let SecretLookup::Found(source) = lookup else {
        panic!("{lookup:?}");
    };
    assert_eq!(source.file, path("eu/keys.env"));
}

#[test]
fn two_env_files_with_the_same_credentials_are_ambiguous() {
    assert_eq!(
        find_secret(CREDENTIALS),
        SecretLookup::Ambiguous(vec![path("eu")])
    );
}
