# Known bugs of the Percona XtraDB Cluster operator 1.10 to 1.20 in backups, binlogs and restores.
# They come from its release notes, issues and source code, and were not reproduced.
#
# source            Percona's ticket, or an issue of percona/percona-xtradb-cluster-operator
# jobs              the jobs in which the symptom appears
# since, fixed      the first version with the bug and the first without it, if known
# followsCrVersion  the bug is in a program that `crVersion` selects, so a newer operator alone does not fix it
# log               `diagnose` names the bug if a line of its evidence, or the summary of a table, has all phrases of one entry, in any case
# condition         `check` warns if the cluster's settings meet it; see condition.rs
# fatal             with that condition, `check` calls the cluster not ready

- source: K8SPXC-1333
  symptom: clusters with the same name in different namespaces replace or remove each other's backup schedules
  jobs: [backup, operator]
  fixed: 1.14.0
  workaround: give the clusters different names or separate operators
  log: [["deleting outdated backup job"]]
  condition: namesake

- source: K8SPXC-1416
  symptom: "with `allowParallel: false`, one failed backup keeps all later ones waiting"
  jobs: [backup]
  since: 1.13.0
  fixed: 1.15.0
  workaround: delete the failed Backup and its Job
  log: [["backup already running"], ["backup is already running"], ["never started", "failed"]]
  condition: serial-backups

- source: K8SPXC-1536
  symptom: the names of scheduled backups can exceed 63 characters, so their Jobs are not created
  jobs: [backup, operator]
  since: 1.16.0
  fixed: 1.16.1
  workaround: give the storage a name of at most 10 characters
  log: [["cron-", "must be no more than 63"]]
  condition: long-backup-name

- source: K8SPXC-1382
  symptom: a backup to an S3 storage without a Secret fails instead of using the IAM role
  jobs: [backup, operator]
  fixed: 1.18.0
  followsCrVersion: true
  workaround: set `s3.credentialsSecret`
  log: [["secretkeyref.name", "invalid value"]]
  condition: storage-without-secret

- source: K8SPXC-1036
  symptom: with `wsrep_sync_wait`, a node fails its liveness probe while it serves a backup
  jobs: [backup]
  fixed: 1.12.0
  log: [["liveness probe failed", "pxc"]]

- source: K8SPXC-1065
  symptom: two backups that start in the same minute can overwrite each other
  jobs: [backup]
  fixed: 1.12.0
  workaround: schedule the backups for different minutes

- source: K8SPXC-989
  symptom: the backup script picks the wrong pod address on a dual-stack network
  jobs: [backup]
  fixed: 1.13.0
  followsCrVersion: true

- source: K8SPXC-1265
  symptom: a backup is reported as failed while its Job is still retrying
  jobs: [backup]
  fixed: 1.13.0
  workaround: check the status of the Job instead of the backup

- source: K8SPXC-1271
  symptom: a backup hangs when the network stalls during the upload
  jobs: [backup]
  fixed: 1.14.0
  followsCrVersion: true

- source: K8SPXC-1398
  symptom: a backup pod sometimes stops before its script has finished
  jobs: [backup]
  fixed: 1.16.0
  followsCrVersion: true

- source: K8SPXC-1596
  symptom: an incomplete backup can be reported as successful when the donor leaves the cluster
  jobs: [backup]
  fixed: 1.17.0
  followsCrVersion: true

- source: K8SPXC-1620
  symptom: a backup fails when the files of an earlier attempt are not cleaned up
  jobs: [backup]
  fixed: 1.17.0
  followsCrVersion: true
  log: [["backup named", "already exists"]]

- source: K8SPXC-1597
  symptom: scheduled backups are created even when the cluster is not ready
  jobs: [backup]
  fixed: 1.18.0

- source: K8SPXC-1669
  symptom: the default S3 endpoint does not follow the region of the storage
  jobs: [backup]
  fixed: 1.18.0
  followsCrVersion: true
  workaround: set `s3.endpointUrl` to the endpoint of the region

- source: K8SPXC-1655
  symptom: LZ4 compression fails with server images based on RHEL 9
  jobs: [backup]
  fixed: 1.19.0
  log: [["lz4", "not found"]]

