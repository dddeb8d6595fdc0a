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

use crate::fuzz::case::CaseFiles;
use crate::fuzz::objects::{GeneratedObject, NAMES};
use crate::fuzz::yaml::double_quoted;
use crate::support::random::Random;

/// Values that need quoting, escaping or folding in YAML.
const TEXTS: [&str; 24] = [
    "",
    "x",
    "1",
    "yes",
    "0x1F",
    "2001-01-01",
    "a\nb",
    "a\nb\n",
    "\n\n",
    "  leads\nx",
    "trails \nx\n",
    "\ta\n",
    "a\tb\nc",
    "win\r\nlines\r\n",
    "<a & b>",
    "\u{1b}[0m é 🙂",
    "\u{feff}bom",
    "'\"\\",
    "# not a comment",
    "a: b",
    "$(A) $$(A) $(",
    "{\"a\": \"x\", \"b\": [1, true]}",
    "[{\"a\": \"<x>\"}]\n",
    "a very long text that has to be folded somewhere since it is longer than eighty letters, which is the width\n",
];

/// Returns `configMapGenerator`, `secretGenerator` and their options. Adds the generated objects to
/// `objects`.
pub(crate) fn generators(
    random: &mut Random,
    objects: &mut Vec<GeneratedObject>,
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = String::new();
    if random.one_in(3) {
        let options = [
            "disableNameSuffixHash: true",
            "labels: {g: \"1\", app: gen}",
            "annotations: {g: x, last: 'true'}",
            "immutable: true",
        ];
        out.push_str(&format!(
            "generatorOptions: {{{}}}\n",
            random.pick(&options)
        ));
    }

    for (field, kind) in [
        ("configMapGenerator", "ConfigMap"),
        ("secretGenerator", "Secret"),
    ] {
        if random.one_in(2) {
            continue;
        }
        out.push_str(&format!("{field}:\n"));
        for index in 0..=random.below(2) {
            out.push_str(&generator(random, kind, index, objects, files, folder));
        }
    }

    out
}

/// Returns one generator entry, which either creates an object or overrides an existing one.
fn generator(
    random: &mut Random,
    kind: &'static str,
    index: usize,
    objects: &mut Vec<GeneratedObject>,
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let same_kind: Vec<&GeneratedObject> = objects
        .iter()
        .filter(|object| object.kind == kind)
        .collect();
    let overridden = if same_kind.is_empty() || random.one_in(3) {
        None
    } else {
        Some(same_kind[random.below(same_kind.len())].clone())
    };
    let name = match &overridden {
        Some(object) => object.name.clone(),
        None if random.one_in(4) => random.pick(&NAMES).to_owned(),
        None => format!("gen{index}-{}", &folder[..1]),
    };
    let mut out = format!("- name: {name}\n");
    let namespace = match &overridden {
        Some(object) => object.namespace,
        None => random.one_in(8).then_some("ns-a"),
    };
    if let Some(namespace) = namespace {
        out.push_str(&format!("  namespace: {namespace}\n"));
    }

    if overridden.is_some() || random.one_in(20) {
        out.push_str(&format!(
            "  behavior: {}\n",
            random.pick(&[
                "merge", "merge", "merge", "replace", "replace", "replace", "create"
            ])
        ));
    }

    if random.one_in(3) {
        let options = [
            "disableNameSuffixHash: true",
            "labels: {app: own}",
            "annotations: {last: null, own: \"2\"}",
            "immutable: true",
        ];
        out.push_str(&format!("  options: {{{}}}\n", random.pick(&options)));
    }

    if kind == "Secret" && random.one_in(3) {
        out.push_str(&format!(
            "  type: {}\n",
            random.pick(&["Opaque", "kubernetes.io/tls", "\"1\""])
        ));
    }

    out.push_str(&sources(random, &format!("{kind}{index}"), files, folder));
    if overridden.is_none() {
        objects.push(GeneratedObject {
            api_version: "v1",
            kind,
            name,
            namespace,
        });
    }

    out
}

