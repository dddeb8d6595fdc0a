//! Property tests for masking: no part of a secret appears in the masked log or in the scan result,
//! the masked log scans like the original, and masking it again changes nothing.

use proptest::prelude::*;

use crate::diagnose::text::line_decoder::MAX_LINE_BYTES;
use crate::diagnose::text::line_text::EXCERPT_BYTES;
use crate::diagnose::{Masker, Scanner};

/// Ways in which a secret can appear in one line. `{}` is the secret.
const TEMPLATES: [&str; 100] = [
    "AWS_SECRET_ACCESS_KEY={}",
    "export AWS_SESSION_TOKEN='{}'",
    "+ AWS_SECRET_ACCESS_KEY=$'{}'",
    "+ PASS='a'\\''{}'",
    "PASS={}",
    "DB_PASS=\"{}\"",
    "dbPass: {}",
    "MYSQL_ROOT_PASSWORD = {}",
    "AWS_SECRET_ACCESS_KEY {}",
    "SecretAccessKey {}",
    "s3 secret key is {}",
    "the password was {}",
    "secret: {}",
    "client_secret={}",
    "\"secret\": \"{}\"",
    "access_key: {}",
    "AWS_SECRET_ACCESS_KEY:  {}",
    "AWS_SECRET_ACCESS_KEY=%22{}%22",
    "secretKey%22%3A%22{}",
    "password%3D{}",
    "{\"accessKey\":\"a\",\"secretKey\":\"{}\"}",
    "{\\\"secretKey\\\":\\\"{}\\\"}",
    "{\\\\\"secretKey\\\\\":\\\\\"{}\\\\\"}",
    "{\\\\\\\"secretKey\\\\\\\":\\\\\\\"{}\\\\\\\"}",
    "SECRET_KEY=\"a\\\"{} b\"",
    "{\\\"secretKey\\\":\\\"a\\\\\\\"{}\\\"}",
    "{\"name\":\"AWS_SECRET_ACCESS_KEY\",\"value\":\"{}\"}",
    "{\\\"name\\\":\\\"ENCRYPTION_KEY\\\",\\\"value\\\":\\\"{}\\\"}",
    "map[AWS_ACCESS_KEY_ID:a AWS_SECRET_ACCESS_KEY:{}]",
    "&{AccessKeyID:{} SecretAccessKey:b SessionToken:c}",
    "{Value:{AccessKeyID:\"a\", SecretAccessKey:\"{}\"}}",
    "{\"auths\":{\"r\":{\"auth\":\"{}\"}}}",
    "passwordHash: {}",
    "<SecretAccessKey>{}</SecretAccessKey>",
    "<SessionToken>{}</SessionToken>",
    "<AccessKeyId>{}</AccessKeyId>",
    "<aws:SecretAccessKey xmlns=\"a\">{}</aws:SecretAccessKey>",
    "&lt;SecretAccessKey&gt;{}&lt;/SecretAccessKey&gt;",
    "\\u003cSessionToken\\u003e{}\\u003c/SessionToken\\u003e",
    "<StringToSign>{}</StringToSign>",
    "GET https://user:{}@minio.a.example:9000/b",
    "GET https://{}@minio.a.example:9000/b",
    "GET https://user:a@{}@minio.a.example:9000/b",
    "GET https://user:a@b/{}@minio.a.example:9000/b",
    "GET https://user:a{}?#/\"x@minio.a.example:9000/b",
    "mysql://root:a/{}@host/db",
    "MC_HOST_dst=https://a:{}@minio:9000/",
    "s3://{}:b@bucket/x",
    "rd=https%3A%2F%2Fuser%3A{}%40minio%2Fb",
    "https://m/b?X-Amz-Credential=a%2F2026&X-Amz-Signature={}&x=y",
    "https://m/b?X-Amz-Credential={}%2F2026&X-Amz-Signature=b",
    "https://m/b?X-Amz-Security-Token={}&x=y",
    "https://m/b?rd=%26X-Amz-Security-Token%3D{}%26X",
    "https://acc.blob.core.windows.net/c?sv=2022&sig={}%3D&se=2026",
    "https://acc.blob.core.windows.net/c?sv=2022\\u0026sig={}",
    "Authorization: AWS4-HMAC-SHA256 Credential={}/2026/s3, SignedHeaders=host, Signature=b",
    "Authorization: AWS4-HMAC-SHA256 Credential=a/2026/s3, SignedHeaders=host, Signature={}",
    "curl -H \"Authorization: Basic {}\"",
    "Proxy-Authorization: Basic {}",
    "Authorization: Bearer {}",
    "Authorization: {}",
    "curl -H 'X-Auth-Token: {}'",
    "x-amz-security-token: {}",
    "X-Vault-Token: {}",
    "x-amz-server-side-encryption-customer-key: {}",
    "Cookie: session={}",
    "Set-Cookie: a=b; token={}; x",
    "mysql -uroot -p{} -h x",
    "mysqldump -p'{} two' db",
    "mysql -u root -p {}",
    "mysql --user=root --password {}",
    "[\"mysql\",\"-uroot\",\"-p{}\"]",
    "[\"--secret-key\", \"{}\"]",
    "--encrypt-key={}",
    "--encrypt-key {}",
    "+ export KEY={}",
    "+ [[ -d AES256 -k {} ]]",
    "xbstream -x -d AES256 -k {} --decompress",
    "XBSTREAM_EXTRA_ARGS='-k{} -d AES256'",
    "transition-key={}",
    "ENCRYPTION_KEY={}",
    "garbd --options \"socket.ssl_key=/x;socket.password={}\"",
    "wsrep_sst_auth=sstuser:{}",
    "wsrep_sst_auth=\"sstuser:{}\"",
    "curl -u user:{} https://minio",
    "curl --user 'user:{} b' https://minio",
    "xbcloud put --s3-access-key='{}' --s3-secret-key=b",
    "xbcloud put --s3-secret-key {} x",
    "aws configure set default.aws_secret_access_key {}",
    "mc alias set dst http://m:9000 a {}",
    "mc alias set dst http://m:9000 {} b",
    "mc -C /tmp/mc config host add dst http://m:9000 a '{}'",
    "mc admin user add myminio user {}",
    "[\"mc\",\"admin\",\"user\",\"add\",\"myminio\",\"user\",\"{}\"]",
    "echo {} | mc admin user add x",
    "CREATE USER x IDENTIFIED BY 'a\\'b,{}'",
    "SET PASSWORD FOR x = '{}'",
    "root:{}@tcp(10.0.0.1:3306)/",
    "AUTH {}",
    "-----BEGIN RSA PRIVATE KEY-----\\n{}\\n-----END RSA PRIVATE KEY-----",
];
/// Templates that span several lines.
const MULTILINE_TEMPLATES: [&str; 8] = [
    "- name: AWS_SECRET_ACCESS_KEY\n  value: {}",
    "  \"name\": \"DB_TOKEN\",\n  \"value\": \"{}\"",
    "- name: A_PASSWORD\n  value: |-\n    {}\n    b",
    "password: |\n  a\n  {}\nx",
    "-----BEGIN OPENSSH PRIVATE KEY-----\na\n{}\n-----END OPENSSH PRIVATE KEY-----",
    "2026-11-22 pod -----BEGIN RSA PRIVATE KEY-----\n2026-11-22 pod {}\n-----END RSA PRIVATE KEY-----",
    "+ AWS_SECRET_ACCESS_KEY='a\n{}'",
    "AWS_SECRET_ACCESS_KEY=\"a\n{}\" x",
];
/// An error that matches a signature, so that the scanner keeps its line.
const ERROR_LINE: &str =
    "An error occurred (AccessDenied) when calling the PutObject operation: no";
