//! Decides whether a file defines a cluster, only refers to one, or belongs to another operator,
//! and which tool reads it.
//!
//! `document` judges parsed YAML, `text` all other languages, and `values` the settings that have no
//! `kind`. Whether anything deploys the file is not decided here.

mod document;
pub(super) mod helm_markers;
mod text;
mod tool;
mod values;

pub(super) use document::{EmbeddedCluster, find_embedded, is_fragment};
pub(super) use text::{defines_cluster, defines_everest_cluster};
pub use tool::Tool;
pub(super) use values::{SettingsKind, classify_settings, is_other_operator_chart};

pub(super) use crate::model::deployer::EVEREST_GROUP;
