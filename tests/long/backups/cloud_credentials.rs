//! Storages without a key are read with the AWS identity of the machine.

use serde_json::json;

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::http::{Request, Response, Server};
use crate::support::readiness::{checks_in_state, problems, site_entry};
use crate::support::repo::{Run, TestRepo};
use crate::support::s3::{FakeS3, is_signed, s3_error};
use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::text::one_line;
use crate::support::two_sites::SITES;
use crate::support::url_backups::Fixture;

const ROLE: &str = "arn:aws:iam::123456789012:role/leeward";
const WEB_IDENTITY: [(&str, &str); 2] = [
    ("AWS_ROLE_ARN", ROLE),
    ("AWS_WEB_IDENTITY_TOKEN_FILE", "../token"),
];

/// Starts a fake of the token and metadata services, and points every AWS address at it.
fn start_aws(repo: &mut TestRepo) -> Server {
    let server = Server::start(respond);
    for name in [
        "AWS_ENDPOINT_URL",
        "AWS_ENDPOINT_URL_STS",
        "AWS_EC2_METADATA_SERVICE_ENDPOINT",
    ] {
        repo.set_env(name, &server.url());
    }
    repo.set_env("AWS_CONFIG_FILE", "../aws-config");
    repo.write("../token", "sesame-identity");
    repo.write("../expired-token", "sesame-expired");
    repo.write(
        "../process.json",
        r#"{"Version": 1, "AccessKeyId": "PROCESS", "SecretAccessKey": "sesame"}"#,
    );
    let profiles = format!(
        "[profile keys]\naws_access_key_id = PROFILE\naws_secret_access_key = sesame\n\
         [profile role]\nrole_arn = {ROLE}\nsource_profile = keys\n\
         [profile process]\ncredential_process = cat ../process.json\n\
         [profile failing]\ncredential_process = echo sesame >&2 && false\n"
    );
    repo.write("../aws-config", &profiles);
    server
}

fn respond(request: &Request) -> Response {
    match request.path.as_str() {
        "/" => respond_as_token_service(&request.text()),
        "/latest/api/token" => {
            Response::new(200, "token").with_header("x-aws-ec2-metadata-token-ttl-seconds", "600")
        }
        "/latest/meta-data/iam/security-credentials/" => Response::new(200, "node"),
        _ => {
            let credentials = json!({
                "AccessKeyId": "MACHINE",
                "SecretAccessKey": "sesame",
                "Token": "sesame-session",
                "Expiration": "2100-01-01T00:00:00Z",
            });
            Response::json(200, &credentials)
        }
    }
}

fn respond_as_token_service(form: &str) -> Response {
    if form.contains("sesame-expired") {
        let error = "<Code>ExpiredTokenException</Code><Message>sesame-expired</Message>";
        return Response::new(
            400,
            format!("<ErrorResponse><Error>{error}</Error></ErrorResponse>"),
        );
    }

    let action = form
        .split('&')
        .find_map(|field| field.strip_prefix("Action="))
        .unwrap();
    let body = format!(
        "<{action}Response><{action}Result><Credentials>\
         <AccessKeyId>{action}</AccessKeyId><SecretAccessKey>sesame</SecretAccessKey>\
         <SessionToken>sesame-session</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>\
         </Credentials></{action}Result></{action}Response>"
    );
    Response::new(200, body)
}

fn is_signed_by(request: &Request, access_key: &str) -> bool {
    let header = request.header("authorization").unwrap_or_default();
    header.contains(&format!("Credential={access_key}/"))
}

fn has_web_identity(request: &Request) -> bool {
    is_signed_by(request, "AssumeRoleWithWebIdentity")
        && request.header("x-amz-security-token") == Some("sesame-session")
}

fn verify_url(fixture: &Fixture, variables: &[(&str, &str)]) -> Run {
    let args = [
        "backups",
        "--verify",
        "--verbose",
        "--url",
        &fixture.url("pxc"),
    ];
    let run = fixture.home.leeward_with_env(&args, variables);
    assert!(!format!("{run:?}").contains("sesame"), "{run:?}");
    run
}

#[test]
fn a_url_without_a_key_uses_each_kind_of_identity() {
    let mut fixture = Fixture::healthy();
    let aws = start_aws(&mut fixture.home);
    let container = format!("{}/container", aws.url());

    for (variables, access_key, request_count) in [
        (&WEB_IDENTITY[..], "AssumeRoleWithWebIdentity", 1),
        (&[("AWS_PROFILE", "keys")], "PROFILE", 0),
        (&[("AWS_DEFAULT_PROFILE", "keys")], "PROFILE", 0),
        (&[("AWS_PROFILE", "role")], "AssumeRole", 1),
        (&[("AWS_PROFILE", "process")], "PROCESS", 0),
        (
            &[("AWS_CONTAINER_CREDENTIALS_FULL_URI", &container)],
            "MACHINE",
            1,
        ),
        (&[("AWS_EC2_METADATA_DISABLED", "false")], "MACHINE", 3),
    ] {
        aws.clear_requests();
        fixture.store.s3.server.clear_requests();

        verify_url(&fixture, variables).success();

        let requests = fixture.store.s3.server.requests();
        assert!(
            requests
                .iter()
                .all(|request| is_signed_by(request, access_key)),
            "{variables:?}"
        );
        assert_eq!(aws.requests().len(), request_count, "{variables:?}");
    }
}

