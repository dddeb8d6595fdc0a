//! Evaluates the part of Go's template language that only refers to parameters: fields, `index`,
//! string literals and comments. Any other action stays as it is written.

use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::parameters::{Parameters, format_value};

/// The text that a Go template prints for a missing or null value.
const NO_VALUE: &str = "<no value>";

/// The keywords that open a block, which `end` closes.
const BLOCK_KEYWORDS: [&str; 5] = ["if", "range", "with", "define", "block"];

/// Matches a string literal, in quotes or backticks.
const STRING: &str = r#""(?:[^"\\]|\\.)*"|`[^`]*`"#;

/// Matches an action. A `}}` in a comment or a string does not end it.
static ACTION: LazyLock<Regex> = LazyLock::new(|| {
    let body = format!(r#"/\*.*?\*/|(?:{STRING}|[^"`])*?"#);
    let pattern = format!(r"(?s)\{{\{{(?<left>-\s)?(?<body>{body})(?<right>\s-)?\}}\}}");
    Regex::new(&pattern).expect("the pattern is constant")
});

/// Matches a token of an action. A closing parenthesis includes the fields that follow it.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(&format!(r#"{STRING}|[(|]|\)?[^\s()|"`]+|\)"#)).expect("the pattern is constant")
});

/// Why an action was not evaluated. Each message continues a subject that the caller supplies, as
/// in "its template calls the function `lower`".
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("calls the function `{0}`")]
    Function(String),
    #[error("uses the control structure `{0}`")]
    ControlFlow(String),
    #[error("uses the parameter `{0}`, which no generator sets")]
    MissingParameter(String),
    #[error("has the unsupported expression `{0}`")]
    Unsupported(String),
}

/// The parameters that a template can use.
pub(super) struct Scope<'a> {
    pub(super) parameters: &'a Parameters,
    /// Whether `parameters` has every parameter that Argo CD would have.
    pub(super) is_complete: bool,
    /// Whether a missing parameter prints `<no value>`.
    pub(super) prints_missing: bool,
}

/// Renders `text`, and adds an obstacle for each action that it leaves.
pub(super) fn render(text: &str, scope: &Scope<'_>, obstacles: &mut Vec<Obstacle>) -> String {
    if !text.contains("{{") {
        return text.to_owned();
    }

    let mut rendered = String::new();
    let mut position = 0;
    let mut open_blocks = 0_usize;
    for action in ACTION.captures_iter(text) {
        let whole = action.get_match();
        let before = &text[position.min(whole.start())..whole.start()];
        position = whole.end();

        // A block can change what `.` refers to, so nothing in it is evaluated.
        let body = action["body"].trim();
        let keyword = TOKEN.find(body).map_or("", |token| token.as_str());
        let mut value = None;
        if BLOCK_KEYWORDS.contains(&keyword) {
            obstacles.push(Obstacle::ControlFlow(keyword.to_owned()));
            open_blocks += 1;
        } else if open_blocks > 0 {
            open_blocks -= usize::from(keyword == "end");
        } else {
            match evaluate(body, scope) {
                Ok(text) => value = Some(text),
                Err(obstacle) => obstacles.push(obstacle),
            }
        }

        if value.is_some() && action.name("left").is_some() {
            rendered.push_str(before.trim_ascii_end());
        } else {
            rendered.push_str(before);
        }
        if value.is_some() && action.name("right").is_some() {
            position = text.len() - text[position..].trim_ascii_start().len();
        }
        rendered.push_str(value.as_deref().unwrap_or(whole.as_str()));
    }

    let rest = &text[position..];
    if rest.contains("{{") {
        obstacles.push(Obstacle::Unsupported("{{".to_owned()));
    }
    rendered + rest
}

/// Returns the output of one `{{ ... }}` action. `body` is the text between the braces.
fn evaluate(body: &str, scope: &Scope<'_>) -> Result<String, Obstacle> {
    if body.starts_with("/*") {
        return Ok(String::new());
    }

    let tokens: Vec<&str> = TOKEN.find_iter(body).map(|token| token.as_str()).collect();
    if let Some(function) = tokens.iter().find(|token| is_other_function(token)) {
        return Err(Obstacle::Function((*function).to_owned()));
    }
    if let [token] = tokens[..]
        && let Some(text) = unquote(token)
    {
        return Ok(text);
    }

    match Reference::from_tokens(&tokens) {
        Some(reference) => reference.print(scope),
        None => Err(Obstacle::Unsupported(body.to_owned())),
    }
}

/// Returns whether a token names a function other than `index`.
fn is_other_function(token: &str) -> bool {
    token.starts_with(char::is_alphabetic) && !matches!(token, "index" | "true" | "false" | "nil")
}

/// Returns the value of a string literal. Returns `None` for an escape that JSON does not have.
fn unquote(token: &str) -> Option<String> {
    match token.strip_prefix('`') {
        Some(raw) => raw.strip_suffix('`').map(str::to_owned),
        None => serde_json::from_str(token).ok(),
    }
}

/// The path to one value in the parameters, such as `.path.basename`.
#[derive(Default)]
struct Reference {
    /// The keys of mappings and the positions in lists.
    steps: Vec<String>,
    /// Whether `index` takes any of the steps. It has its own rules for a missing key.
    uses_index: bool,
}

