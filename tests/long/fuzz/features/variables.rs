//! Generates a random `vars` field for the fuzzer, and an object that uses the variables.
//!
//! The functions return YAML text. `folder` has the kustomization that gets this text, and `files`
//! collects the files that it refers to.

use super::selectors::field_path;
use crate::fuzz::case::CaseFiles;
use crate::fuzz::objects::GeneratedObject;
use crate::fuzz::yaml::double_quoted;
use crate::support::random::Random;

/// Returns `vars`, and adds a Deployment that uses them. Their names start with the first letter of
/// `folder`, which is `base`, `part` or `over`.
pub(super) fn variables(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = "vars:\n".to_owned();
    for name in ["A", "B"].iter().take(1 + random.below(2)) {
        let object = &objects[random.below(objects.len())];
        let namespace = match object.namespace {
            Some(namespace) if random.one_in(2) => format!(", namespace: {namespace}"),
            _ => String::new(),
        };
        out.push_str(&format!(
            "- name: {}{name}\n  objref: {{apiVersion: {}, kind: {}, name: {}{namespace}}}\n",
            &folder[..1],
            object.api_version,
            object.kind,
            object.name
        ));

        if random.one_in(2) {
            out.push_str(&format!(
                "  fieldref: {{fieldPath: '{}'}}\n",
                field_path(random, object.kind)
            ));
        }
    }

    files.insert(format!("{folder}/vars.yaml"), deployment(random, folder));
    out
}

/// Returns a Deployment that refers to variables, which may be undefined.
fn deployment(random: &mut Random, folder: &str) -> String {
    let mut text = format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: vars-{folder}\nspec:\n  template:\n    spec:\n      containers:\n      - name: c\n        args:\n"
    );

    for _ in 0..=random.below(3) {
        // `$(oA)` is the variable `A` of the folder `over`. Other pieces are escapes or plain text.
        let pieces = [
            "$(oA)", "$(bA)", "$(pA)", "$$", "$(bB)x", "-", "$", "$(", ")", "on", "1",
        ];
        let value: String = (0..=random.below(3))
            .map(|_| random.pick(&pieces))
            .collect();
        text.push_str(&format!("        - {}\n", double_quoted(&value)));
    }

    text.push_str(&format!(
        "        env:\n        - {{name: E, value: {}}}\n",
        random.pick(&["$(oA)", "\"$(bA)\"", "$(bB)-x", "1", "null"])
    ));
    text
}
