//! Decides which Service an endpoint names, and which pod a port forward to it has to reach.

use std::path::PathBuf;

use serde_json::Value;

use super::name::parse_object_name;
use super::service::ServiceName;

/// Selects the API server of a site.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SiteAccess {
    /// `None` selects the current context, or the service account of a pod.
    pub context: Option<String>,
    pub kubeconfig: Option<PathBuf>,
}

/// One port of a Service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServicePort {
    pub namespace: String,
    pub name: String,
    pub port: u16,
    /// The host name of one pod of a headless Service.
    pub pod: Option<String>,
    /// False for `NAME.LABEL` if that may be an ordinary DNS name.
    pub is_certain: bool,
}

/// The pod and the container port that receive the connections to a [`ServicePort`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backend {
    pub pod: String,
    pub port: u16,
}

/// The reason why a [`ServicePort`] has no [`Backend`]. It completes "the Service ...".
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BackendError {
    #[error("has no ready pod")]
    NoReadyPod,
    #[error("has no port {0}")]
    NoPort(u16),
    /// Such a Service leads outside the cluster, or something else manages its endpoints.
    #[error("selects no pods")]
    NoSelector,
}

impl BackendError {
    /// Returns whether the pods of the site cannot connect either.
    pub fn is_outage(self) -> bool {
        self != Self::NoSelector
    }
}

impl ServicePort {
    /// Parses a canonical `host:port` as a pod in `own_namespace` resolves it.
    ///
    /// A name with a cluster domain other than `cluster.local` gives `None`. It may belong to another
    /// cluster, so the local Service of that name must not get its keys.
    pub fn parse(endpoint: &str, own_namespace: Option<&str>) -> Option<Self> {
        let (host, port) = endpoint.rsplit_once(':')?;
        let service = ServiceName::parse(host, own_namespace)?;
        let pod = match host.split('.').collect::<Vec<_>>()[..] {
            [_] | [_, _] | [_, _, "svc"] => None,
            [pod, _, _, "svc"] => Some(pod.to_owned()),
            _ => return None,
        };

        Some(Self {
            namespace: parse_object_name("namespace", &service.namespace?).ok()?,
            name: parse_object_name("Service", &service.name).ok()?,
            port: port.parse().ok()?,
            pod,
            is_certain: service.is_certain,
        })
    }

    /// Returns the argument with which `kubectl port-forward` selects the same pods.
    pub(crate) fn kubectl_target(&self) -> String {
        match &self.pod {
            Some(pod) => format!("pod/{pod}"),
            None => format!("service/{}", self.name),
        }
    }

    /// Returns the label selector of the pods behind `service`.
    pub fn pod_selector(service: &Value) -> Result<String, BackendError> {
        let labels = service["spec"]["selector"]
            .as_object()
            .into_iter()
            .flatten();
        let terms: Vec<String> = labels
            .map(|(key, value)| format!("{key}={}", value.as_str().unwrap_or_default()))
            .collect();

        // Kubernetes ignores the selector of an `ExternalName` Service.
        if terms.is_empty() || service["spec"]["type"] == "ExternalName" {
            return Err(BackendError::NoSelector);
        }
        Ok(terms.join(","))
    }

    /// Chooses among the `pods` that `service` selects, and prefers a ready one.
    pub fn select_backend(&self, service: &Value, pods: &[Value]) -> Result<Backend, BackendError> {
        let target_port = self.target_port(service)?;
        let accepts_unready_pods = service["spec"]["publishNotReadyAddresses"] == true;

        let mut candidates: Vec<&Value> = pods
            .iter()
            .filter(|pod| pod["status"]["phase"] == "Running")
            .filter(|pod| accepts_unready_pods || is_ready(pod))
            .filter(|pod| self.includes_pod(pod))
            .collect();
        candidates.sort_by_key(|pod| !is_ready(pod));

        let to_backend = |pod: &Value| {
            Some(Backend {
                pod: pod["metadata"]["name"].as_str()?.to_owned(),
                port: container_port(pod, &target_port)?,
            })
        };
        candidates
            .into_iter()
            .find_map(to_backend)
            .ok_or(BackendError::NoReadyPod)
    }

    fn includes_pod(&self, pod: &Value) -> bool {
        self.pod
            .as_ref()
            .is_none_or(|hostname| pod["spec"]["hostname"] == hostname.as_str())
    }

