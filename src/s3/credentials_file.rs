//! Finds S3 credentials in a file written by a user or by a tool such as `aws`, `mc` or `kubectl`.
//!
//! JSON, YAML, CSV, INI and shell syntax are all reduced to profiles of names and values.
//! [`KEY_NAMES`] then picks the keys. Commands and variables are rejected instead of evaluated, and
//! errors never contain a key.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::credentials::decode_base64;
use crate::failure::{Failure, refused};
use crate::model::yaml;

/// Known names for `[access key, secret key, session token]`, in lowercase and without punctuation.
/// If a profile matches several rows, the first one wins. A format without tokens has `""` there.
const KEY_NAMES: [[&str; 3]; 6] = [
    // Shells, the files of the aws CLI, the operator's Secrets.
    ["awsaccesskeyid", "awssecretaccesskey", "awssessiontoken"],
    // JSON and CSV output of AWS, and rclone.
    ["accesskeyid", "secretaccesskey", "sessiontoken"],
    // mc, the MinIO console, s3cmd.
    ["accesskey", "secretkey", "sessiontoken"],
    // The MinIO server, its chart, and its older versions.
    ["miniorootuser", "miniorootpassword", ""],
    ["rootuser", "rootpassword", ""],
    ["minioaccesskey", "miniosecretkey", ""],
];
/// Shell commands whose arguments are variable assignments.
const ASSIGNMENT_COMMANDS: [&str; 5] = ["declare", "env", "export", "set", "typeset"];
/// Replaces text whose real value is unknown, such as a shell expansion or an encrypted value.
const NOT_LITERAL: char = '\0';
/// The number of profile names that an error lists.
const MAX_LISTED_PROFILES: usize = 9;

/// The settings of one account: an INI section, a CSV row, or a JSON or YAML object.
struct Profile {
    name: String,
    values: BTreeMap<String, String>,
}

impl Profile {
    fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            values: BTreeMap::new(),
        }
    }

    /// Sets a value under its normalized name. As in a shell, the last assignment wins.
    fn add(&mut self, name: &str, value: impl Into<String>) {
        let name: String = name
            .chars()
            .filter(char::is_ascii_alphanumeric)
            .collect::<String>()
            .to_ascii_lowercase();
        let name = match name.as_str() {
            // s3cmd.
            "accesstoken" => "sessiontoken",
            // PowerShell: `$Env:NAME`.
            name => name.strip_prefix("env").unwrap_or(name),
        };

        // `ENV` normalizes to "", which in `KEY_NAMES` means that there is no token.
        if !name.is_empty() {
            self.values.insert(name.to_owned(), value.into());
        }
    }

    /// Returns the name that selects the profile. An `mc` alias or an IAM user name comes first.
    fn name(&self) -> &str {
        let declared_name = ["alias", "username"]
            .iter()
            .find_map(|name| self.values.get(*name));
        declared_name.map_or(&self.name, String::as_str)
    }

    /// Returns access key, secret key and session token.
    fn keys(&self) -> Option<[String; 3]> {
        let value_of = |name: &str| self.values.get(name).cloned().unwrap_or_default();
        KEY_NAMES
            .iter()
            .map(|names| names.map(value_of))
            .find(|[access, secret, _]| !access.is_empty() && !secret.is_empty())
    }
}

