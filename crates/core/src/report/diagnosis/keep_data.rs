//! Builds the `kubectl` commands that rescue the data of Backups that are being deleted.
//!
//! Each command removes the finalizer that would delete the data (docs/internals/operator.md 12.6).
//! A JSON patch removes list items by index, so it first tests that the finalizer is still at that
//! index.

use std::collections::BTreeMap;

use crate::diagnose::PendingDeletion;
use crate::model::shell::quoted_operand;
use crate::suggestion::Arguments;

const BACKUP_RESOURCE: &str = "perconaxtradbclusterbackups.pxc.percona.com";

/// Returns one command for each group of Backups that have the same finalizer at the same index.
pub(super) fn commands(
    namespace: &str,
    deleting: &[PendingDeletion],
    access_flags: &Arguments,
) -> Vec<String> {
    let mut groups: BTreeMap<(usize, &str), Vec<&str>> = BTreeMap::new();
    for backup in deleting {
        groups
            .entry((backup.finalizer_index, &backup.finalizer))
            .or_default()
            .push(&backup.name);
    }

    groups
        .into_iter()
        .filter_map(|((index, finalizer), names)| {
            command(namespace, index, finalizer, &names, access_flags)
        })
        .collect()
}

/// Returns `None` if `kubectl` would read one of the names as an option.
fn command(
    namespace: &str,
    index: usize,
    finalizer: &str,
    names: &[&str],
    access_flags: &Arguments,
) -> Option<String> {
    let path = format!("/metadata/finalizers/{index}");
    let patch = serde_json::json!([
        {"op": "test", "path": path, "value": finalizer},
        {"op": "remove", "path": path},
    ]);
    let patch = quoted_operand(&patch.to_string())?;
    let namespace = quoted_operand(namespace)?;
    let names: Vec<String> = names
        .iter()
        .map(|name| quoted_operand(name))
        .collect::<Option<_>>()?;
    let patch_command = |name: &str| {
        let command = format!(
            "kubectl patch {BACKUP_RESOURCE} {name} -n {namespace} --type json -p {patch} {access_flags}"
        );
        command.trim_end().to_owned()
    };

    match names.as_slice() {
        [name] => Some(patch_command(name)),
        names => Some(format!(
            "for b in {}; do {}; done",
            names.join(" "),
            patch_command("\"$b\"")
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a Backup that is being deleted.
    fn deleting(name: &str, index: usize) -> PendingDeletion {
        let finalizer = "percona.com/delete-backup".to_owned();
        let name = name.to_owned();
        let storage = "minio".to_owned();
        PendingDeletion {
            name,
            storage,
            destination: "s3://b/x".to_owned(),
            finalizer,
            finalizer_index: index,
        }
    }

    #[test]
    fn backups_with_the_same_finalizer_share_a_command() {
        let patch = |index: u8| {
            format!(
                r#"'[{{"op":"test","path":"/metadata/finalizers/{index}","value":"percona.com/delete-backup"}},{{"op":"remove","path":"/metadata/finalizers/{index}"}}]'"#
            )
        };
        let expected = [
            format!(
                "for b in a b; do kubectl patch {BACKUP_RESOURCE} \"$b\" -n pxc --type json -p {}; done",
                patch(0)
            ),
            format!(
                "kubectl patch {BACKUP_RESOURCE} c -n pxc --type json -p {}",
                patch(1)
            ),
        ];

        assert_eq!(
            commands(
                "pxc",
                &[deleting("a", 0), deleting("c", 1), deleting("b", 0)],
                &Arguments::new(),
            ),
            expected
        );
    }

    #[test]
    fn names_cannot_inject_commands_or_options() {
        let flags = Arguments::new().flag("--context", "a b");
        let quoted = commands("pxc", &[deleting("a; reboot", 0)], &flags);
        assert!(
            quoted[0].contains(" 'a; reboot' ") && quoted[0].ends_with(" --context 'a b'"),
            "{quoted:?}"
        );
        assert!(commands("pxc", &[deleting("--all", 0)], &flags).is_empty());
        assert!(commands("-A", &[deleting("a", 0)], &flags).is_empty());
    }
}
