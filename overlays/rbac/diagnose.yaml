# What `leeward diagnose --cluster` reads of a cluster, and nothing else: `get` and `list`, no Secrets. Each right below is
# worth having by itself: what one that is missing would have shown is named in the answer, with the rule to add.
#
# Secrets are read only with `--read-secrets`, each by its name, for the probes from here; only who gives that needs `get` on
# `secrets`, best with `resourceNames`. Secrets are never listed, so never grant `list` on `secrets`.
#
# Change: namespace `ci` (where leeward runs), `pxc` (where the cluster is; one RoleBinding a namespace), `pxc-operator` (where
# the operator runs; leave it out where it runs beside the cluster).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: leeward-diagnose
  namespace: ci
---
# One set of rules for all namespaces of clusters; it grants nothing until a RoleBinding names a namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-diagnose
rules:
  # The cluster: its storages, schedules, state.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusters"]
    verbs: ["get"]
  # Which backups failed, succeeded, or are being deleted.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterbackups"]
    verbs: ["list"]
  # Asked for while the cluster stops, is paused or starts: a restore may be the reason.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterrestores"]
    verbs: ["list"]
  - apiGroups: ["batch"]
    resources: ["jobs"]
    verbs: ["list"]
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
  # Why a backup failed stands here and nowhere else.
  - apiGroups: [""]
    resources: ["pods/log"]
    verbs: ["get"]
  - apiGroups: [""]
    resources: ["events"]
    verbs: ["list"]
  # Asked for where a pod waits for a volume, or a storage is a filesystem.
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["list"]
  # Asked for where backups wait for each other (`allowParallel: false`).
  - apiGroups: ["coordination.k8s.io"]
    resources: ["leases"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-diagnose
  namespace: pxc
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-diagnose
subjects:
  - kind: ServiceAccount
    name: leeward-diagnose
    namespace: ci
---
# An operator of all namespaces is found by its labels, wherever it runs; its log is read there.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-diagnose-operator
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
  # For `backups --delete-script`: a Restore of any namespace may be reading a backup.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterrestores"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: leeward-diagnose-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-diagnose-operator
subjects:
  - kind: ServiceAccount
    name: leeward-diagnose
    namespace: ci
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-diagnose
  namespace: pxc-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-diagnose
subjects:
  - kind: ServiceAccount
    name: leeward-diagnose
    namespace: ci
