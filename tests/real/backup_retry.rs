//! Checks how the real operator handles failed backup pods. `diagnose` and `verify` rely on this
//! behaviour.

use serde_json::{Value, json};

use crate::testbed::Testbed;
use crate::testbed::operator::{PodExit, START_TIMEOUT};
use crate::testbed::pxc_cluster::{PxcCluster, object_name};
use crate::testbed::wait::wait_until;

pub(crate) fn a_backup_is_retried_once_and_then_fails(testbed: &Testbed) {
    let pxc = PxcCluster::create_ready(testbed, &json!({}));
    let operator = pxc.operator;
    let namespace = &pxc.namespace;
    pxc.create_backup("one", "minio");

    let first_pod = operator.wait_for_backup_pod(namespace, "one").unwrap();

    // The log of a simulated pod is readable through the API server.
    operator
        .set_pod_log(&first_pod, "line one\nline two")
        .unwrap();
    let pod_name = object_name(&first_pod);
    let logs = wait_until(START_TIMEOUT, || {
        match operator
            .kubernetes
            .kubectl(&["logs", "-n", namespace, pod_name])
        {
            Ok(logs) if logs == "line one\nline two\n" => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    logs.unwrap();

    operator.terminate_pod(&first_pod, PodExit::Failed).unwrap();
    let retry_pod = operator.wait_for_backup_pod(namespace, "one").unwrap();
    operator.terminate_pod(&retry_pod, PodExit::Failed).unwrap();
    let failed_backup = operator
        .wait_for_backup(namespace, "one", "Failed")
        .unwrap();

    // The status gives no reason. Only the pod logs do.
    assert_eq!(failed_backup["status"]["error"], Value::Null);
}
