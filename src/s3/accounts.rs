//! The accounts of a file of keys: JSON, YAML, a table or lines become names and values, and one table says which names hold
//! keys. Must never show a value, nor take a comment, a command or a variable for one.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::Value;

use super::keys::decoded;
use crate::failure::{Failure, refused};
use crate::model::yaml;

/// The names of an access key, its secret key and its session token, without case and signs. Where a file has several such
/// pairs, the first of these counts.
const NAMES: [[&str; 3]; 6] = [
    // Shells, the files of the aws CLI, the operator's Secrets.
    ["awsaccesskeyid", "awssecretaccesskey", "awssessiontoken"],
    // What AWS answers, as JSON and as a table; rclone.
    ["accesskeyid", "secretaccesskey", "sessiontoken"],
    // mc, the MinIO console, s3cmd.
    ["accesskey", "secretkey", "sessiontoken"],
    // The MinIO server, its chart, and its older versions.
    ["miniorootuser", "miniorootpassword", ""],
    ["rootuser", "rootpassword", ""],
    ["minioaccesskey", "miniosecretkey", ""],
];
/// The commands that assign what follows.
const COMMANDS: [&str; 5] = ["declare", "env", "export", "set", "typeset"];
/// Stands for what a shell would compute.
const COMPUTED: char = '\0';

/// What a file says of one account: values by name.
struct Account {
    name: String,
    values: BTreeMap<String, String>,
}

impl Account {
    fn new(name: &str) -> Self {
        Self { name: name.to_owned(), values: BTreeMap::new() }
    }

    /// Adds a value; the last one of a name counts, as in a shell.
    fn add(&mut self, name: &str, value: impl Into<String>) {
        let name: String = name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase();
        let name = match name.as_str() {
            // s3cmd.
            "accesstoken" => "sessiontoken",
            // PowerShell: `$Env:NAME`.
            name => name.strip_prefix("env").unwrap_or(name),
        };
        self.values.insert(name.to_owned(), value.into());
    }

    /// Returns what the account is called.
    fn name(&self) -> &str {
        let own = ["alias", "username"].iter().find_map(|name| self.values.get(*name));
        own.map_or(&self.name, String::as_str)
    }

    /// Returns access key, secret key and session token.
    fn keys(&self) -> Option<[String; 3]> {
        let of = |name: &str| self.values.get(name).cloned().unwrap_or_default();
        NAMES.iter().map(|names| names.map(of)).find(|[access, secret, _]| !access.is_empty() && !secret.is_empty())
    }
}

/// Returns access key, secret key and session token of a file's one account, else of the one that `profile` names, else of
/// `default`.
///
/// # Errors
/// Refuses a file without keys, with several accounts of which none is meant, and with something else in place of a key.
pub(super) fn of_file(text: &str, profile: Option<&str>) -> Result<[String; 3], Failure> {
    let with_keys = |read: fn(&str) -> Vec<Account>| -> Vec<_> {
        read(text).iter().filter_map(|account| Some((account.keys()?, account.name().to_owned()))).collect()
    };
    let mut accounts = [structured, table, lines].into_iter().map(with_keys);
    let accounts = accounts.find(|accounts| !accounts.is_empty()).unwrap_or_default();
    let profile = profile.unwrap_or("default");
    let meant: Vec<_> = accounts.iter().filter(|(_, name)| accounts.len() == 1 || name == profile).collect();
    let [(keys, _)] = meant[..] else {
        if accounts.is_empty() {
            return Err(without_keys(text));
        }
        let names: Vec<_> = accounts.iter().take(9).map(|(_, name)| format!("`{name}`")).collect();
        let fact = format!("it has {} accounts, and none is `{profile}`: {}", accounts.len(), names.join(", "));
        return Err(refused(fact).hint("export AWS_PROFILE=NAME"));
    };
    check(keys)?;
    // `kubectl get secret -o jsonpath={.data}` prints the same values as the Secret itself.
    let plain =
        keys.each_ref().map(|key| decoded(key).filter(|text| !text.contains(|c: char| c.is_control() && c != '\n')));
    Ok(match plain {
        [Some(access), Some(secret), token] => [access, secret, token.unwrap_or_default()],
        _ => keys.clone(),
    })
}

