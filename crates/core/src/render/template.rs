//! Renders the embedded templates of the files that leeward writes.
//!
//! Values are escaped so that they cannot change a file's structure: as JSON (which is valid YAML)
//! in `*.yaml.j2`, as one shell word in `*.sh.j2`, and as HTML in `*.html.j2`. Never print a
//! template error with `{:#}` or `{:?}`, which include the values.

use std::sync::LazyLock;

use anyhow::{Context as _, anyhow};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::Value;
use minijinja::{
    AutoEscape, Environment, Error, ErrorKind, UndefinedBehavior, default_auto_escape_callback,
    escape_formatter,
};
use regex::Regex;
use serde::Serialize;

use crate::redact::{ADDRESS_FIELDS, Resolved};
use crate::suggestion::quoted;

/// Pairs each file name with the content of that file in `templates/`.
macro_rules! embed {
    ($($name:literal,)+) => {
        &[$(($name, include_str!(concat!("../../templates/", $name)))),+]
    };
}

/// Every template by name; a test compares this table with the folder.
const TEMPLATES: &[(&str, &str)] = embed![
    "admission-policy.sh.j2",
    "backup-patch.yaml.j2",
    "config.yaml.j2",
    "copy.sh.j2",
    "created-kustomization.yaml.j2",
    "cronjob-base.yaml.j2",
    "cronjob-site.yaml.j2",
    "cronjob.sh.j2",
    "cronjob.yaml.j2",
    "delete.sh.j2",
    "drill-functions.sh.j2",
    "drill-rbac.yaml.j2",
    "gitlab-include.yaml.j2",
    "gitlab-jobs.yaml.j2",
    "incident.yaml.j2",
    "overlay-kustomization.yaml.j2",
    "rbac.sh.j2",
    "rbac.yaml.j2",
    "readiness.css",
    "readiness.html.j2",
    "restore-binlogs.yaml.j2",
    "restore-copy.yaml.j2",
    "restore-gap.yaml.j2",
    "restore-volume.yaml.j2",
    "restore.yaml.j2",
    "site-check.sh.j2",
    "site-functions.sh.j2",
    "site-secrets.sh.j2",
    "values-edit.yaml.j2",
    "workflow.yaml.j2",
];

/// The templates. Each is parsed on first use.
static ENVIRONMENT: LazyLock<Environment> = LazyLock::new(|| {
    let syntax = SyntaxConfig::builder()
        .keep_trailing_newline(true)
        .build()
        .expect("the syntax is constant");
    let mut environment = Environment::new();
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_syntax(syntax);
    environment.add_filter("comment", comment_filter);
    environment.add_filter("word", word_filter);
    environment.add_filter("setting", setting_filter);
    environment.add_filter("manifest", manifest_filter);
    environment.set_auto_escape_callback(|name| {
        let is_script = name.ends_with(".sh.j2");
        if is_script {
            AutoEscape::Custom("shell".into())
        } else {
            default_auto_escape_callback(name)
        }
    });

    // `Custom` is the shell mode from above. The `comment` filter marks its checked text as safe.
    environment.set_formatter(|output, state, value| match state.auto_escape() {
        AutoEscape::Custom(_) if value.is_safe() => Ok(output.write_str(&value.to_string())?),
        AutoEscape::Custom(_) => Ok(output.write_str(&quoted(&value.to_string()))?),
        _ => escape_formatter(output, state, value),
    });
    environment.set_loader(|wanted| {
        let template = TEMPLATES.iter().find(|(name, _)| *name == wanted);
        Ok(template.map(|(_, source)| (*source).to_owned()))
    });

    environment
});

/// Returns a rendered file.
///
/// # Errors
/// Fails if a field is missing from `context`, or if a value for a comment contains a line break.
pub(crate) fn render(name: &str, context: &impl Serialize) -> anyhow::Result<Vec<u8>> {
    let rendered = ENVIRONMENT
        .get_template(name)
        .and_then(|template| template.render(minijinja::value::Serde(context)));
    let text = rendered.map_err(|error| {
        anyhow!(
            "{} in line {}",
            describe_error(&error),
            error.line().unwrap_or_default()
        )
    });

    let mut text = text.with_context(|| format!("failed to render template `{name}`"))?;

    // JSON leaves these unescaped in a string, but go-yaml ends the line there.
    if name.ends_with(".yaml.j2") {
        for separator in ['\u{85}', '\u{2028}', '\u{2029}'] {
            text = text.replace(separator, &format!("\\u{:04x}", u32::from(separator)));
        }
    }
    Ok(text.into_bytes())
}

