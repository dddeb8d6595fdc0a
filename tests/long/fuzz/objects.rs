//! Generates random Kubernetes objects as YAML text for the fuzzer.
#![expect(
    clippy::format_push_string,
    reason = "text is built piece by piece, speed does not matter"
)]

use crate::fuzz::yaml::YamlGenerator;
use crate::support::random::Random;

/// Identifies a generated object, so that patches and selectors can target it.
#[derive(Clone)]
pub(crate) struct GeneratedObject {
    pub(crate) api_version: &'static str,
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) namespace: Option<&'static str>,
}

/// Pairs of `apiVersion` and `kind`. Repeated entries are picked more often.
const KINDS: [(&str, &str); 24] = [
    ("apps/v1", "Deployment"),
    ("apps/v1", "Deployment"),
    ("apps/v1", "StatefulSet"),
    ("v1", "Service"),
    ("v1", "ConfigMap"),
    ("v1", "ConfigMap"),
    ("v1", "Secret"),
    ("v1", "ServiceAccount"),
    ("rbac.authorization.k8s.io/v1", "RoleBinding"),
    ("rbac.authorization.k8s.io/v1", "ClusterRoleBinding"),
    ("rbac.authorization.k8s.io/v1", "Role"),
    ("rbac.authorization.k8s.io/v1", "ClusterRole"),
    ("batch/v1", "CronJob"),
    ("networking.k8s.io/v1", "Ingress"),
    ("autoscaling/v2", "HorizontalPodAutoscaler"),
    ("example.com/v1", "Foo"),
    ("example.com/v1", "Foo"),
    ("v1", "Namespace"),
    ("v1", "PersistentVolumeClaim"),
    ("networking.k8s.io/v1", "NetworkPolicy"),
    ("v1", "Pod"),
    (
        "admissionregistration.k8s.io/v1",
        "ValidatingWebhookConfiguration",
    ),
    ("apps/v1", "DaemonSet"),
    ("apiextensions.k8s.io/v1", "CustomResourceDefinition"),
];

/// The list is short, so that references between objects often match.
pub(crate) const NAMES: [&str; 9] = [
    "app", "web", "db", "cfg", "x1", "default", "api", "a-b", "z.y",
];

/// Returns the identity and the YAML text of a new object.
pub(crate) fn generate_object(random: &mut Random) -> (GeneratedObject, String) {
    let (api_version, kind) = KINDS[random.below(KINDS.len())];
    let name = random.pick(&NAMES).to_owned();
    let namespace = match random.below(6) {
        0 => Some("ns-a"),
        1 => Some("default"),
        _ => None,
    };
    let mut out = format!("apiVersion: {api_version}\nkind: {kind}\nmetadata:\n  name: {name}\n");
    if let Some(namespace) = namespace {
        out.push_str(&format!("  namespace: {namespace}\n"));
    }

    out.push_str(&labels_and_annotations(random));
    out.push_str(&body(random, kind));
    (
        GeneratedObject {
            api_version,
            kind,
            name,
            namespace,
        },
        out,
    )
}

fn labels_and_annotations(random: &mut Random) -> String {
    let mut out = String::new();
    let mut yaml = YamlGenerator::new(random);
    for field in ["labels", "annotations"] {
        match yaml.random.below(7) {
            0 | 1 => {
                out.push_str(&format!("  {field}:\n"));
                for key in ["app", "tier", "example.com/z"] {
                    if yaml.random.one_in(2) {
                        let value = if field == "labels" {
                            "l1".to_owned()
                        } else {
                            yaml.scalar()
                        };
                        out.push_str(&format!("    {key}: {value}\n"));
                    }
                }

                out.push_str("    last: v\n");
            }
            2 => out.push_str(&format!(
                "  {field}: {}\n",
                yaml.random.pick(&["{}", "null", "~", ""])
            )),
            _ => {}
        }
    }

    out
}

/// Returns a pod spec that is indented by `indent` spaces.
pub(crate) fn pod(random: &mut Random, indent: usize) -> String {
    let pad = " ".repeat(indent);
    let mut out = format!("{pad}containers:\n");
    for index in 0..=random.below(3) {
        // Sometimes repeat a container name, which is the merge key of this list.
        let name = if random.one_in(12) {
            "c0".to_owned()
        } else {
            format!("c{index}")
        };
        let image = random.pick(&[
            "nginx",
            "nginx:1.2",
            "reg.io:5000/a/b:v1",
            "redis@sha256:abc",
            "busybox:1@sha256:ff",
        ]);

        out.push_str(&format!("{pad}- name: {name}\n{pad}  image: {image}\n"));
        if random.one_in(2) {
            out.push_str(&format!("{pad}  ports:\n"));
            for _ in 0..=random.below(2) {
                let port = random.pick(&["80", "8080", "\"8080\"", "443"]);
                out.push_str(&format!("{pad}  - containerPort: {port}\n"));
                if random.one_in(2) {
                    out.push_str(&format!(
                        "{pad}    protocol: {}\n",
                        random.pick(&["TCP", "UDP"])
                    ));
                }

                if random.one_in(3) {
                    out.push_str(&format!("{pad}    name: p{}\n", random.below(3)));
                }
            }
        }

        if random.one_in(2) {
            out.push_str(&format!(
                "{pad}  env:\n{pad}  - name: A\n{pad}    value: {}\n",
                random.pick(&["x", "\"1\"", "'yes'", "null"])
            ));
            let reference = random.pick(&["configMapKeyRef", "secretKeyRef"]);
            let name = random.pick(&NAMES);
            out.push_str(&format!(
                "{pad}  - name: B\n{pad}    valueFrom: {{{reference}: {{name: {name}, key: k}}}}\n"
            ));
        }

        if random.one_in(4) {
            out.push_str(&format!(
                "{pad}  args: [\"-a\", b, {}]\n",
                random.pick(&["1", "true", "\"on\""])
            ));
        }
    }

    if random.one_in(3) {
        let name = random.pick(&NAMES);
        out.push_str(&format!(
            "{pad}volumes:\n{pad}- name: v1\n{pad}  configMap: {{name: {name}}}\n{pad}- {{name: v2, emptyDir: {{}}}}\n"
        ));
    }

    if random.one_in(3) {
        out.push_str(&format!(
            "{pad}serviceAccountName: {}\n",
            random.pick(&NAMES)
        ));
    }

    if random.one_in(4) {
        out.push_str(&format!(
            "{pad}affinity:\n\
             {pad}  podAntiAffinity:\n\
             {pad}    requiredDuringSchedulingIgnoredDuringExecution:\n\
             {pad}    - labelSelector:\n\
             {pad}        matchLabels:\n\
             {pad}          app: l1\n\
             {pad}      topologyKey: k\n"
        ));
    }

    out
}