/// Returns the refusal of a file without keys.
fn without_keys(text: &str) -> Failure {
    if ["credential_process", "role_arn", "sso_session", "sso_start_url"].iter().any(|way| text.contains(way)) {
        let hint = "aws configure export-credentials --format env > FILE";
        return refused("it says how the aws CLI gets keys, but has none").hint(hint);
    }
    let hint = "write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… on a line each";
    refused("it has no access key with a secret key").hint(hint)
}

/// Refuses what stands for a key and is none.
fn check(keys: &[String; 3]) -> Result<(), Failure> {
    static OTHER: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"\x00|^(\$[({]|\$[A-Z_]+$|\(|`|%\w+%$|\{\{|<.*>$|ENC\[|\d+ bytes$)").expect("the pattern is valid")
    });
    let parts = ["access key", "secret key", "session token"];
    match keys.iter().zip(parts).find(|(key, _)| OTHER.is_match(key)) {
        Some((_, part)) => {
            let fact = format!("its {part} is not written out: it is a command, a variable, encrypted, or a number");
            Err(refused(fact).hint("write the key itself, in single quotes"))
        }
        None => Ok(()),
    }
}

/// Returns the accounts of JSON and YAML: each object that has keys, by the name of its Kubernetes object, else its own.
fn structured(text: &str) -> Vec<Account> {
    let mut accounts = Vec::new();
    // mc writes one object a line, which is no YAML.
    let json: Result<Vec<Value>, _> = serde_json::Deserializer::from_str(text).into_iter().collect();
    let documents = json.or_else(|_| yaml::documents(text)).unwrap_or_default();
    for document in &documents {
        walk("", document, &mut accounts);
    }
    accounts
}

/// Adds the accounts of a value.
fn walk(name: &str, value: &Value, accounts: &mut Vec<Account>) {
    match value {
        Value::Array(values) => values.iter().for_each(|value| walk(name, value, accounts)),
        Value::Object(fields) => {
            let own = value.pointer("/metadata/name").and_then(Value::as_str);
            let mut account = Account::new(name);
            for (key, value) in fields {
                walk(own.unwrap_or(key), value, accounts);
                match value {
                    // A SealedSecret.
                    Value::String(_) if name == "encryptedData" => account.add(key, COMPUTED),
                    Value::String(text) => account.add(key, text),
                    // YAML may have changed what was written: `1e3` is 1000.
                    Value::Number(_) | Value::Bool(_) => account.add(key, COMPUTED),
                    _ => {}
                }
            }
            accounts.push(account);
        }
        _ => {}
    }
}

/// Returns the accounts of a table with a head, one a line.
fn table(text: &str) -> Vec<Account> {
    let cells =
        |line: &str| line.split([',', ';', '\t']).map(|cell| cell.trim_matches(['"', ' ']).to_owned()).collect();
    let mut rows = text.lines().map(cells);
    let head: Vec<String> = rows.next().unwrap_or_default();
    let account = |(row, number): (Vec<String>, u32)| {
        let mut account = Account::new(&format!("line {number}"));
        head.iter().zip(row).for_each(|(name, value)| account.add(name, value));
        account
    };
    rows.zip(2..).map(account).collect()
}

/// Returns the accounts of lines: what a shell assigns, and the sections of a settings file.
fn lines(text: &str) -> Vec<Account> {
    let mut accounts = vec![Account::new("default")];
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            accounts.push(Account::new(name.strip_prefix("profile ").unwrap_or(name).trim()));
            continue;
        }
        let is_section = accounts.len() > 1;
        let account = accounts.last_mut().expect("there is one");
        let is_setting = |(name, value): &(&str, &str)| is_section || name.ends_with(' ') || value.starts_with(' ');
        if let Some((name, value)) = line.split_once('=').filter(is_setting) {
            account.add(name, setting(value.trim()));
            continue;
        }
        for words in commands(line) {
            match &words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
                // fish and csh.
                ["set", _, name, value] | ["setenv", name, value] if !name.contains('=') => account.add(name, *value),
                [first, ..] if first.contains('=') || COMMANDS.contains(&first.to_ascii_lowercase().as_str()) => {
                    assign(&words, account);
                }
                _ => {}
            }
        }
    }
    accounts
}