- source: K8SPXC-1686
  symptom: a backup whose image cannot be pulled never fails
  jobs: [backup]
  fixed: 1.19.0
  workaround: correct `backup.image` and delete the Backup

- source: K8SPXC-1772
  symptom: a resumed backup stays in the Starting state while it runs
  jobs: [backup]
  fixed: 1.19.0

- source: K8SPXC-1796
  symptom: scheduled backups through the XtraBackup sidecar ignore compression options
  jobs: [backup]
  since: 1.19.0
  fixed: 1.20.0

- source: K8SPXC-1567
  symptom: a slash after the folder in the binlog storage's `bucket` can put `//` into object names, which breaks the upload of binlogs
  jobs: [collector]
  fixed: 1.17.0
  followsCrVersion: true
  workaround: remove the slash and take a full backup
  log: [["//last-binlog-set-"], ["//binlog_"]]
  condition: binlog-folder-ends-in-slash
  fatal: true

- source: issue 2262
  symptom: the operator panics if `pitr.resources` is set without memory
  jobs: [operator, collector]
  since: 1.11.0
  workaround: set `pitr.resources.requests.memory`
  log: [["nil pointer dereference"]]
  condition: collector-without-memory
  fatal: true

- source: issue 1841, issue 1810
  symptom: the collector can put a line break into an object name, which Azure rejects
  jobs: [collector]
  fixed: 1.16.0
  followsCrVersion: true
  log: [["invaliduri"]]
  condition: binlogs-on-azure

- source: K8SPXC-1347
  symptom: the collector and point-in-time recovery connect without TLS, even when the server requires it
  jobs: [collector, point-in-time-recovery]
  fixed: 1.18.0
  followsCrVersion: true
  workaround: turn off `require_secure_transport`
  log: [["insecure transport are prohibited"]]
  condition: collector-with-required-tls
  fatal: true

- source: K8SPXC-1546
  symptom: the collector times out while it reads the GTID sets of many binlogs
  jobs: [collector]
  since: 1.14.0
  fixed: 1.17.0
  followsCrVersion: true
  workaround: raise `pitr.timeoutSeconds`
  log: [["get gtid set", "context deadline exceeded"]]

- source: issue 2312
  symptom: the collector exits while the only node serves a backup
  jobs: [collector]
  workaround: wait for the backup to end or add nodes
  log: [["can't find host"]]

- source: K8SPXC-1106
  symptom: one corrupt binlog stops all uploads
  jobs: [collector]
  fixed: 1.13.0
  followsCrVersion: true
  log: [["get last uploaded binlog name by gtid set", "3200"]]

- source: K8SPXC-1122, K8SPXC-1105
  symptom: "the collector and point-in-time recovery ignore `verifyTLS: false`"
  jobs: [collector, point-in-time-recovery]
  since: 1.11.0
  fixed: 1.13.0
  followsCrVersion: true
  log: [["x509: ", "unknown authority"]]
  condition: collector-with-unverified-tls

- source: K8SPXC-1512
  symptom: the collector does not support MySQL 8.4
  jobs: [collector]
  since: 1.16.0
  fixed: 1.17.0
  followsCrVersion: true
  log: [["binlog_utils_udf"]]
  condition: collector-with-mysql84
  fatal: true

- source: K8SPXC-1118
  symptom: a gap in the binlogs is logged but does not mark the backup as unfit for recovery
  jobs: [collector]
  fixed: 1.12.0
  workaround: take a full backup after each gap

- source: K8SPXC-1293, K8SPXC-1294
  symptom: the collector hangs when the server expects the PROXY protocol
  jobs: [collector]
  fixed: 1.14.0
  followsCrVersion: true
  log: [["starting to process binlog"]]
  condition: collector-with-proxy-protocol

- source: K8SPXC-1483
  symptom: the collector hangs when mysqlbinlog cannot connect to the database
  jobs: [collector]
  fixed: 1.17.0
  followsCrVersion: true
  log: [["starting to process binlog"]]

- source: K8SPXC-1542
  symptom: uploads of large binlogs to Azure can fail
  jobs: [collector]
  fixed: 1.17.0
  followsCrVersion: true
  condition: binlogs-on-azure

