//! What can happen between the moment at which leeward prints a command and the moment at which it runs.

use serde_json::{Value, json};

use super::super::stored_world::StoredWorld;
use crate::support::stored_backup::Objects;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Situation {
    /// The command runs at once, and then a second time.
    Twice,
    DaysLater,
    /// The original storage loses its disk.
    DataLost,
    /// The same, and its next scheduled backup has succeeded.
    DataLostAndBackedUp,
    /// The original storage fails, and the schedules write to the target again.
    SecondFailover,
    /// A Restore reads the oldest Backup on the target.
    Restore,
    OtherCurrentContext,
    /// The name of the context leads to the other site.
    ContextRenamed,
}

impl Situation {
    pub(super) const ALL: [Self; 8] = [
        Self::Twice,
        Self::DaysLater,
        Self::DataLost,
        Self::DataLostAndBackedUp,
        Self::SecondFailover,
        Self::Restore,
        Self::OtherCurrentContext,
        Self::ContextRenamed,
    ];

    pub(super) fn arrange(self, stored: &mut StoredWorld) {
        match self {
            Self::Twice => {}
            Self::DaysLater => {
                for _ in 0..2 {
                    stored.world.pass_minutes(24 * 60);
                    stored.run_schedules();
                }
            }
            Self::DataLost => stored.old.change("pxc", Objects::clear),
            Self::DataLostAndBackedUp => {
                Self::DataLost.arrange(stored);
                stored.run_schedules();
            }
            Self::SecondFailover => {
                stored.old_faults.set_down(true);
                let site = &stored.world.sites[0];
                let mut cluster = site.cluster();
                let spec = &mut cluster["spec"]["backup"];
                spec["schedule"][0]["storageName"] = "new".into();
                spec["pitr"]["enabled"] = false.into();
                site.apply(cluster);
            }
            Self::Restore => start_restore(stored),
            Self::OtherCurrentContext => stored.edit_kubeconfig(|config| {
                config["current-context"] = "us".into();
            }),
            Self::ContextRenamed => stored.edit_kubeconfig(|config| {
                config["contexts"][0]["context"] = config["contexts"][1]["context"].clone();
            }),
        }
    }
}

fn start_restore(stored: &StoredWorld) {
    let site = &stored.world.sites[0];
    let backups = site.backups();
    let on_target = backups
        .iter()
        .find(|backup| backup["spec"]["storageName"] == "new");
    let name: &Value = &on_target.unwrap_or(&backups[0])["metadata"]["name"];

    site.api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "r1", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "backupName": name},
        "status": {"state": "Restoring"},
    }));
}
