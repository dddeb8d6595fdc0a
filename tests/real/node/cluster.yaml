# The smallest cluster that `scripts/percona-image` can run.
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
  namespace: shop
spec:
  crVersion: 1.20.0
  tls: {enabled: false}
  unsafeFlags: {tls: true, pxcSize: true, proxySize: true}
  upgradeOptions: {apply: disabled}
  pxc:
    size: 1
    image: percona/percona-xtradb-cluster:8.0.42-33.1
    imagePullPolicy: IfNotPresent
    readinessProbes: {initialDelaySeconds: 1, periodSeconds: 3}
    volumeSpec: {persistentVolumeClaim: {resources: {requests: {storage: 1G}}}}
  haproxy: {enabled: false}
  backup:
    image: percona/percona-xtrabackup:8.0.35-34.1
    imagePullPolicy: IfNotPresent
    backoffLimit: 0
    pitr:
      enabled: true
      storageName: minio-binlogs
      timeBetweenUploads: 10
    schedule:
      - name: daily
        schedule: 0 0 * * *
        storageName: minio
        retention: {type: count, count: 2, deleteFromStorage: true}
    storages:
      minio:
        type: s3
        s3:
          bucket: backups
          region: us-east-1
          credentialsSecret: minio
          endpointUrl: http://minio.storage.svc:9000
      minio-binlogs:
        type: s3
        s3:
          bucket: backups/binlogs
          region: us-east-1
          credentialsSecret: minio
          endpointUrl: http://minio.storage.svc:9000
