//! Tells the definition of a cluster from a reference to its kind, in text that is not parsed.

use std::sync::LazyLock;

use regex::Regex;

use super::{EVEREST_GROUP, Tool};

/// How many lines before and after the kind are taken for its context.
const CONTEXT_LINES: usize = 40;
const COMMENT_MARKERS: [&str; 6] = ["#", "//", "/*", "* ", "{{/*", "{#"];

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is constant")
}

/// Matches the kind, also as generated libraries spell it.
static KIND: LazyLock<Regex> =
    LazyLock::new(|| compile(r"(?-u)[Pp]erconaXtraD[Bb]Cluster(?:V1)?\b"));
static KIND_FIELD: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?-u)[Kk]ind[\\"']* *[:=] *[\\"']*PerconaXtraDBCluster\b"#));
/// Matches a line that compares, declares or queries the kind, or has it in a sentence.
static INSPECTION: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r"(?-u)[=!]=|Cluster\{\}|^\s*(?:type|func|class|import|from|case)\b|\b(?:grep|sed|yq) |",
        r#"[\w"'`] ?PerconaXtraDBCluster [A-Za-z$%]"#
    ))
});
/// Matches the name of a field or block that refers to objects without creating them.
static REFERENCE: LazyLock<Regex> = LazyLock::new(|| {
    compile(concat!(
        r"(?i-u)health|wait|ignore|(?:\b|_)patch|\btargets?\b|targetref|owner_?ref|\bmatch|exclu|",
        r#"mutate|validate|assert|annotations|groupversionkind|k8s_info|^data "|kubectl delete"#
    ))
});
/// Matches the assignment of a field that only a whole cluster needs.
static CLUSTER_FIELD: LazyLock<Regex> = LazyLock::new(|| {
    compile(r#"(?i-u)(?:cr_?version|volume_?spec|secrets_?name)[\\"']*\+? *[:=(]"#)
});
static SPEC_FIELD: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?i-u)\bspec[\\"']*\+? *[:={]|\bspec\.[a-z.]*with"#));
static METADATA_FIELD: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?i-u)\b(?:metadata|objectmeta)[\\"']*\+? *[:={]"#));
static EVEREST_KIND: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?m)^[^#\n]*kind["']? *[:=] *["']?DatabaseCluster(?-u:\b)"#));
static PXC_ENGINE: LazyLock<Regex> =
    LazyLock::new(|| compile(r#"(?-u)type["']? *[:=] *["']?pxc\b"#));

/// Returns whether a file of `tool` defines a cluster.
pub(in crate::discovery) fn defines_cluster(text: &str, tool: &Tool) -> bool {
    text.split("\n---")
        .any(|part| KIND.is_match(part) && has_definition(part, tool))
}

/// Returns whether a text has a `DatabaseCluster` from which Percona Everest creates a cluster.
pub(in crate::discovery) fn defines_everest_cluster(text: &str) -> bool {
    text.contains(EVEREST_GROUP)
        && text.split("\n---").any(|part| {
            EVEREST_KIND.is_match(part) && PXC_ENGINE.is_match(part) && !is_schema(part)
        })
}

/// Returns whether a field with this name refers to objects, as `healthChecks` does.
pub(super) fn is_reference(name: &str) -> bool {
    REFERENCE.is_match(name)
}

fn is_schema(text: &str) -> bool {
    text.contains("CustomResourceDefinition")
        && (text.contains("openAPIV3Schema") || !CLUSTER_FIELD.is_match(text))
}

/// Returns whether one document defines a cluster, judging by the lines that name its kind.
///
/// A line counts if it sets `kind` near a field that only a whole cluster has. Otherwise it must be
/// outside any reference, such as a health check, and the text must look like it builds an object.
fn has_definition(text: &str, tool: &Tool) -> bool {
    if is_schema(text) {
        return false;
    }

    let lines: Vec<&str> = text.lines().filter(|line| is_code(line)).collect();
    // In code, the kind can be a constant or an argument that is far from the other fields.
    let builds_object = match tool {
        Tool::Program(_) => {
            has_match(&lines, &CLUSTER_FIELD)
                || (has_match(&lines, &SPEC_FIELD) && has_match(&lines, &METADATA_FIELD))
        }
        Tool::Language(_) => has_match(&lines, &CLUSTER_FIELD) || has_match(&lines, &SPEC_FIELD),
        Tool::Script | Tool::Make => false,
        _ => has_match(&lines, &CLUSTER_FIELD),
    };

    lines.iter().enumerate().any(|(index, line)| {
        if !KIND.is_match(line) || INSPECTION.is_match(line) {
            return false;
        }

        let start = index.saturating_sub(CONTEXT_LINES);
        let context = &lines[start..lines.len().min(index + CONTEXT_LINES)];
        let is_field = KIND_FIELD.is_match(line);
        if is_field && has_match(context, &CLUSTER_FIELD) {
            return true;
        }

        let parents = enclosing_lines(&lines[start..index], line);
        let before_kind = KIND.split(line).next().unwrap_or_default();
        if is_reference(before_kind) || has_match(&parents, &REFERENCE) {
            return false;
        }

        let is_object = parents.is_empty()
            || has_match(context, &SPEC_FIELD)
            || has_match(context, &METADATA_FIELD);
        builds_object || (is_field && is_object && !matches!(tool, Tool::Program(_)))
    })
}

fn has_match(lines: &[&str], pattern: &Regex) -> bool {
    lines.iter().any(|line| pattern.is_match(line))
}

fn is_code(line: &str) -> bool {
    let line = line.trim_start();
    !line.is_empty() && !COMMENT_MARKERS.iter().any(|mark| line.starts_with(mark))
}

/// Returns the lines that open the blocks around `line`, judging by their indentation.
fn enclosing_lines<'a>(preceding: &[&'a str], line: &str) -> Vec<&'a str> {
    let indentation = |line: &str| line.len() - line.trim_start_matches([' ', '\t', '-']).len();

    let mut depth = indentation(line);
    let mut parents = Vec::new();
    for candidate in preceding.iter().rev() {
        if indentation(candidate) < depth {
            depth = indentation(candidate);
            parents.push(*candidate);
        }
    }
    parents
}
