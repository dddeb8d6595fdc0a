//! Errors that arise in the Kubernetes cluster, before any request reaches a storage.

use crate::diagnose::classify::signature::LineMeaning::Progress;
use crate::diagnose::classify::signature::source::{
    BUG_REPORTS, LIBRARIES, OPERATOR_CODE, OPERATOR_DOCS,
};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::parse::Step;
use crate::model::cause::Cause::{
    BufferFull, ClusterWiring, DatabaseSide, SecretKeyWrong, SecretMissing, VolumeUnschedulable,
};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::{FixWiring, LookAtDatabase};
use crate::model::setting::Setting;

const OBJECT_READY: &str = "object-ready";
const NOT_FOUND: &str = "not found|doesn't exist|does not exist";
const DELETION_FAILED: &str = "failed to delete backup";
const DISK_FULL: &str = "no space left on device|disk quota exceeded|enospc";

/// The errors of the API server, the scheduler, the kubelet and the operator's validation.
pub(super) static SIGNATURES: &[Signature] = &[
    // A pod has started or a volume was provisioned, which ends the faults that list `OBJECT_READY`
    // in `until`. The line must be a row of `kubectl get events`, because only such a row shows
    // which object is meant.
    signature(OBJECT_READY, Progress, LIBRARIES)
        .phrases("started container|container started|successfully provisioned volume")
        .with(" pod/| persistentvolumeclaim/"),
    // The cause is only `Possible`, because every database node fails this probe while it starts.
    cause("readiness-probe", DatabaseSide, Possible, LIBRARIES).phrases("readiness probe failed").with("mysql"),
    cause("mysqld-full", DatabaseSide, Certain, LIBRARIES)
        .phrases("errcode: 28|os errno 28")
        .without("xbstream")
        .advise(LookAtDatabase, ADVICE_DATABASE_DISK),
    cause("mysqld-disk", DatabaseSide, Certain, LIBRARIES)
        .phrases(DISK_FULL)
        .with("[my-0|[my-1|/var/lib/mysql|mysqld|innodb")
        .advise(LookAtDatabase, ADVICE_DATABASE_DISK),
    // A donor whose disk is busy answers its probe too late.
    cause("killed-by-probe", DatabaseSide, Likely, BUG_REPORTS)
        .phrases("liveness probe failed|failed liveness probe")
        .with("pxc|mysql")
        .advise(
            LookAtDatabase,
            "a database node is restarted by its liveness probe, often while it is the donor of a backup. Raise \
             `timeoutSeconds` and `failureThreshold` in `pxc.livenessProbes`",
        ),
    cause("no-space", BufferFull, Certain, OPERATOR_DOCS).phrases(DISK_FULL),
    cause("ephemeral", BufferFull, Likely, LIBRARIES)
        .phrases("low on resource: ephemeral-storage|ephemeral local storage|local ephemeral storage|usage of emptydir"),
    cause("no-secret", SecretMissing, Certain, OPERATOR_CODE).phrases(DELETION_FAILED).with("failed to get secret: secret").advise(
        FixWiring,
        "the Secret in the Backup's `status` is gone, so no request was sent. Create it again to let the operator delete the \
         data, or remove the Backup's finalizer to keep the data",
    ),
    cause("options", ClusterWiring, Certain, OPERATOR_CODE).phrases(DELETION_FAILED).with("storage is not specified").advise(
        FixWiring,
        "the Backup's `status` records no storage, so the operator cannot delete its data. Remove the Backup's finalizer; \
         any data stays in the storage",
    ),
    cause("no-secret", SecretMissing, Certain, OPERATOR_DOCS)
        .until(&[OBJECT_READY])
        .phrases("secret \"|secrets \"|secret/|secret '|: secrets ")
        .with(NOT_FOUND)
        .without("calling webhook"),
    cause("no-key", SecretMissing, Certain, OPERATOR_DOCS)
        .until(&[OBJECT_READY])
        .phrases("couldn't find key|non-existent secret key|non-existent config key")
        .without("configmap"),
    cause("container-config", SecretMissing, Likely, OPERATOR_DOCS)
        .until(&[OBJECT_READY])
        .phrases("createcontainerconfigerror")
        .without("configmap|not found|runasnonroot"),
    cause("unschedulable", VolumeUnschedulable, Certain, OPERATOR_DOCS).until(&[OBJECT_READY]).phrases(
        "failedscheduling|provisioningfailed|unbound immediate persistentvolumeclaims|no persistent volumes available|\
         available persistent volumes to bind|volume node affinity conflict|failedattachvolume|multi-attach error|\
         failedbinding|failed to provision volume|nodes are available:|pod has unbound",
    )
    .topics("storageclass.storage.k8s.io"),
    cause("mount", VolumeUnschedulable, Likely, LIBRARIES)
        .until(&[OBJECT_READY])
        .phrases("failedmount|unable to attach or mount volumes|mountvolume.setup failed")
        .without("configmap \""),
    cause("resource-quota", VolumeUnschedulable, Certain, LIBRARIES)
        .phrases("exceeded quota:|failed quota:")
        .advise(
            FixWiring,
            "a ResourceQuota of the namespace rejects the backup's pod or volume. Raise it, or set the storage's \
             `resources` to what it requires",
        ),
    cause("no-volume-claim", VolumeUnschedulable, Certain, LIBRARIES)
        .phrases("persistentvolumeclaim \"")
        .with("not found|pending|is being deleted"),
    cause("storage-name", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases(NOT_FOUND)
        .with("storage name does|backupsource|pxccluster|perconaxtradbclusters.|pxc.percona.com \"|serviceaccount \"|configmap \"")
        .advise(
            FixWiring,
            "a cluster, storage or other object does not exist under the quoted name. Make `pxcCluster` match `kubectl get \
             pxc` in the same namespace, and `storageName` a key of `spec.backup.storages`; create any other object",
        ),
    cause("options", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases("unknown field \"|strict decoding error|field not declared in schema")
        .advise(
            FixWiring,
            "the CRD does not have the quoted field. Check its spelling and indentation. If the operator supports it, apply \
             `deploy/crd.yaml` of that version, because `helm upgrade` does not update CRDs",
        ),
    cause("options", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases("backup.image can't be empty|backup image should be set")
        .advise(FixWiring, "set `spec.backup.image` to the XtraBackup image for the cluster's series of MySQL"),
    cause("options", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases("can't parse cronjob schedule")
        .advise(FixWiring, "write the schedule as five cron fields, such as `0 3 * * *`"),
    cause("options", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases(
            "unsupported type filesystem|unsupported storage type|unknown storage type|unknown storage_type|\
             volume.resources.storage can't be empty|pvc backups are not supported|invalid storage name|\
             storage is not specified|get config: env:",
        )
        .advise(
            FixWiring,
            "complete the entry of `spec.backup.storages`: it needs a `type`, and a block with the bucket, region and Secret \
             or with the volume's size. Binlogs and the XtraBackup sidecar need type `s3` or `azure`",
        ),
    cause("options", ClusterWiring, Certain, OPERATOR_DOCS).phrases("wrong pxc options|validate cr:"),
    cause("old-garbd", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("max supported by this node|upgrade the node before joining")
        .advise(
            FixWiring,
            "garbd in the backup image is too old to join the cluster; the database and the storage are not at fault. Use a \
             `backup.image` that Percona certifies for this version of `pxc.image`, or a newer one",
        ),
    cause("webhook", ClusterWiring, Certain, OPERATOR_DOCS)
        .phrases("failed calling webhook|denied the request")
        .advise(
            FixWiring,
            "an admission webhook rejects the object or does not answer. Find it with `kubectl get \
             validatingwebhookconfigurations`, and exempt the object from its policy or repair its Service and certificate",
        ),
    cause("image", ClusterWiring, Certain, LIBRARIES)
        .until(&[OBJECT_READY])
        .phrases("errimagepull|imagepullbackoff|failed to pull image|invalidimagename|exec format error|errimageneverpull")
        .advise(
            FixWiring,
            "the pod's image cannot be pulled or run. Check `backup.image`, its pull Secret and the node's architecture",
        ),
    cause("rights", ClusterWiring, Certain, BUG_REPORTS).phrases("cannot set blockownerdeletion").advise(
        FixWiring,
        "the operator's Role needs `update` on `perconaxtradbclusterrestores/finalizers` and \
         `perconaxtradbclusterbackups/finalizers`, which OpenShift enforces. Add that rule",
    ),
    // `Error from server (` marks a denied request of the user's own `kubectl`. That says nothing
    // about the operator's rights, so it is excluded.
    cause("rights", ClusterWiring, Certain, LIBRARIES)
        .phrases("is forbidden: user|error looking up service account")
        .without("error from server (")
        .advise(
            FixWiring,
            "a ServiceAccount is missing or lacks a right. Apply the RBAC manifests of this operator version",
        ),
    cause("invalid-job", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("is invalid:")
        .with("job.batch|jobs.batch|deployment.apps|persistentvolumeclaim|pod \"")
        .advise(
            FixWiring,
            "the API server rejects an object that the operator creates. The quoted field comes from the cluster's \
             settings, usually from the storage's labels, `resources` or `volume`: change it there, or upgrade the operator",
        ),
    cause("pod-security", ClusterWiring, Certain, LIBRARIES)
        .phrases("violates podsecurity|has runasnonroot")
        .topics("security context constraint")
        .advise(
            FixWiring,
            "the namespace's security policy rejects the pod. In the storage's `containerSecurityContext`, set \
             `runAsNonRoot`, `allowPrivilegeEscalation: false`, a `seccompProfile` and `capabilities.drop: [ALL]`; on \
             OpenShift, leave out fixed user ids",
        ),
    cause("memory", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases("oomkilled|out of memory|low on resource: memory|cannot allocate memory")
        .advise(FixWiring, ADVICE_MEMORY),
    // This is how bash reports a child that got SIGKILL.
    cause("memory", ClusterWiring, Likely, LIBRARIES).phrases(" killed ").with(": line |xbcloud put|xbcloud get|xbstream -").advise(FixWiring, ADVICE_KILLED),
    cause("read-only-root", ClusterWiring, Likely, BUG_REPORTS).phrases("read-only file system").with("/tmp/").advise(
        FixWiring,
        "the container has to write to `/tmp`. Remove `readOnlyRootFilesystem` from the `containerSecurityContext` of the \
         storage or, for a restore, of `pxc`",
    ),
    cause("file-permissions", ClusterWiring, Likely, BUG_REPORTS)
        .phrases(
            ": permission denied|- permission denied|error number 13 |mkdir: 13 |read-only file system|operation not permitted",
        )
        .without("dial tcp|://|process completed with error")
        .advise(
            FixWiring,
            "the pod may not use a file or volume. Check the volume's owner and permissions, and the storage's \
             `podSecurityContext.fsGroup` and `containerSecurityContext`",
        ),
    cause("missing-program", ClusterWiring, Likely, BUG_REPORTS)
        .phrases(
            "command not found|executable file not found|.sh: no such file|unbound variable|unknown option|unknown argument",
        )
        .topics("unknown variable")
        .without("access_key")
        .advise(FixWiring, ADVICE_MISSING_PROGRAM),
    cause("missing-program", ClusterWiring, Likely, BUG_REPORTS)
        .phrases("no such file or directory")
        .with(": /usr/local/bin/|: /usr/bin/|: /opt/percona/|error while loading shared libraries")
        .advise(FixWiring, ADVICE_MISSING_PROGRAM),
];

const ADVICE_MEMORY: &str = "a container ran out of memory. Raise its limit: the storage's `resources` for a backup, the \
     Restore's `resources` for a restore, `pitr.resources` for the binlog collector, `pxc.resources` for a database node";
pub(super) const ADVICE_KILLED: &str = "a program in the pod was killed, usually for lack of memory. Check the pod's \
     events, and raise its limit: the storage's `resources` for a backup, the Restore's `resources` for a restore";
const ADVICE_MISSING_PROGRAM: &str = "a script, program or option is missing in the pod's image. Use the images and the \
     `crVersion` that belong to the operator's version, and check `containerOptions`";
const ADVICE_DATABASE_DISK: &str =
    "a disk of the database is full. Enlarge its volume or purge old binlogs";

pub(in crate::diagnose) const SECRET_NEWLINE_SIGNATURE: &str = "secret-newline";

/// The errors with which a storage client rejects its own settings or credentials.
pub(super) static CLIENT_SETTINGS: &[Signature] = &[
    cause("web-identity", ClusterWiring, Likely, LIBRARIES)
        .phrases("accessdenied|not authorized|invalididentitytoken|403|400|401")
        .step(Step::AssumeRole)
        .advise(
            FixWiring,
            "the pod got no credentials for its identity, so no request reached the storage. Check that the IAM role's \
             trust policy admits this ServiceAccount and namespace, and that the cluster's OIDC provider is registered",
        ),
    cause("no-credentials", SecretMissing, Certain, OPERATOR_DOCS).phrases(
        "unable to locate credentials|nocredentialserror|partial credentials found|nocredentialproviders|\
         non-empty access key|no valid providers in chain|static credentials are empty|key is not specified",
    ),
    cause("empty-variable", SecretMissing, Certain, LIBRARIES)
        .phrases("access_key_id|secret_access_key|azure_access_key")
        .with("is not set|should not be empty|unbound variable|required environment variable"),
    cause("malformed-key", ClusterWiring, Likely, BUG_REPORTS)
        .phrases("invalid header field value|invalid header value|invalid leading whitespace|illegal base64 data")
        .advise(
            FixWiring,
            "the key in the Secret is malformed, so no request left the pod. It usually ends in a newline: encode the \
             same key again with `echo -n`",
        ),
    cause(SECRET_NEWLINE_SIGNATURE, SecretKeyWrong, Likely, LIBRARIES)
        .phrases("carriage returns are not allowed")
        .with("secret_access_key")
        .advise(
            FixWiring,
            "the secret key in the Secret has a newline, so no request left the pod. Encode the same key again with `echo -n`",
        ),
    cause("endpoint-form", ClusterWiring, Certain, OPERATOR_CODE)
        .phrases(
            "invalid endpoint|fully qualified paths|unsupported protocol scheme|url using bad/illegal format|\
             does not follow ip address or domain name standards|too many colons in address|first path segment in url",
        )
        .advise_repair(
            Setting::Endpoint,
            None,
            "the endpoint is malformed. Write `endpointUrl` as `https://HOST[:PORT]`, without a path or bucket",
        ),
    cause("endpoint-form", ClusterWiring, Certain, OPERATOR_CODE)
        .codes("InvalidBucketName")
        .phrases(
            "invalid bucket name|parameter validation failed|is not a valid bucket|bucket name cannot|\
             bucket name contains invalid|bucket name name not valid|bucket is not specified",
        )
        .advise(
            FixWiring,
            "the bucket's name is not valid. Write `s3.bucket` as `BUCKET` or `BUCKET/PREFIX`, in lower case and without \
             `s3://`, and keep the bucket out of `endpointUrl`",
        ),
    cause("ca-file", ClusterWiring, Certain, LIBRARIES)
        .phrases(
            "could not find a suitable tls ca certificate bundle|problem with the ssl ca cert|read ca bundle file|\
             failed to append certs from pem",
        )
        .advise_repair(
            Setting::CaBundle,
            None,
            "the CA file is missing or holds no certificate. Point `s3.caBundle` at a Secret and key with the CA in PEM form",
        ),
    cause("leftover", ClusterWiring, Likely, OPERATOR_CODE)
        .phrases("error: backup named")
        .with("already exists")
        .advise(
            FixWiring,
            "the destination already holds a backup of this name. An earlier attempt failed and could not be deleted, \
             or two clusters share the folder. Read the log of the Job's first pod, and check that the key may delete",
        ),
];
