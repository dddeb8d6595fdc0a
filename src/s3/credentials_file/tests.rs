//! Tests which keys are found in each format of credentials file, and which are rejected.

use super::*;

/// Returns the keys separated by spaces, or the error message.
fn read(text: &str) -> String {
    match parse(text, None) {
        Ok(keys) => {
            let mut values = vec![keys.access_key, keys.secret_key];
            values.extend(keys.token);
            values.join(" ")
        }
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
}

#[test]
fn reads_the_minio_root_user_unless_there_are_aws_keys() {
    assert_eq!(read("MINIO_ROOT_USER=a\nMINIO_ROOT_PASSWORD=b\n"), "a b");
    assert_eq!(
        read(
            "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nMINIO_ROOT_USER=c\nMINIO_ROOT_PASSWORD=d\n"
        ),
        "a b"
    );
}

#[test]
fn the_last_assignment_counts_as_in_a_shell() {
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
}

#[test]
fn rejects_numbers_encrypted_values_and_ambiguous_words() {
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
}

#[test]
fn rejects_a_file_without_both_keys() {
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
    let mc_aliases = r#"{"alias": "a", "accessKey": "1", "secretKey": "2"}
            {"alias": "default", "accessKey": "3", "secretKey": "4"}"#;
    assert_eq!(read(mc_aliases), "3 4");

    let two_sections = "[a]\naws_access_key_id=1\naws_secret_access_key=2\n[b]\naws_access_key_id=3\naws_secret_access_key=4\n";
    assert_eq!(
        read(two_sections),
        "it has 2 accounts, and none is `default`: `a`, `b`"
    );
    assert_eq!(parse(two_sections, Some("b")).unwrap().access_key, "3");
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
