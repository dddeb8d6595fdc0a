//! The catalog of findings: each id, with its meaning and what the user should do.
//!
//! Ids appear in JSON output, so they never change. `docs/reference/findings.md` is generated from
//! this catalog. The texts are Markdown, and their links are relative to that page.

/// Declares a constant for each id, and a [`Section`] with their documentation.
macro_rules! findings {
    (
        section $section:ident = $title:literal;
        $($(#[$attribute:meta])* $name:ident = $id:literal { meaning: $meaning:literal, action: $action:literal, })*
    ) => {
        $($(#[$attribute])* pub const $name: &str = $id;)*

        pub(super) const $section: super::Section = super::Section {
            title: $title,
            entries: &[$(super::Entry {
                id: $name,
                meaning: $meaning,
                action: $action,
            }),*],
        };
    };
}

mod backups;
mod binlogs;
mod check;
mod diagnose;
mod helm;
mod incidents;
mod init;
mod operator;
mod preview_objects;
mod preview_roots;
mod repository;
mod restores;
mod secrets;
mod storages;

pub use backups::*;
pub use binlogs::*;
pub use check::*;
pub use diagnose::*;
pub use helm::*;
pub use incidents::*;
pub use init::*;
pub use operator::*;
pub use preview_objects::*;
pub use preview_roots::*;
pub use repository::*;
pub use restores::*;
pub use secrets::*;
pub use storages::*;

/// The documentation of one finding.
pub struct Entry {
    pub id: &'static str,
    /// The situation that the finding reports.
    pub meaning: &'static str,
    /// The action that the user should take.
    pub action: &'static str,
}

/// The findings about one subject.
pub struct Section {
    pub title: &'static str,
    pub entries: &'static [Entry],
}

/// All findings, grouped as in the manual.
pub const CATALOG: &[Section] = &[
    BACKUPS,
    BINLOGS,
    STORAGES,
    SECRETS,
    OPERATOR,
    INCIDENTS,
    REPOSITORY,
    HELM,
    PREVIEW_OBJECTS,
    PREVIEW_ROOTS,
    RESTORES,
    DIAGNOSE,
    INIT,
    CHECK,
];
