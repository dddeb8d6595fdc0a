//! Clusters that Percona's Helm chart `pxc-db` creates.
//!
//! leeward does not run Helm. [`values`] merges the layers of values as Helm does, and [`chart`]
//! predicts the cluster object from the result.

pub mod chart;
mod layers;
mod location;
mod release;
mod unread;
pub mod values;
pub(crate) mod version;

pub(crate) use layers::OtherLayers;
pub use location::FileDocument;
pub(crate) use location::ValuesLocation;
pub use release::{Installer, Release};
pub(crate) use unread::UnreadValues;
