//! The patterns that indicate a secret in a log line.
//!
//! Each rule is a regular expression, and a [`SecretExtent`] that says which text to redact when it
//! matches. To cover a new format, add a rule or extend the lists in `names`.
//!
//! Logs often quote JSON or URLs, so several fragments recur: `\\*["']` is a quote behind any
//! number of backslashes, `%(?:25)*3d` is `=` URL-encoded once or more, and `\\+u003d` is its JSON
//! escape.

use std::sync::LazyLock;

use crate::redact::names::{SENSITIVE_NAMES, VARIABLE_KEYWORDS};

/// The text that a rule redacts. Except for `Group`, it starts at the end of the match.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SecretExtent {
    /// A quoted or unquoted value.
    Value,
    /// A value, unless it is a short word or part of a message such as "not set".
    ValueUnlessProse,
    /// The value of a variable or option, unless its name or the value shows that it is a setting.
    Variable,
    /// A value, if it looks machine-generated.
    Generated,
    /// The value of `-p`, if it follows one of the [`PASSWORD_CLIENTS`]. Other programs use that
    /// option for a port or a prefix.
    ClientPassword,
    /// A value of the form `user:password`.
    UserAndPassword,
    /// The value of a URL or header parameter.
    Parameter,
    /// The text of an XML element.
    XmlText,
    /// Two command-line arguments: an access key and a secret key.
    TwoArguments,
    /// The rest of the line, up to the end marker of a private key.
    Rest,
    /// The first capture group.
    Group,
}

/// Programs that take a password with `-p`.
pub(super) const PASSWORD_CLIENTS: [&str; 8] = [
    "sshpass",
    "mysql",
    "mariadb",
    "xtrabackup",
    "mydumper",
    "myloader",
    "proxysql",
    "pt-",
];
/// Sensitive names that do not occur in ordinary sentences.
const UNAMBIGUOUS_NAMES: &str = "(?:secret(?:_|-)?(?:access[_-]?)?key|access[_-]?key[_-]?id|(?:session|security|auth)[_-]?token|_token|_pass(?:word|wd)?|_pwd)";
/// The optional closing quote of a name, escaped any number of times.
const END_QUOTE: &str = "(?:\\\\*[\"'`]|%(?:25)*2[27]|&quot;|&#34;)?\\]?";
/// The separator between the arguments of a command, in a shell or in a JSON list.
const ARGUMENT_SEPARATOR: &str = "[\\s\"',\\\\]+";

pub(super) static RULES: LazyLock<Vec<(String, SecretExtent)>> = LazyLock::new(|| {
    let mut rules = name_rules();
    rules.extend(program_rules());
    rules.extend(request_rules().map(|(pattern, extent)| (pattern.to_owned(), extent)));
    rules
});

