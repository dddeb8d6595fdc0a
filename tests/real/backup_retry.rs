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

    let first = operator.wait_for_backup_pod(namespace, "one").unwrap();
    operator.set_pod_log(&first, "line one\nline two").unwrap();
    let name = object_name(&first);
    let logs = wait_until(START_TIMEOUT, || {
        match operator
            .kubernetes
            .kubectl(&["logs", "-n", namespace, name])
        {
            Ok(logs) if logs == "line one\nline two\n" => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    logs.unwrap();

    operator.terminate_pod(&first, PodExit::Failed).unwrap();
    let retry = operator.wait_for_backup_pod(namespace, "one").unwrap();
    operator.terminate_pod(&retry, PodExit::Failed).unwrap();
    let failed = operator
        .wait_for_backup(namespace, "one", "Failed")
        .unwrap();

    // The status gives no reason. Only the pod logs do.
    assert_eq!(failed["status"]["error"], Value::Null);
}
