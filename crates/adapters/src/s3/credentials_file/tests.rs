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
        "kind: Secret\ndata: {AWS_ACCESS_KEY_ID: YTE=, AWS_SECRET_ACCESS_KEY: b2xk}\nstringData: {AWS_SECRET_ACCESS_KEY: b=c, AWS_SESSION_TOKEN: t$}",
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
                format!(
                    "its secret key in line {} is not written out: it is a command, a variable, encrypted, or a number",
                    file.lines().count()
                ),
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
            read(file).starts_with(&format!("its {part} key in line ")),
            "{file}"
        );
    }
}

#[test]
fn rejects_a_file_without_both_keys() {
    let sso = "[profile a]\nsso_start_url = https://a.example\n";
    assert_eq!(read(sso), "it says how the aws CLI gets keys, but has none");
    for file in ["", "sesame"] {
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

#[test]
fn punctuation_around_a_key_is_not_part_of_it() {
    for file in [
        "access_key = \"a1\" # \"ours\"\nsecret_key = 'b2'\t; ours",
        "access_key\t=\ta1\t# ours\rsecret_key\t=\tb2",
        "$env:ACCESS_KEY = \"a1\";\n$env:SECRET_KEY = 'b2'; # ours",
        "export ACCESS_KEY = a1\nexport SECRET_KEY = 'b2' # Ann's",
        "export ACCESS_KEY=a1 \\\n  SECRET_KEY=b\\\n2",
        "DIR=C:\\keys\\\nACCESS_KEY=a1\n[ -f x ] && echo it's\nSECRET_KEY=b2",
        "# ACCESS_KEY, SECRET_KEY\nZONES=a,b\nACCESS_KEY=a1\nSECRET_KEY=b2",
        "setx ACCESS_KEY a1\nSETX SECRET_KEY \"b2\" /M",
        "AWSAccessKeyId=a1\r\nAWSSecretKey=b2",
        "[default]\naccess_key: a1\nsecret_key: b2",
        "store\n  URL       : https://s3.example\n  AccessKey : a1\n  SecretKey : b2\n\nlocal\n  AccessKey :\n",
        "Password,Access key ID,Secret access key\n\"x,\"\"y\nz\",a1,b2",
        "Password,Access key ID,Secret access key\nx;y, \"a1\", \"b2\",",
        "sep=;\n\nAccess key ID;Secret access key\n;\na1;b2",
    ] {
        assert_eq!(read(file), "a1 b2", "{file}");
    }
}

#[test]
fn any_header_ends_the_previous_account() {
    for header in [
        "[b] # [old]",
        "[b];old",
        "[b] old",
        "[b",
        "b]",
        "\u{feff}[b]",
    ] {
        let file = format!(
            "[default] # ours\naccess_key=a1\nsecret_key=b2\n{header}\naccess_key=x\nsecret_key=y"
        );
        assert_eq!(read(&file), "a1 b2", "{header}");
    }
}

#[test]
fn a_secret_keeps_every_printable_character() {
    for character in ' '..='~' {
        let secret = format!("b{character}2");
        let quote = if character == '\'' { '"' } else { '\'' };
        let cell = secret.replace('"', "\"\"");

        for file in [
            format!("ACCESS_KEY=a1\nSECRET_KEY={quote}{secret}{quote} # ours"),
            format!("ACCESS_KEY = a1\nSECRET_KEY = {quote}{secret}{quote} # ours"),
            format!("[default]\naccess_key = a1\nsecret_key = {secret}"),
            format!("Access key,Secret key\na1,\"{cell}\""),
            format!("store\n  AccessKey : a1\n  SecretKey : {secret}"),
        ] {
            assert_eq!(read(&file), format!("a1 {secret}"), "{file}");
            let credentials = crate::s3::S3Credentials::from_file(&file, None, "").unwrap();
            assert!(credentials.can_sign(), "{file}");
        }
    }
}

#[test]
fn a_refusal_names_the_line_but_not_its_content() {
    for (line, file) in [
        (1, "AWSAccessKeyId=sesame,Remarks\nAWSSecretKey=sesame,"),
        (1, "ACCESS_KEY=sesame\nSECRET_KEY= # ask Ann"),
        (1, "ACCESS_KEY=sesame\n#SECRET_KEY=sesame"),
        (1, "ACCESS_KEY = sesame;\nSECRET_KEY = sesame;"),
        (2, "ACCESS_KEY=sesame\nSECRET_KEY=sesame$PATH"),
        (2, "ACCESS_KEY=sesame\nSECRET_KEY=“sesame”"),
        (2, "ACCESS_KEY=sesame\nSECRET_KEY = \"sesame"),
        (2, "ACCESS_KEY=sesame\n$env:SECRET_KEY = Get-Secret sesame"),
        (2, "ACCESS_KEY=sesame\n$env:SECRET_KEY = $sesame"),
        (3, "ACCESS_KEY=sesame\nSECRET_KEY=old\nSECRET_KEY=sesame's"),
        (
            2,
            "# ACCESS_KEY\nput ACCESS_KEY sesame\nput SECRET_KEY sesame",
        ),
        (
            2,
            "[default]\naccess_key=sesame\n[b]\naccess_key=x\nsecret_key=y",
        ),
        (
            4,
            "access_key=sesame\nsecret_key=b\n[default]\naccess_key=x\nsecret_key=y",
        ),
        (
            4,
            "kind: Secret\ndata:\n  ACCESS_KEY: YTE=\n  SECRET_KEY: sesame!",
        ),
        (3, "Password,Access key,Secret key\r\n\r\nopen,sesame,a1,b2"),
    ] {
        let message = read(file);
        assert!(
            message.contains(&format!("line {line}")),
            "{file}: {message}"
        );
        assert!(!message.contains("sesame"), "{message}");
    }
}
