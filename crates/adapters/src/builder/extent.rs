//! Makes `kustomize` or `kubectl` produce a partial build, which shows the objects as a patch will
//! see them.
//!
//! The program cannot stop early, so the fields of later phases are removed from the root's
//! kustomization instead. Section 6.1 of `docs/internals/conventions.md` lists the phases.

use leeward_core::discovery::kustomization::Kustomization;
use serde_json::{Map, Value, json};

use super::Extent;

/// The fields for loading and generating resources. They are in lower case, because kustomize
/// ignores case.
const ACCUMULATION_FIELDS: &str = "apiversion kind metadata resources bases components configmapgenerator secretgenerator generators \
    generatoroptions configurations crds openapi helmcharts helmglobals";
/// The transformers that run first.
const PATCH_FIELDS: [&str; 2] = ["patchesstrategicmerge", "patches"];

/// Returns the kustomization without the fields that run after `extent`, which must not be `Whole`.
/// Also turns off sorting and the hash suffixes of generated names, because those are the last
/// steps of a build.
pub(super) fn without_fields_after_extent(kustomization: &Kustomization, extent: Extent) -> Value {
    let is_kept = |key: &str| {
        let key = key.to_ascii_lowercase();
        ACCUMULATION_FIELDS
            .split_whitespace()
            .any(|known| known == key)
            || (extent == Extent::Patched && PATCH_FIELDS.contains(&key.as_str()))
    };
    let kept = kustomization.fields.iter().filter(|(key, _)| is_kept(key));
    let mut fields: Map<String, Value> = kept
        .map(|(key, value)| (key.clone(), value.clone()))
        .collect();
    fields.insert("sortOptions".to_owned(), json!({"order": "fifo"}));

    // Reuse the file's spelling of the key, so that it does not appear twice.
    let key = fields
        .keys()
        .find(|key| key.eq_ignore_ascii_case("generatorOptions"))
        .cloned();
    let options = fields
        .entry(key.unwrap_or_else(|| "generatorOptions".to_owned()))
        .or_insert_with(|| json!({}));
    if let Value::Object(options) = options {
        options.retain(|key, _| !key.eq_ignore_ascii_case("disableNameSuffixHash"));
        options.insert("disableNameSuffixHash".to_owned(), Value::Bool(true));
    }

    Value::Object(fields)
}

#[cfg(test)]
mod tests {
    use leeward_core::model::path::RepoPath;

    use super::*;

    /// Returns a kustomization with fields of every phase.
    fn mixed_case_kustomization() -> Kustomization {
        let text = "Resources: [a.yaml]\nnamespace: x\npatches: [{path: p.yaml}]\nnamePrefix: y-\n\
                    generatoroptions: {labels: {a: b}}\npatchesJson6902: []\nreplicas: []\n";
        Kustomization::parse(
            &RepoPath::parse("kustomization.yaml").unwrap(),
            text.as_bytes(),
        )
        .unwrap()
    }

    #[test]
    fn keeps_only_the_fields_up_to_the_extent() {
        let keys = |extent| {
            let Value::Object(fields) =
                without_fields_after_extent(&mixed_case_kustomization(), extent)
            else {
                panic!("an object")
            };
            fields.keys().cloned().collect::<Vec<_>>().join(" ")
        };

        assert_eq!(
            keys(Extent::Accumulated),
            "Resources generatoroptions sortOptions"
        );
        assert_eq!(
            keys(Extent::Patched),
            "Resources generatoroptions patches sortOptions"
        );
    }

    #[test]
    fn generated_names_have_no_hash_and_other_options_stay() {
        let narrowed =
            without_fields_after_extent(&mixed_case_kustomization(), Extent::Accumulated);
        let expected = json!({"labels": {"a": "b"}, "disableNameSuffixHash": true});
        assert_eq!(narrowed["generatoroptions"], expected);
    }
}
