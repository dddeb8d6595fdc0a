apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata:
  name: db
spec:
  crVersion: 1.19.0
  pxc:
    size: 3
    image: percona/percona-xtradb-cluster:8.0.42-33.1
    volumeSpec:
      persistentVolumeClaim:
        resources:
          requests:
            storage: 100Gi
  haproxy:
    enabled: true
    size: 3
    image: percona/haproxy:2.8.15
  backup:
    image: percona/percona-xtrabackup:8.0.35-34.1
    storages:
      minio-a:
        type: s3
        s3:
          bucket: pxc/SITE/full
          region: us-east-1
          endpointUrl: https://minio.a.example:9000
          credentialsSecret: minio-a
      minio-a-binlogs:
        type: s3
        s3:
          bucket: pxc/SITE/binlogs
          region: us-east-1
          endpointUrl: https://minio.a.example:9000
          credentialsSecret: minio-a
    schedule:
    - name: daily
      schedule: 0 0 * * *
      storageName: minio-a
      retention:
        type: count
        count: 7
        deleteFromStorage: true
    pitr:
      enabled: true
      storageName: minio-a-binlogs
      timeBetweenUploads: 60
