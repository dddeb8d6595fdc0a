//! Decides what the probe of a storage says about the backups that go there.
//!
//! The probe runs on this machine, and the backups run in pods. So a fault counts only if the pods
//! would have it too.

use crate::diagnose::{Cause, Side, diagnose_probe};
use crate::model::probe::{ProbeFinding, ProbeLog};

/// The causes that do not show that the pods fail too. They can be due to this machine's address,
/// clock or trusted CAs, or pass within minutes.
const INCONCLUSIVE_CAUSES: [Cause; 6] = [
    Cause::AccessDenied,
    Cause::CannotTell,
    Cause::ClockSkew,
    Cause::RequestRefused,
    Cause::Throttled,
    Cause::TlsUnknownCa,
];

/// The state of a storage, as seen from this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// The storage accepts the key.
    Works,
    /// The server responds, but no key was sent.
    Responds,
    Fails(Cause),
    /// The probe has failed, but the storage may work for the pods.
    CannotJudge(Cause),
    /// The storage is not on S3, or no request could be sent.
    NotProbed,
}

impl Health {
    pub fn from_probe(log: &ProbeLog) -> Self {
        if log.contains(ProbeFinding::ProxyFailed) {
            return Self::CannotJudge(Cause::CannotTell);
        }

        let cause = diagnose_probe(log).cause;
        if cause.side() != Side::None {
            // A probe that has not reached the host proves nothing, because private DNS and a
            // firewall that drops packets look like a host that is down.
            let is_conclusive = log.has_reached_host && !INCONCLUSIVE_CAUSES.contains(&cause);
            return if is_conclusive {
                Self::Fails(cause)
            } else {
                Self::CannotJudge(cause)
            };
        }

        let has_errors =
            log.contains(ProbeFinding::ServerErrors) || log.contains(ProbeFinding::Unanswered);
        if log.contains(ProbeFinding::ReadsWork) || log.contains(ProbeFinding::WritesWork) {
            Self::Works
        } else if log.contains(ProbeFinding::Responds) && !has_errors {
            Self::Responds
        } else {
            Self::CannotJudge(Cause::CannotTell)
        }
    }

    pub fn has_passed(self) -> bool {
        matches!(self, Self::Works | Self::Responds)
    }

    /// Returns why the probe has failed.
    pub fn fault(self) -> Option<Cause> {
        match self {
            Self::Fails(cause) | Self::CannotJudge(cause) => Some(cause),
            Self::Works | Self::Responds | Self::NotProbed => None,
        }
    }
}
