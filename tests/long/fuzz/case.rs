//! Generates the input of one fuzz case: a base, an overlay and sometimes a component, with random
//! transformers and patches.
//!
//! The base is in the folder `base`, the overlay in `over`, and the component in `part`.
//!
//! Most functions return YAML text. They add any file that this text needs to `files`, and record
//! new objects in `objects`, so that later patches can target them.
#![expect(
    clippy::format_push_string,
    reason = "text is built piece by piece, speed does not matter"
)]

use std::collections::BTreeMap;

use crate::fuzz::features;
use crate::fuzz::objects::{GeneratedObject, generate_object, pod};
use crate::fuzz::yaml::{YamlGenerator, double_quoted};
use crate::support::random::Random;

/// File contents by path. The folder to build is `over`.
pub(crate) type CaseFiles = BTreeMap<String, String>;

pub(crate) fn generate_case(seed: u64) -> CaseFiles {
    let mut random = Random::new(seed);
    let mut files = CaseFiles::new();
    let mut objects = Vec::new();
    let mut base = "resources:\n".to_owned();
    for file in 0..=random.below(2) {
        let text = resource_file(&mut random, &mut objects);
        files.insert(format!("base/r{file}.yaml"), text);
        base.push_str(&format!("- r{file}.yaml\n"));
    }

    if random.one_in(3) {
        base.push_str(&transformers(&mut random, &mut objects, &mut files, "base"));
    }
    // If `transformers` chose `vars`, it also wrote a Deployment that uses them.
    if files.contains_key("base/vars.yaml") {
        base = base.replacen("resources:\n", "resources:\n- vars.yaml\n", 1);
    }

    files.insert("base/kustomization.yaml".to_owned(), base);
    let mut overlay = "resources:\n- ../base\n".to_owned();
    if random.one_in(3) {
        files.insert(
            "over/own.yaml".to_owned(),
            resource_file(&mut random, &mut objects),
        );
        overlay.push_str("- own.yaml\n");
    }

    if random.one_in(4) {
        let text = transformers(&mut random, &mut objects, &mut files, "part");
        let head = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n";
        files.insert(
            "part/kustomization.yaml".to_owned(),
            format!("{head}{text}"),
        );
        overlay.push_str("components: [../part]\n");
    }

    overlay.push_str(&transformers(&mut random, &mut objects, &mut files, "over"));
    if random.one_in(3) {
        overlay.push_str("sortOptions: {order: fifo}\n");
    }
    if files.contains_key("over/vars.yaml") {
        overlay = overlay.replacen("resources:\n", "resources:\n- vars.yaml\n", 1);
    }

    files.insert("over/kustomization.yaml".to_owned(), overlay);
    files
}

/// Returns a file with one to four objects, and random separators and line endings.
fn resource_file(random: &mut Random, objects: &mut Vec<GeneratedObject>) -> String {
    let mut out = String::new();
    let count = 1 + random.below(4);
    for index in 0..count {
        let (object, text) = generate_object(random);
        objects.push(object);
        if index > 0 {
            out.push_str(random.pick(&["---\n", "---\n", "--- # next\n", "---\n---\n"]));
        }
        out.push_str(&text);
    }

    match random.below(12) {
        0 => out.truncate(out.trim_end_matches('\n').len()),
        1 => out = out.replace('\n', "\r\n"),
        2 => out.push_str("---\n"),
        3 => out.push_str(&list_document(random, objects)),
        _ => {}
    }

    out
}

/// Returns a `List` document with one or two objects.
fn list_document(random: &mut Random, objects: &mut Vec<GeneratedObject>) -> String {
    let mut out = format!(
        "---\napiVersion: v1\nkind: {}\nitems:\n",
        random.pick(&["List", "ConfigMapList"])
    );
    for _ in 0..=random.below(2) {
        let (object, text) = generate_object(random);
        objects.push(object);
        out.push_str(&format!("- {}\n", text.trim_end().replace('\n', "\n  ")));
    }
    out
}