/// Returns the fields that follow `metadata`, such as `spec` or `data`.
fn body(random: &mut Random, kind: &str) -> String {
    // The object that this one refers to, if its kind has a reference.
    let referenced_name = random.pick(&NAMES);
    match kind {
        "Deployment" | "StatefulSet" | "DaemonSet" => workload_body(random),
        "CronJob" => format!(
            "spec:
  schedule: \"* * * * *\"
  jobTemplate:
    spec:
      template:
        spec:
{}",
            pod(random, 10)
        ),
        "Pod" => format!("spec:\n{}", pod(random, 2)),
        "Service" => service_body(random),
        "RoleBinding" | "ClusterRoleBinding" => binding_body(random, referenced_name),
        "Role" | "ClusterRole" => format!(
            "rules:
- apiGroups: ['']
  resources: [configmaps]
  resourceNames: [{referenced_name}, other]
  verbs: [get]
"
        ),
        "Ingress" => format!(
            "spec:
  tls:
  - secretName: {referenced_name}
  rules:
  - http:
      paths:
      - path: /
        backend: {{service: {{name: {referenced_name}, port: {{number: 80}}}}}}
"
        ),
        "HorizontalPodAutoscaler" => format!(
            "spec:
  scaleTargetRef: {{apiVersion: apps/v1, kind: Deployment, name: {referenced_name}}}
  maxReplicas: 3
"
        ),
        "PersistentVolumeClaim" => {
            format!(
                "spec:\n  accessModes: [ReadWriteOnce]\n  storageClassName: {referenced_name}\n"
            )
        }
        "NetworkPolicy" => "spec:
  podSelector: {matchLabels: {app: l1}}
  ingress:
  - from:
    - podSelector: {}
"
        .to_owned(),
        "ValidatingWebhookConfiguration" => format!(
            "webhooks:
- name: w.example.com
  clientConfig:
    service: {{name: {referenced_name}, namespace: default}}
"
        ),
        "CustomResourceDefinition" => "spec:
  group: example.com
  conversion: {webhook: {clientConfig: {service: {name: web, namespace: n}}}}
"
        .to_owned(),
        "Namespace" | "ServiceAccount" => String::new(),
        "ConfigMap" | "Secret" => {
            let mut yaml = YamlGenerator::new(random);
            let mut out = "data:\n".to_owned();
            for index in 0..=yaml.random.below(4) {
                out.push_str(&format!("  k{index}:{}", yaml.value(2, 0)));
            }
            out
        }
        _ => {
            let mut yaml = YamlGenerator::new(random);
            format!("spec:{}", yaml.block_map(2, 4))
        }
    }
}

fn workload_body(random: &mut Random) -> String {
    let replicas = if random.one_in(2) {
        format!(
            "  replicas: {}\n",
            random.pick(&["1", "\"2\"", "null", "3"])
        )
    } else {
        String::new()
    };
    let selector = if random.one_in(3) {
        "  selector: {matchLabels: {app: l1}}\n"
    } else {
        ""
    };
    let labels = if random.one_in(2) {
        "    metadata:\n      labels: {app: l1}\n"
    } else {
        ""
    };
    format!(
        "spec:\n{replicas}{selector}  template:\n{labels}    spec:\n{}",
        pod(random, 6)
    )
}

fn service_body(random: &mut Random) -> String {
    let protocol = if random.one_in(2) {
        ", protocol: UDP"
    } else {
        ""
    };
    format!(
        "spec:
  selector: {{app: l1}}
  ports:
  - {{port: 80, targetPort: 8080{protocol}}}
  - port: 443
    name: https
"
    )
}

fn binding_body(random: &mut Random, name: &str) -> String {
    let namespace = random.pick(&["", "  namespace: ns-a\n", "  namespace: default\n"]);
    let role = random.pick(&["Role", "ClusterRole"]);
    format!(
        "roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {role}
  name: {name}
subjects:
- kind: ServiceAccount
  name: {}
{namespace}",
        random.pick(&NAMES)
    )
}
