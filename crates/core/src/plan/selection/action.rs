//! Decides whether an action can use the target that a request names.

use crate::model::backup::{BackupSpec, Storage};
use crate::model::incident::Action;
use crate::model::target::Target;

/// The action of stage protect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChosenAction {
    pub action: Action,
    /// Whether the request names no action, so that it comes from the incident or the target.
    pub is_implied: bool,
}

impl ChosenAction {
    /// Returns whether the action does what a person who names `target` expects.
    ///
    /// A failover and a move need S3, and a buffer needs volumes. A rotation and a repair keep the
    /// location, so they would ignore a target.
    pub fn can_use(self, target: &Target, spec: &BackupSpec) -> bool {
        match target {
            Target::S3(_) => matches!(self.action, Action::Failover | Action::Move),
            Target::Filesystem(_) => self.action == Action::Buffer,
            // If the request names its action explicitly, a target that is only a storage name does
            // not contradict it.
            Target::Listed(_) if !self.is_implied => true,
            Target::Listed(_) if self.action.is_in_place() => false,
            // The planner refuses a name that the cluster does not list.
            Target::Listed(name) => (spec.storages.get(name).map(Storage::is_volume))
                .is_none_or(|is_volume| is_volume == (self.action == Action::Buffer)),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::model::incident::Action::{Buffer, Failover, Move, Repair, Rotate};
    use crate::model::target_entry::{TargetEntry, TargetSyntax};

    fn defined(entry: Value) -> Target {
        let entry: TargetEntry = serde_json::from_value(entry).unwrap();
        entry.to_target("new", TargetSyntax::Flags).unwrap()
    }

    fn actions_that_can_use(target: &Target, is_implied: bool) -> Vec<Action> {
        let storages = json!({"bucket": {"type": "s3"}, "disks": {"type": "filesystem"}});
        let spec = BackupSpec::from_value(&json!({"storages": storages})).unwrap();

        let mut actions = vec![Failover, Buffer, Rotate, Move, Repair];
        actions.retain(|&action| ChosenAction { action, is_implied }.can_use(target, &spec));
        actions
    }

    #[test]
    fn a_new_storage_needs_an_action_of_its_type() {
        let s3 = defined(json!({"type": "s3", "endpoint": "https://minio.example",
            "bucket": "spare", "credentialsSecret": "keys"}));
        let volumes = defined(json!({"type": "filesystem", "size": "10Gi"}));

        for is_implied in [false, true] {
            assert_eq!(actions_that_can_use(&s3, is_implied), [Failover, Move]);
            assert_eq!(actions_that_can_use(&volumes, is_implied), [Buffer]);
        }
    }

    #[test]
    fn a_name_contradicts_only_an_implied_action() {
        let named = |name: &str| Target::Listed(name.to_owned());

        assert_eq!(
            actions_that_can_use(&named("bucket"), true),
            [Failover, Move]
        );
        assert_eq!(actions_that_can_use(&named("disks"), true), [Buffer]);
        assert_eq!(
            actions_that_can_use(&named("other"), true),
            [Failover, Buffer, Move]
        );
        assert!(actions_that_can_use(&named("bucket"), false).contains(&Rotate));
    }
}