    /// Returns the number or the name of the container port.
    fn target_port(&self, service: &Value) -> Result<Value, BackendError> {
        // The name of a headless Service resolves to its pods, so nothing translates the port.
        if service["spec"]["clusterIP"] == "None" {
            return Ok(self.port.into());
        }

        let entry = items(&service["spec"]["ports"])
            .find(|entry| entry["port"] == self.port && entry["protocol"] != "UDP")
            .ok_or(BackendError::NoPort(self.port))?;
        Ok(entry.get("targetPort").unwrap_or(&entry["port"]).clone())
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn is_ready(pod: &Value) -> bool {
    let mut conditions = items(&pod["status"]["conditions"]);
    pod["metadata"]["deletionTimestamp"].is_null()
        && conditions.any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}

fn container_port(pod: &Value, target_port: &Value) -> Option<u16> {
    let number = if target_port.is_string() {
        let sidecars = items(&pod["spec"]["initContainers"])
            .filter(|container| container["restartPolicy"] == "Always");
        let containers = items(&pod["spec"]["containers"]).chain(sidecars);
        let mut ports = containers.flat_map(|container| items(&container["ports"]));
        &ports.find(|port| port["name"] == *target_port)?["containerPort"]
    } else {
        target_port
    };
    number.as_u64()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(endpoint: &str) -> Option<String> {
        let service = ServicePort::parse(endpoint, Some("shop"))?;
        let doubt = if service.is_certain { "" } else { "?" };
        let target = service.kubectl_target();
        Some(format!("{} {target}{doubt}", service.namespace))
    }

    fn pod(name: &str, is_ready: bool) -> Value {
        let status = if is_ready { "True" } else { "False" };
        json!({
            "metadata": {"name": name},
            "spec": {"hostname": name, "containers": [{}, {"ports": [{"name": "api", "containerPort": 9000}]}]},
            "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": status}]},
        })
    }

    fn select(endpoint: &str, spec: &Value, pods: &[Value]) -> Result<String, BackendError> {
        let service = ServicePort::parse(endpoint, None).unwrap();
        let backend = service.select_backend(&json!({"spec": spec}), pods)?;
        Ok(format!("{}:{}", backend.pod, backend.port))
    }

    #[test]
    fn parses_each_spelling_of_a_service() {
        for (endpoint, expected) in [
            ("minio:9000", "shop service/minio"),
            ("minio.shop:9000", "shop service/minio"),
            ("minio.storage:9000", "storage service/minio?"),
            ("minio.storage.svc:443", "storage service/minio"),
            ("minio-0.minio.storage.svc:9000", "storage pod/minio-0"),
        ] {
            assert_eq!(parse(endpoint).as_deref(), Some(expected), "{endpoint}");
        }
    }

    #[test]
    fn other_hosts_and_cluster_domains_are_not_forwarded() {
        for endpoint in [
            "minio.storage.svc.clusterset.local:9000",
            "minio.storage.svc.local:9000",
            "minio.a.example:9000",
            "nas.lan:9000",
            "localhost:9000",
            "10.0.0.1:9000",
            "[::1]:9000",
            "${HOST}:9000",
        ] {
            assert_eq!(parse(endpoint), None, "{endpoint}");
        }
        assert_eq!(ServicePort::parse("minio:9000", None), None);
    }

    #[test]
    fn translates_the_port_as_kube_proxy_does() {
        let pods = [pod("a", true)];
        let with_port = |entry| select("minio.s3.svc:80", &json!({"ports": [entry]}), &pods);

        assert_eq!(with_port(json!({"port": 80})).unwrap(), "a:80");
        assert_eq!(
            with_port(json!({"port": 80, "targetPort": 9001})).unwrap(),
            "a:9001"
        );
        assert_eq!(
            with_port(json!({"port": 80, "targetPort": "api"})).unwrap(),
            "a:9000"
        );
        assert_eq!(
            with_port(json!({"port": 80, "targetPort": "console"})),
            Err(BackendError::NoReadyPod)
        );
        assert_eq!(
            with_port(json!({"port": 9000})),
            Err(BackendError::NoPort(80))
        );
    }

    #[test]
    fn chooses_only_a_pod_that_the_service_sends_traffic_to() {
        let mut spec = json!({"ports": [{"port": 80}]});
        let mut terminating = pod("terminating", true);
        terminating["metadata"]["deletionTimestamp"] = json!("2026-11-22T00:00:00Z");
        let pods = [pod("starting", false), terminating, pod("ready", true)];
        let endpoint = "minio.s3.svc:80";

        assert_eq!(select(endpoint, &spec, &pods).unwrap(), "ready:80");
        assert_eq!(
            select(endpoint, &spec, &pods[..2]),
            Err(BackendError::NoReadyPod)
        );

        spec["publishNotReadyAddresses"] = json!(true);
        assert_eq!(select(endpoint, &spec, &pods).unwrap(), "ready:80");
        assert_eq!(select(endpoint, &spec, &pods[..1]).unwrap(), "starting:80");
    }

    #[test]
    fn a_headless_service_keeps_the_port_and_can_name_one_pod() {
        let spec = json!({"clusterIP": "None", "ports": [{"port": 9000, "targetPort": 1}]});
        let pods = [pod("minio-0", true), pod("minio-1", true)];

        assert_eq!(
            select("minio-1.minio.s3.svc:9000", &spec, &pods).unwrap(),
            "minio-1:9000"
        );
    }

    #[test]
    fn a_service_without_a_selector_is_no_outage() {
        let selector = |spec| ServicePort::pod_selector(&json!({"spec": spec}));

        assert_eq!(
            selector(json!({"selector": {"app": "minio", "pool": "0"}})).unwrap(),
            "app=minio,pool=0"
        );
        for spec in [
            json!({}),
            json!({"type": "ExternalName", "selector": {"app": "minio"}}),
        ] {
            assert!(!selector(spec).unwrap_err().is_outage());
        }
    }

    #[test]
    fn a_named_port_can_belong_to_a_sidecar() {
        let port = |restart_policy: Option<&str>| {
            let container = json!({"restartPolicy": restart_policy, "ports": [{"name": "api", "containerPort": 8443}]});
            container_port(
                &json!({"spec": {"initContainers": [container]}}),
                &json!("api"),
            )
        };

        assert_eq!(port(Some("Always")), Some(8443));
        assert_eq!(port(None), None);
    }
}
