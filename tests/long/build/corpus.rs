//! leeward gives an external kustomize only the files that a root refers to. This test builds roots
//! of public repositories that way, and compares the output with a recorded build of the whole
//! checkout.
//!
//! `LEEWARD_CORPUS_EVERY=N` builds every Nth root of the corpus.

use leeward_adapters::builder::Extent;
use leeward_core::model::path::RepoPath;

use crate::build::external_builder;
use crate::support::data;
use crate::support::kustomize_input::{CorpusRoot, DiskTree};
use crate::support::repo::env_var;

const DEFAULT_STEP: usize = 53;

#[test]
#[ignore = "group variants, needs ../shared/data/kustomize-corpus"]
fn the_exported_files_build_like_the_whole_checkout() {
    let corpus = data::kustomize_corpus("real");
    let step = env_var("LEEWARD_CORPUS_EVERY")
        .map_or(DEFAULT_STEP, |text| text.to_str().unwrap().parse().unwrap());
    let builder = external_builder();

    let mut identical = 0;
    let mut failures = Vec::new();
    for root in CorpusRoot::read_all(&corpus).iter().step_by(step) {
        let files = DiskTree(corpus.join(&root.repo));
        match builder.build(
            &files,
            &RepoPath::parse(&root.dir).unwrap(),
            root.restrictor(),
            Extent::Whole,
        ) {
            Ok(built) if built.text == root.expected_output(&corpus) => identical += 1,
            Ok(_) => failures.push(format!("{}: the output differs", root.path())),
            Err(error) => failures.push(format!("{}: {error:#}", root.path())),
        }
    }

    println!(
        "{identical} of {} identical, by {}",
        identical + failures.len(),
        builder.describe()
    );
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
