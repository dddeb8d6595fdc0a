//! Collects the new values of a repair from the flags and the diagnosis.

use anyhow::Context as _;
use leeward_core::failure::{Failure, usage};
use leeward_core::model::incident::{Action, Stage};
use leeward_core::model::repair::RepairSettings;
use leeward_core::model::setting::{Setting, SuggestedSetting};
use leeward_core::suggestion::{Flag, Hint};

use crate::cli::{RecoveryArgs, TargetArgs};
use crate::workflow::recovery::{RepairOptions, SavedDiagnosis};

/// Returns `None` unless the flags or the diagnosis ask for a repair.
pub(super) fn parse_repair(
    args: &RecoveryArgs,
    diagnosis: Option<&SavedDiagnosis>,
) -> anyhow::Result<Option<RepairOptions>> {
    let RecoveryArgs {
        target, incident, ..
    } = args;
    let flags = given_values(args);
    let suggested = diagnosis.and_then(SavedDiagnosis::suggested_setting);

    let is_repair = match incident.action {
        Some(action) => action == Action::Repair,
        None if has_target(target) || diagnosis.is_none() => false,
        None => !flags.is_empty() || (suggested.is_some() && incident.stage == Stage::Protect),
    };
    if !is_repair {
        return Ok(None);
    }
    refuse_flags_of_other_actions(target)?;

    let mut options = RepairOptions::default();
    for (setting, value) in flags {
        options.settings.insert(setting, value)?;
    }

    if incident.stage != Stage::Protect {
        if !options.settings.is_empty() {
            let message = format!("stage {} changes no setting", incident.stage.as_str());
            return Err(usage(message).hint(Hint::omit(Flag::STAGE)).into());
        }
    } else if let Some(suggested) = suggested {
        add_suggested(&mut options, suggested)?;
    }
    Ok(Some(options))
}

fn has_target(target: &TargetArgs) -> bool {
    let TargetArgs {
        to,
        bucket,
        size,
        credentials_secret,
        ..
    } = target;
    [to, bucket, size, credentials_secret]
        .iter()
        .any(|value| value.is_some())
}

fn given_values(args: &RecoveryArgs) -> Vec<(Setting, &str)> {
    Setting::in_flag_order()
        .into_iter()
        .filter_map(|setting| Some((setting, args.value_of(setting)?)))
        .collect()
}

/// Adds the value from the diagnosis, unless a flag has set the same setting.
fn add_suggested(options: &mut RepairOptions, suggested: &SuggestedSetting) -> anyhow::Result<()> {
    let field = suggested.field;
    let settings: &mut RepairSettings = &mut options.settings;
    if settings.get(field).is_some() {
        return Ok(());
    }

    // The file is untrusted, so it never decides whether certificates are verified.
    let value = suggested.value.as_ref();
    match value.filter(|_| field != Setting::VerifyTls) {
        Some(value) => {
            settings
                .insert(field, value)
                .map_err(|failure| failure.hint(field.flag_hint()))
                .context("the diagnosis suggests an invalid value")?;
            options.diagnosed = Some(field);
            Ok(())
        }
        None if settings.is_empty() => {
            let message = format!(
                "the diagnosis blames `{}`, and its new value has to come from you",
                field.as_str()
            );
            Err(usage(message).hint(field.flag_hint()).into())
        }
        None => Ok(()),
    }
}

fn refuse_flags_of_other_actions(target: &TargetArgs) -> Result<(), Failure> {
    let first_given = |flags: &[(&'static str, bool)]| {
        let mut given = flags.iter().filter(|(_, is_given)| *is_given);
        given.next().map(|(flag, _)| *flag)
    };

    if let Some(flag) = first_given(&[
        ("--bucket", target.bucket.is_some()),
        ("--prefix", target.prefix.is_some()),
        ("--to", target.to.is_some()),
    ]) {
        let message = format!(
            "a repair keeps the backups where they are: with `{flag}`, it would leave the existing ones behind. That takes `--action move` or a failover"
        );
        return Err(usage(message).hint(Hint::omit(flag)));
    }

    if let Some(flag) = first_given(&[
        ("--credentials-secret", target.credentials_secret.is_some()),
        ("--key-expires", target.key_expires.is_some()),
    ]) {
        let message = format!("a repair keeps the keys: `{flag}` belongs to `--action rotate`");
        return Err(usage(message).hint(Hint::omit(flag)));
    }

    match first_given(&[
        ("--size", target.size.is_some()),
        ("--storage-class", target.storage_class.is_some()),
        ("--retention", target.retention.is_some()),
    ]) {
        Some(flag) => {
            Err(usage("a repair changes no schedule and adds no storage").hint(Hint::omit(flag)))
        }
        None => Ok(()),
    }
}
