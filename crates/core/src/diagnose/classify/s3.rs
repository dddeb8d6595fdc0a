//! The error responses of a storage, or of a proxy in front of it.
//!
//! Servers reuse codes: Garage reports a full quota as `AccessDenied`. So the rows go from the most
//! to the least telling part of a response: a distinctive message, a specific code, a keyword in
//! the message, a general code, and the status. The first matching row wins.
//!
//! A line matches a row if *any* of these matchers recognizes it:
//!
//! - `codes` and `statuses` compare the parsed error code and HTTP status.
//! - `keywords` searches only the message of a response, so it can use common words like `quota`.
//! - `phrases` searches the whole line, even one without a response, so it needs distinctive text.
//! - `topics` searches only a line that reports an error, so it can use names that healthy logs have too.
//!
//! The line must also meet *all* conditions that the row sets:
//!
//! - `with` requires one of its texts in the line, and `without` forbids each of its texts.
//! - `step` and `client` require that step and that client.
//!
//! `|` separates alternatives. Codes are case-sensitive, and all other texts are in lower case.

use crate::diagnose::classify::signature::LineMeaning::{ConnectionBroke, Progress};
use crate::diagnose::classify::signature::Specificity::General;
use crate::diagnose::classify::signature::source::{
    BUG_REPORTS, LIBRARIES, OPERATOR_DOCS, S3_ERRORS,
};
use crate::diagnose::classify::signature::{Signature, cause, signature};
use crate::diagnose::parse::{Client, Step};
use crate::diagnose::remedy::advice::Check;
use crate::model::cause::Cause::{
    AccessDenied, AccessKeyUnknown, BucketMissing, ClockSkew, ClusterWiring, QuorumLost,
    QuotaExceeded, RegionMismatch, RequestRefused, S3Dialect, SecretKeyWrong, SecretMissing,
    ServerError, ServerStarting, StorageFull, Throttled, TlsPlainHttp, TokenExpired,
};
use crate::model::cause::Confidence::{Certain, Likely, Possible};
use crate::model::cause::Remedy::{Failover, FixPolicy, FixWiring, Wait};
use crate::model::setting::Setting;

/// The id of an upload whose signature is rejected.
pub(in crate::diagnose) const UPLOAD_SIGNATURE: &str = "signature-of-write";
const SERVER_STARTED: &str = "server-started";
const SIGNATURE_MISMATCH: &str = "signature mismatch|invalid signature|signature validation failed";
const CHECKSUM_WORDS: &str = "checksum|content-md5|sha256|crc32|crc64|aws-chunked|chunked encoding|chunked transfer|trailer|streaming-";
const HTML_TAGS: &str = "<html|<title|<center|<!doctype|<h1";
const ADVICE_STALLED_UPLOAD: &str = "the upload stalled or was cut short. Let the next backup run; if it fails too, check the \
     network, any proxy and the pod's CPU limit, or upload with less parallelism";
const ADVICE_STORAGE_CLASS: &str = "the server does not support this storage class. Remove the `x-amz-storage-class` option from \
     the client, or set it to `STANDARD`";
const ADVICE_HEADER: &str = "the server does not accept a header that the client sends, such as an ACL or tagging. Remove that \
     option, or use a client version that does not send it";
const ADVICE_CHECKSUM: &str = "the server does not accept the checksum or chunked encoding of this client. For the AWS \
     CLI and SDKs, set `AWS_REQUEST_CHECKSUM_CALCULATION=when_required`. For the binlog collector, use \
     operator 1.20 and its `s3.checksumAlgorithm`";

