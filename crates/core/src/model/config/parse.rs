//! Parses and validates `leeward.yaml`, and adds hints to its errors.

use std::collections::BTreeSet;

use super::cluster_entry::validate_context;
use super::{ALL_CLUSTERS, Config};
use crate::failure::{Failure, refused};
use crate::model::declared_sources::DeclaredSources;
use crate::model::name::{closest_name, parse_object_name};
use crate::model::selector_index::SelectorIndex;
use crate::model::target_entry::{TargetSyntax, with_context};
use crate::model::yaml;
use crate::suggestion::{Subcommand, SuggestedCommand};

/// Each listed target is rehearsed and probed for each cluster.
const MAX_ORDERED_TARGETS: usize = 64;

impl Config {
    /// Parses and validates the file. The error for an unknown field has its line and suggests the
    /// closest known name.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let mut config: Self = yaml::parse(text)
            .map_err(add_spelling_hint)
            .map_err(add_version_hint)
            .map_err(|failure| add_schema_hint(failure, text))?;
        if config.version != 1 {
            return Err(refused(format!(
                "leeward.yaml has the unknown version `{}`",
                config.version
            ))
            .hint("version: 1"));
        }

        validate_context(config.context.as_deref())?;
        for reviewer in &config.reviewers {
            validate_reviewer(reviewer)?;
        }

        for (name, entry) in &config.targets {
            entry.to_target(name, TargetSyntax::Fields)?;
        }

        for (cluster, entry) in &config.clusters {
            entry
                .validate()
                .map_err(|failure| with_context(&format!("clusters.{cluster}"), failure))?;
        }

        for (index, entry) in config.helm_values.iter().enumerate() {
            (entry.validate())
                .map_err(|failure| with_context(&format!("helmValues[{index}]"), failure))?;
        }

        for part in config
            .not_watched
            .iter()
            .filter(|entry| *entry != ALL_CLUSTERS)
            .flat_map(|entry| entry.splitn(2, '/'))
        {
            parse_object_name("name", part).map_err(|failure| {
                with_context(
                    "notWatched",
                    failure.hint("write `NAMESPACE` or `NAMESPACE/NAME`"),
                )
            })?;
        }

        if let Some(drill) = &config.drill {
            drill
                .validate()
                .map_err(|failure| with_context("drill", failure))?;
        }

        config.validate_target_order()?;
        config.sources = DeclaredSources::parse(&config.deployed_roots, &config.not_clusters)?;
        config.selectors = SelectorIndex::new(config.clusters.keys());
        Ok(config)
    }

    fn validate_target_order(&self) -> Result<(), Failure> {
        if self.target_order.len() > MAX_ORDERED_TARGETS {
            let message = format!("`targetOrder` has more than {MAX_ORDERED_TARGETS} names");
            return Err(refused(message).hint("give the targets of all clusters the same names"));
        }

        let defined: BTreeSet<&str> = self.all_targets().map(|(name, _)| name.as_str()).collect();
        for (index, name) in self.target_order.iter().enumerate() {
            if !defined.contains(name.as_str()) {
                let message = format!(
                    "`targetOrder` names `{}`, which is not a target",
                    name.escape_debug()
                );
                let hint = match closest_name(name, defined.iter().copied()) {
                    Some(closest) => format!("write `{closest}`"),
                    None => "add it to `targets`, or remove it from `targetOrder`".to_owned(),
                };
                return Err(refused(message).hint(hint));
            }
            if self.target_order[..index].contains(name) {
                let message = format!("`targetOrder` names `{name}` twice");
                return Err(refused(message).hint("remove one of them"));
            }
        }
        Ok(())
    }
}

fn validate_reviewer(name: &str) -> Result<(), Failure> {
    let is_separator = |c: char| c == ',' || c.is_whitespace() || c.is_control();
    if name.is_empty() || name.starts_with('@') || name.contains(is_separator) {
        let message = format!("reviewer `{}` is not a user name", name.escape_debug());
        return Err(refused(message).hint("reviewers: [USER, USER]"));
    }
    Ok(())
}

/// Adds a hint to serde's errors for a missing or invalid `version`.
fn add_version_hint(failure: Failure) -> Failure {
    let is_version_error = failure.message.contains("missing field `version`")
        || failure.message.starts_with("version: ");
    if is_version_error {
        failure.hint("version: 1")
    } else {
        failure
    }
}

/// Adds the nearest known name to serde's "unknown field `x`, expected one of `a`, `b`", and to the
/// same error for a variant.
fn add_spelling_hint(failure: Failure) -> Failure {
    let closest_after = |prefix: &str| {
        // Every second piece is a quoted name: first the unknown one, then the expected ones.
        let mut names = failure.message.split_once(prefix)?.1.split('`').step_by(2);
        let unknown = names.next()?;
        closest_name(unknown, names.clone())
            .or_else(|| closest_name(&unknown.to_lowercase(), names))
    };

    let field = closest_after("unknown field `").map(|name| format!("{name}: …"));
    let value = closest_after("unknown variant `").map(|name| format!("write `{name}`"));
    failure.optional_hint(field.or(value))
}

