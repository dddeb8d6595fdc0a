//! The signatures: known messages in logs, events and object states, each with its meaning and
//! source.
//!
//! The order of the rows does not matter.

use super::cause::Cause::{
    AccessDenied, AccessKeyUnknown, BucketMissing, BufferFull, ClockSkew, ClusterWiring,
    DatabaseSide, DnsFailure, EndpointUnreachable, QuorumLost, QuotaExceeded, RegionMismatch,
    S3Dialect, SecretKeyWrong, SecretMissing, ServerStarting, StorageFull, Throttled, TlsExpired,
    TlsNameMismatch, TlsPlainHttp, TlsUnknownCa, TokenExpired, VolumeUnschedulable,
};
use super::cause::Confidence::{Certain, Likely, Possible};
use super::signature::LineMeaning::{
    Cause, ConnectionBroke, Failed, FalseAlarm, ManualCommand, ProbeNote, Proves, ScriptCommand,
    Succeeded, UnresolvedBucketHost, UnusedStorage, UploadAbandoned, UsedEnvironmentKeys,
};
use super::signature::{AccessLevel, Signature};

/// Source: the table of messages in docs/operator.md 7.
const SOURCE_OPERATOR_DOCS: &str = "operator.md 7";
/// Source: public bug reports that extend that table.
const SOURCE_BUG_REPORTS: &str = "operator.md 7, public reports";
/// The errors of the S3 servers.
const SOURCE_S3_ERRORS: &str = "conventions.md 5.2";
/// Source: the operator's code.
const SOURCE_OPERATOR_CODE: &str = "operator.md 12";
/// Messages of the clients' own libraries.
const SOURCE_CLIENT_LIBRARIES: &str = "the client's library";

/// Phrases that identify the database or its replication.
const DATABASE_PHRASES: &str = ":3306|:33060|:33062|:4444|:4567|:4568|gcomm|garbd|gu_|tcp://|asio|wsrep|socat[|ssl_accept|-pxc-unready|-pxc-0|\
     -pxc-1|-pxc-2|-pxc-3|-pxc-4|@tcp(|access denied for user|[my-0|[my-1|mysqlbinlog|mysqld|mysql server|to mysql";
/// Phrases that identify the Kubernetes API, the kubelet or a webhook.
const KUBERNETES_PHRASES: &str = "/api/v1|/apis/|kubernetes.default|webhook|leader election|leaderelection|:10250|:6443|is forbidden: user";
/// Phrases with which a client quotes a response from an S3 server.
const S3_RESPONSE_PHRASES: &str = "internalerror|internal error|s3 error message|when calling the|error message:|<error>|upload object|putobject|\
     http error code|<code>|<message>|storagefull|uploadpart|put object|reached max retries";
/// Phrases that identify a connection to something other than a storage.
const OTHER_PORTS: &str = ":3306|:33060|:33062|:4444|:4567|:4568|gcomm|garbd|tcp://|wsrep|@tcp(|-pxc-unready|-pxc-0|-pxc-1|-pxc-2|/api/v1|\
     /apis/|webhook|lookup ";
/// Phrases that identify an HTTP client.
const HTTP_CLIENT_PHRASES: &str =
    "dial tcp|://|read tcp|write tcp|errno |urllib3|httpconnection|curl";
/// Phrases that identify curl or xbcloud.
const CURL_PHRASES: &str = "xbcloud|http request failed|operation failed|curl";
/// Messages for a request signature mismatch. On Azure this means a wrong account key.
const SIGNATURE_MISMATCH_PHRASES: &str = "signaturedoesnotmatch|request signature we calculated does not match|signature mismatch|invalid signature|\
     signature validation failed|(authenticationfailed)|code>authenticationfailed|error code: authenticationfailed|\
     authenticationfailed server failed to authenticate|authenticationfailed: server failed to authenticate";
/// Names of write requests.
const WRITE_REQUESTS: &str = "putobject|uploadpart|multipartupload|multipart upload|upload multipart|upload object|put object|upload failed|\
     failed to upload|deleteobject";
/// Names of list requests.
const LIST_REQUESTS: &str = "listobjects|list objects|listing objects";
/// Advice for an upload that broke after the storage had accepted some parts.
const INTERRUPTED_UPLOAD_ADVICE: &str = "the storage took parts of this upload before the connection broke, so it is up. Let the next backup run; if that breaks too, check the network and the time limits of any proxy in between";

