//! Runs the cases of `unknown-values` in the optional test data. In each, Git does not show where a
//! live value comes from.

use super::case::Case;

const BUCKET: &str = "wv7kq2xlm9";

#[test_with::path(../shared/data/unknown-values)]
#[test]
fn storages_that_only_a_secret_of_helm_has_are_hidden() {
    let case = Case::start("unknown-values/storages-in-helm-secret", "prod");

    for command in [
        "check --read-secrets",
        "diagnose --no-probe",
        "backups",
        "backups --copy-to spare",
        "plan --storage main --context prod --direct",
        "plan --storage main --context prod --manual",
    ] {
        for flags in ["--details", "--format json"] {
            let line = format!("{command} {flags}");
            case.run(&line, "crm-pxc-db", &[BUCKET, "minio.a.example"]);
        }
    }
}

#[test_with::path(../shared/data/unknown-values)]
#[test]
fn a_variable_of_a_kustomization_on_another_site_is_hidden() {
    let case = Case::start("unknown-values/variable-without-flux-object", "prod");
    let propose = "propose --storage main --incident i1";
    case.run(propose, "leeward/i1/protect", &[BUCKET]).success();

    for format in ["text", "markdown", "json"] {
        let preview = "preview --head leeward/i1/protect --context prod --details";
        let line = format!("{preview} --format {format}");
        case.run(&line, "spare", &[BUCKET, "manual change"]);
    }
}