/// Any substring of a secret with this length counts as a leak.
const MIN_LEAK_LENGTH: usize = 6;

fn mask(log: &[u8], block_size: usize) -> Vec<u8> {
    let mut masker = Masker::new();
    let mut out: Vec<u8> = log
        .chunks(block_size)
        .flat_map(|part| masker.feed(part))
        .collect();
    out.extend(masker.finish());
    out
}

/// Scans `log` and describes each group of matching lines as `ID COUNT FIRST LAST [LINES]`.
fn scan(log: &[u8], block_size: usize) -> Vec<String> {
    let mut scanner = Scanner::new("x");
    log.chunks(block_size).for_each(|part| scanner.feed(part));
    let describe = |matched: &crate::diagnose::evidence::MatchedLines| {
        format!(
            "{} {} {} {} {:?}",
            matched.signature.id,
            matched.count,
            matched.first_position,
            matched.last_position,
            matched.sample_lines
        )
    };
    scanner.finish().sightings.iter().map(describe).collect()
}

/// Returns `secret` in a form that `template` can hold. Directly after `://`, slashes are replaced,
/// because they would start the URL's path.
fn fit_to_template(secret: &str, template: &str) -> String {
    if template.contains("://{}") {
        secret.replace('/', "+")
    } else {
        secret.to_owned()
    }
}

