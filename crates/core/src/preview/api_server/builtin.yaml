# Behaviour of built-in Kubernetes kinds that their OpenAPI schemas do not describe. Kinds are written as group/Kind.

# The API groups of `k8s.io/api` (Kubernetes 1.34), for which clients use strategic merge patches. The suffix is not
# enough to recognize them: `gateway.networking.k8s.io` holds custom resources.
groups:
  - ""
  - admissionregistration.k8s.io
  - apps
  - authentication.k8s.io
  - authorization.k8s.io
  - autoscaling
  - batch
  - certificates.k8s.io
  - coordination.k8s.io
  - discovery.k8s.io
  - events.k8s.io
  - flowcontrol.apiserver.k8s.io
  - internal.apiserver.k8s.io
  - networking.k8s.io
  - node.k8s.io
  - policy
  - rbac.authorization.k8s.io
  - resource.k8s.io
  - scheduling.k8s.io
  - storage.k8s.io
  - storagemigration.k8s.io

# The field managers of Kubernetes components and of the Percona operator. Fields that they add are not drift.
components:
  - cloud-controller-manager
  - kube-apiserver
  - kube-controller-manager
  - kube-scheduler
  - kubelet
  - percona-xtradb-cluster-operator

# Fields that the API server, a Kubernetes controller or an apply generates, by the JSON pointer of their parent.
generated:
  "": [status]
  /metadata:
    - managedFields
    - resourceVersion
    - generation
    - uid
    - creationTimestamp
    - selfLink
    - deletionGracePeriodSeconds
    - deletionTimestamp
  /metadata/annotations:
    - kubectl.kubernetes.io/last-applied-configuration
    - deployment.kubernetes.io/revision
    - pv.kubernetes.io/bind-completed
    - pv.kubernetes.io/bound-by-controller
    - volume.kubernetes.io/storage-provisioner
    - volume.beta.kubernetes.io/storage-provisioner
    - volume.kubernetes.io/selected-node

# Fields that the API server refuses to change after creation.
immutable:
  apps/DaemonSet: [/spec/selector]
  apps/Deployment: [/spec/selector]
  apps/ReplicaSet: [/spec/selector]
  apps/StatefulSet: [/spec]
  batch/Job: [/spec/template, /spec/selector, /spec/completions, /spec/completionMode]
  rbac.authorization.k8s.io/ClusterRoleBinding: [/roleRef]
  rbac.authorization.k8s.io/RoleBinding: [/roleRef]
  storage.k8s.io/StorageClass: [/provisioner, /parameters, /reclaimPolicy, /volumeBindingMode]
  /Secret: [/type]
# Exceptions within the immutable fields.
mutable:
  apps/StatefulSet:
    - /spec/replicas
    - /spec/ordinals
    - /spec/template
    - /spec/updateStrategy
    - /spec/revisionHistoryLimit
    - /spec/persistentVolumeClaimRetentionPolicy
    - /spec/minReadySeconds
# Fields that are immutable if the object has `immutable: true`.
frozen:
  /ConfigMap: [/data, /binaryData, /immutable]
  /Secret: [/data, /immutable]
# Fields that are immutable once they are set.
set_once:
  /Service: [/spec/clusterIP, /spec/clusterIPs]

# Defaults, by the JSON pointer of their parent. They only apply if the parent exists.
defaults:
  apps/Deployment:
    /spec: {replicas: 1, strategy: {type: RollingUpdate}, revisionHistoryLimit: 10, progressDeadlineSeconds: 600}
  apps/ReplicaSet:
    /spec: {replicas: 1}
  apps/DaemonSet:
    /spec: {revisionHistoryLimit: 10}
  apps/StatefulSet:
    /spec: {replicas: 1, podManagementPolicy: OrderedReady, revisionHistoryLimit: 10}
  autoscaling/HorizontalPodAutoscaler:
    /spec: {minReplicas: 1}
    /spec/behavior:
      scaleUp:
        policies: [{type: Pods, value: 4, periodSeconds: 15}, {type: Percent, value: 100, periodSeconds: 15}]
        selectPolicy: Max
        stabilizationWindowSeconds: 0
      scaleDown:
        policies: [{type: Percent, value: 100, periodSeconds: 15}]
        selectPolicy: Max
  batch/Job:
    /spec: {backoffLimit: 6, completionMode: NonIndexed, suspend: false}
  batch/CronJob:
    /spec: {concurrencyPolicy: Allow, suspend: false, successfulJobsHistoryLimit: 3, failedJobsHistoryLimit: 1}
  /PersistentVolume:
    /spec: {persistentVolumeReclaimPolicy: Retain, volumeMode: Filesystem}
  /PersistentVolumeClaim:
    /spec: {volumeMode: Filesystem}
  /Secret:
    "": {type: Opaque}
  /Service:
    /spec: {sessionAffinity: None, type: ClusterIP}

# The empty structs that a Go program always writes.
empty_structs:
  apps/Deployment:
    /spec: {strategy: {}}
  apps/StatefulSet:
    /spec: {updateStrategy: {}}
  apps/DaemonSet:
    /spec: {updateStrategy: {}}
  batch/CronJob:
    /spec/jobTemplate: {metadata: {}}
  networking.k8s.io/NetworkPolicy:
    /spec: {podSelector: {}}
  /PersistentVolumeClaim:
    /spec: {resources: {}}
  /Service:
    "": {spec: {}}

# The JSON pointer to the pod template of each kind.
templates:
  apps/Deployment: /spec/template
  apps/StatefulSet: /spec/template
  apps/DaemonSet: /spec/template
  apps/ReplicaSet: /spec/template
  batch/Job: /spec/template
  batch/CronJob: /spec/jobTemplate/spec/template
  /Pod: ""

# Defaults for pods and containers. `imagePullPolicy` is omitted because it also depends on admission plugins.
pod:
  dnsPolicy: ClusterFirst
  restartPolicy: Always
  schedulerName: default-scheduler
  securityContext: {}
  terminationGracePeriodSeconds: 30
container:
  resources: {}
  terminationMessagePath: /dev/termination-log
  terminationMessagePolicy: File
