//! Renders an error of the catalogue in the format of each storage client.
//!
//! `tests/real/s3_clients` compares these texts with the output of `mc`, the AWS CLI, the AWS SDK
//! for Go v2 and minio-go. The other formats follow the source of their clients.

use crate::support::s3_errors::{BareStatus, FORBIDDEN, S3Error, UNKNOWN_REASON};

pub(crate) const BUCKET: &str = "pxc-a";
pub(crate) const OBJECT: &str = "backup.md5";
pub(crate) const REQUEST_ID: &str = "4442587FB7D0A2F9";
pub(crate) const HOST_ID: &str = "dd9025bab4ad464b";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Upload,
    Listing,
    Deletion,
}

impl Operation {
    pub(crate) const ALL: [Self; 3] = [Self::Upload, Self::Listing, Self::Deletion];

    fn api_name(self) -> &'static str {
        match self {
            Self::Upload => "PutObject",
            Self::Listing => "ListObjectsV2",
            Self::Deletion => "DeleteObject",
        }
    }
}

/// A client's output, and the causes that are acceptable given what the output still shows.
#[derive(Debug, Clone)]
pub(crate) struct ClientOutput {
    pub(crate) text: String,
    pub(crate) causes: &'static str,
}

impl ClientOutput {
    fn new(text: impl Into<String>, causes: &'static str) -> Self {
        Self {
            text: text.into(),
            causes,
        }
    }

    pub(crate) fn surrounded(self, before: &str, after: &str) -> Self {
        Self::new(format!("{before}{}{after}", self.text), self.causes)
    }
}

/// xbcloud prints neither the status nor the code.
pub(crate) fn xbcloud(error: &S3Error, operation: Operation) -> ClientOutput {
    let step = match operation {
        // For a chunk, xbcloud prints no reason on Azure. It does for the list of checksums.
        Operation::Upload if error.is_azure() => "Failed to upload object. Error message",
        Operation::Upload => "S3 error message",
        Operation::Listing => "Failed to list objects. Error message",
        Operation::Deletion => {
            "Failed to delete object pxc-a/backup/ibdata1.00000000000000000000. Error message"
        }
    };
    let causes = if error.message.is_empty() {
        UNKNOWN_REASON
    } else {
        error.message_causes
    };

    ClientOutput::new(
        format!("261122 03:00:14 xbcloud: {step}: {}", error.message),
        causes,
    )
}

/// The error value of minio-go, which `mc`, `pitr` and the operator wrap.
pub(crate) fn minio_go(error: &S3Error) -> ClientOutput {
    if !error.message.is_empty() {
        return ClientOutput::new(error.message, error.message_causes);
    }

    // The library has its own text for common codes.
    let text = match error.code {
        "AccessDenied" => "Access Denied.",
        "InvalidAccessKeyId" => "The access key ID you provided does not exist in our records.",
        "NoSuchBucket" => "The specified bucket does not exist.",
        "RequestTimeTooSkewed" => {
            "The difference between the request time and the server's time is too large."
        }
        "SignatureDoesNotMatch" => {
            "The request signature we calculated does not match the signature you provided. \
             Check your key and signing method."
        }
        code => &format!("Error response code {code}."),
    };
    ClientOutput::new(text, error.causes)
}

/// The error of the operator's storage package, which the collector and the recoverer also use.
pub(crate) fn operator_storage(error: &S3Error, operation: Operation) -> ClientOutput {
    if error.is_azure() {
        return azure_sdk(error, operation);
    }

    let step = match operation {
        Operation::Upload => "put object binlog_1795316400_3037c43d8f1b1bd390e40dba73d07963: ",
        Operation::Listing => "list object : ",
        Operation::Deletion => "failed to remove object backup.md5: ",
    };
    minio_go(error).surrounded(step, "")
}

fn azure_sdk(error: &S3Error, operation: Operation) -> ClientOutput {
    let step = match operation {
        Operation::Upload => "upload stream: backup.md5: PUT",
        Operation::Listing => "next page: backup: GET",
        Operation::Deletion => "delete blob backup.md5: DELETE",
    };
    let rule = "-".repeat(80);

    let text = format!(
        "{step} https://account.blob.core.windows.net/{BUCKET}/{OBJECT}\n{rule}\n\
         RESPONSE {status}: {status} {}\nERROR CODE: {}\n{rule}\n{}\n{rule}",
        error.message,
        error.code,
        error.xml(),
        status = error.status,
    );
    ClientOutput::new(text, error.causes)
}

/// The collector's bucket check on MinIO, which sends the error of a `HEAD` request in headers.
pub(crate) fn collector_minio_bucket_check(error: &S3Error) -> ClientOutput {
    if error.code == "NoSuchBucket" {
        return failed_collector_start(missing_bucket());
    }
    failed_collector_start(minio_go(error).surrounded("failed to check if bucket exists: ", ""))
}

/// The collector's bucket check on any other server.
pub(crate) fn collector_bucket_check(response: BareStatus) -> ClientOutput {
    let BareStatus {
        status,
        reason,
        causes,
    } = response;

    failed_collector_start(match status {
        301 => ClientOutput::new(
            format!("{status} {reason} region:  bucket: {BUCKET}"),
            causes,
        ),
        403 => ClientOutput::new("failed to check if bucket exists: Access Denied.", causes),
        404 => missing_bucket(),
        _ => ClientOutput::new(
            format!("failed to check if bucket exists: {status} {reason}"),
            causes,
        ),
    })
}

