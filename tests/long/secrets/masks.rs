//! Runs the cases of `masks` in the optional test data. In each, Flux fills in a setting from a Secret.

use super::case::Case;
use crate::support::leaks::assert_no_file_contains;

const DIAGNOSE: &str = "diagnose --context prod --no-probe --details";

#[test_with::path(../shared/data/masks)]
#[test]
fn a_context_keeps_a_name_that_a_secret_has_too() {
    let case = Case::start("masks/mask-in-command", "prod-eu");

    let diagnose = "diagnose --context prod-eu --no-probe --format json";
    case.run(diagnose, "--context prod-eu", &["***", "dumps/prod-eu"]);
    case.run(
        "check --format prometheus",
        r#"context="prod-eu""#,
        &["***"],
    );
}

#[test_with::path(../shared/data/masks)]
#[test]
fn a_target_keeps_a_domain_that_a_secret_has_too() {
    let case = Case::start("masks/mask-in-plan", "prod");

    for flags in ["", " --manual --cluster shop/db --to spare"] {
        let plan = format!("plan --storage main --context prod --details{flags}");
        case.run(
            &plan,
            "endpointUrl: https://s3-dr.corp.example",
            &["s3.corp.example"],
        );
    }
}

#[test_with::path(../shared/data/masks)]
#[test]
fn an_address_from_a_patch_of_flux_is_hidden() {
    let case = Case::start("masks/flux-patch", "prod");

    let in_git = "s3.${SECRET_DOMAIN}";
    case.run("check --context prod --details", in_git, &["hidden-corp"]);
    case.run(DIAGNOSE, in_git, &["hidden-corp"]);
}

#[test_with::path(../shared/data/masks)]
#[test]
fn an_address_is_hidden_if_its_root_does_not_build() {
    let case = Case::start("masks/root-not-built", "prod");

    case.run(
        &format!("{DIAGNOSE} --save ../evidence"),
        "***",
        &["hidden-corp"],
    );

    assert_no_file_contains(&case.repo.temp_dir().join("evidence"), &["hidden-corp"]);
    case.run(
        "diagnose --evidence ../evidence --format json",
        "EndpointUnreachable",
        &[],
    );
}

#[test_with::path(../shared/data/masks)]
#[test]
fn a_service_is_hidden_in_every_form() {
    let case = Case::start("masks/service-name", "prod");
    let hidden = ["store-7", "team-42"];

    case.run(
        &format!("{DIAGNOSE} --save ../evidence"),
        "${S3_HOST}:9000",
        &hidden,
    );
    case.run(
        "diagnose --evidence ../evidence --format json",
        "EndpointUnreachable",
        &hidden,
    );
    for command in ["diagnose", "check"] {
        let line = format!("{command} --context prod --details --verbose");
        case.run(&line, "Service `***/***`", &hidden);
    }
}

#[test_with::path(../shared/data/masks)]
#[test]
fn a_number_in_a_bucket_name_reaches_no_commit() {
    let case = Case::start("masks/word-in-address", "prod");
    let (spelling, account) = ("dumps-${AWS_ACCOUNT_ID}", "481516234200");

    let diagnosis = case.run(&format!("{DIAGNOSE} --format json"), spelling, &[account]);
    case.repo.write("../d.json", &diagnosis.stdout);
    let propose = "propose --storage main --diagnosis ../d.json --context prod";
    case.run(propose, "leeward/", &[account]).success();

    let history = case.repo.git(&["log", "--patch", "--branches=leeward/*"]);
    assert!(
        history.contains(spelling) && !history.contains(account),
        "{history}"
    );
}