/// Points to the description of all fields, if `text` is valid YAML and there is no better hint.
fn add_schema_hint(failure: Failure, text: &str) -> Failure {
    if failure.hint.is_none() && yaml::parse::<serde_yaml::Value>(text).is_ok() {
        failure.hint(SuggestedCommand::leeward(Subcommand::Schema))
    } else {
        failure
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::target::Target;

    const VALID_CONFIG: &str = "version: 1\ntargets:\n  minio-b: {type: s3, endpoint: 'https://b:9000', bucket: dr, credentialsSecret: k}\n  nas: {type: filesystem, size: 10Gi}\n";

    #[test]
    fn reads_both_types_of_target() {
        let config = Config::parse(VALID_CONFIG).unwrap();
        assert!(matches!(
            config.targets["minio-b"]
                .to_target("minio-b", TargetSyntax::Fields)
                .unwrap(),
            Target::S3(_)
        ));
        assert!(matches!(
            config.targets["nas"]
                .to_target("nas", TargetSyntax::Fields)
                .unwrap(),
            Target::Filesystem(_)
        ));
    }

    #[test]
    fn an_unknown_field_is_reported_with_its_line_and_a_suggestion() {
        let failure = Config::parse("version: 1\ntargets:\n  b:\n    type: s3\n    endpont: x\n")
            .unwrap_err();
        assert!(
            failure.message.contains("unknown field `endpont`")
                && failure.message.contains("line 5"),
            "{failure}"
        );
        assert_eq!(failure.hint_text().as_deref(), Some("endpoint: …"));
    }

    #[test]
    fn a_wrong_value_has_a_hint() {
        for (line, hint) in [
            ("targetOrder: [minio-c]", "write `minio-b`"),
            ("targetOrder: [nas, nas]", "remove one of them"),
            ("forge: Gitea", "write `gitea`"),
            ("forge: GITLAB", "write `gitlab`"),
            ("forge: bitbucket", "leeward schema"),
            ("failbackAfterMinutes: 1h", "leeward schema"),
        ] {
            let failure = Config::parse(&format!("{VALID_CONFIG}{line}\n")).unwrap_err();
            assert_eq!(failure.hint_text().as_deref(), Some(hint), "{failure}");
        }
    }

    #[test]
    fn reads_merge_keys() {
        let merged = "version: 1\ntargets:\n  b: &b {type: s3, endpoint: 'https://b', bucket: d, credentialsSecret: k}\n  c: \
                      {<<: *b, bucket: other}\n";
        assert_eq!(
            Config::parse(merged).unwrap().targets["c"]
                .bucket
                .as_deref(),
            Some("other")
        );
    }

    #[test]
    fn a_syntax_error_names_an_invisible_character() {
        for (text, expected) in [
            (
                "version:\u{a0}1\ntargets: {}\n",
                "line 1 has a no-break space",
            ),
            ("version: 1\ntargets:\n\tb: {}\n", "line 3 has a tab"),
        ] {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.message.contains(expected), "{failure}");
        }
    }

    #[test]
    fn rejects_invalid_values() {
        let bad = [
            ("version: 2\n", "version `2`"),
            ("version: 1\nversion: 1\n", "duplicate"),
            ("version: 1\nforge: bitbucket\n", "`gitea`"),
            ("version: 1\ncontext: ''\n", "`context` is empty"),
            ("version: 1\nreviewers: ['ann,bob']\n", "`ann,bob`"),
            ("version: 1\nreviewers: ['@ann']\n", "`@ann`"),
            ("version: 1\nreadSecrets: always\n", "readSecrets"),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'b:9000', bucket: d, credentialsSecret: k}}\n",
                "no scheme",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: '', credentialsSecret: k}}\n",
                "bucket is empty",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: d/x, credentialsSecret: k}}\n",
                "`d/x`",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://b', bucket: d}}\n",
                "`credentialsSecret` is missing",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, endpoint: 'https://u:sesame@b', bucket: d, credentialsSecret: k}}\n",
                "user or password",
            ),
            (
                "version: 1\ntargets: {b: {type: s3, size: 1Gi, endpoint: 'https://b', bucket: d, credentialsSecret: k}}\n",
                "`size` belongs",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: lots}}\n",
                "`lots`",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: 200}}\n",
                "`200` means 200 bytes",
            ),
            (
                "version: 1\ntargets: {b: {type: filesystem, size: 1Gi, quota: 3}}\n",
                "`3` means 3 bytes",
            ),
            (
                "version: 1\ntargets: {B_1: {type: filesystem, size: 1Gi}}\n",
                "DNS label",
            ),
            (
                "version: 1\nclusters: {x: {operatorVersion: latest}}\n",
                "`latest`",
            ),
        ];

        for (text, expected) in bad {
            let failure = Config::parse(text).unwrap_err();
            assert!(failure.message.contains(expected), "{text}: {failure}");

            // One of the URLs has this password.
            assert!(!failure.message.contains("sesame"), "{failure}");
        }
    }
}
