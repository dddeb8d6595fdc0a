//! The causes of backup failures, each with its description and remedy.
//!
//! The names of the causes are stable: they appear as `.cause` in JSON output and are stored in
//! `incident.yaml`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::action::Action;

/// The part of the system that a cause belongs to.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Side {
    /// The storage or the network path to it.
    Storage,
    /// The Kubernetes resources that a backup needs, such as volumes and Secrets.
    Cluster,
    /// The database.
    Database,
    /// Nothing is wrong, or the cause is unknown.
    None,
}

/// Defines `Cause` and its accessors from rows of the form
/// `Name: side, remedy, description, advice;`. In a description, `{storage}` is where a report can
/// name the storage.
macro_rules! causes {
    ($($(#[$($doc:tt)*])* $name:ident: $side:ident, $remedy:ident, $description:literal, $advice:literal;)*) => {
        /// The reason why backups fail.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
        pub enum Cause {
            $($(#[$($doc)*])* $name,)*
        }

        impl Cause {
            /// Every cause.
            pub const ALL: &[Self] = &[$(Self::$name),*];

            /// Returns the name that reports, JSON and Git use.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => stringify!($name)),* }
            }

            /// Returns the part of the system that the cause belongs to.
            pub fn side(self) -> Side {
                match self { $(Self::$name => Side::$side),* }
            }

            /// Returns the kind of fix that the cause needs.
            pub fn remedy(self) -> Remedy {
                match self { $(Self::$name => Remedy::$remedy),* }
            }

            /// Describes the problem in one lower-case sentence.
            pub fn description(self) -> String {
                self.description_for("the storage")
            }

            /// Like [`Self::description`], with a phrase that names the failing `storage`.
            pub(crate) fn description_for(self, storage: &str) -> String {
                let template = match self { $(Self::$name => $description),* };
                template.replace("{storage}", storage)
            }

            /// Returns what to do, in a sentence.
            pub fn advice(self) -> &'static str {
                match self { $(Self::$name => $advice),* }
            }
        }
    };
}

causes! {
    /// Nothing answers at the endpoint.
    EndpointUnreachable: Storage, Failover, "{storage} does not answer",
        "move the backups to another storage, or wait if this one will be back soon";
    /// The host name of the endpoint does not resolve.
    DnsFailure: Storage, Failover, "the host name of {storage} does not resolve",
        "move the backups if the site is down; if the name is wrong or starts with the bucket, correct it or use path style";
    /// The certificate is signed by a CA that the client does not trust.
    TlsUnknownCa: Storage, FixWiring, "the storage's certificate is signed by an unknown CA",
        "add the CA to the storage's `s3.caBundle` (operator 1.19 and newer), or use a certificate of a known CA. As a \
         last resort, `verifyTLS: false` (1.11 and newer) turns the check off";
    /// The certificate has expired.
    TlsExpired: Storage, FixWiring, "the storage's certificate has expired",
        "renew the storage's certificate";
    /// The certificate is for another name.
    TlsNameMismatch: Storage, FixWiring, "the storage's certificate is for another host name",
        "use a host name from the certificate in `endpointUrl`, or issue a certificate that lists this name or IP address";
    /// One side speaks plain HTTP, the other TLS.
    TlsPlainHttp: Storage, FixWiring, "one side uses http, the other https",
        "correct the scheme (`http://` or `https://`) and the port in `endpointUrl`";
    /// The server does not know the access key, or has it disabled.
    AccessKeyUnknown: Storage, Rotate, "the access key is unknown to the storage, or disabled",
        "if `endpointUrl` names the server that issued the key, first make a new key with `leeward key` and put it into the Secret; \
         until its Secret has one that works, old backups can be neither restored nor deleted";
    /// The secret key does not match the access key.
    SecretKeyWrong: Storage, Rotate, "the secret key does not match the access key",
        "use the secret key that belongs to the access key";
    /// The server denies a request, usually because of a policy.
    AccessDenied: Storage, FixPolicy, "{storage} denies a request that backups need",
        "allow list, get, put, delete and multipart uploads on the bucket and prefix in the key's policy, and check the \
         bucket's policy and firewall for conditions. If the key's owner was renamed or removed, make a new key";
    /// The session token has expired.
    TokenExpired: Storage, Rotate, "the session token is expired or invalid",
        "use a new session token, or a key that needs none";
    /// The clocks of client and server are too far apart.
    ClockSkew: Storage, FixWiring, "the clocks of the client and {storage} differ too much",
        "set the clocks by NTP, on the storage and on the machine that sent the request";
    /// There is no such bucket.
    BucketMissing: Storage, FixWiring, "the bucket does not exist",
        "recreate the bucket, or correct its name; if the storage lost its data, move the backups";
    /// Requests are signed for another region than the server's.
    RegionMismatch: Storage, FixWiring, "the requests are signed for the wrong region",
        "set the storage's `s3.region` to the region of the server";
    /// The server has no space left.
    StorageFull: Storage, Failover, "{storage} is full",
        "move the backups to a storage with free space, or free some on this one";
    /// The bucket or the user has used up its quota.
    QuotaExceeded: Storage, FreeSpace, "{storage} has used up its quota",
        "raise the quota or delete what you no longer need";
    /// Too few drives of the server are online.
    QuorumLost: Storage, Failover, "{storage} has lost too many drives to read or write",
        "move the backups until its drives or nodes are back";
    /// The server is starting.
    ServerStarting: Storage, Wait, "{storage} is starting and not ready yet",
        "check again in a few minutes; if it never gets ready, it has lost its drives";
    /// The server asks for fewer requests.
    Throttled: Storage, Wait, "{storage} throttles requests, or is too busy for them",
        "try again later with fewer backups at once; move the backups if it stays unavailable";
    /// The volume that a backup is written to is full.
    BufferFull: Cluster, FreeSpace, "the volume that the pod writes to is full",
        "enlarge the volume or keep fewer backups on it";
    /// A pod or its volume cannot be scheduled.
    VolumeUnschedulable: Cluster, FixWiring, "the pod or its volume cannot be scheduled",
        "give the pod `resources`, a node selector and tolerations that a node can satisfy, and its volume a \
         StorageClass that exists in that zone";
    /// A Secret is missing, or lacks keys.
    SecretMissing: Cluster, FixWiring, "a Secret is missing or lacks the keys that backups need",
        "create the Secret that the storage's `credentialsSecret` names, with `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`";
    /// Kubernetes objects are misconfigured, or the operator has a bug.
    ClusterWiring: Cluster, FixWiring, "a setting or an operator bug in the cluster is at fault",
        "the cluster has a setting that cannot be used. `leeward check --git-only` tests the backup settings; if it \
         finds nothing, revert the last change to the cluster's manifest";
    /// The server's S3 implementation is incompatible with the backup tools.
    S3Dialect: Storage, FixWiring, "{storage} does not support S3 requests as the backup tools send them",
        "change the setting or the client or server version that makes this request fail; the storage is up";
    /// The server rejects a request, for a reason that has no cause of its own.
    RequestRefused: Storage, FixWiring, "{storage} is up, but refuses a request",
        "look up the quoted error in the storage's manual, and find the request in the server's log. A probe that \
         writes shows whether plain requests work";
    /// The server fails with an error that has no cause of its own.
    ServerError: Storage, LookFurther, "{storage} is reachable, but reports an internal error or does not store uploads",
        "on your own server, read its log and check whether its disks are full or failing. At a provider, this is often \
         transient: see its status page and try again. Move the backups only if it lasts";
    /// The connection broke after the storage had accepted parts of the upload.
    ConnectionLost: Storage, Wait, "the connection to {storage} broke during an upload",
        "the storage accepted earlier parts, so it was up. Let the next backup run; if that breaks too, check the \
         network, the timeouts of any proxy, and the server's log";
    /// A client stopped at its own time limit.
    ClientTimeout: Cluster, LookFurther, "a client stopped at its own time limit",
        "a timeout does not show that the storage is down. Probe it; if it works, raise the client's timeout or check \
         the network";
    /// The operator holds a backup or a restore back until another one has ended.
    BackupWaiting: Cluster, Wait, "the operator waits for another backup or restore to end",
        "wait for it, or delete it if it hangs";
    /// The database could not produce a backup. The storage is not at fault.
    DatabaseSide: Database, LookAtDatabase, "the database causes the failure; nothing points to the storage",
        "read the log of the database pod at the time of the error (`kubectl logs POD -c pxc`), and the donor's \
         `/var/lib/mysql/innobackup.backup.log` for a backup";
    /// Backups succeed, but the newest one is damaged or the binlogs after it have a gap.
    NotRestorable: Storage, TakeBackup, "backups succeed, but the newest one cannot be restored up to the present",
        "only a new full backup makes the current data restorable";
    /// Backups succeed.
    Healthy: None, Nothing, "the evidence shows no reason why the next backup should fail",
        "the checks found no problem";
    /// The evidence names no cause.
    CannotTell: None, LookFurther, "the evidence names no cause",
        "the evidence shows neither an error nor a successful backup; the cluster's objects and pod logs show more";
}

impl Cause {
    /// Returns whether the client failed to connect (DNS, TCP or TLS).
    pub(crate) fn is_connection_failure(self) -> bool {
        use Cause::{
            DnsFailure, EndpointUnreachable, TlsExpired, TlsNameMismatch, TlsPlainHttp,
            TlsUnknownCa,
        };
        matches!(
            self,
            EndpointUnreachable
                | DnsFailure
                | TlsUnknownCa
                | TlsExpired
                | TlsNameMismatch
                | TlsPlainHttp
        )
    }

    /// Returns whether the failure depends on the key, so that another key might work.
    pub fn is_credential_failure(self) -> bool {
        matches!(
            self,
            Self::AccessKeyUnknown | Self::SecretKeyWrong | Self::TokenExpired | Self::AccessDenied
        )
    }

    /// Returns whether the cause is an error response from an S3 server.
    pub(crate) fn is_server_response(self) -> bool {
        self.side() == Side::Storage
            && !self.is_connection_failure()
            && self != Self::ConnectionLost
    }
}

/// The kind of fix that a cause needs.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Remedy {
    /// Wait for the problem to pass.
    Wait,
    /// Move the backups to another S3 location.
    Failover,
    /// Move the backups to volumes, because no other S3 location is known.
    Buffer,
    /// Replace the keys and keep the location.
    Rotate,
    /// Correct the key's policy on the storage server.
    FixPolicy,
    /// Correct the configuration: certificates, host names, buckets, Secrets or other objects.
    FixWiring,
    /// Free space or raise the quota.
    FreeSpace,
    /// Repair the database first.
    LookAtDatabase,
    /// Take a new full backup.
    TakeBackup,
    /// Collect more evidence.
    LookFurther,
    /// No fix is needed.
    Nothing,
}

impl Remedy {
    /// Returns the recovery action that applies this remedy, if leeward has one.
    pub fn action(self) -> Option<Action> {
        match self {
            Self::Failover => Some(Action::Failover),
            Self::Buffer => Some(Action::Buffer),
            Self::Rotate => Some(Action::Rotate),
            _ => None,
        }
    }
}

impl_as_str! { pub Remedy:
    Wait "wait", Failover "failover", Buffer "buffer", Rotate "rotate", FixPolicy "fix policy",
    FixWiring "fix wiring", FreeSpace "free space", LookAtDatabase "look at the database", LookFurther "look further",
    TakeBackup "take a backup", Nothing "nothing"
}

/// How strongly the evidence supports a cause.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum Confidence {
    /// One of several explanations.
    Possible,
    /// The most likely explanation.
    Likely,
    /// The only explanation.
    Certain,
}

impl_as_str!(pub Confidence: Possible "possible", Likely "likely", Certain "certain");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_serialize_to_their_names() {
        for &cause in Cause::ALL {
            assert_eq!(serde_json::to_value(cause).unwrap(), cause.name());
        }
    }

    #[test]
    fn key_errors_lead_to_rotation_and_capacity_errors_do_not() {
        for cause in [
            Cause::AccessKeyUnknown,
            Cause::SecretKeyWrong,
            Cause::TokenExpired,
        ] {
            assert_eq!(cause.remedy().action(), Some(Action::Rotate), "{cause:?}");
        }

        for cause in [
            Cause::StorageFull,
            Cause::QuotaExceeded,
            Cause::BufferFull,
            Cause::QuorumLost,
        ] {
            assert_ne!(cause.remedy().action(), Some(Action::Rotate), "{cause:?}");
        }
    }

    #[test]
    fn every_cause_has_advice_without_a_full_stop() {
        for &cause in Cause::ALL {
            assert!(
                !cause.advice().is_empty() && !cause.advice().ends_with('.'),
                "{cause:?}"
            );
        }
    }
}
