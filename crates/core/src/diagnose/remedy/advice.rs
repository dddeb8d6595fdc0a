//! The advice for a cause, which can depend on the error that shows it.

use crate::diagnose::classify::signature::SignatureAdvice;
use crate::model::cause::{Cause, Remedy};
use crate::model::setting::{Setting, SuggestedSetting};

/// The remedy for one suspect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advice {
    /// The kind of fix.
    pub remedy: Remedy,
    /// The instruction for the user, without a final full stop.
    pub text: String,
    /// The setting that `--action repair` should change.
    pub repair: Option<SuggestedSetting>,
    /// The evidence that would decide what the error leaves open.
    pub check: Option<Check>,
}

/// A way to collect more evidence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Check {
    /// Read the cluster's objects and the logs of its pods.
    Cluster,
    /// Probe the storage with the key that backups use.
    ProbeWithKey,
    /// Write a test object to the storage.
    WriteProbe,
    /// Read the whole log of each pod of the failed backup.
    BackupLogs,
    /// Read the log of the container `xtrabackup` in the database pods.
    SidecarLog,
}

impl Advice {
    pub(crate) fn new(remedy: Remedy, text: &str) -> Self {
        Self {
            remedy,
            text: text.to_owned(),
            repair: None,
            check: None,
        }
    }
}

impl From<Cause> for Advice {
    fn from(cause: Cause) -> Self {
        let setting = match cause {
            Cause::RegionMismatch => Some(Setting::Region),
            Cause::TlsUnknownCa => Some(Setting::CaBundle),
            Cause::TlsNameMismatch | Cause::TlsPlainHttp => Some(Setting::Endpoint),
            _ => None,
        };
        let check = match cause {
            Cause::ServerError | Cause::ClientTimeout | Cause::RequestRefused => {
                Some(Check::WriteProbe)
            }
            Cause::CannotTell => Some(Check::Cluster),
            _ => None,
        };

        Self {
            remedy: cause.remedy(),
            text: cause.advice().to_owned(),
            repair: setting.map(|field| SuggestedSetting { field, value: None }),
            check,
        }
    }
}

impl From<SignatureAdvice> for Advice {
    fn from(advice: SignatureAdvice) -> Self {
        Self {
            remedy: advice.remedy,
            text: advice.text.to_owned(),
            repair: advice.repair.map(|(field, value)| SuggestedSetting {
                field,
                value: value.map(str::to_owned),
            }),
            check: advice.check,
        }
    }
}
