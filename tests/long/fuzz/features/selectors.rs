//! Generates random references to objects and their fields for the fuzzer. Most of them match
//! something, and some do not.

use crate::fuzz::objects::GeneratedObject;
use crate::support::random::Random;

/// Returns the fields of a selector that is derived from one of `objects`.
pub(super) fn selector(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let object = &objects[random.below(objects.len())];
    match random.below(10) {
        0 => format!("kind: {}", object.kind),
        1 => format!("name: {}", object.name),
        2 => format!(
            "kind: {}, namespace: {}",
            object.kind,
            object.namespace.unwrap_or("default")
        ),
        8 => format!("name: '{}.*'", &object.name[..1]),
        9 => format!("kind: '{}|Foo', name: '.*-.*'", object.kind),
        _ => format!("kind: {}, name: {}", object.kind, object.name),
    }
}

/// Returns a field path that an object of this kind may have.
pub(super) fn field_path(random: &mut Random, kind: &str) -> String {
    let common = [
        "metadata.name",
        "metadata.labels.app",
        "metadata.annotations.last",
        "metadata.annotations.[example.com/z]",
        "metadata.namespace",
    ];
    let specific: &[&str] = match kind {
        "Deployment" | "StatefulSet" | "DaemonSet" => &[
            "spec.template.spec.containers.[name=c0].image",
            "spec.template.spec.containers.0.name",
            "spec.template.spec.containers.*.image",
            "spec.template.spec.containers.[name=c].name",
            "spec.replicas",
            "spec.template.spec.containers.[name=c0].env.[name=A].value",
            "spec.template.spec.containers",
        ],
        "ConfigMap" | "Secret" => &[
            "data.k0",
            "data.k1",
            "data.new",
            "data",
            "data.F\\.txt",
            "data.k0.a",
            "data.k1.b.0",
            "data.k0.0.a",
        ],
        "Service" => &[
            "spec.ports.0.port",
            "spec.ports.[port=443].name",
            "spec.selector.app",
            "spec.ports.-",
        ],
        _ => &["spec", "spec.ref", "spec.alpha", "spec.list.0"],
    };

    if random.one_in(3) {
        random.pick(&common).to_owned()
    } else {
        random.pick(specific).to_owned()
    }
}