/// Returns `[access key, secret key, session token]`. The token is empty if the file has none.
///
/// If the file has several profiles, `wanted_name` selects one. It defaults to `default`.
///
/// # Errors
/// Fails if the file has no keys, if no single profile is selected, or if a key is not a literal
/// value.
pub(super) fn parse(text: &str, wanted_name: Option<&str>) -> Result<[String; 3], Failure> {
    // Use the first format in which the file has keys.
    let mut profiles = Vec::new();
    for parser in [parse_json_or_yaml, parse_csv, parse_shell_or_ini] {
        for profile in parser(text) {
            if let Some(keys) = profile.keys() {
                profiles.push((keys, profile.name().to_owned()));
            }
        }
        if !profiles.is_empty() {
            break;
        }
    }

    let wanted_name = wanted_name.unwrap_or("default");
    let selected: Vec<_> = profiles
        .iter()
        .filter(|(_, name)| profiles.len() == 1 || name == wanted_name)
        .collect();
    let [(keys, _)] = selected[..] else {
        if profiles.is_empty() {
            return Err(no_keys_error(text));
        }

        let names: Vec<_> = profiles
            .iter()
            .take(MAX_LISTED_PROFILES)
            .map(|(_, name)| format!("`{name}`"))
            .collect();
        let message = format!(
            "it has {} accounts, and none is `{wanted_name}`: {}",
            profiles.len(),
            names.join(", ")
        );

        return Err(refused(message).hint("export AWS_PROFILE=NAME"));
    };

    require_literals(keys)?;

    // Values copied from a Secret's `data` are base64, and the file may give no other sign of that.
    // So if both keys decode to printable text, take them as encoded.
    let decoded = keys.each_ref().map(|key| {
        decode_base64(key).filter(|text| !text.contains(|c: char| c.is_control() && c != '\n'))
    });
    Ok(match decoded {
        [Some(access), Some(secret), token] => [access, secret, token.unwrap_or_default()],
        _ => keys.clone(),
    })
}

fn no_keys_error(text: &str) -> Failure {
    if [
        "credential_process",
        "role_arn",
        "sso_session",
        "sso_start_url",
    ]
    .iter()
    .any(|setting_name| text.contains(setting_name))
    {
        let hint = "aws configure export-credentials --format env > FILE";
        return refused("it says how the aws CLI gets keys, but has none").hint(hint);
    }

    let hint = "write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… on a line each";
    refused("it has no access key with a secret key").hint(hint)
}

/// Rejects commands, variables, placeholders and encrypted values.
fn require_literals(keys: &[String; 3]) -> Result<(), Failure> {
    static NON_LITERAL: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
            r"\x00",        // contains `NOT_LITERAL`
            r"^\$[({]",     // $(command) or ${variable}
            r"^\$[A-Z_]+$", // $VARIABLE
            r"^\(",         // (command) in fish
            r"^`",          // a command in backticks
            r"^%\w+%$",     // %VARIABLE% on Windows
            r"^\{\{",       // {{ template }}
            r"^<.*>$",      // <placeholder>
            r"^ENC\[",      // encrypted by SOPS
            r"^\d+ bytes$", // printed by `kubectl describe secret`
        ];
        Regex::new(&patterns.join("|")).expect("the pattern is valid")
    });
    let parts = ["access key", "secret key", "session token"];
    match keys
        .iter()
        .zip(parts)
        .find(|(key, _)| NON_LITERAL.is_match(key))
    {
        Some((_, part)) => {
            let message = format!(
                "its {part} is not written out: it is a command, a variable, encrypted, or a number"
            );
            Err(refused(message).hint("write the key itself, in single quotes"))
        }
        None => Ok(()),
    }
}

/// Returns one profile per object. It is named after the enclosing Kubernetes object, or else after
/// its map key.
fn parse_json_or_yaml(text: &str) -> Vec<Profile> {
    let mut profiles = Vec::new();
    // `mc` writes one JSON object per line, which is not valid YAML.
    let json: Result<Vec<Value>, _> = serde_json::Deserializer::from_str(text)
        .into_iter()
        .collect();
    let documents = json
        .or_else(|_| yaml::parse_documents(text))
        .unwrap_or_default();
    for document in &documents {
        collect_profiles("", document, &mut profiles);
    }

    profiles
}

fn collect_profiles(name: &str, value: &Value, profiles: &mut Vec<Profile>) {
    match value {
        Value::Array(values) => values
            .iter()
            .for_each(|value| collect_profiles(name, value, profiles)),
        Value::Object(fields) => {
            let declared_name = value.pointer("/metadata/name").and_then(Value::as_str);
            let mut profile = Profile::new(name);
            for (key, value) in fields {
                collect_profiles(declared_name.unwrap_or(key), value, profiles);
                match value {
                    // A SealedSecret.
                    Value::String(_) if name == "encryptedData" => profile.add(key, NOT_LITERAL),
                    Value::String(text) => profile.add(key, text),
                    // The YAML parser loses the original spelling: `1e3` becomes 1000.
                    Value::Number(_) | Value::Bool(_) => profile.add(key, NOT_LITERAL),
                    _ => {}
                }
            }

            profiles.push(profile);
        }
        _ => {}
    }
}