/// Returns the `literals`, `files` and `env` fields of a generator. New files are named after
/// `stem`.
fn sources(random: &mut Random, stem: &str, files: &mut CaseFiles, folder: &str) -> String {
    let mut out = String::new();
    if random.one_in(2) {
        let count = random.below(4);
        let pairs: Vec<String> = (0..count)
            .map(|index| {
                // A kustomization may not hold control characters, not even escaped ones.
                let text = TEXTS[random.below(TEXTS.len())].replace('\u{1b}', "");
                let text = if random.one_in(4) {
                    format!("'{text}'")
                } else {
                    text
                };
                double_quoted(&format!(
                    "{}{index}={text}",
                    random.pick(&["k", "K.", "l-", "_"])
                ))
            })
            .collect();

        out.push_str(&format!("  literals: [{}]\n", pairs.join(", ")));
    }

    let file = format!("{stem}.txt");
    if random.one_in(2) {
        let text: String = (0..=random.below(3))
            .map(|_| TEXTS[random.below(TEXTS.len())])
            .collect();
        files.insert(format!("{folder}/{file}"), text);
        // `F` stands for the file's name.
        out.push_str(&format!(
            "  files: [{}]\n",
            random
                .pick(&["F", "F", "key=F", "./F", "k.y=F, F"])
                .replace('F', &file)
        ));
    }

    if random.one_in(3) {
        let mut text = String::new();
        for index in 0..random.below(5) {
            let value = TEXTS[random.below(TEXTS.len())].replace('\n', " ");
            // In these templates, `@` stands for the index and `#` for the value.
            let line = random.pick(&[
                "E@=#",
                "  E@=#",
                "# no",
                "",
                "E@",
                "E@ =#",
                "export@=#",
                "E@=\"#\"",
            ]);

            text.push_str(&line.replace('@', &index.to_string()).replace('#', &value));
            text.push_str(random.pick(&["\n", "\n", "\r\n"]));
        }

        files.insert(format!("{folder}/{stem}.env"), text);
        out.push_str(&format!("  env: {stem}.env\n"));
    }

    out
}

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

/// Adds a file with custom field specs for the built-in transformers, and returns the field that
/// loads it.
fn configurations(random: &mut Random, files: &mut CaseFiles, folder: &str) -> String {
    let mut out = String::new();
    for transformer in [
        "namePrefix",
        "nameSuffix",
        "namespace",
        "commonLabels",
        "labels",
        "templateLabels",
        "commonAnnotations",
        "images",
        "replicas",
        "varReference",
    ] {
        if !random.one_in(4) {
            continue;
        }

        out.push_str(&format!("{transformer}:\n"));
        for _ in 0..=random.below(2) {
            let path = match transformer {
                "namePrefix" | "nameSuffix" => {
                    random.pick(&["spec/name", "metadata/name", "spec/list/name"])
                }
                "namespace" => random.pick(&[
                    "spec/namespace",
                    "metadata/namespace",
                    "subjects/namespace",
                    "metadata/name",
                ]),
                "images" | "replicas" => {
                    random.pick(&["spec/image", "spec/replicas", "spec/list[]/image"])
                }
                "varReference" => random.pick(&[
                    "spec",
                    "data",
                    "metadata/name",
                    "spec/list",
                    "spec/template/spec/containers/env",
                ]),
                _ => random.pick(&[
                    "spec/labels",
                    "metadata/labels",
                    "metadata/annotations",
                    "spec/template/metadata/labels",
                    "spec/list/labels",
                ]),
            };

            let kind = random.pick(&[
                "",
                "kind: Foo, ",
                "kind: Deployment, ",
                "group: example.com, kind: Foo, ",
                "kind: ConfigMap, ",
                "version: v1, ",
            ]);

            let create = if random.one_in(5) {
                ", create: true"
            } else {
                ""
            };
            out.push_str(&format!("- {{{kind}path: {path}{create}}}\n"));
        }
    }

    if random.one_in(2) {
        out.push_str(&name_references(random));
    }

    files.insert(format!("{folder}/config.yaml"), out);
    "configurations: [config.yaml]\n".to_owned()
}

/// Returns a `nameReference` configuration, which declares fields that contain the name of another
/// object.
fn name_references(random: &mut Random) -> String {
    let mut out = String::new();
    out.push_str("nameReference:\n");
    for _ in 0..=random.below(2) {
        let target = random.pick(&[
            "kind: ConfigMap\n  version: v1",
            "kind: Secret",
            "kind: Foo",
            "kind: Deployment\n  group: apps",
            "version: v1",
        ]);
        let referrer = random.pick(&[
            "kind: Foo",
            "kind: Deployment",
            "kind: ConfigMap",
            "group: apps",
        ]);

        let path = random.pick(&[
            "spec/ref",
            "spec/list/name",
            "metadata/annotations/ref",
            "data/k0",
            "spec/template/spec/containers/name",
        ]);

        out.push_str(&format!(
            "- {target}\n  fieldSpecs: [{{{referrer}, path: {path}}}]\n"
        ));
    }

    out
}

