# The objects that the scenarios in scenarios.yaml start from. The test sets their namespace.
cr:
  apiVersion: pxc.percona.com/v1
  kind: PerconaXtraDBCluster
  metadata: {name: db, annotations: {team: storage, tier: gold}, labels: {app: db}}
  spec:
    crVersion: 1.20.0
    secretsName: db-secrets
    updateStrategy: SmartUpdate
    pxc:
      size: 3
      image: percona/percona-xtradb-cluster:8.0.42-33.1
      resources: {requests: {memory: 1G, cpu: 600m}}
      volumeSpec: {persistentVolumeClaim: {resources: {requests: {storage: 6Gi}}}}
    haproxy: {enabled: true, size: 3, image: percona/haproxy:2.8.15}
    backup:
      image: percona/percona-xtrabackup:8.0.35-34.1
      pitr: {enabled: true, storageName: minio-a-binlogs, timeBetweenUploads: 60}
      storages:
        minio-a: {type: s3, verifyTLS: true, s3: {bucket: backups, region: us-east-1, credentialsSecret: minio-a, endpointUrl: "https://minio.a.example:9000"}}
        minio-a-binlogs: {type: s3, verifyTLS: true, s3: {bucket: backups/binlogs, region: us-east-1, credentialsSecret: minio-a, endpointUrl: "https://minio.a.example:9000"}}
      schedule:
      - {name: daily, schedule: "0 3 * * *", retention: {type: count, count: 7, deleteFromStorage: true}, storageName: minio-a}
      - {name: weekly, schedule: "0 3 * * 6", retention: {type: count, count: 4, deleteFromStorage: true}, storageName: minio-a}
config:
  apiVersion: v1
  kind: ConfigMap
  metadata: {name: settings}
  data: {a: "1", b: "2"}
claim:
  apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: scratch, labels: {use: dumps}}
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
service:
  apiVersion: v1
  kind: Service
  metadata: {name: front}
  spec:
    selector: {app: front}
    ports: [{name: mysql, port: 3306, targetPort: 3306, protocol: TCP}, {name: admin, port: 33062, targetPort: 33062, protocol: TCP}]
workload:
  apiVersion: apps/v1
  kind: Deployment
  metadata: {name: front}
  spec:
    replicas: 2
    selector: {matchLabels: {app: front}}
    template:
      metadata: {labels: {app: front}}
      spec:
        containers:
        - {name: main, image: "example.test/front:1", args: [serve, "--quiet"], env: [{name: A, value: "1"}, {name: B, value: "2"}], resources: {requests: {cpu: 100m}}}
scaled:
  apiVersion: apps/v1
  kind: Deployment
  metadata: {name: scaled}
  spec:
    selector: {matchLabels: {app: scaled}}
    template:
      metadata: {labels: {app: scaled}}
      spec: {containers: [{name: main, image: "example.test/scaled:1"}]}
keys:
  apiVersion: v1
  kind: Secret
  metadata: {name: minio-b}
  type: Opaque
  stringData: {AWS_ACCESS_KEY_ID: canary-access-key, AWS_SECRET_ACCESS_KEY: canary-secret-key-0123456789}
role:
  apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  metadata: {name: reader}
  rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
job:
  apiVersion: batch/v1
  kind: CronJob
  metadata: {name: report}
  spec:
    schedule: "0 4 * * *"
    jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "example.test/report:1"}]}}}}
budget:
  apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: front}
  spec: {maxUnavailable: 1, selector: {matchLabels: {app: front}}}