/// Returns the generator, transformer and patch fields for the kustomization in `folder`.
fn transformers(
    random: &mut Random,
    objects: &mut Vec<GeneratedObject>,
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = String::new();
    let uses_advanced_features = random.one_in(2);
    if uses_advanced_features {
        out.push_str(&features::generators(random, objects, files, folder));
    }

    for (field, values) in [
        ("namespace", &["ns-b", "\"01\"", "default"][..]),
        ("namePrefix", &["p-", "\"1\""][..]),
        ("nameSuffix", &["-s", "\"-2\""][..]),
    ] {
        if random.one_in(4) {
            out.push_str(&format!("{field}: {}\n", random.pick(values)));
        }
    }

    if random.one_in(4) {
        out.push_str(&format!(
            "commonLabels: {{app: {}, new: \"true\"}}\n",
            random.pick(&["l2", "\"3\""])
        ));
    }

    if random.one_in(4) {
        let flags = random.pick(&[
            "",
            "\n  includeSelectors: true",
            "\n  includeTemplates: true",
            "\n  fields: [{path: spec/x/labels, create: true, kind: Foo}]",
        ]);
        out.push_str(&format!("labels:\n- pairs: {{app: l3, team: t}}{flags}\n"));
    }

    if random.one_in(5) {
        let value = random.pick(&["v", "\"1\"", "'true'", "\"a\\nb\""]);
        out.push_str(&format!(
            "commonAnnotations: {{note: {value}, example.com/z: w}}\n"
        ));
    }

    if random.one_in(4) {
        let change = random.pick(&[
            "newTag: v9",
            "newName: other/img",
            "digest: sha256:00",
            "tagSuffix: -x",
            "newName: nn\n  newTag: \"1\"",
        ]);

        out.push_str(&format!(
            "images:\n- name: {}\n  {change}\n",
            random.pick(&["nginx", "reg.io:5000/a/b", "redis", "n.*x"])
        ));
    }

    if random.one_in(8)
        && let Some(object) = objects
            .iter()
            .find(|object| matches!(object.kind, "Deployment" | "StatefulSet"))
    {
        out.push_str(&format!(
            "replicas: [{{name: {}, count: {}}}]\n",
            object.name,
            random.below(9)
        ));
    }

    out.push_str(&patch_fields(random, objects, files, folder));
    if uses_advanced_features {
        out.push_str(&features::advanced_fields(random, objects, files, folder));
    }

    // A component has no other fields, so always return at least one.
    if out.is_empty() {
        "namePrefix: q-\n".to_owned()
    } else {
        out
    }
}

/// Returns some of `patches`, `patchesStrategicMerge` and `patchesJson6902`.
fn patch_fields(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = String::new();
    if random.one_in(2) && !objects.is_empty() {
        out.push_str("patches:\n");
        for index in 0..=random.below(2) {
            out.push_str(&patch_entry(
                random,
                objects,
                files,
                &format!("{folder}/p{index}.yaml"),
            ));
        }
    }

    if random.one_in(6) && !objects.is_empty() {
        files.insert(
            format!("{folder}/old.yaml"),
            strategic_merge_patch(random, objects),
        );
        out.push_str("patchesStrategicMerge: [old.yaml]\n");
    }

    if random.one_in(8) && !objects.is_empty() {
        let object = &objects[random.below(objects.len())];
        files.insert(format!("{folder}/old-json.yaml"), json_patch(random));
        let (group, version) = object
            .api_version
            .split_once('/')
            .unwrap_or(("", object.api_version));
        out.push_str(&format!(
            "patchesJson6902:\n- target: {{group: {group:?}, version: {version}, kind: {}, name: {}}}\n  path: old-json.yaml\n",
            object.kind, object.name
        ));
    }

    out
}

/// Returns an entry of `patches`. The patch is either inline or stored in `file`.
fn patch_entry(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    file: &str,
) -> String {
    let is_json_patch = random.one_in(3);
    let text = if is_json_patch {
        json_patch(random)
    } else {
        strategic_merge_patch(random, objects)
    };
    let mut out = match random.below(4) {
        0 | 1 => {
            files.insert(file.to_owned(), text);
            format!(
                "- path: {}\n",
                file.rsplit('/').next().expect("a path has a name")
            )
        }
        2 => format!(
            "- patch: |-\n    {}\n",
            text.trim_end().replace('\n', "\n    ")
        ),
        _ => format!("- patch: {}\n", double_quoted(&text)),
    };

    // A JSON patch always needs a target. A strategic merge patch can name its object itself.
    if is_json_patch || random.one_in(3) {
        let object = &objects[random.below(objects.len())];
        let target = match random.below(6) {
            0 => format!("kind: {}", object.kind),
            1 => format!("name: {}.*", &object.name[..1]),
            2 => "labelSelector: \"app in (l1, l2), last\"".to_owned(),
            3 => format!("annotationSelector: last=v, kind: {}", object.kind),
            4 => format!(
                "kind: {}|Foo, namespace: {}",
                object.kind,
                object.namespace.unwrap_or("default")
            ),
            _ => format!("kind: {}, name: {}", object.kind, object.name),
        };

        out.push_str(&format!("  target: {{{target}}}\n"));
    }

    if !is_json_patch && random.one_in(6) {
        out.push_str(random.pick(&[
            "  options: {allowNameChange: true}\n",
            "  options: {allowKindChange: true}\n",
        ]));
    }

    out
}

