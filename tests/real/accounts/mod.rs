//! Runs the script of `leeward rbac`, and lets real API servers judge the tokens that it stores.

mod drills;
mod environment;
mod policy;

use jiff::{SignedDuration, Timestamp};

use crate::support::exit_code::{EXTERNAL, FOUND};
use crate::support::readiness::{problems, site_entry};
use crate::support::two_sites::{SITES, flux_kustomization};
use crate::testbed::Testbed;
use environment::{AccountEnv, FIXTURES};

const HOME: &str = "leeward-shop-gitops";
const READ_CLUSTER: &str = "get pxc db -n shop -o name";
const CLUSTER_NAME: &str = "perconaxtradbcluster.pxc.percona.com/db";

pub(crate) fn have_only_the_rights_that_the_repository_needs(_testbed: &Testbed) {
    let env = AccountEnv::start(&["--service-account-max-token-expiration=720h"]);
    for (namespace, name) in [("kube-system", "dns"), ("shop", "settings")] {
        env.eu.apply(&env.add_config_map(namespace, name)).unwrap();
    }
    env.repo.commit("Add settings");
    env.merge();

    upgrade_released_roles(&env);
    policy::only_test_backups_pass(&env);
    preview_changes(&env);
    withdraw_rights(&env);
    check_expiry(&env);
    drills::are_deployed_and_withdrawn(&env);
}

pub(crate) fn are_not_created_if_a_site_lacks_admission_policies(_testbed: &Testbed) {
    let env = AccountEnv::start(&[
        "--disable-admission-plugins=ValidatingAdmissionPolicy",
        "--runtime-config=admissionregistration.k8s.io/v1/validatingadmissionpolicies=false,admissionregistration.k8s.io/v1/validatingadmissionpolicybindings=false",
    ]);
    env.merge();

    let run = env.shell("leeward rbac --script --forge github | sh");

    assert!(
        run.code != 0
            && run
                .stderr
                .contains("context us has no ValidatingAdmissionPolicy"),
        "{run:?}"
    );
    env.expect("admin", &format!("get namespace {HOME}"), "NotFound");
}

/// The released roles also cover the namespace `blog`, which Git no longer has.
fn upgrade_released_roles(env: &AccountEnv) {
    env.shell(&format!(
        "set -e
         kubectl create namespace blog
         kubectl create configmap foreign -n kube-system
         kubectl apply -f {FIXTURES}/roles-d70c08c5.yaml
         sed s/{HOME}/{HOME}-advance/ {FIXTURES}/roles-d70c08c5.yaml | kubectl apply -f -
         kubectl wait secret/leeward-advance -n {HOME} --for 'jsonpath={{.data.token}}'
         token=$(kubectl get secret leeward-advance -n {HOME} -o 'jsonpath={{.data.token}}' | base64 -d)
         cp ~/admin ~/released
         kubectl --kubeconfig ~/released config set-credentials released --token $token
         kubectl --kubeconfig ~/released config set-context eu --user released"
    ))
    .success();
    let read_foreign = "get configmap foreign -n kube-system -o name";
    let as_preview = format!("{read_foreign} --as system:serviceaccount:{HOME}:leeward-preview");
    env.expect("admin", &as_preview, "configmap/foreign");
    env.expect("released", "get secret keys -n blog", "NotFound");

    let failed = env.shell("leeward rbac --script --forge github --token-days 90 | REFUSED_SECRET=LEEWARD_ADVANCE_KUBECONFIG sh");
    assert!(
        failed.code != 0 && failed.stdout.contains("stored the secret"),
        "{failed:?}"
    );
    env.eu
        .get(&["secret", "leeward-advance", "-n", HOME])
        .unwrap();

    let run = env.set_up("--token-days 90");
    for (site, days) in [("eu", "in 90 days"), ("us", "in 30 days")] {
        let start = format!("the token of leeward-advance in context {site} expires at 20");
        assert!(
            run.stdout
                .lines()
                .any(|line| line.starts_with(&start) && line.ends_with(days)),
            "{run:?}"
        );
    }

    env.expect("preview", read_foreign, "Forbidden");
    env.expect(
        "preview",
        "--context us get configmap dns -n kube-system",
        "Forbidden",
    );
    env.expect("preview", "get secret keys -n shop", "Forbidden");
    env.expect(
        "preview",
        "get pxc db -n shop --subresource status",
        "Forbidden",
    );
    env.expect("advance", "get secret keys -n blog", "Forbidden");
    env.expect("advance", "get pods -n blog", "Forbidden");
    env.expect("released", READ_CLUSTER, "must be logged in");

    let as_other_repository = format!(
        "get secret keys -n blog --as system:serviceaccount:{HOME}-advance:leeward-advance"
    );
    env.expect("admin", &as_other_repository, "NotFound");
}

