//! The true state of a simulated world at one moment.

use jiff::Timestamp;

pub(crate) type ServerName = &'static str;

/// The name under which the volumes of a buffer count as a server.
pub(crate) const BUFFER: ServerName = "buffer";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Up,
    Down,
    Full,
    RefusesKey,
    CertificateExpired,
}

impl Condition {
    pub(crate) fn is_readable(self) -> bool {
        matches!(self, Self::Up | Self::Full)
    }
}

pub(crate) struct Server {
    pub(crate) name: ServerName,
    pub(crate) condition: Condition,
    /// Whether only the pods can reach it.
    pub(crate) is_hidden: bool,
    pub(crate) is_target: bool,
}

/// Where a cluster writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Destinations {
    pub(crate) backups: ServerName,
    pub(crate) binlogs: Option<ServerName>,
}

impl Destinations {
    pub(crate) fn servers(self) -> impl Iterator<Item = ServerName> {
        self.binlogs.into_iter().chain([self.backups])
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BackupState {
    Waiting,
    /// It waits for another Backup, with `allowParallel: false`.
    Queued,
    Running,
    Stored,
    /// It has succeeded, but its data is gone.
    Lost,
    /// It has succeeded and is listed, but no download works.
    Unreadable,
    StorageFailed,
    DatabaseFailed,
    NeverStarted,
    /// The deadline that leeward gave it has stopped its upload.
    Stopped,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Creator {
    Schedule,
    Leeward,
    Person,
}

#[derive(Debug, Clone)]
pub(crate) struct Backup {
    pub(crate) name: String,
    pub(crate) server: ServerName,
    pub(crate) creator: Creator,
    pub(crate) state: BackupState,
    pub(crate) failed_pods: i64,
    pub(crate) created_at: Timestamp,
    pub(crate) ended_at: Option<Timestamp>,
    /// The last moment that it can restore, with the binlogs on the declared server.
    pub(crate) restores_until: Option<Timestamp>,
}

impl Backup {
    pub(crate) fn has_succeeded(&self) -> bool {
        matches!(
            self.state,
            BackupState::Stored | BackupState::Lost | BackupState::Unreadable
        )
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The cluster is being created or upgraded.
    Initializing,
    Ready,
    /// The binlog collector crashes, which blocks every backup.
    Error,
    Restoring,
}

/// A live schedule.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Schedule {
    pub(crate) server: ServerName,
    /// When it was last due.
    pub(crate) due_at: Option<Timestamp>,
}

#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct Cluster {
    pub(crate) site: &'static str,
    /// It is unique across the sites.
    pub(crate) name: String,
    /// The declared settings, without any incident.
    pub(crate) declared: Destinations,
    pub(crate) git: Destinations,
    pub(crate) live: Destinations,
    /// The time of the last commit that changed the cluster.
    pub(crate) committed_at: Timestamp,
    /// Whether Flux has applied that commit, and nobody has patched the cluster since.
    pub(crate) is_applied: bool,
    /// Whether Git has an overlay for it.
    pub(crate) has_incident: bool,
    /// A server that no storage names any more, because the team has edited an address.
    pub(crate) former_server: Option<ServerName>,
    pub(crate) phase: Phase,
    /// When the last restore ended.
    pub(crate) restored_at: Option<Timestamp>,
    /// Whether that restore has failed while it replayed the binlogs.
    pub(crate) has_restore_failed: bool,
    pub(crate) is_operator_down: bool,
    pub(crate) schedules: Vec<Schedule>,
    /// The number of backups that each schedule keeps.
    pub(crate) retention: usize,
    /// Oldest first.
    pub(crate) backups: Vec<Backup>,
}

impl Cluster {
    pub(crate) fn backups_on(
        &self,
        server: ServerName,
    ) -> impl DoubleEndedIterator<Item = &Backup> {
        self.backups
            .iter()
            .filter(move |backup| backup.server == server)
    }

    /// Returns the backups that can satisfy a schedule, which are all but those of another schedule's server.
    pub(crate) fn backups_for(
        &self,
        schedule: &Schedule,
    ) -> impl DoubleEndedIterator<Item = &Backup> {
        let own = schedule.server;
        self.backups
            .iter()
            .filter(move |backup| backup.server == own || !self.has_schedule_on(backup.server))
    }

    pub(crate) fn has_schedule_on(&self, server: ServerName) -> bool {
        self.schedules
            .iter()
            .any(|schedule| schedule.server == server)
    }

    /// Returns the backups that have failed on a server since the last success there, newest first.
    pub(crate) fn failures_on(&self, server: ServerName) -> impl Iterator<Item = &Backup> {
        self.backups_on(server)
            .rev()
            .filter(|backup| backup.ended_at.is_some())
            .take_while(|backup| !backup.has_succeeded())
    }
}

pub(crate) struct Truth {
    pub(crate) now: Timestamp,
    pub(crate) reads_secrets: bool,
    /// Whether leeward can reach the forge and every site.
    pub(crate) is_reachable: bool,
    /// Whether the API of the forge refuses the token. Fetching still works.
    pub(crate) is_token_expired: bool,
    pub(crate) servers: Vec<Server>,
    pub(crate) clusters: Vec<Cluster>,
}

impl Truth {
    pub(crate) fn server(&self, name: ServerName) -> &Server {
        self.servers
            .iter()
            .find(|server| server.name == name)
            .unwrap()
    }

    pub(crate) fn is_up(&self, name: ServerName) -> bool {
        self.server(name).condition == Condition::Up
    }

    /// Returns whether leeward can look into the buckets of a server.
    pub(crate) fn can_read(&self, name: ServerName) -> bool {
        self.reads_secrets && self.can_read_with_keys(name)
    }

    /// Returns whether a command with `--read-secrets` can look into the buckets of a server.
    pub(crate) fn can_read_with_keys(&self, name: ServerName) -> bool {
        let server = self.server(name);
        !server.is_hidden && server.condition.is_readable()
    }

    /// Returns whether a probe that only reads can see the fault of a server.
    pub(crate) fn is_visibly_broken(&self, name: ServerName) -> bool {
        let server = self.server(name);
        !server.is_hidden
            && match server.condition {
                Condition::Down | Condition::CertificateExpired => true,
                Condition::RefusesKey => self.reads_secrets,
                Condition::Up | Condition::Full => false,
            }
    }

    /// Returns whether each schedule has a usable backup from after its last run and the last restore.
    pub(crate) fn has_recent_backup(&self, cluster: &Cluster) -> bool {
        cluster.schedules.iter().all(|schedule| {
            cluster.backups_for(schedule).any(|backup| {
                backup.state == BackupState::Stored
                    && backup.ended_at >= schedule.due_at.max(cluster.restored_at)
                    && self.server(backup.server).condition.is_readable()
            })
        })
    }

    pub(crate) fn is_protected(&self, cluster: &Cluster) -> bool {
        self.has_recent_backup(cluster)
            && cluster.phase == Phase::Ready
            && cluster.is_applied
            && cluster.live.servers().all(|server| self.is_up(server))
            && cluster.live.binlogs.is_some() == cluster.declared.binlogs.is_some()
    }
}