/// Returns one profile per row after the header.
fn parse_csv(text: &str) -> Vec<Profile> {
    let cells = |line: &str| {
        line.split([',', ';', '\t'])
            .map(|cell| cell.trim_matches(['"', ' ']).to_owned())
            .collect()
    };
    let mut rows = text.lines().map(cells);
    let header: Vec<String> = rows.next().unwrap_or_default();
    let mut profiles = Vec::new();

    for (line_number, row) in (2..).zip(rows) {
        let mut profile = Profile::new(&format!("line {line_number}"));
        for (name, value) in header.iter().zip(row) {
            profile.add(name, value);
        }
        profiles.push(profile);
    }

    profiles
}

/// Returns one profile per INI section. Assignments before the first section form the profile
/// `default`.
fn parse_shell_or_ini(text: &str) -> Vec<Profile> {
    let mut profiles = vec![Profile::new("default")];
    for line in text
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['#', ';']))
    {
        if let Some(name) = line
            .strip_prefix('[')
            .and_then(|rest| rest.strip_suffix(']'))
        {
            profiles.push(Profile::new(
                name.strip_prefix("profile ").unwrap_or(name).trim(),
            ));
            continue;
        }

        let is_section = profiles.len() > 1;
        let profile = profiles.last_mut().expect("the list starts with one entry");

        // A shell allows no spaces around `=`. So a line is INI if it has them, or is in a section.
        if let Some((name, value)) = line.split_once('=')
            && (is_section || name.ends_with(' ') || value.starts_with(' '))
        {
            profile.add(name, ini_value(value.trim()));
            continue;
        }

        for words in split_shell_commands(line) {
            match &words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
                // `set -gx NAME VALUE` in fish, and `setenv NAME VALUE` in csh.
                ["set", _, name, value] | ["setenv", name, value] if !name.contains('=') => {
                    profile.add(name, *value);
                }
                [first, ..]
                    if first.contains('=')
                        || ASSIGNMENT_COMMANDS.contains(&first.to_ascii_lowercase().as_str()) =>
                {
                    add_assignments(&words, profile);
                }
                _ => {}
            }
        }
    }

    profiles
}

/// Adds the `NAME=value` words of a command. `NAME=a b` is ambiguous without quotes, so it is
/// marked as not literal.
fn add_assignments(words: &[String], profile: &mut Profile) {
    let mut last = None;
    for word in words {
        if let Some((name, value)) = word.split_once('=') {
            profile.add(name, value);
            last = Some(name);
        } else if let Some(name) = last {
            profile.add(name, NOT_LITERAL);
        }
    }
}

/// Removes the quotes or the trailing comment from an INI value.
fn ini_value(value: &str) -> &str {
    let quoted = ['"', '\'']
        .iter()
        .find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
    if let Some(quoted) = quoted {
        return quoted;
    }
    if value.starts_with(['#', ';']) {
        return "";
    }

    let comment_start = [" #", " ;"]
        .iter()
        .filter_map(|mark| value.find(mark))
        .min();
    value[..comment_start.unwrap_or(value.len())].trim_end()
}

