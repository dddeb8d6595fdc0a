# What `leeward verify` needs to follow a recovery: `get` and `watch` on what it waits for, `list` where names are not known.
# `watch` can go: it looks again after a while then. A right that is missing is named by the check that needs it, with the rule
# to add, and the other checks say what they say.
#
# What each flag needs beside that stands under its name: leave out what you do not use. Secrets are read by name, and only
# with `--secrets metadata` or `values`; the API server has no right that shows a Secret's metadata without its values.
#
# Change: namespace `ci` (where leeward runs), `pxc` (where the clusters are; one RoleBinding a namespace), `flux-system`
# or `argocd` (leave out the one you do not use).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: leeward-verify
  namespace: ci
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-verify
rules:
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusters"]
    verbs: ["get", "watch"]
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterbackups"]
    verbs: ["get", "list", "watch"]
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterrestores"]
    verbs: ["list"]
  - apiGroups: ["apps"]
    resources: ["deployments"]
    verbs: ["get", "watch"]
  - apiGroups: ["batch"]
    resources: ["jobs"]
    verbs: ["get", "watch"]
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
  - apiGroups: [""]
    resources: ["pods/log"]
    verbs: ["get"]
  # Where `spec.backup.allowParallel` is false.
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["get"]
  # For a cluster that a HelmRelease installs. Bind the role in its namespace too.
  - apiGroups: ["helm.toolkit.fluxcd.io"]
    resources: ["helmreleases"]
    verbs: ["get", "watch"]
  # --reconcile
  - apiGroups: ["helm.toolkit.fluxcd.io"]
    resources: ["helmreleases"]
    verbs: ["patch"]
  # --test-backup
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterbackups"]
    verbs: ["create"]
  # --secrets metadata|values: of the new storages alone.
  - apiGroups: [""]
    resources: ["secrets"]
    resourceNames: ["minio-b-credentials"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-verify
  namespace: pxc
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-verify
subjects:
  - kind: ServiceAccount
    name: leeward-verify
    namespace: ci
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leeward-verify
  namespace: flux-system
rules:
  - apiGroups: ["kustomize.toolkit.fluxcd.io"]
    resources: ["kustomizations"]
    verbs: ["get", "watch"]
  - apiGroups: ["source.toolkit.fluxcd.io"]
    resources: ["gitrepositories"]
    verbs: ["get"]
  # --reconcile
  - apiGroups: ["kustomize.toolkit.fluxcd.io"]
    resources: ["kustomizations"]
    verbs: ["patch"]
  - apiGroups: ["source.toolkit.fluxcd.io"]
    resources: ["gitrepositories"]
    verbs: ["patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-verify
  namespace: flux-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: leeward-verify
subjects:
  - kind: ServiceAccount
    name: leeward-verify
    namespace: ci
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leeward-verify
  namespace: argocd
rules:
  - apiGroups: ["argoproj.io"]
    resources: ["applications"]
    verbs: ["get", "watch"]
  # --reconcile
  - apiGroups: ["argoproj.io"]
    resources: ["applications"]
    verbs: ["patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-verify
  namespace: argocd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: leeward-verify
subjects:
  - kind: ServiceAccount
    name: leeward-verify
    namespace: ci
