//! Tests that secrets in log lines are redacted, and that error messages about credentials are
//! kept.

use proptest::prelude::*;

use super::*;

/// Lines, each with the secret `sesame…` in it.
const LINES_WITH_SECRETS: [&str; 44] = [
    "--header=X-Amz-Server-Side-Encryption-Customer-Key:sesame",
    "mc alias set --insecure dest https://minio.example backup sesame",
    "curl -X POST https://hooks.slack.example/services/T0/B0/sesame",
    "curl -H 'X-Client: sesame' https://pmm.example",
    "DATA_SOURCE_NAME=monitor:sesame@(localhost:3306)/",
    "https_proxy=u:sesame@proxy.example:3128",
    "pmmserverkey: sesame",
    "pt-table-checksum h=db,u=root,p=sesame",
    "openssl enc -aes-256-cbc -k sesame",
    "sshpass -p sesame scp x y:",
    "BACKUP_KEY=sesame",
    "DB_PW=sesame",
    "aws s3 cp --sse-c-key sesame a b",
    "  stats auth admin:sesame",
    "    HTTP_Passwd sesame",
    "export AWS_SECRET_ACCESS_KEY=sesame/street+1",
    "+ SECRET_ACCESS_KEY='sesame street1'",
    "xbcloud put --s3-secret-key=sesame12 --s3-access-key=sesame34",
    "xbcloud put --s3-secret-key sesame12 x",
    "\"secretKey\": \"sesame-x\"",
    "password: sesame!",
    "mc alias set dest https://minio:9000 sesameKey sesameSecret --api S3v4",
    "+ mc -C /tmp/mc config host add dest https://minio:9000 sesameKey sesameSecret",
    "GET https://user:sesame@minio:9000/b",
    "https://minio/b?X-Amz-Credential=sesame%2F2026&X-Amz-Signature=sesameab",
    "login?rd=https%3A%2F%2Fminio%2Fb%3FX-Amz-Security-Token%3Dsesame%2F12%26X-Amz-Signature%3Dsesameab",
    "Authorization: AWS4-HMAC-SHA256 Credential=sesame/20261122/us-east-1/s3/aws4_request, SignedHeaders=host, Signature=sesame12",
    "Authorization: Bearer sesame.abc",
    "<AWSAccessKeyId>sesame12</AWSAccessKeyId><SignatureProvided>sesame34</SignatureProvided>",
    "MYSQL_PWD=sesame1",
    "MYSQL_PWD=***sesame",
    "xtrabackup:sesame1@tcp(cluster1-pxc-0:33062)/",
    "mysqladmin -uroot -psesame ping",
    "AZURE_ACCESS_KEY=sesame==",
    "X-Amz-Security-Token: sesame12",
    "aws configure set aws_secret_access_key sesame12",
    "--password=aB,cSesame20sesame",
    "MYSQL_PWD=x>&<;sesame",
    "password=abcd,sesame",
    "pwd=;sesame",
    "CREATE USER 'x'@'%' IDENTIFIED BY 'a\\'b,sesame'",
    "ALTER USER x IDENTIFIED WITH caching_sha2_password AS '$A$005$sesame'",
    "-----BEGIN RSA PRIVATE KEY-----\\nsesame\\n-----END RSA PRIVATE KEY-----",
    "login?rd=%2F&X-Amz-Security-Token%3Dsesame%26X",
];

#[test]
fn hides_secrets_in_every_form() {
    for line in LINES_WITH_SECRETS {
        let redacted = redact_line(line);
        assert!(!redacted.contains("sesame"), "{redacted}");
        assert!(redacted.contains("***"), "{redacted}");
        assert_eq!(redact_line(&redacted), redacted, "redaction is idempotent");
    }
}

#[test]
fn leaves_sentences_about_keys_as_they_are() {
    for line in [
        "An error occurred (InvalidAccessKeyId) when calling the ListObjectsV2 operation: The AWS Access Key Id you provided does not exist in our records.",
        "The request signature we calculated does not match the signature you provided. Check your key and signing method.",
        "An error occurred (ExpiredToken) when calling the PutObject operation: The provided token has expired.",
        "Error: couldn't find key AWS_ACCESS_KEY_ID in Secret pxc/minio-a-credentials",
        "Error: secret \"minio-a-credentials\" not found",
        "x509: certificate signed by unknown authority",
        "Unable to locate credentials. You can configure credentials by running \"aws configure\".",
        "the authorization header is malformed; a non-empty Access Key (AKID) must be provided in the credential.",
        "xbcloud: Probe failed. Please check your credentials and endpoint settings.",
        "Access denied for user 'xtrabackup'@'10.1.2.3' (using password: YES)",
        "/usr/bin/backup.sh: line 12: AWS_SECRET_ACCESS_KEY: unbound variable",
        "AWS_SECRET_ACCESS_KEY: parameter null or not set",
        "AWS_ACCESS_KEY_ID:  <set to the key 'AWS_ACCESS_KEY_ID' in secret 'minio-keys'>  Optional: false",
        "AWS_SECRET_ACCESS_KEY=\"\"",
        "SecretMissing: failed to get secret: secrets \"keys\" not found",
        "SecretAccessKey SignatureDoesNotMatch",
        "--header=X-Amz-Server-Side-Encryption:AES256",
        "GET https://git.example:8443/org/repo@v1: 404",
        "list: https://minio:9000: no answer",
        "percona/percona-xtrabackup:8.0@sha256:0123456789abcdef",
        "ssl-key=/etc/mysql/ssl/tls.key",
        "key_buffer_size=256M",
        "max_seeks_for_key=1000",
        "default_authentication_plugin=mysql_native_password",
        "KEY_FILE=key.pem",
        "date -u +%H:%M; nc -p 9000 -u minio",
    ] {
        assert_eq!(redact_line(line), line);
    }
}

proptest! {
    #[test]
    fn redacts_generated_passwords_after_a_sensitive_name(
        // The alphabet of the operator's password generator, which has no quotes, backslash or
        // slash.
        password in r"[A-Za-z0-9!#$%&()*+,.:;<=>?@^_{|}~\[\]-]{8,24}",
        before in prop::sample::select(&["MYSQL_PWD=", "--password=", "xtrabackup_password = ", "root_password: ", "password='"][..]),
    ) {
        let after = if before.ends_with('\'') { "'" } else { "" };
        let redacted = redact_line(&format!("+ x {before}{password}{after} y"));
        // A value that looks like an unclosed list is redacted to the end of the line.
        let is_list = password.starts_with(['[', '{', '(']);
        prop_assert!(!redacted.contains(&password) && (is_list || redacted.ends_with(" y")), "{}", redacted);
    }
}

#[test]
fn masks_a_key_in_the_trace_of_a_shell_test() {
    for template in ["+ [[ -n {} ]]", "++ '[' -z {} ']'", "+ [[ {} != null ]]"] {
        let line = template.replace("{}", "c2VzYW1lLXN0cmVldC1odW50ZXItMg==");
        assert_eq!(redact_line(&line), template.replace("{}", REDACTED));
    }

    let harmless = "+ '[' -n db-2026-01-02-03:00:00-full ']'";
    assert_eq!(redact_line(harmless), harmless);
}

#[test]
fn a_long_value_is_one_secret_however_many_names_it_has() {
    for name in ["password=", "--key=/", "KEY_FILE="] {
        let line = name.repeat(100_000);
        assert!(redact_line(&line).len() < 100, "{name}");
    }
}
