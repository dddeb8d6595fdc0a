//! A recovery changes only the site whose server has failed, and says whether its destination works.
//! Flux applies each merge, and the live clusters are the judge.

use serde_json::{Value, json};

use super::environment::{TwoSiteEnv, Variation};
use super::sites::fail_backup;
use crate::testbed::Testbed;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER};
use crate::verify_failures::recovery::GitOpsController;

fn live_settings(env: &TwoSiteEnv<'_>) -> [Value; 2] {
    env.live_clusters()
        .map(|mut cluster| cluster["spec"]["backup"].take())
}

pub(crate) fn a_variable_leads_to_another_server_on_each_site(testbed: &Testbed) {
    let variation = Variation {
        own_storage: Some("variable-us"),
        ..Variation::default()
    };
    let mut env = TwoSiteEnv::start_with(
        testbed,
        GitOpsController::Flux,
        ["variable-a", "variable-b"],
        variation,
    );
    env.grant_rights();
    env.run_schedules("before");
    let [_, us_before] = live_settings(&env);

    env.storage_a.stop();
    fail_backup(&env.eu.pxc, "during", &env.storage_a);
    let report = env.advance();
    assert_eq!(report["clusters"][0]["reason"], "approval", "{report:#}");
    env.merge_and_apply(1);

    let [eu, us] = live_settings(&env);
    assert_eq!(eu["schedule"][0]["storageName"], "minio-b");
    assert_eq!(us, us_before);
}

pub(crate) fn a_service_belongs_to_the_site_of_the_context(testbed: &Testbed) {
    let variation = Variation {
        pod_host: Some("minio.storage.svc"),
        ..Variation::default()
    };
    let env = TwoSiteEnv::start_with(
        testbed,
        GitOpsController::Flux,
        ["service-a", "service-b"],
        variation,
    );
    let [eu_before, _] = live_settings(&env);

    env.run_script("leeward propose --storage minio-a --context us --pr");
    env.merge_and_apply(1);

    let [eu, us] = live_settings(&env);
    assert_eq!(us["schedule"][0]["storageName"], "minio-b");
    assert_eq!(eu, eu_before);
    assert_eq!(eu["pitr"]["enabled"], true);
}

pub(crate) fn a_rotation_to_a_wrong_key_gets_a_warning_and_a_hold(testbed: &Testbed) {
    let env = TwoSiteEnv::start(
        testbed,
        GitOpsController::Flux,
        ["rotation-a", "rotation-b"],
    );
    env.grant_rights();
    env.run_schedules("before");
    let namespace = &env.us.namespace;
    let store_key = |access_key: &str| {
        let secret = json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": "new-keys", "namespace": namespace},
            "stringData": {"AWS_ACCESS_KEY_ID": access_key, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET},
        });
        env.us.kubernetes.apply(&secret.to_string()).unwrap();
    };
    let get = |path: &str| {
        let path = format!("{}/{path}", env.repository.api_path());
        testbed.gitea().api("GET", &path, None).unwrap()
    };

    store_key("mistyped");
    let cluster = env.us.cluster()["metadata"]["name"].take();
    env.run_script(&format!(
        "leeward propose --pr --action rotate --cluster us:{cluster} --credentials-secret new-keys"
    ));
    let body = get("pulls/1")["body"].to_string();
    assert!(body.contains("would fail on `minio-a`"), "{body}");

    // The generated role covers only the Secrets that the base names.
    let report = env.advance();
    assert!(
        report["findings"]
            .to_string()
            .contains("may not `get` `secrets`"),
        "{report:#}"
    );
    let account = env.account_namespace();
    env.run_script(&format!(
        "kubectl --context us -n {namespace} create role new-keys --verb get --resource secrets --resource-name new-keys &&
         kubectl --context us -n {namespace} create rolebinding new-keys --role new-keys --serviceaccount {account}:leeward-advance"
    ));
    assert_eq!(env.advance()["state"], "needs-person");
    assert!(
        get("issues/1/comments")
            .to_string()
            .contains("Do not merge")
    );

    store_key(ROOT_USER);
    assert_eq!(env.advance()["state"], "waiting");
    assert_eq!(get("issues/1/comments"), json!([]));
}