/// Returns the fields of a selector that is derived from one of `objects`.
fn selector(random: &mut Random, objects: &[GeneratedObject]) -> String {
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
fn field_path(random: &mut Random, kind: &str) -> String {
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

    if random.one_in(3) || specific.is_empty() {
        random.pick(&common).to_owned()
    } else {
        random.pick(specific).to_owned()
    }
}

fn replacements(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = String::new();
    for _ in 0..=random.below(2) {
        let object = objects[random.below(objects.len())].clone();
        let mut source = format!("kind: {}, name: {}", object.kind, object.name);
        if let Some(namespace) = object.namespace {
            source.push_str(&format!(", namespace: {namespace}"));
        }

        if random.one_in(2) {
            source.push_str(&format!(
                ", fieldPath: '{}'",
                field_path(random, object.kind)
            ));
        }

        let options = [
            "",
            "",
            "",
            ", options: {delimiter: \"-\"}",
            ", options: {delimiter: \":\", index: 1}",
        ];
        source.push_str(random.pick(&options));
        let mut targets = String::new();

        for _ in 0..=random.below(2) {
            let target_kind = objects[random.below(objects.len())].kind;
            let mut select = if random.one_in(2) {
                format!("kind: {target_kind}")
            } else {
                selector(random, objects)
            };
            if random.one_in(5) {
                select.push_str(", labelSelector: app=l1");
            }

            let mut target = format!("select: {{{select}}}");
            if random.one_in(4) {
                target.push_str(&format!(", reject: [{{{}}}]", selector(random, objects)));
            }

            if !random.one_in(6) {
                target.push_str(&format!(
                    ", fieldPaths: ['{}']",
                    field_path(random, target_kind)
                ));
            }

            target.push_str(random.pick(&[
                "",
                ", options: {create: true}",
                ", options: {delimiter: \"-\", index: 1}",
                ", options: {delimiter: \"/\", index: -1, create: true}",
            ]));

            targets.push_str(&format!("  - {{{target}}}\n"));
        }

        let from = if random.one_in(10) {
            "sourceValue: given".to_owned()
        } else {
            format!("source: {{{source}}}")
        };
        out.push_str(&format!("- {from}\n  targets:\n{targets}"));
    }

    if random.one_in(4) {
        files.insert(format!("{folder}/replace.yaml"), out);
        return "replacements: [{path: replace.yaml}]\n".to_owned();
    }

    format!("replacements:\n{out}")
}

/// Returns `vars`, and adds a Deployment that uses them. Their names start with the first letter of
/// `folder`.
fn variables(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let mut out = "vars:\n".to_owned();
    for name in ["A", "B"].iter().take(1 + random.below(2)) {
        let object = objects[random.below(objects.len())].clone();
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
    files.insert(format!("{folder}/vars.yaml"), text);

    out
}

/// Adds a file with configurations of built-in transformer plugins, and returns the field that
/// loads it.
fn plugins(
    random: &mut Random,
    objects: &[GeneratedObject],
    files: &mut CaseFiles,
    folder: &str,
) -> String {
    let specs = [
        "[{path: metadata/name}]",
        "[{path: metadata/labels, create: true}]",
        "[{path: spec/labels, kind: Foo, create: true}, {path: metadata/annotations, create: true}]",
        "[{path: spec/image}, {path: spec/name, kind: Foo}]",
        "[{path: spec/replicas, create: true}, {path: spec/namespace, kind: Deployment, create: true}]",
    ];
    let mut text = String::new();

    for index in 0..=random.below(2) {
        let target = selector(random, objects);
        let body = match random.below(9) {
            0 => "kind: PrefixTransformer\nprefix: t-".to_owned(),
            1 => "kind: PrefixSuffixTransformer\nprefix: t-\nsuffix: \"\"".to_owned(),
            2 => "kind: LabelTransformer\nlabels: {t: \"1\", app: l1}".to_owned(),
            3 => "kind: AnnotationsTransformer\nannotations: {t: x, last: \"2\"}".to_owned(),
            4 => "kind: ImageTagTransformer\nimageTag: {name: nginx, newTag: t}".to_owned(),
            5 => "kind: SuffixTransformer\nsuffix: -t".to_owned(),
            6 => format!(
                "kind: PatchTransformer\npatch: '[{{\"op\": \"add\", \"path\": \"/t\", \"value\": 1}}]'\ntarget: {{{target}}}"
            ),
            7 => format!(
                "kind: ReplacementTransformer\nreplacements: [{{source: {{{target}}}, targets: [{{select: {{kind: Foo}}, fieldPaths: [spec.t], options: {{create: true}}}}]}}]"
            ),
            _ => "kind: NamespaceTransformer".to_owned(),
        };

        // A plugin selects what it changes either with a target or with field specs.
        let needs_field_specs = !body.contains("target");
        // The namespace transformer takes its value from its own `metadata.namespace`.
        let name = if body.contains("Namespace") {
            "t, namespace: ns"
        } else {
            "t"
        };
        text.push_str(&format!(
            "---\napiVersion: builtin\n{body}\nmetadata: {{name: {name}{index}}}\n"
        ));

        if needs_field_specs {
            text.push_str(&format!("fieldSpecs: {}\n", random.pick(&specs)));
        }
    }

    files.insert(format!("{folder}/plugins.yaml"), text);
    "transformers: [plugins.yaml]\n".to_owned()
}