- source: K8SPXC-992
  symptom: two binlogs can get the same object name
  jobs: [collector]
  fixed: 1.19.0
  followsCrVersion: true

- source: K8SPXC-1748
  symptom: each start of the collector runs statements that hold up the whole cluster
  jobs: [collector]
  fixed: 1.19.0
  followsCrVersion: true

- source: K8SPXC-1617
  symptom: the binlogs can have a gap after a point-in-time restore
  jobs: [collector]
  workaround: take a full backup after each point-in-time restore

- source: K8SPXC-1822, K8SPXC-1877
  symptom: the collector can report a gap that does not exist
  jobs: [collector]
  fixed: 1.20.0
  followsCrVersion: true
  log: [["gap detected in"], ["couldn't find the binlog that contains"]]

- source: issues 1749 and 1981
  symptom: the operator panics on a restore into a cluster without `spec.backup`
  jobs: [restore]
  since: 1.14.0
  workaround: give the cluster a `spec.backup` with an image and a storage
  log: [["nil pointer dereference"]]

- source: issue 1856
  symptom: a restore from `backupSource` can ask for an object whose name is cut short
  jobs: [restore]
  workaround: restore with `backupName` instead
  log: [["download failed. cannot download"]]

- source: K8SPXC-1701
  symptom: the prepare Job starts MySQL without `pxc.configuration`
  jobs: [restore]
  since: 1.18.0
  fixed: 1.19.0
  log: [["how to run mysqld as root"]]
  condition: restore-with-configuration

- source: K8SPXC-1408
  symptom: a gap in the binlogs also blocks restores that do not use them
  jobs: [restore, point-in-time-recovery]
  since: 1.12.0
  fixed: 1.15.0
  workaround: annotate a Restore that has no `pitr` with `percona.com/unsafe-pitr`
  log: [["doesn't guarantee consistent recovery"]]

- source: K8SPXC-1581
  symptom: the restore passes `--defaults-file` in a position that XtraBackup rejects
  jobs: [restore]
  fixed: 1.19.0
  followsCrVersion: true
  log: [["defaults-file must be specified first"]]

- source: K8SPXC-994
  symptom: checks after a restore rely on the root account, which can differ in a backup from outside Kubernetes
  jobs: [restore]
  fixed: 1.11.0

- source: K8SPXC-687
  symptom: no restore starts after an earlier restore Job has failed
  jobs: [restore]
  fixed: 1.13.0
  log: [["concurent restore job"]]

- source: K8SPXC-1199
  symptom: a restore from Azure fails when the backup source names no container
  jobs: [restore]
  since: 1.12.0
  fixed: 1.13.0
  workaround: set `backupSource.azure.container`

- source: K8SPXC-1380
  symptom: the restore pod requests its resource limits instead of its configured requests
  jobs: [restore]
  fixed: 1.15.0

- source: K8SPXC-1444
  symptom: a new cluster reports an error when a restore takes a long time
  jobs: [restore]
  fixed: 1.16.0

- source: K8SPXC-1152
  symptom: a restore never finishes if the operator restarts while it runs
  jobs: [restore]
  fixed: 1.17.0
  log: [["restoring"], ["stopping cluster"], ["starting cluster"]]

- source: K8SPXC-1420
  symptom: clients can write through the proxy while binlogs are replayed, which causes duplicate key errors
  jobs: [point-in-time-recovery]
  fixed: 1.16.0
  workaround: keep all applications stopped during the restore
  log: [["error 1062", "duplicate entry"]]
  condition: replay

- source: K8SPXC-1800
  symptom: point-in-time recovery hangs when the system passwords in the backup differ from those in the Secret
  jobs: [restore, point-in-time-recovery]
  since: 1.18.0
  fixed: 1.20.0
  workaround: put the passwords from the time of the backup into the users Secret before you restore
  log: [["access denied for user"]]

- source: issue 2348
  symptom: a point-in-time restore can stay in state `Restoring` after its restore Job has completed
  jobs: [restore, point-in-time-recovery]
  since: 1.18.0
  fixed: 1.20.0
  log: [["restoring"], ["waiting for cluster to start"]]