fn strategic_merge_patch(random: &mut Random, objects: &[GeneratedObject]) -> String {
    let object = &objects[random.below(objects.len())];
    let namespace = object
        .namespace
        .map_or_default(|namespace| format!("  namespace: {namespace}\n"));
    let name = if random.one_in(30) {
        "renamed"
    } else {
        &object.name
    };
    let mut out = format!(
        "apiVersion: {}\nkind: {}\nmetadata:\n  name: {name}\n{namespace}",
        object.api_version, object.kind
    );

    match random.below(8) {
        0 => out.push_str("  labels: {app: patched, tier: null}\n"),
        1 => out.push_str("  annotations: {last: null, added: \"1\"}\n"),
        2 => out.push_str(random.pick(&[
            "  labels: null\n",
            "  annotations: null\n",
            "  annotations: {$patch: replace, only: x}\n",
            "  finalizers: [f1, f2]\n",
        ])),
        _ => {}
    }

    if random.one_in(14) {
        out.push_str(random.pick(&["$patch: delete\n", "$patch: replace\n"]));
    }

    match object.kind {
        "Deployment" | "StatefulSet" | "DaemonSet" => {
            let directive =
                random.pick(&["", "", "", "      - $patch: replace\n", "      - name: c1\n        $patch: delete\n"]);
            let pod = pod(random, 6);
            let pod = pod.replacen("containers:\n", &format!("containers:\n{directive}"), 1);
            let replicas = random.pick(&["", "  replicas: 5\n", "  replicas: null\n", "  replicas: \"7\"\n"]);
            out.push_str(&format!(
                "spec:\n{replicas}  template:\n    metadata: {{labels: {{app: tpl}}}}\n    spec:\n{pod}"
            ));
        }
        "Service" => out.push_str(random.pick(&[
            "spec:\n  ports:\n  - port: 80\n    nodePort: 30000\n",
            "spec:\n  ports:\n  - {port: 443, protocol: TCP, $patch: delete}\n",
            "spec:\n  ports:\n  - {port: 9000, protocol: UDP}\n  selector: {$patch: replace, z: y}\n",
        ])),
        "ConfigMap" | "Secret" => {
            let mut yaml = YamlGenerator::new(random);
            out.push_str("data:\n");
            for index in 0..=yaml.random.below(3) {
                out.push_str(&format!("  k{index}:{}", yaml.value(2, 0)));
            }
        }
        "Foo" => {
            let mut yaml = YamlGenerator::new(random);
            out.push_str(&format!("spec:{}", yaml.block_map(2, 3)));
        }
        _ => {}
    }

    out
}

/// Returns a JSON 6902 patch, written as JSON or as YAML.
fn json_patch(random: &mut Random) -> String {
    let mut out = String::new();
    let is_json = random.one_in(4);
    for index in 0..=random.below(2) {
        let path_may_be_missing = random.one_in(5);
        let path = if path_may_be_missing {
            random.pick(&[
                "/metadata/labels/app",
                "/metadata/annotations/example.com~1z",
                "/spec/replicas",
                "/spec/ports/0",
                "/spec/template/spec/containers/0/image",
                "/spec/template/spec/containers/-",
                "/data/k0",
                "/spec/alpha",
                "/spec/template/spec/containers/-1/name",
                "/spec",
                "/metadata/name",
                "/metadata/namespace",
            ])
        } else {
            random.pick(&[
                "/metadata/annotations/x",
                "/metadata/extra",
                "/extra",
                "/kind",
                "/metadata/annotations/y~0z",
            ])
        };

        let operation = random.pick(if path_may_be_missing {
            &["add", "replace", "remove", "test", "copy", "move"]
        } else {
            &["add", "add", "replace"]
        });
        let value = if is_json {
            random
                .pick(&[
                    "1",
                    "\"1\"",
                    "null",
                    "true",
                    "1.50",
                    "{\"a\": 9007199254740993}",
                    "\"<b>\"",
                    "[]",
                ])
                .to_owned()
        } else {
            let mut yaml = YamlGenerator::new(random);
            if yaml.random.one_in(3) {
                yaml.flow(1)
            } else {
                yaml.scalar()
            }
        };

        let from = "/metadata/labels/last";
        if is_json {
            let separator = if index == 0 { "[" } else { "," };
            out.push_str(&format!(
                "{separator}{{\"op\": \"{operation}\", \"path\": \"{path}\", \"from\": \"{from}\", \"value\": {value}}}\n"
            ));
        } else {
            out.push_str(&format!("- op: {operation}\n  path: {path}\n"));
            match operation {
                "copy" | "move" => out.push_str(&format!("  from: {from}\n")),
                "remove" => {}
                _ => out.push_str(&format!("  value: {value}\n")),
            }
        }
    }

    if is_json {
        out.push_str("]\n");
    }

    out
}
