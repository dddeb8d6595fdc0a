//! The error codes of S3 and Azure Blob Storage, with their statuses and standard messages.
//!
//! xbcloud, mc and minio-go print only the message of an error. This table restores its code. An
//! error that is missing here is still classified, by its status or as a refused request.

/// The minimum length at which a truncated error code is completed.
const MIN_TRUNCATED_CODE_LENGTH: usize = 6;

/// An error that a storage can return.
pub(super) struct S3Error {
    pub(super) status: u16,
    pub(super) code: &'static str,
    /// A distinctive part of the message in lower case, with `|` between the wordings of different
    /// servers.
    messages: &'static str,
}

macro_rules! s3_errors {
    ($($status:literal $code:ident $($messages:literal)?;)*) => {
        &[$(S3Error { status: $status, code: stringify!($code), messages: concat!($($messages)?) }),*]
    };
}

/// If a message fits several rows, the first wins.
const S3_ERRORS: &[S3Error] = s3_errors! {
    301 PermanentRedirect "must be addressed using the specified endpoint";
    301 BucketRegionError "incorrect region, the bucket is not in";
    307 TemporaryRedirect "specified temporary endpoint";

    400 AccessControlListNotSupported "bucket does not allow acls";
    400 AuthorizationHeaderMalformed "authorization header is malformed|authorization header malformed";
    400 AuthorizationQueryParametersError "error parsing the x-amz-credential parameter";
    400 BadDigest "you specified did not match what we received|you specified did not match the calculated";
    400 EntityTooLarge "exceeds the maximum allowed";
    400 EntityTooSmall "smaller than the minimum allowed";
    400 ExpiredToken "provided token has expired|token included in the request is expired|token has expired";
    400 IllegalLocationConstraintException "location constraint is incompatible";
    400 IncompleteBody "did not provide the number of bytes specified";
    400 InvalidArgument;
    400 InvalidBucketName "specified bucket is not valid";
    400 InvalidDigest "content-md5 you specified";
    400 InvalidLocationConstraint;
    400 InvalidPart "specified parts could not be found";
    400 InvalidPartOrder "parts was not in ascending order";
    400 InvalidRegion "region does not match";
    400 InvalidRegionName;
    400 InvalidRequest;
    400 InvalidStorageClass "storage class you specified is not valid|invalid storage class";
    400 InvalidToken "token is malformed or otherwise invalid";
    400 InvalidUri "requested uri does not represent any resource";
    400 KeyTooLongError "your key is too long";
    400 MalformedXML "xml you provided was not well-formed";
    400 MissingContentMD5 "missing required header for this request";
    400 RequestTimeout "socket connection to the server was not read from";
    400 TokenRefreshRequired "provided token must be refreshed";
    400 TotalPartsExceeded;
    400 XAmzContentChecksumMismatch;
    400 XAmzContentSHA256Mismatch "header does not match what was computed";
    400 XMinioAdminBucketQuotaExceeded "bucket quota exceeded";
    400 XMinioBackendDown;
    400 XMinioInsecureClientRequest;
    401 Unauthorized;

    403 InvalidAccessKeyId "access key id you provided does not exist|your account is disabled|malformed access key id";
    403 InvalidClientTokenId;
    403 InvalidSecurity;
    403 InvalidTokenId "token included in the request is invalid";
    403 RequestTimeTooSkewed "difference between the request time and the";
    403 SignatureDoesNotMatch "request signature we calculated does not match";
    403 AuthenticationFailed "server failed to authenticate the request";
    403 AccountIsDisabled "specified account is disabled|account has been disabled";
    403 AccountProblem "there is a problem with your";
    403 AllAccessDisabled "all access to this";
    403 AuthorizationFailure "not authorized to perform this operation.";
    403 AuthorizationPermissionMismatch;
    403 InvalidObjectState "not valid for the object's storage class|not valid for the current state of the object";
    403 NotSignedUp "not signed up for the";
    403 QuotaExceeded;
    403 RetentionPolicyNotMet;
    403 SecondLevelDomainForbidden;
    403 UserSuspended;
    403 AccessDenied "access denied|is not authorized to perform|insufficient permissions";

    404 NoSuchBucket "specified bucket does not exist";
    404 ContainerNotFound "specified container does not exist";
    404 NoSuchKey "specified key does not exist";
    404 BlobNotFound "specified blob does not exist";
    404 NoSuchUpload "specified multipart upload does not exist|specified upload does not exist";
    404 XAdminUserNotFound "no user exists with the provided access key";
    405 MethodNotAllowed "method is not allowed against this resource";
    409 BlockListTooLong "block list may not contain more than";
    409 OperationAborted "conflicting conditional operation";
    411 MissingContentLength "must provide the content-length";
    429 TooManyRequests;

    500 InternalError "encountered an internal error";
    500 OperationTimedOut "could not be completed within the permitted time";
    501 NotImplemented "functionality that is not implemented|functionality not implemented";
    503 SlowDownRead "requested is unreadable|insufficient for the read operation";
    503 SlowDownWrite "requested is unwritable|insufficient for the write operation";
    503 SlowDown "reduce your request rate";
    503 RequestLimitExceeded;
    503 ServerBusy "server is busy|server is currently unable to receive requests";
    503 ServiceUnavailable "service is unable to handle request";
    503 XMinioBucketMetadataNotInitialized "bucket metadata not initialized";
    503 XMinioIAMNotInitialized "iam sub-system not initialized";
    503 XMinioServerNotInitialized "server not initialized|not initialized yet, please try again";
    504 GatewayTimeout;
    507 XMinioStorageFull "minimum free drive threshold|minimum free disk threshold";
    507 InsufficientStorage;
};

impl S3Error {
    fn messages(&self) -> impl Iterator<Item = &'static str> {
        self.messages.split_terminator('|')
    }
}

pub(super) fn find_by_code(code: &str) -> Option<&'static S3Error> {
    S3_ERRORS.iter().find(|error| error.code == code)
}

/// Finds the error whose standard message is part of `lowercase`.
pub(super) fn find_by_message(lowercase: &str) -> Option<&'static S3Error> {
    S3_ERRORS
        .iter()
        .find(|error| error.messages().any(|message| lowercase.contains(message)))
}

/// Returns the only code that starts with `prefix`.
pub(super) fn complete_code(prefix: &str) -> Option<&'static str> {
    let mut fitting = S3_ERRORS
        .iter()
        .filter(|error| error.code.starts_with(prefix));
    match (fitting.next(), fitting.next()) {
        (Some(only), None) if prefix.len() >= MIN_TRUNCATED_CODE_LENGTH => Some(only.code),
        _ => None,
    }
}

/// Returns every code and message in lower case.
pub(super) fn phrases() -> impl Iterator<Item = String> {
    S3_ERRORS
        .iter()
        .flat_map(|error| error.messages().chain([error.code]))
        .map(str::to_ascii_lowercase)
}