/// Splits a shell line into commands and their words. Expansions and escapes become
/// [`NOT_LITERAL`].
fn split_shell_commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = vec![Vec::new()];
    // The current word, or `None` between words.
    let mut word = None::<String>;
    let mut quote = None;
    let mut rest = line.chars().peekable();
    while let Some(c) = rest.next() {
        let command = commands.last_mut().expect("the list starts with one entry");
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None, '\'' | '"') => {
                quote = Some(c);
                // Even empty quotes make a word.
                word.get_or_insert_default();
            }
            (None, '#') if word.is_none() => break,
            (None, ' ' | '\t') => command.extend(word.take()),
            // A clear end of a command, as in `a; b` or `a && b`.
            (None, ';' | '&')
                if rest
                    .peek()
                    .is_none_or(|next| [' ', '\t', '&'].contains(next)) =>
            {
                command.extend(word.take());
                commands.push(Vec::new());
            }
            // In `a;b` the user may have meant one value, so it is as unknown as an expansion.
            (None, ';' | '&') | (None | Some('"'), '$' | '`' | '\\') => {
                word.get_or_insert_default().push(NOT_LITERAL);
            }
            _ => word.get_or_insert_default().push(c),
        }
    }

    commands
        .last_mut()
        .expect("the list starts with one entry")
        .extend(word);
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the keys separated by spaces, or the error message.
    fn read(text: &str) -> String {
        match parse(text, None) {
            Ok(keys) => keys.join(" ").trim_end().to_owned(),
            Err(failure) => failure.message,
        }
    }

    #[test]
    fn reads_keys_as_tools_and_people_write_them() {
        let forms = [
            // POSIX shells and env files.
            "# ours\nexport AWS_ACCESS_KEY_ID=a1\nAWS_SECRET_ACCESS_KEY=\"b=c\"\nAWS_SESSION_TOKEN='t$'\n",
            "export\tAWS_ACCESS_KEY_ID=a1 AWS_SECRET_ACCESS_KEY='b'=c; export AWS_SESSION_TOKEN='t$' # AWS_ACCESS_KEY_ID=x",
            "AWS_ACCESS_KEY_ID = a1 # ours\nAWS_SECRET_ACCESS_KEY= b=c\nAWS_SESSION_TOKEN ='t$'",
            // PowerShell, cmd.exe, and fish with csh.
            "$Env:AWS_ACCESS_KEY_ID=\"a1\"\n$env:AWS_SECRET_ACCESS_KEY = 'b=c'\n$Env:AWS_SESSION_TOKEN='t$'",
            "REM set AWS_ACCESS_KEY_ID=x\nSET AWS_ACCESS_KEY_ID=a1\nset \"AWS_SECRET_ACCESS_KEY=b=c\"\nset AWS_SESSION_TOKEN='t$'\nREM set AWS_ACCESS_KEY_ID=x",
            "set -gx AWS_ACCESS_KEY_ID \"a1\"\nset -gx AWS_SECRET_ACCESS_KEY \"b=c\"\nsetenv AWS_SESSION_TOKEN 't$'",
            // The INI files of the aws CLI, s3cmd and rclone.
            "[dev]\naws_access_key_id=x\naws_secret_access_key=y\n[default]\naws_access_key_id = a1\naws_secret_access_key = b=c ; ours\naws_session_token = t$",
            "[profile minio]\naccess_key = a1\nsecret_key = b=c\naccess_token = t$\nhost_base = x",
            "[minio]\ntype = s3\naccess_key_id = a1\nsecret_access_key = b=c\nsession_token = t$",
            // CSV, text and JSON from AWS and mc.
            "User name,Access key ID,Secret access key,Session token\r\nann,a1,b=c,t$\r\n",
            "Access Key: a1\nSecret Key: b=c\nSession Token: t$\nExpiration: no-expiry\n",
            r#"{"AccessKey": {"UserName": "u", "AccessKeyId": "a1", "SecretAccessKey": "b=c", "SessionToken": "t$"}}"#,
            r#"{"aliases": {"play": {"accessKey": "", "secretKey": ""}, "a": {"accessKey": "a1", "secretKey": "b=c", "sessionToken": "t$"}}}"#,
            // Kubernetes Secrets.
            "kind: Secret\nstringData: {AWS_ACCESS_KEY_ID: a1, AWS_SECRET_ACCESS_KEY: b=c, AWS_SESSION_TOKEN: t$}",
            "kind: Secret\ndata: {AWS_ACCESS_KEY_ID: YTE=, AWS_SECRET_ACCESS_KEY: Yj1j, AWS_SESSION_TOKEN: dCQ=}",
        ];

        for form in forms {
            assert_eq!(read(form), "a1 b=c t$", "{form}");
        }

        assert_eq!(read("MINIO_ROOT_USER=a\nMINIO_ROOT_PASSWORD=b\n"), "a b");
        // Two pairs are never mixed.
        assert_eq!(
            read(
                "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nMINIO_ROOT_USER=c\nMINIO_ROOT_PASSWORD=d\n"
            ),
            "a b"
        );

        // The last assignment counts, as in a shell.
        assert_eq!(
            read(
                "AWS_ACCESS_KEY_ID=\nAWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nexport AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"
            ),
            "a b"
        );
    }

    #[test]
    fn rejects_non_literal_keys_without_showing_them() {
        for non_literal in [
            "$(pass show a)",
            "`pass show a`",
            "$OTHER",
            "\"${other}\"",
            "%OTHER%",
            "'{{ key }}'",
            "ENC[AES256_GCM,data:x]",
            "<secret>",
        ] {
            let files = [
                format!("AWS_ACCESS_KEY_ID=sesame\nexport AWS_SECRET_ACCESS_KEY={non_literal}\n"),
                format!(
                    "[default]\naws_access_key_id = sesame\naws_secret_access_key = {non_literal}\n"
                ),
                format!(
                    "AWS_ACCESS_KEY_ID: sesame\nAWS_SECRET_ACCESS_KEY: {}\n",
                    serde_json::json!(non_literal.trim_matches(['"', '\'']))
                ),
            ];

            for file in files {
                assert_eq!(
                    read(&file),
                    "its secret key is not written out: it is a command, a variable, encrypted, or a number",
                    "{file}"
                );
            }
        }

        for (file, part) in [
            ("Access Key: 1e10\nSecret Key: sesame\n", "access"),
            (
                "kind: SealedSecret\nspec: {encryptedData: {AWS_ACCESS_KEY_ID: sesame, AWS_SECRET_ACCESS_KEY: sesame}}",
                "access",
            ),
            (
                "AWS_ACCESS_KEY_ID:  20 bytes\nAWS_SECRET_ACCESS_KEY:  40 bytes\n",
                "access",
            ),
            // A shell would take the first word.
            (
                "AWS_ACCESS_KEY_ID=sesame street\nAWS_SECRET_ACCESS_KEY=sesame\n",
                "access",
            ),
            (
                "AWS_ACCESS_KEY_ID=sesame;street\nAWS_SECRET_ACCESS_KEY=sesame\n",
                "access",
            ),
            (
                "set -gx AWS_ACCESS_KEY_ID sesame\nset -gx AWS_SECRET_ACCESS_KEY (pass)\n",
                "secret",
            ),
        ] {
            assert!(
                read(file).starts_with(&format!("its {part} key is not written out")),
                "{file}"
            );
        }

        let sso = "[profile a]\nsso_start_url = https://a.example\n";
        assert_eq!(read(sso), "it says how the aws CLI gets keys, but has none");
        for file in [
            "AWS_ACCESS_KEY_ID=sesame\nAWS_SECRET_ACCESS_KEY= # ask Ann\n",
            "AWS_ACCESS_KEY_ID=sesame\n#AWS_SECRET_ACCESS_KEY=b",
            "",
            "sesame",
        ] {
            assert_eq!(
                read(file),
                "it has no access key with a secret key",
                "{file}"
            );
        }
    }

    #[test]
    fn selects_one_of_several_profiles_by_name() {
        let listed = r#"{"alias": "a", "accessKey": "1", "secretKey": "2"}
            {"alias": "default", "accessKey": "3", "secretKey": "4"}"#;
        assert_eq!(read(listed), "3 4");

        let two = "[a]\naws_access_key_id=1\naws_secret_access_key=2\n[b]\naws_access_key_id=3\naws_secret_access_key=4\n";
        assert_eq!(
            read(two),
            "it has 2 accounts, and none is `default`: `a`, `b`"
        );
        assert_eq!(parse(two, Some("b")).unwrap()[0], "3");
        assert_eq!(
            read("Access key ID,Secret access key\nsesame,b\nsesame,d\n"),
            "it has 2 accounts, and none is `default`: `line 2`, `line 3`"
        );
    }

    #[test]
    fn a_variable_named_env_is_not_a_session_token() {
        assert_eq!(
            read("ENV=prod\nMINIO_ROOT_USER=a\nMINIO_ROOT_PASSWORD=b\n"),
            "a b"
        );
    }
}