- source: issue 1812
  symptom: point-in-time recovery finds no files on Azure because it adds a slash to the name prefix
  jobs: [point-in-time-recovery]
  since: 1.14.0
  fixed: 1.16.0
  followsCrVersion: true
  log: [["no info files in"]]
  condition: binlogs-on-azure
  fatal: true

- source: K8SPXC-985
  symptom: point-in-time recovery skips binlogs whose GTID set starts with another source
  jobs: [point-in-time-recovery]
  fixed: 1.11.0
  followsCrVersion: true

- source: K8SPXC-1263
  symptom: point-in-time recovery fails when the binlogs change the password of the xtrabackup user
  jobs: [point-in-time-recovery]
  fixed: 1.14.0
  followsCrVersion: true
  log: [["access denied for user", "xtrabackup"]]

- source: K8SPXC-1396
  symptom: point-in-time recovery is denied access when it replays a GRANT statement
  jobs: [point-in-time-recovery]
  fixed: 1.15.0
  log: [["at line", "access denied"]]

- source: K8SPXC-1144
  symptom: a restore from a backup source does not know about gaps in the binlogs
  jobs: [point-in-time-recovery]
  fixed: 1.19.0

- source: K8SPXC-1318
  symptom: an invalid recovery target is noticed only after the data of the cluster has been replaced
  jobs: [point-in-time-recovery]
  fixed: 1.20.0
  log: [["wrong recover type"], ["parse date: parsing time"], ["failed to parse transaction num to restore"]]

- source: K8SPXC-1861
  symptom: point-in-time recovery can leave inconsistent GTID sets
  jobs: [point-in-time-recovery]
  fixed: 1.20.0
  followsCrVersion: true

- source: K8SPXC-1872
  symptom: recovery to the latest point can replay transactions from before an earlier restore
  jobs: [point-in-time-recovery]
  fixed: 1.20.0
  followsCrVersion: true

- source: K8SPXC-1302
  symptom: the operator leaks memory while it retries deleting a backup that the bucket protects
  jobs: [deletion]
  fixed: 1.14.0
  workaround: remove the finalizer `delete-s3-backup` from those Backups
  log: [["worm protected"], ["object lock"], ["retention"]]

- source: K8SPXC-1548
  symptom: deleted backups stay in Google Cloud Storage because object names are encoded twice
  jobs: [deletion]
  fixed: 1.18.0
  log: [["specified key does not exist"]]
  condition: retention-on-google

- source: K8SPXC-1205
  symptom: "the deletion of a backup ignores `verifyTLS: false`"
  jobs: [deletion]
  since: 1.11.0
  fixed: 1.13.0
  log: [["x509: "]]
  condition: retention-with-unverified-tls

- source: K8SPXC-1197, K8SPXC-1229
  symptom: the operator cannot delete backups from Azure
  jobs: [deletion]
  since: 1.12.0
  fixed: 1.13.0
  condition: retention-on-azure

- source: K8SPXC-1431
  symptom: the delete-backup finalizer does not handle the volume of an on-demand backup
  jobs: [deletion]
  fixed: 1.19.0

- source: K8SPXC-1679
  symptom: restores, deletion and the collector reject an S3 endpoint URL that contains a path
  jobs: [operator, restore, point-in-time-recovery, collector, deletion]
  fixed: 1.20.0
  workaround: move the path from `s3.endpointUrl` to `s3.bucket`
  log: [["endpoint url cannot have fully qualified paths"]]
  condition: endpoint-with-path
  fatal: true

- source: K8SPXC-1503
  symptom: the operator logs transient errors when it reads files in the collector's pod
  jobs: [operator]
  since: 1.12.0
  fixed: 1.16.0
  log: [["check binlog gaps in pod"]]

- source: K8SPXC-1441
  symptom: the operator crashes when the timeline file of the collector is incomplete
  jobs: [operator]
  since: 1.14.0
  fixed: 1.15.0
  log: [["index out of range"]]

- source: K8SPXC-1509
  symptom: the cluster briefly reports an error when the operator creates the collector
  jobs: [operator]
  fixed: 1.17.0
  log: [["update binlog collector deployment", "resource name may not be empty"]]

- source: K8SPXC-1892
  symptom: the latest restorable time of a backup can come from another cluster
  jobs: [operator]
  fixed: 1.20.0
