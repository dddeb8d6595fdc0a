//! Tests of the deletion script in a shell: its own checks, its port forward, and its style.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::json;

use super::stored_world::StoredWorld;
use crate::support::exit_code::{REFUSED, USAGE};
use crate::support::kube_api::responses;
use crate::support::programs;
use crate::support::repo::Run;
use crate::support::stored_backup::Objects;

const PRINT: &str = "leeward backups --cluster eu:shop/db --delete-script";

fn after_retention() -> StoredWorld {
    let mut stored = StoredWorld::with_s3_target();
    stored.play_outage();
    stored.outlast_retention();
    stored
}

#[track_caller]
fn assert_passes_shellcheck(stored: &StoredWorld, script: &str) {
    let file = stored.world.person.temp_dir().join("delete.sh");
    std::fs::write(&file, script).unwrap();
    Run::from_command(programs::command("shellcheck").arg(file)).success();
}

#[test_with::executable(kubectl, rclone, shellcheck)]
#[test]
fn the_script_changes_nothing_once_its_reasons_have_changed() {
    let mut stored = after_retention();
    let script = stored.print_script(PRINT);
    assert_passes_shellcheck(&stored, &script);
    assert!(script.lines().count() <= 50, "{script}");

    let printed_at = stored.save();
    stored.old.change("pxc", Objects::clear);
    let before = stored.holdings();
    let stopped = stored.shell(&script);
    assert!(
        stopped.code == 1 && stored.holdings() == before,
        "{stopped:?}"
    );
    assert!(stopped.stderr.contains("is damaged"), "{stopped:?}");

    // The command for a new script works in any directory.
    let command = stopped.stderr.lines().last().unwrap();
    let new_script = stored.print_script(&format!("cd / && {command}"));
    assert_passes_shellcheck(&stored, &new_script);
    assert!(!new_script.contains("delete_data "), "{new_script}");

    stored.restore(&printed_at);
    let before = stored.holdings();
    let without_rclone = stored.shell(&format!("PATH=/nonexistent\n{script}"));
    assert!(
        without_rclone.stderr.contains("rclone is not installed") && stored.holdings() == before,
        "{without_rclone:?}"
    );

    let with_argument = stored.shell(&format!("set -- --dry-run\n{script}"));
    assert!(
        with_argument.stderr.contains("no dry run") && stored.holdings() == before,
        "{with_argument:?}"
    );

    stored.shell(&format!("cd /\n{script}")).success();
    assert!(
        stored
            .new
            .objects("dr")
            .keys()
            .all(|key| key.starts_with("us/"))
    );
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn the_script_refuses_variables_that_change_what_rclone_deletes() {
    let mut stored = after_retention();
    let script = stored.print_script(PRINT);
    let before = stored.holdings();
    let variables = [
        "RCLONE_INCLUDE='**'",
        "RCLONE_FILTER='+ **'",
        "RCLONE_MIN_AGE=1000y",
        "RCLONE_DRY_RUN=true",
    ];

    for variable in variables {
        let stopped = stored.shell(&format!("export {variable}\n{script}"));
        assert!(stored.holdings() == before, "{variable}: {stopped:?}");
        assert_eq!(stopped.code, 1, "{variable}: {stopped:?}");
    }

    let export = format!("export {} RCLONE_TIMEOUT=1m", variables.join(" "));
    let stopped = stored.shell(&format!("{export}\n{script}"));
    let mut lines = stopped.stderr.lines();
    let hint = lines
        .find_map(|line| line.trim().strip_prefix("hint: "))
        .unwrap();
    assert!(!hint.contains("RCLONE_TIMEOUT"), "{hint}");

    stored
        .shell(&format!("{export}\n{hint}\n{script}"))
        .success();
    let remaining = stored.new.objects("dr");
    assert!(!remaining.is_empty(), "the other site's backups must stay");
    assert!(remaining.keys().all(|key| key.starts_with("us/")));
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn a_new_script_finishes_the_work_of_one_that_has_failed() {
    let mut stored = after_retention();
    let script = stored.print_script(PRINT);

    // Only its Backup names the data of a test backup.
    stored.new_faults.set_down(true);
    let test_backups = stored.world.sites[0].test_backups();
    assert_ne!(stored.shell(&script).code, 0);
    assert_eq!(stored.world.sites[0].test_backups(), test_backups);

    stored.new_faults.set_down(false);
    let script = stored.print_script(PRINT);
    stored.shell(&script).success();
    assert!(stored.world.sites[0].test_backups().is_empty());
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn every_command_names_the_restore_that_holds_the_backups() {
    let mut stored = after_retention();
    stored.world.sites[0].api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "r1", "namespace": "shop"},
        "spec": {"pxcCluster": "db", "backupName": "any"},
        "status": {"state": "Restoring"},
    }));

    let [eu, _] = stored.cleanup_findings_of(["restore-points-kept", "backups-held"]);
    let script = stored.print_script(&format!("{PRINT} all --storage new"));
    for text in [eu["fact"].as_str().unwrap(), &script] {
        assert!(
            text.contains("Restore `r1`") && !text.contains("delete_"),
            "{text}"
        );
    }
    let listing = stored.report("leeward backups --cluster eu:shop/db");
    assert_eq!(listing["deletions"], json!([]));

    stored.world.sites[1]
        .api
        .deny("list", "perconaxtradbclusterrestores");
    let script = stored.print_script(&PRINT.replace("eu:", "us:"));
    assert!(
        script.contains("could not be listed") && !script.contains("delete_"),
        "{script}"
    );
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn a_restore_in_another_namespace_stops_the_script() {
    let mut stored = after_retention();
    let script = stored.print_script(PRINT);
    let site = &stored.world.sites[0];
    let mut backups = site.backups().into_iter();
    let source = backups.find(|backup| backup["spec"]["storageName"] == "new");
    site.api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterRestore",
        "metadata": {"name": "refresh", "namespace": "clone"},
        "spec": {"pxcCluster": "db", "backupSource": {"destination": source.unwrap()["status"]["destination"]}},
    }));

    let before = stored.holdings();
    let stopped = stored.shell(&script);

    assert!(
        stopped.stderr.contains("Restore `clone/refresh`") && stored.holdings() == before,
        "{stopped:?}"
    );

    // An account that cannot see this Restore must not delete either.
    let all_restores = "/apis/pxc.percona.com/v1/perconaxtradbclusterrestores";
    let forbidden = responses::failure(403, "Forbidden", "cannot list at the cluster scope");
    stored.world.sites[0].api.add_route(all_restores, forbidden);
    let stopped = stored.shell(&script);
    assert!(
        stopped.stderr.contains("could not be listed") && stored.holdings() == before,
        "{stopped:?}"
    );
}

