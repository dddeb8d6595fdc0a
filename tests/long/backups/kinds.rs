//! Only a full backup in a known layout is complete, and can be recommended.

use crate::support::stored_backup::BackupFiles;
use crate::support::url_backups::{Fixture, OLD};

#[test]
fn a_newer_backup_that_is_not_full_is_not_recommended() {
    let with_file = |name, text| BackupFiles::new(240).with_file(name, text);
    let with_options = |options| {
        BackupFiles::new(240).with_file(
            "xtrabackup_info",
            format!("tool_command = --backup {options}\n"),
        )
    };
    for (files, expected) in [
        (with_options("--databases-exclude=lost+found"), "complete"),
        (with_options("--tables_exclude=^shop[.]log"), "not-checked"),
        (
            with_file("xtrabackup_checkpoints", "backup_type = incremental\n"),
            "damaged",
        ),
        (
            with_file("xtrabackup_checkpoints", "backup_type = snapshot\n"),
            "not-checked",
        ),
        (with_file("ibdata1.delta", "pages"), "damaged"),
        (with_file("xtrabackup_checkpoints", "text"), "not-checked"),
        (BackupFiles::new(240).without_file("ibdata1"), "not-checked"),
        (
            BackupFiles::new(240).without_file("mysql.ibd"),
            "not-checked",
        ),
    ] {
        let name = "db-2026-11-22-09:55:00-full";
        let fixture = Fixture::healthy();
        fixture.delete(OLD);
        fixture.put(files.objects(&format!("full/{name}")));

        let report = fixture.verify("pxc", &["--format=json"]).json();

        let cluster = &report["clusters"][0];
        let mut backups = cluster["backups"].as_array().unwrap().iter();
        let backup = backups.find(|backup| backup["name"] == name).unwrap();
        assert_eq!(
            backup["restorability"]["data"]["state"], expected,
            "{report:#}"
        );
        assert_eq!(
            cluster["best_backup"] == name,
            expected == "complete",
            "{report:#}"
        );
    }
}
