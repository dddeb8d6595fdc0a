# Recovery minio-a-1122, stage protect: backups of pxc/cluster1 go to volumes of nas while minio.a.example:9000 is down.
# Rendered by leeward: change leeward.yaml and run `leeward propose` again rather than editing this file.

# A buffer: the operator makes one volume per backup, so nothing else has to be mounted.
- op: add
  path: "/spec/backup/storages/nas"
  value:
    type: filesystem
    volume:
      persistentVolumeClaim:
        storageClassName: "nfs-backup"
        accessModes:
        - "ReadWriteMany"
        resources:
          requests:
            storage: "200Gi"
    "nodeSelector": {"workload":"backup"}

# daily moves, under a new name: retention counts by schedule name and would delete the good backups on minio-a.
- op: test
  path: "/spec/backup/schedule/0/name"
  value: "daily"
- op: replace
  path: "/spec/backup/schedule/0/name"
  value: "daily-minio-a-1122"
- op: test
  path: "/spec/backup/schedule/0/storageName"
  value: "minio-a"
- op: replace
  path: "/spec/backup/schedule/0/storageName"
  value: "nas"

# weekly moves, under a new name: retention counts by schedule name and would delete the good backups on minio-a.
- op: test
  path: "/spec/backup/schedule/1/name"
  value: "weekly"
- op: replace
  path: "/spec/backup/schedule/1/name"
  value: "weekly-minio-a-1122"
- op: test
  path: "/spec/backup/schedule/1/storageName"
  value: "minio-a"
- op: replace
  path: "/spec/backup/schedule/1/storageName"
  value: "nas"

# Volumes cannot hold binlogs: point-in-time recovery stays off until backups are on S3 again.
- op: test
  path: "/spec/backup/pitr/enabled"
  value: true
- op: replace
  path: "/spec/backup/pitr/enabled"
  value: false