fn missing_bucket() -> ClientOutput {
    ClientOutput::new(format!("bucket {BUCKET} does not exist"), "BucketMissing")
}

fn failed_collector_start(reason: ClientOutput) -> ClientOutput {
    reason.surrounded("ERROR: new collector: new storage manager: ", "")
}

/// The recoverer's first listing.
pub(crate) fn recoverer(error: &S3Error) -> ClientOutput {
    operator_storage(error, Operation::Listing).surrounded(
        "ERROR: new recoverer controller: get start GTID: list xtrabackup_binlog_info objects: ",
        "",
    )
}

/// `source` is the uploaded file, and `endpoint` the URL of the alias `dest`.
pub(crate) fn mc(
    error: &S3Error,
    operation: Operation,
    source: &str,
    endpoint: &str,
) -> ClientOutput {
    let denied = ClientOutput::new(
        format!("Insufficient permissions to access this path `{endpoint}/{BUCKET}/{OBJECT}`"),
        FORBIDDEN,
    );

    // For some codes, `mc` replaces the server's message with its own.
    let reason = match (operation, error.code) {
        (Operation::Upload, "AccessDenied") => denied,
        (Operation::Upload, "NoSuchBucket") => {
            ClientOutput::new(format!("Bucket `{BUCKET}` does not exist."), error.causes)
        }
        (Operation::Upload, "InvalidBucketName") => {
            ClientOutput::new(format!("Bucket name `{BUCKET}` not valid."), error.causes)
        }
        (Operation::Upload, "MethodNotAllowed") => {
            ClientOutput::new(format!("Object `{OBJECT}` already exists."), UNKNOWN_REASON)
        }
        (Operation::Upload, "XMinioObjectExistsAsDirectory") => ClientOutput::new(
            format!("Object `{OBJECT}` already exists as directory."),
            error.causes,
        ),
        (Operation::Deletion, _) if error.message.contains("WORM protected") => ClientOutput::new(
            "Object, ' (Version ID=)' is WORM protected and cannot be overwritten",
            error.causes,
        ),
        _ => minio_go(error),
    };

    let step = match operation {
        Operation::Upload => format!("Failed to copy `{source}`"),
        Operation::Listing => "Unable to list folder".to_owned(),
        Operation::Deletion => format!("Failed to remove `dest/{BUCKET}/{OBJECT}`"),
    };
    reason.surrounded(&format!("mc: <ERROR> {step}. "), "")
}

/// `retries` is the number of retries, if the CLI has used all that it may.
pub(crate) fn aws_cli(error: &S3Error, operation: Operation, retries: Option<u8>) -> ClientOutput {
    let step = match operation {
        Operation::Upload => format!("upload failed: ./{OBJECT} to s3://{BUCKET}/{OBJECT} "),
        Operation::Listing => "aws: [ERROR]: ".to_owned(),
        Operation::Deletion => format!("delete failed: s3://{BUCKET}/{OBJECT} "),
    };
    let retries = retries.map_or_else(String::new, |count| {
        format!(" (reached max retries: {count})")
    });

    // The CLI replaces this message with its own advice.
    let message = if error.message.contains("Please use AWS4-HMAC-SHA256") {
        "You are attempting to operate on a bucket in a region that requires Signature Version 4."
    } else {
        message_or(error, "Unknown")
    };

    let text = format!(
        "{step}An error occurred ({}) when calling the {} operation{retries}: {message}",
        error.code,
        operation.api_name(),
    );
    ClientOutput::new(text, error.causes)
}

pub(crate) fn aws_sdk_v1(error: &S3Error) -> ClientOutput {
    let text = format!(
        "{}: {}\n\tstatus code: {}, request id: {REQUEST_ID}, host id: {HOST_ID}",
        error.code, error.message, error.status
    );
    ClientOutput::new(text, error.causes)
}

/// `attempts` is the number of attempts, if the SDK has used all that it may.
pub(crate) fn aws_sdk_v2(
    error: &S3Error,
    operation: Operation,
    attempts: Option<u8>,
) -> ClientOutput {
    let attempts = attempts.map_or_else(String::new, |count| {
        format!("exceeded maximum number of attempts, {count}, ")
    });
    let clock_hint = match error.code {
        "RequestTimeTooSkewed" => "Probable clock skew error: ",
        _ => "",
    };
    // The SDK has types of its own for these errors, which drop the message.
    let (reason, causes) = match (operation, error.code) {
        (Operation::Listing, "NoSuchBucket") => ("NoSuchBucket: ".to_owned(), error.causes),
        (Operation::Upload, "InvalidRequest") => ("InvalidRequest: ".to_owned(), "RequestRefused"),
        (_, code) => {
            let message = message_or(error, "UnknownError");
            (format!("api error {code}: {message}"), error.causes)
        }
    };

    let text = format!(
        "operation error S3: {}, {attempts}{clock_hint}https response error StatusCode: {}, \
         RequestID: {REQUEST_ID}, HostID: {HOST_ID}, {reason}",
        operation.api_name(),
        error.status,
    );
    ClientOutput::new(text, causes)
}

pub(crate) fn xml_body(error: &S3Error) -> ClientOutput {
    ClientOutput::new(error.xml(), error.causes)
}

fn message_or(error: &S3Error, default: &'static str) -> &'static str {
    if error.message.is_empty() {
        default
    } else {
        error.message
    }
}
