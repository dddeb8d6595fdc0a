//! Tests of the source layout, the documentation and the examples.

// Cargo does not run the unit tests of a build script, so it is included here as a module.
#[path = "../../../build.rs"]
#[expect(
    dead_code,
    reason = "only Cargo calls its `main`, and reads its output"
)]
mod build_script;
mod configuration;
mod cycles;
mod discarded_errors;
mod examples;
mod finding_sources;
mod findings;
mod flag_reference;
mod flags;
mod generated_page;
mod import_graph;
mod layers;
mod pages;
mod sources;
mod test_groups;
mod top_level;
