//! Generates random `configMapGenerator` and `secretGenerator` fields for the fuzzer.
//!
//! The functions return YAML text. `folder` has the kustomization that gets this text, and `files`
//! collects the files that it refers to.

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
        // The first letter of the folder keeps the names of different kustomizations apart.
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

    // Now and then, a new object gets a `behavior` too, which is usually an error.
    if overridden.is_some() || random.one_in(20) {
        let behavior = random.pick(&[
            "merge", "merge", "merge", "replace", "replace", "replace", "create",
        ]);
        out.push_str(&format!("  behavior: {behavior}\n"));
    }

    out.push_str(&options_and_type(random, kind));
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

fn options_and_type(random: &mut Random, kind: &str) -> String {
    let mut out = String::new();
    if random.one_in(3) {
        let option = random.pick(&[
            "disableNameSuffixHash: true",
            "labels: {app: own}",
            "annotations: {last: null, own: \"2\"}",
            "immutable: true",
        ]);
        out.push_str(&format!("  options: {{{option}}}\n"));
    }

    if kind == "Secret" && random.one_in(3) {
        let secret_type = random.pick(&["Opaque", "kubernetes.io/tls", "\"1\""]);
        out.push_str(&format!("  type: {secret_type}\n"));
    }

    out
}

/// Returns the `literals`, `files` and `env` fields of a generator. New files are named after
/// `stem`.
fn sources(random: &mut Random, stem: &str, files: &mut CaseFiles, folder: &str) -> String {
    let mut out = String::new();
    if random.one_in(2) {
        let literals: Vec<String> = (0..random.below(4))
            .map(|index| literal(random, index))
            .collect();
        out.push_str(&format!("  literals: [{}]\n", literals.join(", ")));
    }

    if random.one_in(2) {
        let file = format!("{stem}.txt");
        let text: String = (0..=random.below(3)).map(|_| random.pick(&TEXTS)).collect();
        files.insert(format!("{folder}/{file}"), text);
        let entries = random.pick(&["FILE", "FILE", "key=FILE", "./FILE", "k.y=FILE, FILE"]);
        out.push_str(&format!("  files: [{}]\n", entries.replace("FILE", &file)));
    }

    if random.one_in(3) {
        files.insert(format!("{folder}/{stem}.env"), env_file(random));
        out.push_str(&format!("  env: {stem}.env\n"));
    }

    out
}

/// Returns a quoted `KEY=VALUE`. `index` makes the key unique.
fn literal(random: &mut Random, index: usize) -> String {
    // A kustomization may not hold control characters, not even escaped ones.
    let mut value = random.pick(&TEXTS).replace('\u{1b}', "");
    if random.one_in(4) {
        value = format!("'{value}'");
    }
    let key_prefix = random.pick(&["k", "K.", "l-", "_"]);
    double_quoted(&format!("{key_prefix}{index}={value}"))
}

/// Returns a file of valid and invalid `KEY=VALUE` lines.
fn env_file(random: &mut Random) -> String {
    let mut text = String::new();
    for index in 0..random.below(5) {
        let value = random.pick(&TEXTS).replace('\n', " ");
        let line = match random.below(8) {
            0 => format!("E{index}={value}"),
            1 => format!("  E{index}={value}"),
            2 => format!("{value} no"),
            3 => String::new(),
            4 => format!("E{index}"),
            5 => format!("E{index} ={value}"),
            6 => format!("export{index}={value}"),
            _ => format!("E{index}=\"{value}\""),
        };

        text.push_str(&line);
        text.push_str(random.pick(&["\n", "\n", "\r\n"]));
    }

    text
}
