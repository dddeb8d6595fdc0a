//! Prints the documented declarations of a workspace. `tests/semver/declarations` runs it.
//!
//! The arguments are rustdoc's JSON files, with private and hidden items. The output does not
//! depend on where an item is defined, on the names of parameters, or on comments.

mod exports;
mod members;
mod render;

use std::collections::BTreeSet;
use std::io::Write as _;

use anyhow::Context as _;
use rustdoc_types::Crate;

use exports::{Export, Workspace};
use members::Declaration;
use render::{Renderer, UNDOCUMENTED};

fn main() -> anyhow::Result<()> {
    let crates = std::env::args()
        .skip(1)
        .map(|path| read_crate(&path).with_context(|| format!("failed to read `{path}`")))
        .collect::<anyhow::Result<Vec<Crate>>>()?;
    let exports = Workspace::new(&crates).exports();

    let mut entries = Vec::new();
    for source in &crates {
        let mut renderer = Renderer::new(source, &exports);
        let declarations: Vec<_> = exports
            .iter()
            .filter(|export| std::ptr::eq(export.definition.source, source))
            .map(|export| (export, Declaration::collect(export, &mut renderer)))
            .collect();

        let texts = renderer.finish()?;
        for (export, declaration) in declarations {
            entries.push((export.path(), format_entry(export, &declaration, &texts)));
        }
    }
    entries.sort();

    let mut stdout = std::io::stdout().lock();
    for (_path, entry) in entries {
        writeln!(stdout, "{entry}")?;
    }
    Ok(())
}

fn read_crate(path: &str) -> anyhow::Result<Crate> {
    Ok(serde_json::from_str(&std::fs::read_to_string(path)?)?)
}

/// Returns a line for the item, and an indented line for each of its other paths and members.
fn format_entry(export: &Export<'_>, declaration: &Declaration, texts: &[String]) -> String {
    let mut lines = vec![texts[declaration.header].clone()];
    let other_paths = export.paths.iter().skip(1);
    lines.extend(other_paths.map(|path| format!("also {path}")));
    lines.extend(declaration.data.iter().map(|member| member.format(texts)));

    let mut members = BTreeSet::new();
    members.extend(declaration.items.iter().map(|member| member.format(texts)));

    // Most implementations are derived, and fit into one line together.
    let suffix = format!(" for {}", export.label);
    let mut traits = BTreeSet::new();
    for implementation in &declaration.implementations {
        if texts[implementation.header].contains(UNDOCUMENTED) {
            continue;
        }

        let text = implementation.format(texts);
        let name = text
            .strip_prefix("impl ")
            .and_then(|rest| rest.strip_suffix(&suffix));
        match name {
            Some(name) => traits.insert(name.to_owned()),
            None => members.insert(text),
        };
    }

    lines.extend(members);
    if !traits.is_empty() {
        lines.push(format!("impl {}", Vec::from_iter(traits).join(", ")));
    }
    lines.join("\n  ")
}