/// Checks the three properties of the module comment. With an overlong line, the sample lines are
/// not compared, because masking shifts the part of the line that is read.
fn check_masking(log: &str, secret: &str, block_size: usize) -> Result<(), TestCaseError> {
    let masked = mask(log.as_bytes(), block_size);
    let matches = scan(log.as_bytes(), block_size);
    let output = format!(
        "{}\n{matches:?}",
        String::from_utf8(masked.clone()).expect("what is saved is text")
    );

    for part in secret.as_bytes().windows(MIN_LEAK_LENGTH) {
        let part = std::str::from_utf8(part).expect("secrets are ASCII");
        let offset = output.find(part);
        let around = offset.map(|offset| {
            &output[output.floor_char_boundary(offset.saturating_sub(60))..offset + MIN_LEAK_LENGTH]
        });
        prop_assert!(offset.is_none(), "`{part}` of `{secret}`: {around:?}");
    }

    let has_no_overlong_line = log.lines().all(|line| line.len() < MAX_LINE_BYTES);
    let comparable = |entry: &String| {
        if has_no_overlong_line {
            entry.clone()
        } else {
            // Drop the `[LINES]` part.
            entry.split('[').next().unwrap_or_default().to_owned()
        }
    };

    let masked_matches: Vec<_> = scan(&masked, block_size).iter().map(comparable).collect();
    let matches: Vec<_> = matches.iter().map(comparable).collect();
    prop_assert_eq!(masked_matches, matches);
    prop_assert_eq!(mask(&masked, block_size + 1), masked);

    Ok(())
}

/// Generates offsets near the start of a line and near the scanner's length limits.
fn offset() -> impl Strategy<Value = usize> {
    prop_oneof![8 => 0..200_usize, 4 => EXCERPT_BYTES / 2 - 150..EXCERPT_BYTES + 150, 1 => MAX_LINE_BYTES - 9_000..MAX_LINE_BYTES + 200]
}

/// Generates mostly short secrets and a few very long ones.
///
/// They have upper-case consonants but no vowels, so that no part of one can spell a word of a
/// template, such as `SECRET`, and be taken for a leak. Each has a digit, because some rules mask
/// only values that look generated.
fn secret() -> impl Strategy<Value = String> {
    prop_oneof![
        9 => "[B-DF-HJ-NP-TV-XZ2-9+/]{4}[2-9][B-DF-HJ-NP-TV-XZ2-9+]{8,40}",
        1 => "[B-DF-HJ-NP-TV-XZ2-9+/]{4}[2-9][B-DF-HJ-NP-TV-XZ2-9+]{4000,9000}",
    ]
}

#[test]
fn every_template_is_masked() {
    let find_leak = |template: &&str| {
        let secret = fit_to_template("QZ7+WXYV9KJ2/HGF3D", template);
        let filled = template.replace("{}", &secret);
        let log = format!("a\n{ERROR_LINE} {filled}\nlorem {filled} {ERROR_LINE}\nz");
        check_masking(&log, &secret, 64)
            .err()
            .map(|error| format!("{template}: {error}"))
    };

    let leaks: Vec<String> = TEMPLATES.iter().filter_map(find_leak).collect();
    assert!(leaks.is_empty(), "{}", leaks.join("\n"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn secret_is_masked_at_any_offset_in_a_line(
        template in prop::sample::select(&TEMPLATES[..]),
        secret in secret(),
        before in offset(),
        after in offset(),
        is_error_first in any::<bool>(),
        block_size in prop::sample::select(&[700, 1 << 16, 1 << 20][..]),
    ) {
        let filler = |length: usize| "lorem, ".chars().cycle().take(length).collect::<String>();
        let secret = fit_to_template(&secret, template);
        let filled = template.replace("{}", &secret);
        let (first, last) = if is_error_first {
            (ERROR_LINE, "")
        } else {
            ("", ERROR_LINE)
        };
        let log = format!(
            "a\n{first} {} {filled} {}{last}\nz AccessDenied",
            filler(before),
            filler(after)
        );
        check_masking(&log, &secret, block_size)?;
    }

    #[test]
    fn multiline_secret_is_masked_and_not_matched(
        template in prop::sample::select(&MULTILINE_TEMPLATES[..]),
        secret in secret(),
        lines_before in 0..40_usize,
        // With the error code, a line inside the secret looks like an error.
        suffix in prop::sample::select(&["", "AccessDenied"][..]),
        block_size in 1..600_usize,
    ) {
        let log = format!(
            "{}{}\n{ERROR_LINE}\n",
            "a line of a good run\n".repeat(lines_before),
            template.replace("{}", &format!("{secret}{suffix}"))
        );
        check_masking(&log, &secret, block_size)?;

        // The signature `denied` matches once: `ERROR_LINE`, but not the suffix.
        let matches = scan(log.as_bytes(), block_size);
        prop_assert!(matches.iter().any(|entry| entry.starts_with("denied 1 ")));
    }
}
