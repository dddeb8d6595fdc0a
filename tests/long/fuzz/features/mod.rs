//! Generates the less common kustomization fields for the fuzzer: generators, `configurations`,
//! `replacements`, `vars` and `transformers`.
//!
//! Each function returns YAML for the kustomization in `folder`, and adds any file that this YAML
//! needs to `files`. `folder` is `base`, `part` (a component) or `over` (the overlay). Its first
//! letter keeps generated names apart. A choice that is listed several times is picked more often.
#![expect(
    clippy::format_push_string,
    reason = "text is built piece by piece, speed does not matter"
)]

mod configurations;
mod generators;
mod plugins;
mod replacements;
mod selectors;
mod variables;

use configurations::configurations;
pub(crate) use generators::generators;
use plugins::plugins;
use replacements::replacements;
use variables::variables;

use crate::fuzz::case::CaseFiles;
use crate::fuzz::objects::GeneratedObject;
use crate::support::random::Random;

/// Returns some of `configurations`, `replacements`, `transformers` and `vars`.
pub(crate) fn advanced_fields(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = String::new();
    if random.one_in(4) {
        out.push_str(&configurations(random, files, folder));
    }
    if objects.is_empty() {
        return out;
    }
    if random.one_in(3) {
        out.push_str(&replacements(random, objects, files, folder));
    }
    if random.one_in(5) {
        out.push_str(&plugins(random, objects, files, folder));
    }
    if random.one_in(6) {
        out.push_str(&variables(random, objects, files, folder));
    }

    out
}