impl Reference {
    /// Reads forms such as `.a.b`, `index .a "b" 0` and `(index .a 0).b`.
    fn from_tokens(tokens: &[&str]) -> Option<Self> {
        // Only the first operand of `index` can be a nested expression. So every `(` and `index`
        // comes before the first field. `openers` is the stack of those that are still open.
        let start = tokens
            .iter()
            .position(|token| !matches!(*token, "(" | "index"))?;
        let mut openers = tokens[..start].to_vec();
        let mut reference = Self {
            uses_index: openers.contains(&"index"),
            ..Self::default()
        };

        match tokens[start] {
            "." | "$" => {}
            fields => reference.add_fields(fields.strip_prefix('$').unwrap_or(fields))?,
        }

        for token in &tokens[start + 1..] {
            if let Some(fields) = token.strip_prefix(')') {
                openers.pop_if(|opener| *opener == "index");
                openers.pop_if(|opener| *opener == "(")?;
                reference.add_fields(fields)?;
            } else if openers.last() != Some(&"index") {
                return None;
            } else if token.bytes().all(|byte| byte.is_ascii_digit()) {
                reference.steps.push((*token).to_owned());
            } else {
                reference.steps.push(unquote(token)?);
            }
        }

        matches!(openers[..], [] | ["index"]).then_some(reference)
    }

    /// Adds the steps of a chain such as `.a.b`. Returns `None` if it is not valid.
    fn add_fields(&mut self, chain: &str) -> Option<()> {
        if chain.is_empty() {
            return Some(());
        }

        let is_in_name = |character: char| character.is_alphanumeric() || character == '_';
        for name in chain.strip_prefix('.')?.split('.') {
            if name.is_empty() || !name.chars().all(is_in_name) {
                return None;
            }
            self.steps.push(name.to_owned());
        }
        Some(())
    }

    fn print(&self, scope: &Scope<'_>) -> Result<String, Obstacle> {
        let Some((name, rest)) = self.steps.split_first() else {
            return Err(Obstacle::Unsupported(".".to_owned()));
        };
        let missing = || Obstacle::MissingParameter(self.steps.join("."));

        let mut value = scope.parameters.get(name);
        for step in rest {
            value = match value {
                Some(Value::Object(fields)) => fields.get(step),
                Some(Value::Array(list)) if self.uses_index => {
                    let item = step.parse().ok().and_then(|index: usize| list.get(index));
                    Some(item.ok_or_else(missing)?)
                }
                None if !self.uses_index => None,
                _ => return Err(missing()),
            };
        }

        match value {
            Some(Value::Null) => Ok(NO_VALUE.to_owned()),
            Some(value) => Ok(format_value(value)),
            None if !scope.is_complete => Err(missing()),
            // The labels and annotations of a cluster are typed as strings, whose zero value is "".
            None if self.uses_index && name == "metadata" && rest.len() == 2 => Ok(String::new()),
            None if scope.prints_missing && !self.uses_index => Ok(NO_VALUE.to_owned()),
            None => Err(missing()),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the rendered text and the first obstacle.
    fn render_sample(text: &str) -> (String, Option<String>) {
        let parameters = json!({
            "name": "db",
            "path": {"segments": ["apps", "db"]},
            "ports": [{"number": 3306}],
            "metadata": {"labels": {"example.com/zone": "a"}},
        });
        let scope = Scope {
            parameters: parameters.as_object().unwrap(),
            is_complete: true,
            prints_missing: true,
        };

        let mut obstacles = Vec::new();
        let rendered = render(text, &scope, &mut obstacles);
        (rendered, obstacles.first().map(Obstacle::to_string))
    }

    #[test]
    fn evaluates_references() {
        for (text, expected) in [
            ("{{.name}}-{{ $.name }}", "db-db"),
            ("{{ index .path.segments 1 }}", "db"),
            (r#"{{ index . "path" "segments" 0 }}"#, "apps"),
            ("{{ index (index .ports 0) `number` }}", "3306"),
            ("{{ (index .ports 0).number }}", "3306"),
            (r#"{{ index .metadata.labels "example.com/zone" }}"#, "a"),
            (r#"{{ index .metadata.labels "other" }}"#, ""),
            ("{{ .other.field }}", "<no value>"),
            ("a {{- .name -}} \n {{- .name }} b", "adbdb b"),
            ("a{{/* it's \"}} */}}b", "ab"),
            (r#"{{ "{{" }} x {{`{{ y }}`}}"#, "{{ x {{ y }}"),
        ] {
            assert_eq!(render_sample(text), (expected.to_owned(), None), "{text}");
        }
    }

    #[test]
    fn leaves_and_names_everything_else() {
        for (text, obstacle) in [
            ("{{ .name | lower }}", "calls the function `lower`"),
            ("{{ name }}", "calls the function `name`"),
            (
                "{{ range .ports }}{{ if .a }}{{ end }}{{ .name }}{{ end }}",
                "uses the control structure `range`",
            ),
            (
                "{{ index .path.segments 2 }}",
                "uses the parameter `path.segments.2`, which no generator sets",
            ),
            ("{{ $a := 1 }}", "has the unsupported expression `$a := 1`"),
            ("{{ .a-b }}", "has the unsupported expression `.a-b`"),
            ("{{ (.name }}", "has the unsupported expression `(.name`"),
        ] {
            assert_eq!(
                render_sample(&format!("{text}/{{{{ .name }}}}")),
                (format!("{text}/db"), Some(obstacle.to_owned()))
            );
        }
    }
}