#[test]
fn an_error_names_its_cause_and_never_leads_to_the_metadata_service() {
    let mut fixture = Fixture::healthy();
    let aws = start_aws(&mut fixture.home);
    fixture.home.write("../broken", "[default]\nsesame\n");
    let token_file = |path| [WEB_IDENTITY[0], ("AWS_WEB_IDENTITY_TOKEN_FILE", path)];

    for (variables, exit_code, cause) in [
        (&[][..], REFUSED, "AWS_EC2_METADATA_DISABLED=false"),
        (
            &[
                ("AWS_PROFILE", "typo"),
                ("AWS_EC2_METADATA_DISABLED", "false"),
            ],
            REFUSED,
            "`typo`",
        ),
        (
            &[("AWS_PROFILE", "failing")],
            EXTERNAL,
            "credential_process",
        ),
        (&[("AWS_CONFIG_FILE", "../broken")], REFUSED, "profile"),
        (
            &token_file("../expired-token"),
            EXTERNAL,
            "ExpiredTokenException",
        ),
        (&token_file("../missing"), REFUSED, "token file"),
        (&token_file("/dev/zero"), REFUSED, "4 MiB"),
    ] {
        let run = verify_url(&fixture, variables);

        assert_eq!(run.code, exit_code, "{variables:?}: {run:?}");
        assert!(one_line(&run.stderr).contains(cause), "{run:?}");
    }
    assert_eq!(aws.request_lines(), ["POST /"]);
    assert!(fixture.store.s3.request_lines().is_empty());
}

/// Returns two sites of which only `eu` writes its full backups without a Secret.
fn sites_with_a_role() -> (StoredSites, Server) {
    let mut stored = StoredSites::start();
    let aws = start_aws(&mut stored.sites.repo);
    for (name, value) in WEB_IDENTITY {
        stored.sites.repo.set_env(name, value);
    }

    let settings = "eu/full, region: us-east-1";
    stored.sites.edit(
        "eu/db.yaml",
        &format!("{settings}, credentialsSecret: keys"),
        settings,
    );
    stored.apply();
    for name in SITES {
        stored.site(name).add_backup("daily", "03:00", 100);
        stored.site(name).add_binlog("09:00", "91-150");
    }
    (stored, aws)
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn only_the_storage_without_a_secret_gets_them() {
    let (stored, _aws) = sites_with_a_role();
    // The roles of earlier releases lack this right.
    stored.site("eu").api.deny("list", "perconaxtradbclusters");

    stored
        .leeward(&["backups", "--verify", "--read-secrets"])
        .success();
    let report = stored
        .leeward(&["check", "--read-secrets", "--format", "json"])
        .json();
    let eu = site_entry(&report, "eu");
    assert!(checks_in_state(eu, "ready").contains(&"storage"), "{eu:#}");
    // The operator cannot restore with a role.
    assert_eq!(problems(eu), ["restore-fails"]);

    let s3 = &stored.site("eu").old.s3;
    s3.server.clear_requests();
    assert_eq!(stored.leeward(&["backups", "--verify"]).code, EXTERNAL);
    assert_ne!(s3.count_requests(has_web_identity), 0);
    for line in s3.request_lines() {
        assert!(line.replace("%2F", "/").contains("eu/full"), "{line}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_endpoint_gets_them_only_after_it_is_deployed() {
    let (stored, _aws) = sites_with_a_role();
    let other = FakeS3::start();
    stored.sites.repo.git(&["switch", "-qc", "proposal"]);
    let storage = format!(
        "    storages:\n      other: {{type: s3, s3: {{endpointUrl: '{}', bucket: pxc, region: us-east-1}}}}\n",
        other.endpoint()
    );
    stored.sites.edit("eu/db.yaml", "    storages:\n", &storage);
    stored
        .sites
        .edit("eu/db.yaml", "enabled: true", "enabled: false");
    let check = [
        "check",
        "--base",
        "proposal",
        "--cluster",
        "eu:db",
        "--to",
        "other",
    ];

    let run = stored.leeward(&check);
    assert!(!other.request_lines().is_empty(), "{run:?}");
    assert_eq!(other.count_requests(is_signed), 0);

    stored.apply();
    stored.leeward(&check);
    assert_ne!(other.count_requests(has_web_identity), 0);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn their_rejection_is_no_fault_of_the_storage() {
    let (stored, _aws) = sites_with_a_role();
    stored.site("us").api.put(operator_pod("1.20.0"));
    let rejection = s3_error(403, "InvalidAccessKeyId");
    let server = &stored.site("eu").old.s3.server;
    server.intercept(move |request| has_web_identity(request).then(|| rejection.clone()));

    let report = stored
        .leeward(&["check", "--read-secrets", "--format", "json"])
        .json();

    let eu = site_entry(&report, "eu");
    assert!(
        checks_in_state(eu, "cannot-tell").contains(&"storage"),
        "{eu:#}"
    );
    assert_eq!(problems(eu), ["restore-fails"]);
    assert_eq!(site_entry(&report, "us")["restore"], "ready");
}