/// Defines signatures. A row has an id, a meaning, a source, and lists of lower-case phrases
/// separated by `|`. A line matches if it contains a phrase from the first list, one from `with`,
/// and none from `without`.
///
/// `general true` marks a message that a more specific one in the same line overrides. `look` is
/// advice on where to investigate. A row without phrases is never matched, only recorded by its id.
macro_rules! signatures {
    ($($id:literal $meaning:expr, $source:ident: [$($any:expr),*] $(with [$($with:expr),*])? $(without [$($without:expr),*])?
        $(general $general:literal)? $(look $look:expr)?;)*) => {
        &[$(Signature {
            id: $id,
            meaning: $meaning,
            any_of: &[$($any),*],
            source: $source,
            $(and_any_of: &[$($with),*],)?
            $(none_of: &[$($without),*],)?
            $(is_general: $general,)?
            $(investigation_advice: Some($look),)?
            ..Signature::EMPTY
        }),*]
    };
}

/// All signatures.
pub(super) const SIGNATURES: &[Signature] = signatures! {
    // DNS and connection failures.
    // The AWS CLI prints the same message for a DNS failure, so this alone is not certain.
    "aws-connect" Cause(EndpointUnreachable, Likely), SOURCE_OPERATOR_DOCS: ["could not connect to the endpoint url"];
    "aws-timeout" Cause(EndpointUnreachable, Certain), SOURCE_OPERATOR_DOCS: ["connect timeout on endpoint url"];
    "aws-read-timeout" Cause(EndpointUnreachable, Likely), SOURCE_OPERATOR_DOCS:
        ["read timeout on endpoint url|connection was closed before we received a valid response|connection aborted|\
         remotedisconnected"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "curl-connect" Cause(EndpointUnreachable, Certain), SOURCE_OPERATOR_DOCS:
        ["couldn't connect to server|could not connect to server"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "curl-broken" Cause(EndpointUnreachable, Likely), SOURCE_OPERATOR_DOCS: ["failed to connect to"] with [CURL_PHRASES]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "curl-hung-up" ConnectionBroke, SOURCE_OPERATOR_DOCS:
        ["timeout was reached|server returned nothing|empty reply from server|failure when receiving data|\
         failed sending data to the peer|recv failure|send failure"] with [CURL_PHRASES] without [DATABASE_PHRASES, KUBERNETES_PHRASES]
        look INTERRUPTED_UPLOAD_ADVICE;
    "network-broken" Cause(EndpointUnreachable, Certain), SOURCE_OPERATOR_DOCS:
        ["connection refused|i/o timeout|no route to host|network is unreachable|host is unreachable|host is down|\
         connection timed out|tls handshake timeout|operation timed out"] with [HTTP_CLIENT_PHRASES] without [OTHER_PORTS];
    "closed-early" ConnectionBroke, SOURCE_CLIENT_LIBRARIES:
        ["connection reset by peer|client.timeout exceeded|timeout awaiting response headers|\": eof|unexpected eof|\
         eof occurred in violation of protocol|broken pipe"] with [HTTP_CLIENT_PHRASES] without [OTHER_PORTS] look INTERRUPTED_UPLOAD_ADVICE;
    // The first request is small and has the whole timeout to itself.
    "storage-deadline" Cause(EndpointUnreachable, Likely), SOURCE_BUG_REPORTS: ["context deadline exceeded"]
        with ["storage manager|bucket exists|create s3 client"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "gateway" ConnectionBroke, SOURCE_CLIENT_LIBRARIES:
        ["bad gateway|gateway time-out|gateway timeout|gatewaytimeout|http error code: 502|http error code: 504|\
         statuscode: 502|statuscode: 504|(502)|(504)|service temporarily unavailable|no available server|\
         no healthy upstream|upstream connect error"] without [DATABASE_PHRASES, KUBERNETES_PHRASES]
        look "a proxy in front of the storage timed out after the storage took the parts of this upload, so the storage is up. Raise the time limit of the proxy";
    "no-such-host" Cause(DnsFailure, Certain), SOURCE_OPERATOR_DOCS: ["no such host|server misbehaving"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "dns-server" Cause(DnsFailure, Certain), SOURCE_BUG_REPORTS:
        [":53: i/o timeout|:53: connection refused|:53: connect: connection refused|:53: read: connection refused"]
        with ["lookup "] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "resolver" Cause(DnsFailure, Certain), SOURCE_CLIENT_LIBRARIES:
        ["name or service not known|temporary failure in name resolution|nodename nor servname provided|\
         nameresolutionerror|no address associated with hostname|could not resolve host|failed to resolve|gaierror|\
         nxdomain"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "bucket-host" UnresolvedBucketHost, SOURCE_OPERATOR_DOCS: ["couldn't resolve host name"];

    // Certificates and HTTP/HTTPS mismatches.
    "unknown-ca" Cause(TlsUnknownCa, Certain), SOURCE_OPERATOR_DOCS:
        ["signed by unknown authority|unable to get local issuer certificate|unable to get issuer certificate|\
         self signed certificate|self-signed certificate|unable to verify the first certificate|\
         certificate is not trusted|unknownissuer|causedasendentity"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "refused-certificate" Cause(TlsUnknownCa, Likely), SOURCE_OPERATOR_DOCS:
        ["certificate_verify_failed|certificate verify failed|ssl peer certificate or ssh remote key was not ok|\
         ssl validation failed|peer certificate cannot be authenticated|failed to verify certificate|\
         ssl certificate problem"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES] general true;
    "expired" Cause(TlsExpired, Certain), SOURCE_OPERATOR_DOCS:
        ["certificate has expired|certificate expired|certificate_expired|invalid peer certificate: expired"]
        without [" is before |webhook|garbd|socat[|gu_|asio|:4567|:4444|:3306|/api/v1|/apis/"];
    "not-yet-valid" Cause(ClockSkew, Likely), SOURCE_BUG_REPORTS:
        [" is before |certificate is not yet valid|certificate not valid yet|notvalidyet"] with ["certificate"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "other-name" Cause(TlsNameMismatch, Certain), SOURCE_OPERATOR_DOCS:
        ["certificate is valid for|ip sans|hostname mismatch|ip address mismatch|certificate is not valid for|\
         doesn't match|no alternative certificate subject name|not valid for name|notvalidforname|\
         legacy common name field|does not match target host|not valid for any names"] with ["certificate|hostname|ssl"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    // A server aborts the handshake if it has no certificate for the name. R2 and proxies do so for
    // `bucket.host`.
    "unrecognised-name" Cause(TlsNameMismatch, Likely), SOURCE_BUG_REPORTS:
        ["handshake_failure|handshake failure|unrecognized name|unrecognized_name"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "tls-version" Cause(S3Dialect, Possible), SOURCE_CLIENT_LIBRARIES:
        ["protocol version not supported|alert_protocol_version|unsupported protocol"] with ["tls|ssl"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "plain-http" Cause(TlsPlainHttp, Certain), SOURCE_OPERATOR_DOCS:
        ["server gave http response to https client|wrong_version_number|wrong version number|\
         does not look like a tls handshake|sent an http request to an https server|\
         plain http request was sent to https port|unknown_protocol|record layer failure|received corrupt message|\
         speaking plain http to an ssl-enabled server port|packet length too long"] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "ssl-connect" Cause(TlsPlainHttp, Possible), SOURCE_BUG_REPORTS: ["ssl connect error"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES, "operation failed"];
    // xbcloud prints this during an upload, after its connection check has succeeded.
    "ssl-broke" ConnectionBroke, SOURCE_BUG_REPORTS: ["ssl connect error"] with ["operation failed"];

    // Keys, tokens, clocks and policies.
    "unknown-key" Cause(AccessKeyUnknown, Certain), SOURCE_S3_ERRORS:
        ["invalidaccesskeyid|access key id you provided does not exist|your account is disabled|\
         account has been disabled|invalidclienttokenid|no such access key|access key not found|\
         access key does not exist|forbidden: no such key|usersuspended|xadminusernotfound|\
         no user exists with the provided access key"];
    "unauthorized" Cause(AccessKeyUnknown, Possible), SOURCE_CLIENT_LIBRARIES:
        ["(401)|http error code: 401|status code: 401|statuscode: 401"] general true;
    "wrong-secret" Cause(SecretKeyWrong, Certain), SOURCE_S3_ERRORS: [SIGNATURE_MISMATCH_PHRASES]
        without [WRITE_REQUESTS, "signature expired|not yet current|webhook|valid region"];
    // Every backup lists or looks for its bucket before it writes, with the same key.
    "signature-of-write" Failed, SOURCE_BUG_REPORTS: [SIGNATURE_MISMATCH_PHRASES] with [WRITE_REQUESTS]
        look "only the signature of an upload was rejected. A wrong secret key fails earlier, but a proxy that changes the host or a header breaks the signature too. Try the same key without the proxy before you change it";
    "secret-length" Cause(SecretKeyWrong, Likely), SOURCE_CLIENT_LIBRARIES: ["invalid secret key"];
    "denied" Cause(AccessDenied, Certain), SOURCE_S3_ERRORS:
        ["accessdenied|access denied|is not authorized to perform|allaccessdisabled|insufficient permissions|\
         accessforbidden"] without [":3306|:33062|/api/v1|/apis/|webhook|is forbidden: user|wsrep|webidentity"]
        general true;
    // No request reached the storage: the pod could not assume the role of its ServiceAccount.
    "web-identity" Cause(ClusterWiring, Likely), SOURCE_CLIENT_LIBRARIES: ["assumerolewithwebidentity"]
        with ["accessdenied|not authorized|invalididentitytoken|403"];
    // A HEAD response has no body, so a wrong policy, access key and secret key all look the same.
    "forbidden" Cause(AccessDenied, Possible), SOURCE_BUG_REPORTS:
        ["(403)|http error code: 403|status code: 403|statuscode: 403|403 forbidden|(forbidden)"]
        without ["signature|webidentity"] general true;
    "expired-token" Cause(TokenExpired, Certain), SOURCE_OPERATOR_DOCS:
        ["expiredtoken|provided token has expired|token included in the request is expired|token has expired"];
    "invalid-token" Cause(TokenExpired, Likely), SOURCE_S3_ERRORS: ["invalidtoken|token included in the request is invalid"]
        without ["invalidclienttokenid|webhook|/api/v1|/apis/"];
    "skewed" Cause(ClockSkew, Certain), SOURCE_S3_ERRORS:
        ["requesttimetooskewed|difference between the request time and the|requestinthefuture|signature expired|\
         signature not yet current|request has expired|request is not valid yet"];
    "no-credentials" Cause(SecretMissing, Certain), SOURCE_OPERATOR_DOCS:
        ["unable to locate credentials|nocredentialserror|partial credentials found|nocredentialproviders|\
         non-empty access key|no valid providers in chain|static credentials are empty"];
    "empty-variable" Cause(SecretMissing, Certain), SOURCE_CLIENT_LIBRARIES: ["access_key_id|secret_access_key|azure_access_key"]
        with ["is not set|should not be empty|unbound variable|required environment variable"];

    // Buckets and regions.
    // Azure calls a bucket a container.
    "no-such-bucket" Cause(BucketMissing, Certain), SOURCE_S3_ERRORS:
        ["nosuchbucket|specified bucket does not exist|bucket not found|containernotfound|\
         specified container does not exist"];
    "bucket-gone" Cause(BucketMissing, Certain), SOURCE_OPERATOR_DOCS: [" does not exist| doesn't exist"] with ["bucket "]
        without ["object|specified key|nosuchkey|user |access key"];
    "head-bucket" Cause(BucketMissing, Certain), SOURCE_CLIENT_LIBRARIES: ["(404)"] with ["headbucket|listobjects"];
    // xbcloud only tries to create a bucket that it did not find.
    "create-bucket" Cause(BucketMissing, Certain), SOURCE_OPERATOR_DOCS: ["failed to create bucket"];
    "other-region" Cause(RegionMismatch, Certain), SOURCE_BUG_REPORTS:
        ["; expecting '|is wrong; expecting|bucketregionerror|incorrect region|permanentredirect|\
         must be addressed using the specified endpoint|illegallocationconstraint|unexpected scope|region is invalid|\
         invalid region|wrong region|scoped to a valid region|moved permanently|temporaryredirect|specified temporary endpoint"]
        without ["non-empty access key|webhook|<html|<title|<center"];
    "malformed-authorization" Cause(RegionMismatch, Likely), SOURCE_S3_ERRORS:
        ["authorizationheadermalformed|authorization header is malformed|must specify a region"]
        without ["non-empty access key"];

    // The state of the S3 server.
    "storage-full" Cause(StorageFull, Certain), SOURCE_S3_ERRORS:
        ["storagefull|minimum free drive threshold|minimum free disk threshold|drive path full|disk path full|\
         insufficient storage|insufficientstorage|(507)|http error code: 507|no free volumes|no writable volumes|\
         not enough free space in the storage"];
    // A full MinIO often returns 500 with the disk's error. The S3 context distinguishes it from a
    // full local volume.
    "server-no-space" Cause(StorageFull, Certain), SOURCE_BUG_REPORTS: ["no space left on device|disk quota exceeded"]
        with [S3_RESPONSE_PHRASES];
    // Backblaze says `cap`.
    "quota" Cause(QuotaExceeded, Certain), SOURCE_S3_ERRORS:
        ["quotaexceeded|bucket quota|quota exceeded|quota has been exceeded|exceeds quota|exceeds the quota|\
         quota is reached|quota reached|over quota|cap exceeded|storage limit exceeded|storage limit reached"]
        without ["disk quota|exceeded quota:|is forbidden|webhook"];
    "quorum" Cause(QuorumLost, Certain), SOURCE_S3_ERRORS:
        ["slowdownread|slowdownwrite|is unreadable|is unwritable|requested is unreadable|requested is unwritable|\
         read quorum|write quorum|insufficientreadquorum|insufficientwritequorum|insufficient number of drives|\
         insufficient number of disks|reduced below read quorum"];
    "starting" Cause(ServerStarting, Certain), SOURCE_S3_ERRORS:
        ["servernotinitialized|server not initialized|iamnotinitialized|iam sub-system not initialized|\
         bucketmetadatanotinitialized|bucket metadata not initialized|not initialized yet, please try again|\
         sub-systems to be initialized"];
    "slow-down" Cause(Throttled, Certain), SOURCE_S3_ERRORS: ["slowdown|slow down|reduce your request rate"]
        without ["slowdownread|slowdownwrite|unreadable|unwritable|innodb|flow control"];
    "busy" Cause(Throttled, Likely), SOURCE_S3_ERRORS:
        ["serviceunavailable|service unavailable|(503)|http error code: 503|toomanyrequests|too many requests|(429)|\
         http error code: 429|requestlimitexceeded|serverbusy|server is busy|throttling|trying to lock a resource|\
         (requesttimeout)|your socket connection to the server was not read from"]
        without ["service temporarily unavailable|not initialized|slowdownread|slowdownwrite|unreadable|unwritable|\
         no available server|no healthy upstream|webhook|/api/v1|/apis/|wsrep|flow control"];
    // Google Cloud Storage aborts the HTTP/2 requests of Go clients.
    "dialect" Cause(S3Dialect, Certain), SOURCE_BUG_REPORTS:
        ["failed to parse list bucket result|istruncated is not found|missingcontentlength|\
         must provide the content-length|invaliddigest|content-md5 you specified|x-amz-content-sha256 must be|\
         xamzcontentsha256mismatch|contentsha256mismatch|aws-chunked|chunked encoding|chunked transfer|notimplemented|\
         (501)|statuscode: 501|http error code: 501|functionality that is not implemented|\
         functionality not implemented|streaming-unsigned-payload-trailer|malformedxml|\
         missing required header for this request|unsupported header|protocol_error|signature version|\
         authorization mechanism you have provided is not supported"];
    "header" Cause(S3Dialect, Certain), SOURCE_BUG_REPORTS:
        ["header 'x-amz-|header (x-amz-|x-amz-checksum-|x-amz-sdk-|x-amz-trailer|x-amz-acl"]
        with ["is invalid|not implemented|not supported|unsupported|not allowed"];
    // The server should return an empty list. After this error, the backup script assumes that the
    // object exists.
    "list-without-key" Cause(S3Dialect, Certain), SOURCE_BUG_REPORTS: ["nosuchkey|specified key does not exist"] with [LIST_REQUESTS];
    // VersityGW does not support multipart uploads without extended file attributes.
    "parts" Cause(S3Dialect, Likely), SOURCE_S3_ERRORS: ["invalidpart"];
    "method" Cause(S3Dialect, Likely), SOURCE_S3_ERRORS: ["methodnotallowed|method is not allowed against this resource"];
    "unparsed" Cause(S3Dialect, Possible), SOURCE_OPERATOR_DOCS:
        ["failed to parse xml response|invalid xml received|unable to parse response|xml syntax error"]
        without ["http request to an https server|gateway|unavailable"];
    "server-log" Cause(ServerStarting, Likely), SOURCE_CLIENT_LIBRARIES:
        ["waiting for a minimum of|waiting for all other servers to be online"];

    // Kubernetes resources that a backup needs.
    "no-space" Cause(BufferFull, Certain), SOURCE_OPERATOR_DOCS: ["no space left on device|disk quota exceeded|enospc"]
        without [S3_RESPONSE_PHRASES, "errcode: 28|[my-0|[my-1|/var/lib/mysql|mysqld|innodb|os errno 28"];
    "socat-2" Cause(BufferFull, Likely), SOURCE_OPERATOR_DOCS: ["socat(2) failed"];
    "empty-backup" Cause(BufferFull, Possible), SOURCE_OPERATOR_DOCS: ["backup is empty|empty backup"];
    "ephemeral" Cause(BufferFull, Likely), SOURCE_CLIENT_LIBRARIES:
        ["low on resource: ephemeral-storage|exceeds the limit|exceeded its local ephemeral storage|usage of emptydir"]
        with ["ephemeral|emptydir"];
    "unschedulable" Cause(VolumeUnschedulable, Certain), SOURCE_OPERATOR_DOCS:
        ["failedscheduling|provisioningfailed|unbound immediate persistentvolumeclaims|no persistent volumes available|\
         available persistent volumes to bind|volume node affinity conflict|failedattachvolume|multi-attach error|\
         failedbinding|failed to provision volume|nodes are available:|storageclass.storage.k8s.io|pod has unbound"]
        without [S3_RESPONSE_PHRASES];
    "mount" Cause(VolumeUnschedulable, Likely), SOURCE_CLIENT_LIBRARIES:
        ["failedmount|unable to attach or mount volumes|mountvolume.setup failed"]
        without ["secret \"|secret \\\"|configmap \"|secrets \""];
    "resource-quota" Cause(VolumeUnschedulable, Certain), SOURCE_CLIENT_LIBRARIES: ["exceeded quota"] with ["is forbidden|requested:"];
    "no-volume-claim" Cause(VolumeUnschedulable, Certain), SOURCE_CLIENT_LIBRARIES: ["persistentvolumeclaim \""]
        with ["not found|pending|is being deleted"];
    "no-secret" Cause(SecretMissing, Certain), SOURCE_OPERATOR_DOCS: ["not found|doesn't exist|does not exist"]
        with ["secret \"|secrets \"|secret/|secret '"] without ["webhook"];
    "no-key" Cause(SecretMissing, Certain), SOURCE_OPERATOR_DOCS:
        ["couldn't find key|non-existent secret key|non-existent config key"] without ["configmap"];
    "container-config" Cause(SecretMissing, Likely), SOURCE_OPERATOR_DOCS: ["createcontainerconfigerror"]
        without ["configmap|couldn't find key|not found"];
    // The collector uses the same prefix for all its errors, whatever the storage returned.
    "storage-name" Cause(ClusterWiring, Certain), SOURCE_OPERATOR_DOCS: ["doesn't exist|does not exist|not found"]
        with ["storage |backupsource|pxccluster|serviceaccount \"|configmap \""]
        without ["bucket|object|key|secret|volume|storageclass|storage manager|container"];
    "options" Cause(ClusterWiring, Certain), SOURCE_OPERATOR_DOCS:
        ["wrong pxc options|validate cr:|json: unknown field|unknown field \"|unsupported type filesystem|\
         unsupported storage type|unknown storage type|unknown storage_type|volume.resources.storage can't be empty|\
         backup.image can't be empty|pvc backups are not supported|strict decoding error"];
    "webhook" Cause(ClusterWiring, Certain), SOURCE_OPERATOR_DOCS: ["failed calling webhook|validationwebhook.pxc.percona.com"]
        with ["failed|denied|error|refused"];
    "image" Cause(ClusterWiring, Certain), SOURCE_CLIENT_LIBRARIES:
        ["errimagepull|imagepullbackoff|failed to pull image|invalidimagename|exec format error|errimageneverpull"];
    "endpoint-form" Cause(ClusterWiring, Certain), SOURCE_OPERATOR_CODE:
        ["invalid endpoint|fully qualified paths|unsupported protocol scheme|\
         does not follow ip address or domain name standards|invalid bucket name|invalidbucketname|\
         parameter validation failed|is not a valid bucket|bucket name cannot be empty"];
    // A denied request for pods comes from the user's `kubectl`.
    "rights" Cause(ClusterWiring, Certain), SOURCE_CLIENT_LIBRARIES: ["is forbidden: user|error looking up service account"]
        with [KUBERNETES_PHRASES] without ["error from server ("];
    // The file of `s3.caBundle` is not where the script says it is, or no certificate is in it.
    "ca-file" Cause(ClusterWiring, Certain), SOURCE_CLIENT_LIBRARIES:
        ["could not find a suitable tls ca certificate bundle|problem with the ssl ca cert"];
    // The API server rejects the operator's Job, for example for an empty Secret name or a name
    // that is too long.
    "invalid-job" Cause(ClusterWiring, Certain), SOURCE_BUG_REPORTS: ["is invalid:"] with ["job.batch|jobs.batch"];
    // A line break in the name of an object, as some versions of the operator write it on Azure.
    "object-name" Cause(ClusterWiring, Likely), SOURCE_BUG_REPORTS: ["invaliduri|requested uri does not represent any resource"];
    // An HTML redirect comes from a web server, not from a storage.
    "web-page" Cause(ClusterWiring, Likely), SOURCE_CLIENT_LIBRARIES: ["301 moved permanently|302 found"] with ["<html|<title|<center"];
    "pod-security" Cause(ClusterWiring, Certain), SOURCE_CLIENT_LIBRARIES: ["violates podsecurity"];
    // The server or its proxy requires a client certificate, which backups do not send.
    "client-certificate" Cause(ClusterWiring, Likely), SOURCE_CLIENT_LIBRARIES:
        ["tls: certificate required|certificate_required|no required ssl certificate was sent"]
        without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    // A broken proxy would block another storage too.
    "proxy" Cause(ClusterWiring, Likely), SOURCE_CLIENT_LIBRARIES:
        ["failed to connect to proxy|resolve proxy name|resolve proxy:|tunnel connection failed|\
         proxy authentication required|proxyconnect tcp:|proxyerror("] without [DATABASE_PHRASES, KUBERNETES_PHRASES];
    "memory" Cause(ClusterWiring, Likely), SOURCE_OPERATOR_CODE: ["oomkilled|nil pointer dereference"];

    // The database: a failover of the storage would change nothing. Hanging uploads also occupy
    // donor nodes (docs/operator.md 12.29), so this alone is not certain.
    "no-donor" Cause(DatabaseSide, Likely), SOURCE_OPERATOR_DOCS: ["cannot find node for backup"];
    "sst" Cause(DatabaseSide, Likely), SOURCE_OPERATOR_DOCS:
        ["donor disappeared|sst request failure|sst request failed|donor is no longer in the cluster"];
    // From `run_backup.sh` in 1.18 and newer: the donor's stream ended before its last file.
    "cut-stream" Cause(DatabaseSide, Likely), SOURCE_OPERATOR_CODE: ["maybe the donor interrupted the connection|sst file not found"];
    // The upload script ends with the same message.
    "generic-failure" Cause(DatabaseSide, Possible), SOURCE_OPERATOR_DOCS:
        ["backup was unsuccessful: generic failure|garbd exited with|socat(1) failed"];
    "no-primary" Cause(DatabaseSide, Certain), SOURCE_BUG_REPORTS:
        ["failed to reach primary view|failed to open gcomm backend|failed to open channel|non-primary|\
         has not yet prepared node for application use|will never receive state|no active nodes"];
    "not-ready" Cause(DatabaseSide, Certain), SOURCE_OPERATOR_CODE:
        ["cluster is not ready for backup|scheduled backup is not created|cluster is not ready|no ready pxc pods"];
    "mysql" Cause(DatabaseSide, Certain), SOURCE_CLIENT_LIBRARIES:
        ["access denied for user|lost connection to mysql|mysql server has gone away|can't connect to mysql|\
         can't connect to local mysql|failed to connect to mysql|driver: bad connection|too many connections|\
         mysqlbinlog: [error]|mysqlbinlog error"];
    "xtrabackup" Cause(DatabaseSide, Certain), SOURCE_CLIENT_LIBRARIES:
        ["log block numbers mismatch|unsupported redo log|log copying being too slow|unsupported server version|\
         can only perform backups|innodb: operating system error|innodb: database page corruption|\
         failed to execute query|table definition has changed|lock wait timeout exceeded"];
    // A donor whose disk is busy answers its probe too late, and is killed in the middle of a
    // backup.
    "killed-by-probe" Cause(DatabaseSide, Likely), SOURCE_BUG_REPORTS: ["liveness probe failed|failed liveness probe"]
        with ["pxc|mysql"];
    "mysqld-full" Cause(DatabaseSide, Certain), SOURCE_CLIENT_LIBRARIES: ["errcode: 28|os errno 28"];
    "mysqld-disk" Cause(DatabaseSide, Certain), SOURCE_CLIENT_LIBRARIES: ["no space left on device"]
        with ["[my-0|[my-1|/var/lib/mysql|mysqld|innodb"];
    "database-network" Cause(DatabaseSide, Certain), SOURCE_BUG_REPORTS:
        ["connection refused|i/o timeout|no such host|no route to host|connection reset by peer|connection timed out|\
         context deadline exceeded|certificate verify failed|name or service not known|unknown authority|\
         server misbehaving|certificate has expired|invalid connection"] with [DATABASE_PHRASES]
        without ["http://|https://|webhook|run mysqlbinlog command"];
    "collector-database" Cause(DatabaseSide, Likely), SOURCE_BUG_REPORTS:
        ["get binlog list:|get gtid sets:|get gtid set:|new db connection:|get first pxc host:|get first timestamp|\
         get last timestamp|create collector functions:|install component|wait mysqlbinlog command error|\
         check if gtid set is subset"] without ["http://|https://"];
    "gap" Cause(DatabaseSide, Possible), SOURCE_OPERATOR_DOCS: ["gap detected in the binary logs"];
    "mysqld-error" Cause(DatabaseSide, Possible), SOURCE_CLIENT_LIBRARIES: ["[error] [my-"];

    // Lines without a cause: successes, generic failures and false alarms. `Upload completed` does
    // not mean that the backup succeeded, because sst_info is uploaded before the data.
    "succeeded" Succeeded, SOURCE_OPERATOR_CODE: ["backup was finished successfully|[info] backup finished|backup created successfully"];
    "backup-succeeded" Succeeded, SOURCE_OPERATOR_CODE: [];
    "backup-fails" Failed, SOURCE_OPERATOR_CODE: [];
    "no-run" Failed, SOURCE_OPERATOR_CODE: [];
    "gave-up" UploadAbandoned, SOURCE_OPERATOR_DOCS: ["failed to upload chunk|xbcloud: upload failed."];
    "unsuccessful" Failed, SOURCE_OPERATOR_CODE: ["backup was unsuccessful|backup was finished unsuccess"];
    // With the feature gate `XtrabackupSidecar`, the Job only asks a database pod to upload.
    "sidecar" Failed, SOURCE_OPERATOR_CODE: ["failed to receive response: %w|failed to create backup: %w"]
        look "this backup ran inside a database pod, and the log of that pod's container `xtrabackup` has the cause";
    "xbcloud-probe" Failed, SOURCE_OPERATOR_DOCS: ["probe failed.|please check your credentials and endpoint settings"];
    "headline" Failed, SOURCE_BUG_REPORTS:
        ["unable to initialize new alias|unable to initialize new config|fatal error:|error occurred (|\
         error: new collector|error: new controller|error: collect binlog files|failed to upload object|error: http request failed|\
         xbcloud: operation failed|nosuchupload|specified multipart upload does not exist"];
    // SeaweedFS reports a full disk or an exceeded quota only with this generic error.
    "error-of-write" Failed, SOURCE_BUG_REPORTS: ["internalerror|encountered an internal error"] with [WRITE_REQUESTS]
        look "the storage answered a write with an internal error. Its disk or its quota may be full: look there, and into its own log";
    "server-error" Failed, SOURCE_BUG_REPORTS: ["internalerror|encountered an internal error|(500)|http error code: 500"];
    "deadline" Failed, SOURCE_OPERATOR_DOCS: ["deadline seconds exceeded|deadlineexceeded"];
    "own-deadline" Failed, SOURCE_OPERATOR_DOCS: ["context deadline exceeded"]
        look "the client stopped this at its own time limit, which says nothing about the storage. The binlog collector has `spec.backup.pitr.timeoutSeconds` for a whole binlog: raise it, and check whether uploads continue after a restart";
    "collector-gone" Failed, SOURCE_OPERATOR_CODE:
        ["no binlog collector pods|exec binlog collector pod|reconcile binlog collector|backofflimitexceeded|\
         specified backoff limit|crashloopbackoff|back-off restarting failed container"];
    "expected" FalseAlarm, SOURCE_OPERATOR_DOCS:
        ["backup is incomplete|backup doesn't contain last file with prefix|nosuchkey|specified key does not exist"]
        without [LIST_REQUESTS];
    // Table and file names could match any phrase.
    "file-names" FalseAlarm, SOURCE_OPERATOR_DOCS:
        ["successfully uploaded chunk|successfully deleted chunk|successfully wrote binlog file|streaming ./|] done:|\
         streaming <stdin>"];
    "trace" FalseAlarm, SOURCE_CLIENT_LIBRARIES: ["+ grep "];
    "typed" ManualCommand, SOURCE_CLIENT_LIBRARIES: ["aws s3 |aws s3api |aws --endpoint|aws --profile"] without ["+ aws "];
    "scripted" ScriptCommand, SOURCE_OPERATOR_DOCS: ["+ mc -c |+ aws "];
    "first-consumer" FalseAlarm, SOURCE_OPERATOR_CODE: ["waitforfirstconsumer|waiting for first consumer|externalprovisioning"]
        without ["failedscheduling|provisioningfailed"];

    // Probe findings.
    // A load balancer without backends accepts connections and then closes them.
    "probe-hung-up" Cause(EndpointUnreachable, Likely), SOURCE_CLIENT_LIBRARIES:
        ["connection closed before message completed|end of file before message length reached"] with ["://"];
    // Something else responded, so it is unknown whether this is the storage's address.
    "probe-no-http" Cause(EndpointUnreachable, Possible), SOURCE_CLIENT_LIBRARIES:
        ["invalid http version parsed|invalid http header parsed|message head is too large"] with ["://"];
    "probe-other-bytes" Cause(S3Dialect, Likely), SOURCE_CLIENT_LIBRARIES: ["(otherbytes)"];
    "probe-no-s3" Cause(EndpointUnreachable, Possible), SOURCE_S3_ERRORS: [];
    "probe-clock" Cause(ClockSkew, Likely), SOURCE_S3_ERRORS: [];
    "setting" Cause(ClusterWiring, Certain), SOURCE_OPERATOR_CODE: [];
    "probe-fine" Succeeded, SOURCE_CLIENT_LIBRARIES: [];
    "probe-answers" Proves(AccessLevel::Reach), SOURCE_CLIENT_LIBRARIES: [];
    "probe-rights" Proves(AccessLevel::List), SOURCE_CLIENT_LIBRARIES: [];
    "probe-wrote" Proves(AccessLevel::Write), SOURCE_CLIENT_LIBRARIES: [];
    "probe-errors" Failed, SOURCE_CLIENT_LIBRARIES: [];
    "probe-unanswered" Failed, SOURCE_CLIENT_LIBRARIES: [];
    "probe-borrowed" UsedEnvironmentKeys, SOURCE_CLIENT_LIBRARIES: [];
    "probe-apart" UnusedStorage, SOURCE_CLIENT_LIBRARIES: [];
    "probe-note" ProbeNote, SOURCE_CLIENT_LIBRARIES: [];
};