/// Describes an error without the values of the context.
fn describe_error(error: &Error) -> String {
    match (error.kind(), error.detail()) {
        (ErrorKind::InvalidOperation, Some(detail)) => detail.to_owned(),
        (kind, _) => kind.to_string(),
    }
}

/// The `comment` filter. Writes text unquoted, and rejects characters that could end the comment.
fn comment_filter(text: &str) -> Result<Value, Error> {
    if text
        .chars()
        .any(|c| c.is_control() || matches!(c, '\u{85}' | '\u{2028}' | '\u{2029}' | '\u{feff}'))
    {
        return Err(Error::new(
            ErrorKind::InvalidOperation,
            "a text for a comment has a line break or control character",
        ));
    }
    Ok(Value::from_safe_string(text.to_owned()))
}

/// The `setting` filter. Writes a setting of the storage at `endpoint` as one shell word, with variables
/// for its secret parts.
fn setting_filter(setting: &str, endpoint: &str) -> Value {
    let argument = Resolved::at(endpoint, setting).to_argument();
    Value::from_safe_string(argument.to_shell_word())
}

/// The `manifest` filter. Like [`setting_filter`], for each setting in the text of a manifest.
fn manifest_filter(manifest: &str, endpoint: &str) -> Value {
    static SETTING: LazyLock<Regex> = LazyLock::new(|| {
        let fields = ADDRESS_FIELDS.join("|");
        let pattern = format!(r#"(?m)^ *(?:"?(?:{fields})"?|"caBundle": .*"name"): ?"([^"]*)""#);
        Regex::new(&pattern).expect("the pattern is valid")
    });

    let mut word = String::new();
    let mut copied_to = 0;
    for value in SETTING
        .captures_iter(manifest)
        .filter_map(|found| found.get(1))
    {
        let setting = Resolved::at(endpoint, value.as_str());
        if setting.is_secret() {
            word.push_str(&quoted(&manifest[copied_to..value.start()]));
            word.push_str(&setting.to_argument().to_shell_word());
            copied_to = value.end();
        }
    }
    Value::from_safe_string(word + &quoted(&manifest[copied_to..]))
}

/// The `word` filter. Writes a name unquoted, and rejects one that would need quotes.
fn word_filter(text: &str) -> Result<Value, Error> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    if text.is_empty() || !text.chars().all(is_plain) {
        return Err(Error::new(
            ErrorKind::InvalidOperation,
            "a name has a special character",
        ));
    }
    Ok(Value::from_safe_string(text.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_line_separators_in_a_value_are_escaped() {
        let context = serde_json::json!({"now": "a\u{85}b\u{2028}c"});

        let text = String::from_utf8(render("restore-gap.yaml.j2", &context).unwrap()).unwrap();

        assert!(text.contains(r#""a\u0085b\u2028c""#), "{text}");
    }

    #[test]
    fn every_template_file_is_embedded() {
        let folder = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/templates")).unwrap();
        let mut files: Vec<String> = folder
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        files.sort();
        let embedded: Vec<&str> = TEMPLATES.iter().map(|(name, _)| *name).collect();
        assert_eq!(files, embedded);
    }

    #[test]
    fn every_template_parses() {
        for (name, _) in TEMPLATES {
            assert_eq!(ENVIRONMENT.get_template(name).unwrap().name(), *name);
        }
    }

    #[test]
    fn no_template_turns_off_escaping() {
        for (name, source) in TEMPLATES {
            assert!(
                !source.contains("safe") && !source.contains("autoescape"),
                "{name}"
            );
        }
    }

    #[test]
    fn refuses_a_line_break_in_a_comment() {
        for bad in ["a\nb", "a\rb", "a\u{2028}b", "a\u{1b}[31m"] {
            assert!(comment_filter(bad).is_err(), "{bad:?}");
        }
        assert!(comment_filter("minio-a is down: \"why\" # not").is_ok());
    }
}