#[test_with::executable(kubectl, rclone)]
#[test]
fn a_value_that_selects_no_backup_is_refused() {
    let mut stored = StoredWorld::with_s3_target();

    for (flags, code) in [
        ("typo", REFUSED),
        ("all", USAGE),
        ("--copy-to new", USAGE),
        ("--verify", USAGE),
    ] {
        let run = stored.shell(&format!("{PRINT} {flags}"));
        assert!(
            run.code == code && run.stdout.is_empty(),
            "{flags}: {run:?}"
        );
    }
}

/// The forward is a stand-in here. `tests/real/node` runs the script through a real one.
#[test_with::executable(kubectl, rclone, shellcheck)]
#[test]
fn the_script_stops_if_its_port_forward_fails_or_ends() {
    let mut stored = StoredWorld::with_s3_target();
    let site = &stored.world.sites[0];
    let mut s3 = site.backup_spec()["storages"]["old"]["s3"].take();
    s3["endpointUrl"] = "http://minio.dr.svc:9000".into();
    site.api.put(json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBClusterBackup",
        "metadata": {"name": "test", "namespace": "shop", "labels": {"leeward/incident": "i", "leeward/change": "0a"}},
        "spec": {"pxcCluster": "db", "storageName": "old"},
        "status": {"state": "Failed", "destination": "s3://pxc/eu/full/test-full", "s3": s3},
    }));
    stored.old.put(
        "pxc",
        [("eu/full/test-full/ibdata1".to_owned(), vec![1])].into(),
    );
    let script = stored.print_script(PRINT);
    assert_passes_shellcheck(&stored, &script);

    let folder = stored.world.person.temp_dir().to_owned();
    let address = stored.old.endpoint().replace("http://", "");
    let mut run_with_forward = |forward: &str| {
        let kubectl = programs::find("kubectl").unwrap();
        let stand_in = format!(
            "#!/bin/sh\ncase $* in '--context eu port-forward service/minio :9000 --namespace dr '*) {forward} ;; esac\nexec {} \"$@\"\n",
            kubectl.display()
        );
        let file = folder.join("kubectl");
        std::fs::write(&file, stand_in).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o755)).unwrap();

        // With these retries, rclone alone would wait for the dead port for hours.
        let run = stored.shell(&format!(
            "export PATH={}:$PATH RCLONE_LOW_LEVEL_RETRIES=10000\n{script}",
            folder.display()
        ));
        (run, stored.world.sites[0].test_backups().len())
    };

    for forward in [
        "exit 1",
        "echo 'Forwarding from 127.0.0.1:1 -> 9000'; sleep 2; exit 1",
    ] {
        let (run, remaining) = run_with_forward(forward);
        assert!(run.stderr.contains("The port forward has ended"), "{run:?}");
        assert_eq!((run.code, remaining), (1, 1));
    }

    let (run, remaining) = run_with_forward(&format!(
        "echo 'Forwarding from {address} -> 9000'; exec sleep 600"
    ));
    assert_eq!((run.code, remaining), (0, 0), "{run:?}");
    assert!(
        !stored
            .old
            .objects("pxc")
            .keys()
            .any(|key| key.contains("test-full"))
    );
}
