# The objects of a generated folder. They refer to each other, so a new name must reach its references.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  labels: {tier: front}
spec:
  replicas: ${replicas:=2}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      serviceAccountName: web
      containers:
        - name: web
          image: example.test/web:1
          env: [{name: SITE, value: "${site}"}]
          envFrom: [{configMapRef: {name: settings}}]
        - {name: proxy, image: "example.test:5000/proxy:1"}
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: settings
  annotations: {team: shop}
data:
  host: ${site}.example.test
  region: ${region:=north}
  escaped: $${site}
  plain: $site
  script: |
    echo ${site^^} ${site:0:1}
    echo ${site/e/a}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: script
  annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}
data: {run: "echo ${site}"}
---
apiVersion: v1
kind: Service
metadata:
  name: web
  labels: {tier: front}
spec:
  selector: {app: web}
  ports: [{name: http, port: 80}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: "${size:-1Gi}"}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: reader}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: reader}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: reader}
subjects: [{kind: ServiceAccount, name: web}]
---
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
  labels: {tier: back}
spec:
  crVersion: 1.20.0
  pxc: {size: 3, image: "percona/percona-xtradb-cluster:8.0.42-33.1"}
  backup:
    storages:
      main: {type: s3, s3: {bucket: "backups/${site}"}}
    schedule: [{name: daily, schedule: "0 3 * * *", storageName: main}]
