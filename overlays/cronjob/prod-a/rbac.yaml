# The output of `leeward rbac --account advance --context prod-a`.
# Print it again after you add a namespace, a Secret of a storage, or a new API group to the repository.
apiVersion: v1
kind: Namespace
metadata:
  name: leeward-shop-gitops
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: leeward-advance
  namespace: leeward-shop-gitops
---
# Shows whether Flux or Argo CD has applied a merge, and whether the StorageClass of a buffer exists.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-shop-gitops-advance-controllers
rules:
  # Finds and watches the clusters that other tools deploy.
  - apiGroups: [pxc.percona.com]
    resources: [perconaxtradbclusters]
    verbs: [get, list]
  - apiGroups: [pxc.percona.com]
    resources: [perconaxtradbclusterbackups]
    verbs: [list]
  - apiGroups: [kustomize.toolkit.fluxcd.io]
    resources: [kustomizations]
    verbs: [get]
  - apiGroups: [source.toolkit.fluxcd.io]
    resources: [gitrepositories]
    verbs: [get]
  - apiGroups: [helm.toolkit.fluxcd.io]
    resources: [helmreleases]
    verbs: [get]
  - apiGroups: [argoproj.io]
    resources: [applications, appprojects]
    verbs: [get]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [list]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [argocd-cm]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: leeward-shop-gitops-advance-controllers
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: leeward-shop-gitops-advance-controllers}
subjects:
  - {kind: ServiceAccount, name: leeward-advance, namespace: leeward-shop-gitops}
---
# Applies only in the namespaces of the RoleBindings below.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-shop-gitops-advance
rules:
  - apiGroups: [pxc.percona.com]
    resources: [perconaxtradbclusters]
    verbs: [get]
  # The only writes: a test backup, and an annotation on it.
  - apiGroups: [pxc.percona.com]
    resources: [perconaxtradbclusterbackups]
    verbs: [get, list, create, patch]
  - apiGroups: [pxc.percona.com]
    resources: [perconaxtradbclusterrestores]
    verbs: [list]
  # The binlog collector.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [get]
  # These show why a backup fails or waits.
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods, events]
    verbs: [list]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-shop-gitops-advance
  namespace: "pxc-a"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: leeward-shop-gitops-advance}
subjects:
  - {kind: ServiceAccount, name: leeward-advance, namespace: leeward-shop-gitops}
---
# For `readSecrets`: the keys and CA certificates of the storages and targets.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leeward-shop-gitops-advance-secrets
  namespace: "pxc-a"
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - "archive-credentials"
      - "minio-a-credentials"
      - "minio-b-credentials"
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-shop-gitops-advance-secrets
  namespace: "pxc-a"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: leeward-shop-gitops-advance-secrets}
subjects:
  - {kind: ServiceAccount, name: leeward-advance, namespace: leeward-shop-gitops}
