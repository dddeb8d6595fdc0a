//! What leeward decides. Nothing here reaches a network, a disk, Git or a clock.
//!
//! Data goes one way: `Evidence → Diagnosis → Plan → Overlay → Preview → Verdict`. In reading order:
//! [`model`] the words · [`kustomize`] files → objects · [`discovery`] a tree → roots and clusters · [`diagnose`] evidence → cause ·
//! [`plan`] what has to change, and every guard · [`render`] plan → files · [`preview`] Git and live → what the controller will do ·
//! [`verify`] what was applied → a verdict · [`backups`] what is still there, and until when · [`publish`] how new keys
//! come into a Secret · [`report`] what a person reads.
//! [`redact`] keeps secrets out of all of it.

/// Gives each variant of an enum the word that reports use.
#[macro_export]
macro_rules! words {
    ($type:ident: $($variant:ident $word:literal),+) => {
        impl $type {
            /// Returns the word that reports use.
            pub fn word(self) -> &'static str {
                match self { $(Self::$variant => $word),+ }
            }
        }
    };
}

pub mod backups;
pub mod diagnose;
pub mod discovery;
pub mod failure;
pub mod fleet;
pub mod lifecycle;
pub mod model;
pub mod plan;
pub mod preview;
pub mod publish;
pub mod redact;
pub mod render;
pub mod report;
pub mod suggestion;
pub mod verify;

pub use leeward_kustomize as kustomize;
