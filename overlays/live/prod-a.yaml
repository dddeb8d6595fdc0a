# What `kubectl get pxc,kustomization -A -o yaml --show-managed-fields` says of cluster A one night: Flux applied it, then
# somebody gave it two more nodes by `kubectl edit` and another storage by `kubectl patch`. Taken from a Kubernetes 1.34
# API server with the operator's definitions; tests and the manual's examples preview against it.
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  creationTimestamp: "2026-11-20T16:41:00Z"
  generation: 3
  labels:
    kustomize.toolkit.fluxcd.io/name: pxc-a
    kustomize.toolkit.fluxcd.io/namespace: flux-system
  managedFields:
  - apiVersion: pxc.percona.com/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:metadata:
        f:labels:
          f:kustomize.toolkit.fluxcd.io/name: {}
          f:kustomize.toolkit.fluxcd.io/namespace: {}
      f:spec:
        f:backup:
          f:image: {}
          f:pitr:
            f:enabled: {}
            f:storageName: {}
            f:timeBetweenUploads: {}
            f:timeoutSeconds: {}
          f:schedule: {}
          f:storages:
            f:archive:
              .: {}
              f:s3:
                f:bucket: {}
                f:credentialsSecret: {}
                f:region: {}
              f:type: {}
            f:minio-a:
              .: {}
              f:nodeSelector:
                f:workload: {}
              f:s3:
                f:bucket: {}
                f:credentialsSecret: {}
                f:endpointUrl: {}
                f:region: {}
              f:type: {}
              f:verifyTLS: {}
            f:minio-a-binlogs:
              .: {}
              f:s3:
                f:bucket: {}
                f:credentialsSecret: {}
                f:endpointUrl: {}
                f:region: {}
              f:type: {}
              f:verifyTLS: {}
        f:crVersion: {}
        f:haproxy:
          f:enabled: {}
          f:image: {}
          f:size: {}
        f:pxc:
          f:image: {}
          f:volumeSpec:
            f:persistentVolumeClaim:
              f:resources:
                f:requests:
                  f:storage: {}
        f:secretsName: {}
    manager: kustomize-controller
    operation: Apply
    time: "2026-11-20T16:41:00Z"
  - apiVersion: pxc.percona.com/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:spec:
        f:pxc:
          f:size: {}
    manager: kubectl-edit
    operation: Update
    time: "2026-11-20T16:41:00Z"
  - apiVersion: pxc.percona.com/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:spec:
        f:backup:
          f:storages:
            f:temporary:
              .: {}
              f:type: {}
              f:volume:
                .: {}
                f:persistentVolumeClaim:
                  .: {}
                  f:accessModes: {}
                  f:resources:
                    .: {}
                    f:requests:
                      .: {}
                      f:storage: {}
    manager: kubectl-patch
    operation: Update
    time: "2026-11-20T16:41:00Z"
  - apiVersion: pxc.percona.com/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:status:
        .: {}
        f:observedGeneration: {}
        f:ready: {}
        f:size: {}
        f:state: {}
    manager: manager
    operation: Update
    subresource: status
    time: "2026-11-20T16:41:00Z"
  name: cluster1
  namespace: pxc-a
  resourceVersion: "221"
  uid: 5728ceec-9805-451c-b5a0-572caebd24c5
spec:
  backup:
    image: percona/percona-xtrabackup:8.0.35-34.1
    pitr:
      enabled: true
      storageName: minio-a-binlogs
      timeBetweenUploads: 60
      timeoutSeconds: 3600
    runningDeadlineSeconds: 1200
    schedule:
    - name: daily
      retention:
        count: 7
        deleteFromStorage: true
        type: count
      schedule: 0 0 * * *
      storageName: minio-a
    - name: weekly
      retention:
        count: 4
        deleteFromStorage: true
        type: count
      schedule: 0 0 * * 6
      storageName: minio-a
    - name: monthly
      retention:
        count: 12
        deleteFromStorage: false
        type: count
      schedule: 30 5 1 * *
      storageName: archive
    storages:
      archive:
        s3:
          bucket: pxc-archive/cluster1
          credentialsSecret: archive-credentials
          region: eu-central-1
        type: s3
      minio-a:
        nodeSelector:
          workload: backup
        s3:
          bucket: pxc-a/cluster1
          credentialsSecret: minio-a-credentials
          endpointUrl: https://minio.a.example:9000
          region: us-east-1
        type: s3
        verifyTLS: true
      minio-a-binlogs:
        s3:
          bucket: pxc-a/cluster1-binlogs
          credentialsSecret: minio-a-credentials
          endpointUrl: https://minio.a.example:9000
          region: us-east-1
        type: s3
        verifyTLS: true
      temporary:
        type: filesystem
        volume:
          persistentVolumeClaim:
            accessModes:
            - ReadWriteOnce
            resources:
              requests:
                storage: 50Gi
  crVersion: 1.19.0
  haproxy:
    enabled: true
    image: percona/haproxy:2.8.15
    size: 3
  pxc:
    image: percona/percona-xtradb-cluster:8.0.42-33.1
    size: 5
    volumeSpec:
      persistentVolumeClaim:
        resources:
          requests:
            storage: 100Gi
  secretsName: cluster1-secrets
status:
  observedGeneration: 3
  ready: 5
  size: 5
  state: ready
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  creationTimestamp: "2026-11-20T16:41:00Z"
  generation: 1
  managedFields:
  - apiVersion: kustomize.toolkit.fluxcd.io/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:spec:
        f:interval: {}
        f:path: {}
        f:prune: {}
        f:sourceRef:
          f:kind: {}
          f:name: {}
    manager: kubectl
    operation: Apply
    time: "2026-11-20T16:41:00Z"
  - apiVersion: kustomize.toolkit.fluxcd.io/v1
    fieldsType: FieldsV1
    fieldsV1:
      f:status:
        f:inventory:
          .: {}
          f:entries: {}
        f:lastAppliedRevision: {}
    manager: gotk-kustomize-controller
    operation: Update
    subresource: status
    time: "2026-11-20T16:41:00Z"
  name: pxc-a
  namespace: flux-system
  resourceVersion: "222"
  uid: 896ac044-0190-4bf5-8819-e8ac943bea08
spec:
  force: false
  interval: 10m
  path: ./clusters/prod-a/pxc
  prune: true
  sourceRef:
    kind: GitRepository
    name: gitops
status:
  inventory:
    entries:
    - id: pxc-a_cluster1_pxc.percona.com_PerconaXtraDBCluster
      v: v1
  lastAppliedRevision: main@sha1:dc534bf0000000000000000000000000000000000
  observedGeneration: -1
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  creationTimestamp: "2026-11-20T16:40:30Z"
  generation: 1
  name: gitops
  namespace: flux-system
  resourceVersion: "219"
  uid: 5f7a8f4e-3a3b-4a19-9f0c-8d5b7a0c1d42
spec:
  interval: 1m
  ref:
    branch: main
  timeout: 60s
  url: ssh://git@git.example.org/dba/gitops.git