pub(super) static SIGNATURES: &[Signature] = &[
    // Distinctive messages, whatever their code.
    cause("storage-full", StorageFull, Certain, S3_ERRORS)
        .codes("XMinioStorageFull|InsufficientStorage|InsufficientCapacity")
        .statuses(&[507])
        .phrases(
            "storagefull|drive path full|disk path full|insufficient storage|no free volumes|no writable volumes|\
             not enough free space in the storage",
        ),
    // A full MinIO often returns 500 with the error of its disk.
    cause("server-no-space", StorageFull, Certain, BUG_REPORTS)
        .phrases("no space left on device|disk quota exceeded")
        .keywords("no space left|out of space|insufficient capacity|is full"),
    // Backblaze calls a quota a cap.
    cause("quota", QuotaExceeded, Certain, S3_ERRORS)
        .keywords("quota")
        .phrases("quotaexceeded|quota exceeded|quota is reached|cap exceeded")
        .topics("bucket quota|storage limit"),
    cause("quorum", QuorumLost, Certain, S3_ERRORS)
        .codes("SlowDownRead|SlowDownWrite")
        .phrases(
            "is unreadable|is unwritable|quorum lost|insufficientreadquorum|insufficientwritequorum|\
             insufficient number of drives|insufficient number of disks",
        )
        .topics("read quorum|write quorum|readquorum|writequorum|reach quorum"),
    signature(SERVER_STARTED, Progress, LIBRARIES).phrases("sub-systems initialized successfully"),
    cause("starting", ServerStarting, Certain, S3_ERRORS)
        .at_any_level()
        .until(&[SERVER_STARTED])
        .phrases("notinitialized|not initialized|sub-systems to be initialized")
        .with("server|iam|bucket|sub-system|try again"),
    cause("server-log", ServerStarting, Likely, LIBRARIES)
        .at_any_level()
        .until(&[SERVER_STARTED])
        .phrases("waiting for a minimum of|waiting for all other servers to be online"),
    cause("skewed", ClockSkew, Certain, S3_ERRORS)
        .codes("RequestTimeTooSkewed|RequestInTheFuture|RequestExpired")
        .phrases("signature expired|signature not yet current|request has expired|request is not valid yet")
        .keywords("date is too old|too far in the future|date header too old"),
    // xbcloud creates a missing bucket without a location, even if its region is right.
    cause("create-bucket", BucketMissing, Likely, BUG_REPORTS).phrases("failed to create bucket").with("unspecified location"),
    cause("other-region", RegionMismatch, Certain, BUG_REPORTS)
        .codes("PermanentRedirect|TemporaryRedirect|BucketRegionError|IllegalLocationConstraintException|\
             InvalidLocationConstraint|InvalidRegion|InvalidRegionName")
        .phrases(
            "; expecting '|unexpected scope|region is invalid|invalid region|wrong region|scoped to a valid region|\
             non-empty region|must specify a region|missingregion|moved permanently region",
        )
        .keywords("region name|location-constraint"),
    cause("console-port", ClusterWiring, Certain, BUG_REPORTS)
        .phrases("must be made to api port|made to console port")
        .advise_repair(
            Setting::Endpoint,
            None,
            "the endpoint is MinIO's console. Use the API port in `endpointUrl`, which is 9000 by default",
        ),
    cause("addressing-style", S3Dialect, Certain, BUG_REPORTS)
        .codes("SecondLevelDomainForbidden|PathStyleDomainForbidden")
        .keywords("virtual host|virtual-host|path style|path-style")
        .advise_repair(
            Setting::PathStyle,
            None,
            "the server requires the other way of addressing a bucket: virtual-host style or path style. Change \
             `s3.forcePathStyle`, and pass `--s3-bucket-lookup=dns` or `=path` to xbcloud",
        ),
    cause("plain-http", TlsPlainHttp, Certain, S3_ERRORS).keywords("plain-text request|does not support http."),
    // These are leeward's own error codes. The write probe reports them if its test object is read back
    // with different content, or not at all.
    cause("probe-not-read-back", ServerError, Likely, LIBRARIES).phrases("(notreadback)").advise(
        Failover,
        "the server accepts uploads, but does not return them, so a backup can report success and be lost. Check the \
         free space and the disks of the server: a full Garage without `data_fsync` behaves like this",
    ),
    cause("probe-other-bytes", S3Dialect, Likely, LIBRARIES).phrases("(otherbytes)"),
    // Keys.
    cause("unknown-key", AccessKeyUnknown, Certain, S3_ERRORS)
        .codes("InvalidAccessKeyId|InvalidClientTokenId|UserSuspended|XAdminUserNotFound|InvalidSecurity")
        .phrases("no such access key|access key not found|access key does not exist|forbidden: no such key")
        .keywords("access key id|access key is|access key has|credentials are not valid"),
    cause("unknown-key", AccessKeyUnknown, Likely, S3_ERRORS).keywords("the key '").with("is not valid"),
    cause("no-credentials", SecretMissing, Likely, S3_ERRORS).keywords("anonymous|no awsaccesskey").phrases("anonymous users cannot"),
    cause(UPLOAD_SIGNATURE, S3Dialect, Likely, BUG_REPORTS)
        .codes("SignatureDoesNotMatch")
        .step(Step::Upload)
        .with("invalid argument")
        .advise(FixWiring, ADVICE_CHECKSUM),
    // Every backup lists or looks for its bucket before it writes, with the same key. A wrong
    // secret key would fail there, so a rejected signature on an upload has another cause.
    cause(UPLOAD_SIGNATURE, RequestRefused, Likely, BUG_REPORTS)
        .codes("SignatureDoesNotMatch|AuthenticationFailed")
        .phrases(SIGNATURE_MISMATCH)
        .step(Step::Upload)
        .advise_check(
            Check::WriteProbe,
            "only the signature of an upload was rejected, and a wrong secret key would fail earlier. A proxy that \
             changes the host or a header causes this, and so does a checksum that the server does not support. Try the \
             same key without the proxy before you change it",
        ),
    cause("wrong-secret", SecretKeyWrong, Certain, S3_ERRORS)
        .codes("SignatureDoesNotMatch|AuthenticationFailed|InvalidAuthenticationInfo")
        .phrases(SIGNATURE_MISMATCH),
    cause("secret-length", SecretKeyWrong, Likely, LIBRARIES).phrases("invalid secret key"),
    cause("expired-token", TokenExpired, Certain, OPERATOR_DOCS).codes("ExpiredToken|TokenRefreshRequired"),
    cause("invalid-token", TokenExpired, Likely, S3_ERRORS).codes("InvalidToken|InvalidTokenId"),
    // Buckets. xbcloud only tries to create a bucket that it did not find.
    cause("create-bucket", BucketMissing, Certain, OPERATOR_DOCS)
        .phrases("failed to create bucket|failed to create container"),
    cause("no-such-bucket", BucketMissing, Certain, S3_ERRORS)
        .codes("NoSuchBucket|ContainerNotFound")
        .phrases("bucket not found"),
    cause("bucket-gone", BucketMissing, Certain, OPERATOR_DOCS).phrases("bucket name does not exist|bucket name doesn't exist"),
    // The server answers `NoSuchKey` where it should return an empty list. The backup script then
    // assumes that the backup already exists.
    cause("list-without-key", S3Dialect, Likely, BUG_REPORTS)
        .codes("NoSuchKey")
        .step(Step::List)
        .advise(
            FixWiring,
            "the server answers the listing of an empty prefix with `NoSuchKey`, and the backup script cannot handle that. \
             Check that `endpointUrl` does not contain the bucket. If it does not, this server needs \
             a backup image whose `is_object_exist` accepts that answer",
        ),
    cause("head-bucket", BucketMissing, Certain, LIBRARIES)
        .statuses(&[404])
        .with("headbucket|listobjects")
        .without("nosuch|<html|<title"),
    cause("missing-object", RequestRefused, Possible, S3_ERRORS)
        .codes("NoSuchKey|BlobNotFound")
        .phrases("(404) when calling the headobject")
        .advise(
            FixWiring,
            "the storage is up, but an object is missing. Check the bucket and prefix, and whether a lifecycle rule \
             deleted it. Google Cloud Storage also answers `NoSuchKey` to the deletion of an object that is already gone",
        ),
    cause("slow-down", Throttled, Certain, S3_ERRORS).codes("SlowDown").keywords("slow down"),
    cause("busy", Throttled, Likely, S3_ERRORS).codes("RequestTimeout").advise(Wait, ADVICE_STALLED_UPLOAD),
    cause("incomplete-body", RequestRefused, Likely, S3_ERRORS).codes("IncompleteBody").advise(Wait, ADVICE_STALLED_UPLOAD),
    cause("malformed-key", RequestRefused, Likely, S3_ERRORS).keywords("credential is mal-formed").advise(
        FixWiring,
        "the server cannot parse the request's credential. Check the access key in the Secret and `s3.region` for a \
         newline, a space or a slash",
    ),
    cause("unsigned-headers", RequestRefused, Likely, S3_ERRORS)
        .keywords("which were not signed|signature header|requires a valid date")
        .advise(FixWiring, "headers were added to or removed from the signed request. Check the proxy in front of the storage"),
    cause("malformed-authorization", RegionMismatch, Likely, S3_ERRORS)
        .codes("AuthorizationHeaderMalformed|AuthorizationQueryParametersError")
        .advise_repair(
            Setting::Region,
            None,
            "set the storage's `s3.region` to the region of the server. If it is right, check the access key in the Secret \
             for a newline or a slash",
        ),
    // Policies. The step and the message show which right is missing.
    cause("denied", AccessDenied, Certain, S3_ERRORS)
        .keywords("kms:generatedatakey|kms:decrypt|kms:encrypt")
        .advise(
            FixPolicy,
            "the bucket encrypts with a KMS key. Allow `kms:GenerateDataKey` and `kms:Decrypt` on it, in the policies of \
             both the user and the key",
        ),
    // minio-go prints `Access Denied.` for every 403 without a body, and a HEAD response has none.
    cause("denied", AccessDenied, Likely, S3_ERRORS)
        .codes("AccessDenied")
        .step(Step::CheckBucket)
        .without("when calling the")
        .specificity(General)
        .advise(
            FixPolicy,
            "the bucket check needs `s3:ListBucket` on the whole bucket, without a prefix condition. Allow that in the \
             policy, or set `s3.skipBucketExistsCheck` (operator 1.20). This response has no body, so a wrong key or \
             region looks the same: a probe with the key tells them apart",
        )
        .check(Check::ProbeWithKey),
    cause("locked-object", RequestRefused, Likely, S3_ERRORS)
        .keywords("worm protected|object lock|object is locked|legal hold|immutab|retention")
        .without("content-md5")
        .advise(
            FixWiring,
            "Object Lock or a retention rule protects the object. Keep backups at least as long as the lock, or leave \
             their deletion to a lifecycle rule",
        ),
    cause("denied", AccessDenied, Certain, S3_ERRORS)
        .codes("AccessDenied|AllAccessDisabled|AccessForbidden|AuthorizationPermissionMismatch|AuthorizationFailure")
        .keywords("does not have storage.|not entitled|permission|not allowed for this key")
        .specificity(General),
    cause("account", RequestRefused, Likely, S3_ERRORS)
        .codes("AccountProblem|AccountIsDisabled|NotSignedUp|InvalidPayer")
        .keywords("billing|payment|suspended")
        .advise(FixWiring, "the provider has blocked the account. Check its billing and status"),
    // Features that the server lacks or that are set wrongly.
    cause("storage-class", RequestRefused, Certain, S3_ERRORS).codes("InvalidStorageClass").advise(FixWiring, ADVICE_STORAGE_CLASS),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS).keywords("storage-class").advise(FixWiring, ADVICE_STORAGE_CLASS),
    cause("archived-object", RequestRefused, Likely, S3_ERRORS)
        .codes("InvalidObjectState|BlobArchived")
        .advise(
            FixWiring,
            "a lifecycle rule has moved the object to an archive storage class such as Glacier. Restore it there first, \
             and keep the rule away from backups and binlogs",
        ),
    cause("encryption", RequestRefused, Likely, S3_ERRORS)
        .keywords("kms|encryption")
        .phrases("kms is not configured|kms not configured")
        .advise(
            FixWiring,
            "the server-side encryption settings of the request, the bucket and the server's KMS do not match. Repair the \
             KMS key, or change the SSE option of the client or the bucket",
        ),
    cause("header", S3Dialect, Certain, BUG_REPORTS)
        .keywords(CHECKSUM_WORDS)
        .client(Client::Collector)
        .advise_repair(
            Setting::ChecksumAlgorithm,
            Some("MD5"),
            "the server does not accept the checksum of the binlog collector. Upgrade to operator \
             1.20, which sends none by default, and set `s3.checksumAlgorithm` if the server requires one (K8SPXC-1679)",
        ),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .phrases("with object lock parameters")
        .advise(
            FixWiring,
            "a bucket with Object Lock needs a `Content-MD5` or checksum header. Make the client send one, or use a bucket \
             without default retention",
        ),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .codes("BadDigest|InvalidDigest|XAmzContentSHA256Mismatch|XAmzContentChecksumMismatch|MissingContentLength")
        .statuses(&[411])
        .keywords(CHECKSUM_WORDS)
        .phrases("x-amz-content-sha256 must be|unsupported header 'x-amz-checksum")
        .topics("aws-chunked|unsigned-payload-trailer")
        .advise(FixWiring, ADVICE_CHECKSUM),
    cause("header", RequestRefused, Certain, S3_ERRORS).codes("AccessControlListNotSupported").advise(FixWiring, ADVICE_HEADER),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .keywords("x-amz-|acl|header")
        .with("not implemented|not supported|unsupported|is invalid|not allowed")
        .advise(FixWiring, ADVICE_HEADER),
    cause("too-large", RequestRefused, Likely, BUG_REPORTS)
        .statuses(&[413])
        .phrases("request entity too large")
        .advise(
            FixWiring,
            "a proxy or ingress in front of the storage limits the size of a request. Raise that limit \
             (`client_max_body_size`, or `proxy-body-size: \"0\"` for ingress-nginx), or bypass the proxy",
        ),
    cause("part-size", RequestRefused, Likely, S3_ERRORS)
        .codes("EntityTooLarge|EntityTooSmall|TotalPartsExceeded|BlockListTooLong")
        .keywords("part number|number of parts|same length|maxuploadparts")
        .advise(
            FixWiring,
            "the upload breaks the server's limit on the size or number of parts. Change the client's part size or chunk size",
        ),
    // VersityGW does not support multipart uploads without extended file attributes.
    cause("parts", S3Dialect, Likely, S3_ERRORS).codes("InvalidPart|InvalidPartOrder").advise(
        FixWiring,
        "the server could not assemble the parts of a multipart upload. Check its support for multipart uploads, and \
         that a load balancer sends all parts to the same store",
    ),
    cause("lost-upload", RequestRefused, Likely, S3_ERRORS).codes("NoSuchUpload").advise(
        FixWiring,
        "the server no longer knows this multipart upload. Check for a lifecycle rule that aborts uploads too early, a \
         restart of the server, or a proxy that repeats requests, then let the next backup run",
    ),
    cause("dialect", S3Dialect, Certain, BUG_REPORTS)
        .codes("NotImplemented|MalformedXML")
        .statuses(&[501])
        .keywords("not implemented|unimplemented|not supported|signature version")
        .phrases("failed to parse list bucket result|istruncated is not found"),
    // Responses that do not come from an S3 server.
    cause("web-page", ClusterWiring, Likely, LIBRARIES)
        .statuses(&[301, 302, 307, 308, 400, 401, 403, 404, 405])
        .with(HTML_TAGS)
        .advise(
            FixWiring,
            "a web server or proxy answered instead of the storage. Check the scheme, host and port of `endpointUrl`, \
             and the routes and rules of the proxy or ingress",
        ),
    signature("gateway", ConnectionBroke, LIBRARIES).statuses(&[502, 504]).phrases(
        "bad gateway|gateway time-out|gateway timeout|service temporarily unavailable|no available server|\
         no server is available|no healthy upstream|upstream connect error",
    ),
    // xbcloud and the AWS CLI print these for an error without a body or a message.
    cause("unparsed", RequestRefused, Possible, OPERATOR_DOCS)
        .phrases("failed to parse xml response|'nonetype' is not iterable")
        .specificity(General)
        .advise_check(
            Check::WriteProbe,
            "the storage or a proxy returned an error without a message, and the client does not print its status. A probe \
             that writes shows it",
        ),
    cause("unparsed", S3Dialect, Possible, OPERATOR_DOCS)
        .phrases("invalid xml received|unable to parse response|xml syntax error|failed to parse xml document")
        .specificity(General)
        .advise(
            FixWiring,
            "the response is not the XML of an S3 API. Check that `endpointUrl` names the API and not a console or \
             proxy page, and that it does not contain the bucket or a path",
        ),
    // Statuses.
    cause("other-region", RegionMismatch, Certain, BUG_REPORTS).statuses(&[301, 307]),
    cause("unauthorized", AccessKeyUnknown, Possible, LIBRARIES)
        .statuses(&[401])
        .specificity(General),
    cause("forbidden", AccessDenied, Possible, BUG_REPORTS)
        .statuses(&[403])
        .specificity(General)
        .advise_check(
            Check::ProbeWithKey,
            "a 403 without an error code can mean an unknown access key, a wrong secret key, a policy or a proxy. Test \
             the key that backups use before you change it or its policy",
        ),
    cause("method", S3Dialect, Likely, S3_ERRORS).statuses(&[405]).advise(
        FixWiring,
        "the server does not allow this request. Check that `endpointUrl` names the S3 API, the addressing style of the \
         bucket, and the methods that a proxy lets through",
    ),
    // The AWS CLI prints the status in place of the code if the response is not from an S3 server.
    cause("busy", Throttled, Possible, S3_ERRORS).phrases("an error occurred (503)").advise_check(
        Check::WriteProbe,
        "a 503 without an error code comes from a busy storage, or from a proxy whose storage is down. A probe shows \
         whether it lasts; if so, move the backups",
    ),
    cause("busy", Throttled, Likely, S3_ERRORS)
        .codes("ServiceUnavailable|TooManyRequests|RequestLimitExceeded|ServerBusy|Throttling|OperationAborted")
        .statuses(&[408, 429, 503])
        .keywords("too many requests|simultaneous|too busy|throttl|rate limit|request rate|over the account limit|\
             trying to lock a resource|unavailable|no tomes available"),
    cause("error-of-write", ServerError, Likely, BUG_REPORTS)
        .statuses(&[500])
        .step(Step::Upload)
        .specificity(General)
        .advise_check(
            Check::WriteProbe,
            "on your own server, check its disks and quota, which may be full, and read its log. At a provider, this is \
             often transient: see its status page and try again. Move the backups only if it lasts",
        ),
    cause("server-error", ServerError, Likely, BUG_REPORTS)
        .codes("UnknownError")
        .keywords("internal error|backend is unreachable|within the specified time|please try again")
        .specificity(General),
];
