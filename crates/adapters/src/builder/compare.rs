//! Compares the output of the built-in builder with that of the external program, for
//! `--builder verify`.
//!
//! In a partial build (see [`Extent`]), only the built-in builder really stops early. The program
//! still runs the last steps, which drop local objects and update references to renamed ones. These
//! effects and the order are ignored.

use std::collections::BTreeSet;

use leeward_core::model::object::child_pointer;
use serde_json::Value;

use super::Extent;
use super::built::{BuildOutput, BuiltObject};

/// Marks an object that kustomize uses during the build but leaves out of the output.
const LOCAL_CONFIG_ANNOTATION: &str = "/metadata/annotations/config.kubernetes.io~1local-config";

/// Describes the first difference between the two builds.
pub(super) fn find_difference(
    builtin: &BuildOutput,
    program: &BuildOutput,
    extent: Extent,
) -> Option<String> {
    if builtin.text == program.text {
        return None;
    }

    let reference_names = updated_reference_names(program, extent);
    let builtin = comparable_objects(builtin, extent);
    let program = comparable_objects(program, extent);
    for index in 0..builtin.len().max(program.len()) {
        let from_builtin = builtin.get(index);
        let from_program = program.get(index);
        let id = from_builtin
            .or(from_program)
            .map_or_default(|built| built.object.id.to_string());

        match (from_builtin, from_program) {
            (Some(from_builtin), Some(from_program)) if from_builtin.text == from_program.text => {}
            (Some(from_builtin), Some(from_program))
                if from_builtin.object.id != from_program.object.id =>
            {
                return Some(format!(
                    "`{id}` built in, `{}` by the program",
                    from_program.object.id
                ));
            }
            (Some(from_builtin), Some(from_program)) => {
                match first_different_path(
                    &from_builtin.object.value,
                    &from_program.object.value,
                    String::new(),
                    &reference_names,
                ) {
                    Some(path) => return Some(format!("`{id}` at `{path}`")),
                    None if from_builtin.object.value == from_program.object.value => {
                        return Some(format!("only the text of `{id}`"));
                    }
                    // The values differ only in ways that are ignored, such as updated references.
                    None => {}
                }
            }
            _ => return Some(format!("`{id}` is in only one build")),
        }
    }

    // All objects agree although the texts differ. That is expected only in a partial build.
    (extent == Extent::Whole).then(|| "the text between objects".to_owned())
}

/// Returns the objects. For a partial build, they are sorted and local objects are left out.
fn comparable_objects(built: &BuildOutput, extent: Extent) -> Vec<&BuiltObject> {
    let mut objects: Vec<&BuiltObject> = built.objects.iter().collect();
    if extent != Extent::Whole {
        objects.retain(|built| {
            built
                .object
                .string_at(LOCAL_CONFIG_ANNOTATION)
                .is_none_or(|value| value == "false")
        });
        objects.sort_by_cached_key(|built| (built.object.id.to_string(), built.text.as_str()));
    }

    objects
}

/// Returns the names that the program may have written into references during a partial build.
fn updated_reference_names(program: &BuildOutput, extent: Extent) -> BTreeSet<&str> {
    if extent == Extent::Whole {
        return BTreeSet::new();
    }
    program
        .objects
        .iter()
        .map(|built| built.object.id.name.as_str())
        .collect()
}

/// Returns the JSON pointer of the first difference. Ignores a reference that was updated in
/// `program`: a string such as `db` that became `prod-db`, where that is one of `reference_names`.
fn first_different_path(
    builtin: &Value,
    program: &Value,
    path: String,
    reference_names: &BTreeSet<&str>,
) -> Option<String> {
    match (builtin, program) {
        (Value::Object(builtin), Value::Object(program)) => {
            builtin.keys().chain(program.keys()).find_map(|key| {
                let [builtin, program] =
                    [builtin, program].map(|fields| fields.get(key).unwrap_or(&Value::Null));
                first_different_path(builtin, program, child_pointer(&path, key), reference_names)
            })
        }
        (Value::Array(builtin), Value::Array(program)) if builtin.len() == program.len() => {
            (0..builtin.len()).find_map(|index| {
                first_different_path(
                    &builtin[index],
                    &program[index],
                    format!("{path}/{index}"),
                    reference_names,
                )
            })
        }
        (Value::String(builtin), Value::String(program))
            if reference_names.contains(program.as_str()) && program.contains(builtin) =>
        {
            None
        }
        _ => (builtin != program).then_some(path),
    }
}

#[cfg(test)]
mod tests {
    use super::super::output::parse;
    use super::*;

    #[test]
    fn reports_the_object_and_path_that_differ() {
        let built = |text: &str| parse(text.to_owned()).unwrap();
        let left =
            built("apiVersion: v1\ndata:\n  a/b: \"1\"\nkind: ConfigMap\nmetadata:\n  name: x\n");
        let right =
            built("apiVersion: v1\ndata:\n  a/b: \"2\"\nkind: ConfigMap\nmetadata:\n  name: x\n");
        assert_eq!(
            find_difference(&left, &right, Extent::Whole).unwrap(),
            "`ConfigMap x` at `/data/a~1b`"
        );
        assert_eq!(find_difference(&left, &left, Extent::Whole), None);
        assert_eq!(
            find_difference(&left, &built(""), Extent::Whole).unwrap(),
            "`ConfigMap x` is in only one build"
        );
    }

    #[test]
    fn order_matters_only_in_whole_builds() {
        let document =
            |name: &str| format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n");
        let built = |names: [&str; 2]| parse(names.map(document).join("---\n")).unwrap();
        assert_eq!(
            find_difference(&built(["x", "y"]), &built(["y", "x"]), Extent::Patched),
            None
        );
        assert!(find_difference(&built(["x", "y"]), &built(["y", "x"]), Extent::Whole).is_some());

        let difference =
            find_difference(&built(["x", "y"]), &built(["z", "x"]), Extent::Accumulated);
        assert_eq!(
            difference.unwrap(),
            "`ConfigMap y` built in, `ConfigMap z` by the program"
        );
    }
}
