apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
  namespace: NAMESPACE
spec:
  crVersion: 1.20.0
  tls: {enabled: false}
  unsafeFlags: {tls: true}
  upgradeOptions: {apply: disabled}
  pxc:
    size: 3
    image: percona/percona-xtradb-cluster:8.0.42-33.1
    volumeSpec: {persistentVolumeClaim: {resources: {requests: {storage: 1G}}}}
  haproxy: {enabled: true, size: 3, image: "percona/haproxy:2.8.18-1"}
  backup:
    image: percona/percona-xtrabackup:8.0.35-34.1
    backoffLimit: 1
    pitr:
      enabled: true
      storageName: minio-binlogs
      timeBetweenUploads: 60
    schedule:
      - name: daily
        schedule: 0 0 * * *
        storageName: minio
        retention: {type: count, count: 2, deleteFromStorage: true}
    storages:
      minio:
        type: s3
        s3: {bucket: backups, region: us-east-1, credentialsSecret: keys, endpointUrl: "http://127.0.0.1:1"}
      minio-binlogs:
        type: s3
        s3: {bucket: backups/binlogs, region: us-east-1, credentialsSecret: keys, endpointUrl: "http://127.0.0.1:1"}
