//! The layout of the shell script that `plan --direct` prints. Each cluster gets a block like:
//!
//! ```text
//! kubectl get ... &&
//! kubectl patch ... ||
//! { echo 'FAILED: prod:db/main' >&2; leeward_failed=yes; }
//! ```
//!
//! The script may be pasted into an interactive shell, so it uses neither `exit` nor `set -e`.

use std::collections::HashSet;

use crate::model::shell::comment;
use crate::suggestion::quoted;

/// The last line of a script, which fails if a block has failed.
pub const EXIT_STATUS: &str = r#"test -z "$leeward_failed""#;

/// The steps for one cluster.
#[derive(Default)]
pub struct ScriptBlock {
    /// The cluster with its root.
    pub cluster: String,
    /// Comments above the commands.
    pub notes: Vec<String>,
    /// Each command runs only if the previous one succeeded.
    pub commands: Vec<String>,
    /// Commands that show which revision the controller has fetched.
    pub show_revision: Vec<String>,
    /// Commands that let the parents update a suspended `HelmRelease` or Application.
    pub update_release: Vec<String>,
    /// Commands that lift the suspensions.
    pub resume: Vec<String>,
}

/// Returns the commands of all clusters. A failure ends the block of one cluster and sets the exit
/// status.
pub fn render_blocks(blocks: &[ScriptBlock]) -> Vec<String> {
    let mut lines = vec!["leeward_failed=".to_owned()];

    for block in blocks {
        lines.push(String::new());
        lines.extend(block.notes.iter().map(|note| comment(note)));

        if let Some((last, others)) = block.commands.split_last() {
            let message = quoted(&format!(
                "FAILED: {}",
                block.cluster.replace(char::is_control, " ")
            ));
            lines.extend(others.iter().map(|command| format!("{command} &&")));
            lines.push(format!("{last} ||"));
            lines.push(format!("{{ echo {message} >&2; leeward_failed=yes; }}"));
        }
    }

    lines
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