/// Returns the rules for values that follow a sensitive name.
fn name_rules() -> Vec<(String, SecretExtent)> {
    vec![
        // NAME=value, NAME%3Dvalue, --option=value, "NAME" => "value".
        (
            format!(r"(?i){SENSITIVE_NAMES}{END_QUOTE}\s*(?:=>?|%(?:25)*3d|\\+u003d)\s*"),
            SecretExtent::Value,
        ),
        (r"(?i)(?:\b|_|-)auth=".to_owned(), SecretExtent::Value),
        // A shell variable. In lower case, `key` usually names an object.
        (
            format!(
                r"\b[A-Z0-9_]*{}[A-Z0-9_]*=",
                VARIABLE_KEYWORDS.to_uppercase()
            ),
            SecretExtent::Variable,
        ),
        // An option, or a setting in a configuration file.
        (
            format!(r"(?i)(?:--[\w-]*{VARIABLE_KEYWORDS}|^\s*[\w.-]+{VARIABLE_KEYWORDS})\s*=\s*"),
            SecretExtent::Variable,
        ),
        // A line such as `HTTP_Passwd value`, as in Fluent Bit.
        (
            r"(?i)^\s*\w+_(?:passwd|password|token)\s+(\S+)\s*$".to_owned(),
            SecretExtent::Group,
        ),
        // NAME: value, "NAME": "value".
        (
            format!(r"(?i){SENSITIVE_NAMES}{END_QUOTE}\s*(?::|%(?:25)*3a|\\+u003a)\s*"),
            SecretExtent::ValueUnlessProse,
        ),
        (
            r#"(?i)["']auth\\*["']\s*:\s*"#.to_owned(),
            SecretExtent::Value,
        ),
        // --option value, "--option", "value", `aws configure set name value`.
        (
            format!(r#"(?i)(?:^|[^\w-])--?[\w-]*{SENSITIVE_NAMES}[\w-]*(?:\s+|\\*["']\s*,\s*)"#),
            SecretExtent::ValueUnlessProse,
        ),
        (
            format!(
                r"(?i)\bconfigure{ARGUMENT_SEPARATOR}set{ARGUMENT_SEPARATOR}[\w.-]*{SENSITIVE_NAMES}{ARGUMENT_SEPARATOR}"
            ),
            SecretExtent::ValueUnlessProse,
        ),
        // NAME value, the secret key is value.
        (
            format!(r"(?i){UNAMBIGUOUS_NAMES}{END_QUOTE}\s+"),
            SecretExtent::Generated,
        ),
        (
            r"(?i)\b(?:secret|access|account|encryption) key(?: id)?(?: is| was|:|=)?\s+"
                .to_owned(),
            SecretExtent::Generated,
        ),
        (
            r"(?i)\b(?:password|token|secret|credential) (?:is|was|of)\s+".to_owned(),
            SecretExtent::Generated,
        ),
        // A container's environment variable in JSON: {"name": "NAME", "value": "value"}.
        (
            format!(
                r#"(?i)\b(?:name|key)\\*["']?\s*[:=]\s*\\*["']?[\w.-]*{VARIABLE_KEYWORDS}[\w.-]*\\*["']?[\s,;}}]+\\*["']?value\\*["']?\s*[:=]\s*"#
            ),
            SecretExtent::Value,
        ),
        // <SecretAccessKey>value, also when escaped. The signed strings in an S3 error contain the
        // access key too.
        (
            format!(
                r"(?i)(?:<|&lt;|\\+u003c)(?:[\w.-]+:)?[\w.-]*(?:{SENSITIVE_NAMES}|SignatureProvided|StringToSign|StringToSignBytes|CanonicalRequest|CanonicalRequestBytes)(?:\s[^<>]*)?(?:>|&gt;|\\+u003e)"
            ),
            SecretExtent::XmlText,
        ),
    ]
}

/// Returns the rules for programs that take credentials as arguments.
fn program_rules() -> Vec<(String, SecretExtent)> {
    vec![
        // CREATE USER … IDENTIFIED BY 'value', IDENTIFIED WITH plugin AS 'value', SET PASSWORD FOR
        // x = 'value'.
        (r"(?i)\bidentified\s+(?:with\s+\S+\s+)?(?:by|as)\s+(?:password\s+)?".to_owned(), SecretExtent::Value),
        (r"(?i)\bset\s+password\s+for\s+\S+\s*(?:=|to)\s*".to_owned(), SecretExtent::Value),
        // mc alias set NAME URL KEY SECRET, mc config host add NAME URL KEY SECRET, mc admin user
        // add NAME KEY SECRET.
        (
            format!(r#"(?i)\b(?:alias{ARGUMENT_SEPARATOR}set|hosts?{ARGUMENT_SEPARATOR}add){ARGUMENT_SEPARATOR}(?:[^\s"',]+{ARGUMENT_SEPARATOR}){{1,5}}?[^\s"',]+://[^\s"',]+{ARGUMENT_SEPARATOR}"#),
            SecretExtent::TwoArguments,
        ),
        (format!(r#"(?i)\badmin{ARGUMENT_SEPARATOR}user{ARGUMENT_SEPARATOR}add{ARGUMENT_SEPARATOR}[^\s"',]+{ARGUMENT_SEPARATOR}"#), SecretExtent::TwoArguments),
        // echo SECRET | mysql.
        (
            r"(?i)\b(?:echo|printf)\s+(?:-\w+\s+)*([^|;&]*[^|;&\s])\s*\|\s*(?:\S*/)?(?:mc|mysql|aws)\b".to_owned(),
            SecretExtent::Group,
        ),
        // mysql -pSECRET.
        (r#"[\s"']-p(?:\s+|\\*["']\s*,\s*)?"#.to_owned(), SecretExtent::ClientPassword),
        // openssl -k KEY and xbstream -k KEY, also in XBSTREAM_EXTRA_ARGS and in the trace of a test of that variable.
        (r#"(?i:openssl|xbstream|xbcrypt|AES(?:128|192|256))[^|;\n]*?[\s"'=]-k(?:\s+|\\*["']\s*,\s*)?"#.to_owned(), SecretExtent::Value),
        // The trace of a shell test shows a key without its name: [[ -n KEY ]], '[' KEY != null ']'.
        (r"\+ (?:\[\[|'\['|test) (?:-[nz] )?'?([A-Za-z0-9+/=]{16,})'?(?:\s|$)".to_owned(), SecretExtent::Group),
        // curl -u user:password.
        (r#"[\s"'](?:-[uU]|--(?:proxy-)?user)(?:[\s=]+|\\*["']\s*,\s*)?"#.to_owned(), SecretExtent::UserAndPassword),
        // AUTH SECRET and AUTH PLAIN SECRET, as in Redis and SMTP.
        (r"(?i)\bAUTH\s+(?:PLAIN\s+|LOGIN\s+)?".to_owned(), SecretExtent::Generated),
        // HAProxy's `stats auth USER:PASSWORD`.
        (r"\bstats\s+auth\s+[^\s:]+:".to_owned(), SecretExtent::Value),
        // The data source names of Go's MySQL driver and of Percona Toolkit.
        (r"\b[\w-]+:(\S+)@(?:tcp|unix)?\(".to_owned(), SecretExtent::Group),
        (r"\b[hu]=[^\s,]+,(?:\w=[^\s,]*,)*p=".to_owned(), SecretExtent::Parameter),
        // USER:PASSWORD@HOST without a scheme. The digest of an image is not a host.
        (r#"\b[\w.-]+:([^\s"'/]+)@[\w-]*(?:\.\w|:\d{2,5}\b|/|\s|$)"#.to_owned(), SecretExtent::Group),
        // curl -H 'NAME: VALUE'. Any header can carry a key.
        (r#"(?:\s-H|--header)[\s="']+[\w-]+:\s*(?:(?i:bearer|basic)\s+)?"#.to_owned(), SecretExtent::Parameter),
        // A YAML parser takes an unquoted password that starts with `*` for an alias.
        (r"unknown anchor '(.*)' referenced".to_owned(), SecretExtent::Group),
    ]
}

/// Returns the rules for HTTP requests, and for secrets with a recognizable format.
fn request_rules() -> [(&'static str, SecretExtent); 14] {
    [
        // A private key with escaped line breaks. The `multiline` module handles real line breaks.
        (
            r"-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----",
            SecretExtent::Rest,
        ),
        // AWS Signature Versions 4 and 2, and Azure shared access signatures.
        (
            r"(?i)(?:credential|signature|(?:\b|u0026)sig)=",
            SecretExtent::Parameter,
        ),
        // The same in a URL that is a parameter of another URL.
        (
            r"(?i)(?:credential|signature|security-token|\bsig|[&;]sig|%26sig)%(?:25)*3D",
            SecretExtent::Parameter,
        ),
        // The header of Signature Version 2: AWS KEY:SIGNATURE.
        (
            r"\bAWS ([A-Za-z0-9]{3,}:[A-Za-z0-9+/=]{20,})",
            SecretExtent::Group,
        ),
        // Authorization headers, with a known scheme and then without one.
        (
            r#"(?i)\bauthorization\\*["']?\s*[=:]\s*\\*["']?(?:bearer|basic|token|negotiate|digest|apikey)\s+"#,
            SecretExtent::Parameter,
        ),
        (
            r#"(?i)\bauthorization\\*["']?\s*[=:]\s*"#,
            SecretExtent::Generated,
        ),
        (
            r"(?i)\bbearer\s+([A-Za-z0-9._~+/=-]{16,}|[\w-]*[\d-][\w-]*)",
            SecretExtent::Group,
        ),
        (
            r#"(?i)cookie\\*["']?\s*[:=]\s*\\*["']?((?:[^\s=;"']+=[^\s;"']*(?:;\s*)?)+)"#,
            SecretExtent::Group,
        ),
        // `user:password@` in a URL that is a parameter of another URL.
        (
            r"(?i)%(?:25)*3A%(?:25)*2F%(?:25)*2F(\S+)%(?:25)*40",
            SecretExtent::Group,
        ),
        // The path of a webhook is its only credential.
        (
            r"(?://hooks\.[\w.-]+/services|/api/webhooks|/webhookb2)/([\w@/-]{8,})",
            SecretExtent::Group,
        ),
        // JSON Web Tokens, and tokens with a well-known prefix.
        (
            r"\b(eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_.-]*)",
            SecretExtent::Group,
        ),
        (
            r"\b((?:gh[pousr]_|github_pat_|glpat-|glsa_|hv[sb]\.|xox[abpr]-|AGE-SECRET-KEY-)[A-Za-z0-9_.-]{8,})",
            SecretExtent::Group,
        ),
        // An AWS access key ID, and a secret key that follows one.
        (r"\b((?:AKIA|ASIA)[A-Z0-9]{12,})", SecretExtent::Group),
        (
            r#"\b(?:AKIA|ASIA)[A-Z0-9]{12,}["']?[\s:,/|=]+["']?([A-Za-z0-9/+]{40})"#,
            SecretExtent::Group,
        ),
    ]
}
