//! Adds drills to a repository with a pipeline, and removes them again.

use super::HOME;
use super::environment::AccountEnv;

const SETTING: &str = "drill: {namespace: drills}\n";
const SCRIPT: &str = "leeward rbac --script --forge github | LEEWARD_TOKEN=token sh";

pub(super) fn are_deployed_and_withdrawn(env: &AccountEnv) {
    env.repo.append("leeward.yaml", SETTING);
    env.shell("leeward init --ci github --offline").success();
    refuse_occupied_namespace(env);

    env.shell(&format!(
        r#"set -e; {SCRIPT}
           kubectl patch configmap leeward-drill -n drills -p '{{"data": {{"db": "passed"}}}}'
           {SCRIPT}"#
    ))
    .success();
    let read_results = "get configmap leeward-drill -n drills -o yaml";
    let read_cronjob = format!("get cronjob leeward-drill -n {HOME}");
    let read_key = |namespace: &str| {
        format!("get secret keys -n {namespace} --as system:serviceaccount:{HOME}:leeward-drill")
    };
    env.expect("advance", read_results, "db: passed");
    env.expect("advance", "get secret keys -n drills", "Forbidden");
    env.expect("admin", &read_cronjob, "*/10");
    env.expect("admin", &read_key("drills"), "NotFound");
    env.expect("admin", &read_key("shop"), "Forbidden");

    env.repo.replace("leeward.yaml", SETTING, "");
    env.set_up("");
    env.expect("advance", read_results, "Forbidden");
    env.expect("admin", &read_cronjob, "NotFound");
    env.expect("admin", &read_key("drills"), "Forbidden");
}

/// Leaves an operator that watches only the namespace of the drills, and an account with rights only there.
fn refuse_occupied_namespace(env: &AccountEnv) {
    env.eu.create_namespace("drills").unwrap();
    for (add, remove, occupant) in [
        (
            "sed s/shop/drills/ base/db.yaml | kubectl apply -f -",
            "kubectl delete pxc db -n drills",
            "holds perconaxtradbcluster.pxc.percona.com/db",
        ),
        (
            "kubectl create role leeward-other-drill-results -n drills --verb get --resource pods",
            "kubectl delete role leeward-other-drill-results -n drills",
            "holds the drills of another repository",
        ),
        (
            "kubectl create deployment operator -n drills --image operator --replicas 0
             kubectl set env deployment/operator -n drills WATCH_NAMESPACE=",
            "kubectl set env deployment/operator -n drills WATCH_NAMESPACE=drills",
            "holds an operator",
        ),
        (
            "kubectl create serviceaccount helper -n drills
             kubectl create clusterrole hooks --verb update --resource validatingwebhookconfigurations
             kubectl create clusterrolebinding hooks --clusterrole hooks --serviceaccount drills:helper",
            "kubectl delete clusterrolebinding,clusterrole hooks",
            "drills:helper may update validatingwebhookconfigurations on the whole site",
        ),
        (
            "kubectl create role keys -n kube-public --verb get --resource secrets
             kubectl create rolebinding keys -n kube-public --role keys --group system:serviceaccounts:drills",
            "kubectl delete rolebinding,role keys -n kube-public
             kubectl create role keys -n drills --verb get --resource secrets
             kubectl create rolebinding keys -n drills --role keys --serviceaccount drills:helper",
            "may get secrets in namespace kube-public",
        ),
    ] {
        env.shell(add).success();

        let run = env.shell(SCRIPT);

        assert!(run.code != 0 && run.stderr.contains(occupant), "{run:?}");
        env.expect("admin", "get quota,netpol -n drills", "No resources");
        env.shell(remove).success();
    }
}