/// Adds what a command assigns. A word behind a value belongs to it, and only quotes would have told a shell so.
fn assign(words: &[String], account: &mut Account) {
    let mut last = None;
    for word in words {
        if let Some((name, value)) = word.split_once('=') {
            account.add(name, value);
            last = Some(name);
        } else if let Some(name) = last {
            account.add(name, COMPUTED);
        }
    }
}

/// Returns the value of a setting, without its quotes and the comment behind it.
fn setting(value: &str) -> &str {
    let quoted = ['"', '\''].iter().find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote));
    let comment = || [" #", " ;"].iter().filter_map(|mark| value.find(mark)).min().unwrap_or(value.len());
    quoted.unwrap_or_else(|| if value.starts_with(['#', ';']) { "" } else { value[..comment()].trim_end() })
}

/// Returns the words of each command of a line as a shell reads them, with [`COMPUTED`] for what it would compute.
fn commands(line: &str) -> Vec<Vec<String>> {
    let mut commands = vec![Vec::new()];
    let mut word = None::<String>;
    let mut quote = None;
    let mut rest = line.chars().peekable();
    while let Some(c) = rest.next() {
        let command = commands.last_mut().expect("there is one");
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, '#') if word.is_none() => break,
            (None, ' ' | '\t') => command.extend(word.take()),
            (None, ';' | '&') if rest.peek().is_none_or(|next| [' ', '\t', '&'].contains(next)) => {
                command.extend(word.take());
                commands.push(Vec::new());
            }
            (None, ';' | '&') | (None | Some('"'), '$' | '`' | '\\') => word.get_or_insert_default().push(COMPUTED),
            _ => word.get_or_insert_default().push(c),
        }
    }
    commands.last_mut().expect("there is one").extend(word);
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a file gives: both keys and the token, or the refusal.
    fn read(text: &str) -> String {
        match of_file(text, None) {
            Ok(keys) => keys.join(" ").trim_end().to_owned(),
            Err(failure) => failure.fact,
        }
    }

    #[test]
    fn reads_keys_as_tools_and_people_write_them() {
        let forms = [
            "# ours\nexport AWS_ACCESS_KEY_ID=a1\nAWS_SECRET_ACCESS_KEY=\"b=c\"\nAWS_SESSION_TOKEN='t$'\n",
            "export\tAWS_ACCESS_KEY_ID=a1 AWS_SECRET_ACCESS_KEY='b'=c; export AWS_SESSION_TOKEN='t$' # AWS_ACCESS_KEY_ID=x",
            "AWS_ACCESS_KEY_ID = a1 # ours\nAWS_SECRET_ACCESS_KEY= b=c\nAWS_SESSION_TOKEN ='t$'",
            "$Env:AWS_ACCESS_KEY_ID=\"a1\"\n$env:AWS_SECRET_ACCESS_KEY = 'b=c'\n$Env:AWS_SESSION_TOKEN='t$'",
            "REM set AWS_ACCESS_KEY_ID=x\nSET AWS_ACCESS_KEY_ID=a1\nset \"AWS_SECRET_ACCESS_KEY=b=c\"\nset AWS_SESSION_TOKEN='t$'\nREM set AWS_ACCESS_KEY_ID=x",
            "set -gx AWS_ACCESS_KEY_ID \"a1\"\nset -gx AWS_SECRET_ACCESS_KEY \"b=c\"\nsetenv AWS_SESSION_TOKEN 't$'",
            "[dev]\naws_access_key_id=x\naws_secret_access_key=y\n[default]\naws_access_key_id = a1\naws_secret_access_key = b=c ; ours\naws_session_token = t$",
            "[profile minio]\naccess_key = a1\nsecret_key = b=c\naccess_token = t$\nhost_base = x",
            "[minio]\ntype = s3\naccess_key_id = a1\nsecret_access_key = b=c\nsession_token = t$",
            "User name,Access key ID,Secret access key,Session token\r\nann,a1,b=c,t$\r\n",
            "Access Key: a1\nSecret Key: b=c\nSession Token: t$\nExpiration: no-expiry\n",
            r#"{"AccessKey": {"UserName": "u", "AccessKeyId": "a1", "SecretAccessKey": "b=c", "SessionToken": "t$"}}"#,
            r#"{"aliases": {"play": {"accessKey": "", "secretKey": ""}, "a": {"accessKey": "a1", "secretKey": "b=c", "sessionToken": "t$"}}}"#,
            "kind: Secret\nstringData: {AWS_ACCESS_KEY_ID: a1, AWS_SECRET_ACCESS_KEY: b=c, AWS_SESSION_TOKEN: t$}",
            "kind: Secret\ndata: {AWS_ACCESS_KEY_ID: YTE=, AWS_SECRET_ACCESS_KEY: Yj1j, AWS_SESSION_TOKEN: dCQ=}",
        ];
        for form in forms {
            assert_eq!(read(form), "a1 b=c t$", "{form}");
        }
        assert_eq!(read("MINIO_ROOT_USER=a\nMINIO_ROOT_PASSWORD=b\n"), "a b");
        // Two pairs are never mixed.
        assert_eq!(
            read("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nMINIO_ROOT_USER=c\nMINIO_ROOT_PASSWORD=d\n"),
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
    fn takes_nothing_else_for_a_key_and_shows_no_value() {
        for other in [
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
                format!("AWS_ACCESS_KEY_ID=sesame\nexport AWS_SECRET_ACCESS_KEY={other}\n"),
                format!("[default]\naws_access_key_id = sesame\naws_secret_access_key = {other}\n"),
                format!(
                    "AWS_ACCESS_KEY_ID: sesame\nAWS_SECRET_ACCESS_KEY: {}\n",
                    serde_json::json!(other.trim_matches(['"', '\'']))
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
            ("AWS_ACCESS_KEY_ID:  20 bytes\nAWS_SECRET_ACCESS_KEY:  40 bytes\n", "access"),
            // A shell would take the first word.
            ("AWS_ACCESS_KEY_ID=sesame street\nAWS_SECRET_ACCESS_KEY=sesame\n", "access"),
            ("AWS_ACCESS_KEY_ID=sesame;street\nAWS_SECRET_ACCESS_KEY=sesame\n", "access"),
            ("set -gx AWS_ACCESS_KEY_ID sesame\nset -gx AWS_SECRET_ACCESS_KEY (pass)\n", "secret"),
        ] {
            assert!(read(file).starts_with(&format!("its {part} key is not written out")), "{file}");
        }
        let sso = "[profile a]\nsso_start_url = https://a.example\n";
        assert_eq!(read(sso), "it says how the aws CLI gets keys, but has none");
        for file in [
            "AWS_ACCESS_KEY_ID=sesame\nAWS_SECRET_ACCESS_KEY= # ask Ann\n",
            "AWS_ACCESS_KEY_ID=sesame\n#AWS_SECRET_ACCESS_KEY=b",
            "",
            "sesame",
        ] {
            assert_eq!(read(file), "it has no access key with a secret key", "{file}");
        }
    }

    #[test]
    fn asks_which_of_several_accounts_is_meant() {
        let listed = r#"{"alias": "a", "accessKey": "1", "secretKey": "2"}
            {"alias": "default", "accessKey": "3", "secretKey": "4"}"#;
        assert_eq!(read(listed), "3 4");
        let two =
            "[a]\naws_access_key_id=1\naws_secret_access_key=2\n[b]\naws_access_key_id=3\naws_secret_access_key=4\n";
        assert_eq!(read(two), "it has 2 accounts, and none is `default`: `a`, `b`");
        assert_eq!(of_file(two, Some("b")).unwrap()[0], "3");
        assert_eq!(
            read("Access key ID,Secret access key\nsesame,b\nsesame,d\n"),
            "it has 2 accounts, and none is `default`: `line 2`, `line 3`"
        );
    }
}
