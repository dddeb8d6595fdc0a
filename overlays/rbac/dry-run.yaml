# What `leeward preview --server-dry-run` needs beside `read-only.yaml` (apply both; this one binds the same service
# account): `patch`, because a dry run is authorised like the real request, and `create`, for objects that are not there.
#
# Rights to write would be too much for a preview. So the ValidatingAdmissionPolicy below refuses every request of this
# service account that would be stored; it was tried on Kubernetes 1.34 and needs 1.30. Do not grant the verbs without it.
# No Secrets here either: `patch` on `secrets`, dry run or not, answers with the values.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: leeward-dry-run-only
spec:
  # If the expression cannot be evaluated, the request is refused.
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      # Everything is fenced, not only what is granted below: a right that is added later is fenced, too.
      - apiGroups: ["*"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE", "DELETE", "CONNECT"]
        resources: ["*/*"]
  matchConditions:
    - name: sent-by-leeward
      expression: request.userInfo.username == "system:serviceaccount:ci:leeward-preview"
    # Reviews store nothing: `kubectl auth whoami` and `kubectl auth can-i` keep working.
    - name: no-review
      expression: '!(request.resource.group in ["authentication.k8s.io", "authorization.k8s.io"])'
  validations:
    - expression: has(request.dryRun) && request.dryRun
      message: this service account may only send dry runs
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: leeward-dry-run-only
spec:
  policyName: leeward-dry-run-only
  validationActions: ["Deny"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-dry-run
rules:
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusters", "perconaxtradbclusterbackups"]
    verbs: ["patch", "create"]
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["patch", "create"]
  - apiGroups: ["external-secrets.io"]
    resources: ["externalsecrets"]
    verbs: ["patch", "create"]
  - apiGroups: ["bitnami.com"]
    resources: ["sealedsecrets"]
    verbs: ["patch", "create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-dry-run
  namespace: pxc
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-dry-run
subjects:
  - kind: ServiceAccount
    name: leeward-preview
    namespace: ci
