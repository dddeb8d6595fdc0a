//! The layout of the shell script that `plan --direct` prints. Each cluster gets a block like:
//!
//! ```text
//! {
//! { test "$#" -eq 0 || ...; } &&
//! kubectl get ... &&
//! kubectl patch ... --dry-run=server | grep ... ||
//! { echo 'Nothing was changed ...' >&2; false; }
//! } &&
//! kubectl patch ... ||
//! { echo 'FAILED: prod:db/main' >&2; leeward_failed=yes; }
//! ```
//!
//! The script may be pasted into an interactive shell, so it uses neither `exit` nor `set -e`.

use std::collections::HashSet;

use super::Kubectl;
use crate::failure::Failure;
use crate::model::object::ObjectId;
use crate::model::observed::Meta;
use crate::model::shell::comment;
use crate::suggestion::quoted;

/// The last line of a script, which fails if a block has failed.
pub const EXIT_STATUS: &str = r#"test -z "$leeward_failed""#;

/// Fails if the script has an argument, such as `--dry-run`, which it would otherwise ignore.
const NO_ARGUMENTS: &str =
    r#"{ test "$#" -eq 0 || { echo 'This script takes no arguments.' >&2; false; }; } &&"#;

/// The steps for one cluster.
#[derive(Default)]
pub struct ScriptBlock {
    /// The id of the cluster, `ROOT:NAMESPACE/NAME`, for messages.
    pub cluster: String,
    /// Comments above the commands.
    pub notes: Vec<String>,
    /// Commands that change nothing. All have to succeed before the first of `commands` runs.
    pub checks: Vec<String>,
    /// Each command runs only if the previous one succeeded.
    pub commands: Vec<String>,
    /// Commands that show which revision the controller has fetched.
    pub show_revision: Vec<String>,
    /// Commands that let the parents update a suspended `HelmRelease` or Application.
    pub update_release: Vec<String>,
    /// Commands that lift the suspensions.
    pub resume: Vec<String>,
}

impl ScriptBlock {
    /// Adds the checks that a JSON patch is still up to date when the script runs. `live` is the
    /// metadata of the cluster, if it was read.
    ///
    /// The cluster must be the same object with the same `spec`, and the patch must apply and change
    /// something. The patch alone would also apply after a failback, or twice if it only adds fields.
    pub fn check_patch(
        &mut self,
        kubectl: Kubectl<'_>,
        cluster: &ObjectId,
        live: Option<&Meta>,
        patch: &str,
    ) -> Result<(), Failure> {
        if let Some(live) = live.filter(|live| !live.uid.is_empty() && live.generation > 0) {
            let generation = live.generation.to_string();
            for (field, value) in [("uid", &live.uid), ("generation", &generation)] {
                let condition = format!("--for=jsonpath={{.metadata.{field}}}={value}");
                (self.checks).push(kubectl.command(
                    "wait",
                    cluster,
                    &[&condition, "--timeout=0"],
                )?);
            }
        }

        let arguments = ["--dry-run=server", "--type", "json", "-p", patch];
        let dry_run = kubectl.command("patch", cluster, &arguments)?;
        // `grep` succeeds only if it sees a line without "(no change)". So the check also fails if
        // the patch fails, because kubectl then prints nothing to stdout.
        (self.checks).push(format!(r#"{dry_run} | grep -qvF "(no change)""#));
        Ok(())
    }
}

/// Returns the commands of all clusters. A failure ends the block of one cluster and sets the exit
/// status.
pub fn render_blocks(blocks: &[ScriptBlock]) -> Vec<String> {
    // Turn off two shellcheck warnings. SC2015: in `a && b || c`, a failure of any command is meant
    // to run `c`. SC2016: a `$` in single quotes belongs to a Go template.
    let header = [
        "# shellcheck shell=sh disable=SC2015,SC2016",
        "leeward_failed=",
    ];
    let mut lines = Vec::from(header.map(str::to_owned));

    for block in blocks {
        lines.push(String::new());
        lines.extend(block.notes.iter().map(|note| comment(note)));
        let cluster = block.cluster.replace(char::is_control, " ");

        if !block.checks.is_empty() {
            let message = format!(
                "Nothing was changed for {cluster}. If this script has run before, or the cluster or its site has changed, print a new one with leeward plan --direct."
            );
            lines.extend(["{", NO_ARGUMENTS].map(str::to_owned));
            lines.extend(chain(&block.checks, &message, "false"));
            lines.push("} &&".to_owned());
        }
        let message = format!("FAILED: {cluster}");
        lines.extend(chain(&block.commands, &message, "leeward_failed=yes"));
    }

    lines
}

/// Joins commands so that the first one that fails prints `message` and runs `on_failure`.
fn chain(commands: &[String], message: &str, on_failure: &str) -> Vec<String> {
    let Some((last, others)) = commands.split_last() else {
        return Vec::new();
    };
    let ending = [
        format!("{last} ||"),
        format!("{{ echo {} >&2; {on_failure}; }}", quoted(message)),
    ];
    let others = others.iter().map(|command| format!("{command} &&"));
    others.chain(ending).collect()
}

/// Returns the lines of the script.
pub(super) fn render_script(blocks: &[ScriptBlock], propose: &str) -> Vec<String> {
    let mut lines = render_blocks(blocks);

    lines.push(String::new());
    lines.extend(later_step(
        "Later, when the forge is back: propose the same change, and merge it.",
        [propose],
    ));
    lines.extend(later_step(
        "Wait until the source shows the merged revision, or Flux applies the old settings again.",
        blocks
            .iter()
            .flat_map(|block| &block.show_revision)
            .map(String::as_str),
    ));
    lines.extend(later_step(
        "After the merge: let the parent update the HelmRelease or Application, and wait until that has the new values.",
        blocks.iter().flat_map(|block| &block.update_release).map(String::as_str),
    ));
    lines.extend(later_step(
        "Only when the merge is in the branch that the controller follows: resume the controller.",
        blocks
            .iter()
            .flat_map(|block| &block.resume)
            .map(String::as_str),
    ));

    lines.push(String::new());
    lines.push(EXIT_STATUS.to_owned());
    lines
}

/// Returns commands as comments under a heading, each command once.
fn later_step<'a>(heading: &str, commands: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut seen = HashSet::new();
    let mut lines = Vec::new();
    for command in commands {
        let is_new = seen.insert(command);
        if is_new {
            lines.push(format!("# {}", command.replace(char::is_control, " ")));
        }
    }

    if !lines.is_empty() {
        lines.insert(0, comment(heading));
    }

    lines
}