fn preview_changes(env: &AccountEnv) {
    let preview = |exit_code: i32| {
        let run = env.shell("leeward preview --kubeconfig ~/preview --base HEAD~ --format json");
        assert_eq!(run.code, exit_code, "{run:?}");
        run
    };

    env.repo.replace("eu/dns.yaml", "small", "large");
    env.repo.replace("base/db.yaml", "keep: 3", "keep: 4");
    env.add_config_map("shop", "more-settings");
    env.repo.commit("Change and add objects");
    let run = preview(FOUND);
    assert!(
        run.stdout.contains("large") && !run.stdout.contains("may not"),
        "{run:?}"
    );

    env.add_config_map("wiki", "pages");
    env.repo.commit("Add a namespace");
    let run = preview(EXTERNAL);
    for expected in [
        "may not `get` `configmaps` in namespace `wiki`",
        "leeward rbac --script --account preview --base BRANCH | sh",
    ] {
        assert!(run.stdout.contains(expected), "{run:?}");
    }

    env.merge();
    let run = env.set_up("--account preview");
    assert!(
        run.stderr.contains("context eu has no namespace wiki"),
        "{run:?}"
    );
    env.eu.create_namespace("wiki").unwrap();
    env.set_up("--account preview");
    preview(FOUND);

    // These runs did not cover the other account.
    env.expect("advance", "get secret keys -n shop", "NotFound");
}

fn withdraw_rights(env: &AccountEnv) {
    env.repo
        .replace("leeward.yaml", "readSecrets: true", "readSecrets: false");
    env.repo
        .replace("eu/kustomization.yaml", "  - dns.yaml\n", "");
    // With its controller in Git, `eu` needs no cluster-wide rule at all.
    let read_argo_settings = "get configmap argocd-cm -n blog";
    env.expect("preview", read_argo_settings, "NotFound");
    let owners = SITES.map(|site| flux_kustomization(site, site).to_string());
    env.repo.write("flux/sites.yaml", &owners.join("\n---\n"));
    env.repo.commit("Withdraw rights");
    env.merge();
    env.shell("cp ~/advance ~/replaced").success();

    env.set_up("");

    for site in SITES {
        env.expect(
            "advance",
            &format!("--context {site} get secret keys -n shop"),
            "Forbidden",
        );
        env.expect(
            "advance",
            &format!("--context {site} {READ_CLUSTER}"),
            CLUSTER_NAME,
        );
    }
    env.expect("preview", "get configmap dns -n kube-system", "Forbidden");
    env.expect("preview", read_argo_settings, "Forbidden");
    env.expect("replaced", READ_CLUSTER, "must be logged in");
}

/// The last run had no `--token-days`, so it has kept the lifetime.
#[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
fn check_expiry(env: &AccountEnv) {
    let warnings_after = |days: i64| {
        let now = Timestamp::now() + SignedDuration::from_hours(days * 24);
        let report = env
            .shell(&format!(
                "LEEWARD_NOW={now} leeward check --kubeconfig ~/advance --format json"
            ))
            .json();
        SITES.map(|site| problems(site_entry(&report, site)).contains(&"key-expires"))
    };

    assert_eq!(warnings_after(0), [false, false]);
    assert_eq!(warnings_after(25), [false, true]);
    env.set_up("--account advance --token-days 0");
    assert_eq!(warnings_after(100), [false, false]);
    env.eu
        .get(&["secret", "leeward-advance", "-n", HOME])
        .unwrap();
}
