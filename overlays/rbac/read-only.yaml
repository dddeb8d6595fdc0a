# What `leeward preview` needs to read a cluster, and nothing else: `get` on the kinds that the roots hold, and `list` on Backups.
#
# It never watches, and asks for each object of the pull request by name. From 16 objects of a kind in a namespace on (or 48
# in all namespaces) it first tries one `list` instead: grant `list` beside `get` on the kinds below where pull requests
# change many clusters, a preview of 200 takes a tenth of the time. Without it one request a kind and namespace is
# refused, and the answer is the same. Secrets are never listed, so never grant `list` on `secrets`.
# No Secrets: the API server has no right that shows a Secret's metadata without its values, so leeward does not ask for
# Secrets unless `--secrets` is given; only who gives that needs `get` on `secrets`.
# What is served, and its schema, every authenticated user may read (ClusterRole `system:discovery`).
#
# Change: namespace `ci` (where leeward runs), `pxc` (where the clusters are; one RoleBinding a namespace), `flux-system`
# or `argocd` (leave out the one you do not use). Kinds that your roots do not hold can go; a kind that is missing here is
# named by leeward, with the rule to add. Each read below is needed: where one is refused, for a controller's object, its source
# or its project as for a cluster, the rest is shown, the refusal is a warning, and the exit code is 4; `argocd-cm` is needed
# where an Application has `RespectIgnoreDifferences=true`, else its refusal is a note.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: leeward-preview
  namespace: ci
---
# One set of rules for all namespaces of clusters; it grants nothing until a RoleBinding names a namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-preview
rules:
  # The clusters, and the backups that name their storages.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusters", "perconaxtradbclusterbackups"]
    verbs: ["get"]
  # The backups that a change puts at stake. Without this rule, a warning does not name them.
  - apiGroups: ["pxc.percona.com"]
    resources: ["perconaxtradbclusterbackups"]
    verbs: ["list"]
  # Volumes that are in Git.
  - apiGroups: [""]
    resources: ["persistentvolumeclaims"]
    verbs: ["get"]
  # Credentials as Git has them: what they are made from, not what they hold.
  - apiGroups: ["external-secrets.io"]
    resources: ["externalsecrets"]
    verbs: ["get"]
  - apiGroups: ["bitnami.com"]
    resources: ["sealedsecrets"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-preview
  namespace: pxc
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-preview
subjects:
  - kind: ServiceAccount
    name: leeward-preview
    namespace: ci
---
# Tells "the namespace is not there" from "the object is not there". Without it leeward says the latter.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: leeward-preview-namespaces
rules:
  - apiGroups: [""]
    resources: ["namespaces"]
    resourceNames: ["pxc"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: leeward-preview-namespaces
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: leeward-preview-namespaces
subjects:
  - kind: ServiceAccount
    name: leeward-preview
    namespace: ci
---
# Flux: which Kustomization applies a root, and how (pruning, suspension, patches).
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leeward-preview
  namespace: flux-system
rules:
  - apiGroups: ["kustomize.toolkit.fluxcd.io"]
    resources: ["kustomizations"]
    verbs: ["get"]
  # Which branch, tag or commit it follows.
  - apiGroups: ["source.toolkit.fluxcd.io"]
    resources: ["gitrepositories"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-preview
  namespace: flux-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: leeward-preview
subjects:
  - kind: ServiceAccount
    name: leeward-preview
    namespace: ci
---
# Argo CD: which Application applies a root, and how (sync options, self-heal, ignored differences).
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leeward-preview
  namespace: argocd
rules:
  - apiGroups: ["argoproj.io"]
    resources: ["applications"]
    verbs: ["get"]
  # When it may sync.
  - apiGroups: ["argoproj.io"]
    resources: ["appprojects"]
    verbs: ["get"]
  # How Argo CD marks its objects, and which differences it ignores everywhere.
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["argocd-cm"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leeward-preview
  namespace: argocd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: leeward-preview
subjects:
  - kind: ServiceAccount
    name: leeward-preview
    namespace: ci
