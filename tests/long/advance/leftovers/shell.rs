//! Runs printed commands against a [`StoredWorld`], and takes the world back to an earlier moment.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use serde_json::Value;

use super::stored_world::StoredWorld;
use crate::support::advance::site::Site;
use crate::support::advance::world::Advance;
use crate::support::kube_api::StoredObjects;
use crate::support::programs;
use crate::support::repo::{LEEWARD, Run, env_var, search_path};
use crate::support::restore_points::Holdings;
use crate::support::s3::KEY_VARIABLES;
use crate::support::stored_backup::Objects;

/// Everything that a command or a situation can change, apart from Git.
pub(super) struct Moment {
    now: Timestamp,
    last_transaction: u64,
    sites: [StoredObjects; 2],
    old: Objects,
    new: Objects,
    is_old_down: bool,
    kubeconfig: String,
}

impl StoredWorld {
    /// Runs a line or a script in a new clone, and then lets the operator delete the data of the Backups
    /// that have gone with their finalizer. A command that reads its key from variables gets one.
    pub(super) fn shell(&mut self, script: &str) -> Run {
        let program = env_var("LEEWARD_JUDGED_PROGRAM").unwrap_or_else(|| LEEWARD.into());
        let mut folders = vec![Path::new(&program).parent().unwrap().to_owned()];
        folders.extend(std::env::split_paths(&search_path()));

        let template = self.world.command(&[]);
        let variables = template.get_envs();
        let mut shell = programs::command("sh");
        shell
            .args(["-c", script])
            .current_dir(template.get_current_dir().unwrap())
            .env_clear()
            .envs(variables.filter_map(|(name, value)| Some((name, value?))))
            .envs([("RCLONE_RETRIES", "1"), ("RCLONE_LOW_LEVEL_RETRIES", "1")])
            .env("PATH", std::env::join_paths(folders).unwrap());
        if script.contains("--s3-env-auth") {
            shell.envs(KEY_VARIABLES);
        }

        let before = self.world.sites.each_ref().map(Site::backups);
        let run = Run::from_command(&mut shell);
        for (site, backups) in self.world.sites.iter().zip(before) {
            let remaining = site.backups();
            for backup in backups.iter().filter(|backup| !remaining.contains(backup)) {
                if backup["metadata"]["finalizers"][0] == "percona.com/delete-backup" {
                    self.delete_data(backup);
                }
            }
        }
        run
    }

    /// Returns the script that a command prints.
    #[track_caller]
    pub(super) fn print_script(&mut self, command: &str) -> String {
        let script = self.shell(command).success().stdout;
        assert!(script.starts_with("#!/bin/sh\n"), "{script}");
        script
    }

    /// Prints and runs the script that `report` offers for each cluster.
    #[track_caller]
    pub(super) fn run_scripts(&mut self, report: &Advance) {
        for hint in report.hints() {
            let script = self.print_script(&hint);
            self.shell(&script).success();
        }
    }

    pub(super) fn holdings(&self) -> [Holdings; 2] {
        self.world.sites.each_ref().map(|site| Holdings {
            site: site.name.to_owned(),
            backups: site.backups(),
            restores: site.api.objects("perconaxtradbclusterrestores"),
            buckets: [
                (self.old.endpoint(), self.old.objects("pxc")),
                (self.new.endpoint(), self.new.objects("dr")),
            ]
            .into(),
        })
    }

    pub(super) fn edit_kubeconfig(&self, edit: impl FnOnce(&mut Value)) {
        let text = std::fs::read_to_string(self.kubeconfig()).unwrap();
        let mut config: Value = serde_yaml::from_str(&text).unwrap();
        edit(&mut config);
        std::fs::write(self.kubeconfig(), config.to_string()).unwrap();
    }

    pub(super) fn save(&self) -> Moment {
        Moment {
            now: self.world.now,
            last_transaction: self.last_transaction,
            sites: self
                .world
                .sites
                .each_ref()
                .map(|site| site.api.save_objects()),
            old: self.old.objects("pxc"),
            new: self.new.objects("dr"),
            is_old_down: self.old_faults.is_down(),
            kubeconfig: std::fs::read_to_string(self.kubeconfig()).unwrap(),
        }
    }

    pub(super) fn restore(&mut self, moment: &Moment) {
        self.world.now = moment.now;
        self.last_transaction = moment.last_transaction;
        for (site, objects) in self.world.sites.iter().zip(&moment.sites) {
            site.api.restore_objects(objects);
        }
        self.old
            .change("pxc", |objects| objects.clone_from(&moment.old));
        self.new
            .change("dr", |objects| objects.clone_from(&moment.new));
        self.old_faults.set_down(moment.is_old_down);
        std::fs::write(self.kubeconfig(), &moment.kubeconfig).unwrap();
    }

    fn kubeconfig(&self) -> PathBuf {
        self.world.hosted.local.temp_dir().join("kubeconfig")
    }
}
