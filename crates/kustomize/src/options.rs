//! The options of a build, including the limits that keep a hostile repository from exhausting
//! memory or time.

use super::restrict::Restrictor;

/// The default size limit of one file, in bytes.
pub const FILE_BYTES: usize = 32 << 20;

/// How far a build goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Extent {
    /// A complete build.
    #[default]
    Whole,
    /// Only the root's resources, generators and components, in load order. The root's transformers
    /// do not run, name references are not updated, and local configuration objects are not
    /// dropped.
    Accumulated,
    /// As `Accumulated`, with the root's own `patchesStrategicMerge` and `patches`.
    Patched,
}

/// How to build.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Options {
    /// Where files may be read from.
    pub restrictor: Restrictor,
    /// How far the build goes.
    pub extent: Extent,
    /// The bounds of memory and time.
    pub limits: Limits,
}

/// Upper bounds of one build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// Bytes of one file.
    pub file_bytes: usize,
    /// Bytes of all files together, each counted as often as it is used.
    pub total_bytes: usize,
    /// Nesting of one document.
    pub depth: usize,
    /// Nodes that aliases may add to one file.
    pub alias_nodes: usize,
    /// Nodes in one build: read, copied for aliases and added by transformers, each counted as
    /// often as it is used.
    pub nodes: usize,
    /// Objects in one build.
    pub objects: usize,
    /// Nesting depth of bases and components.
    pub includes: usize,
    /// Folders loaded in one build, each counted as often as it is loaded.
    pub folders: usize,
    /// Links followed for one path.
    pub links: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            file_bytes: FILE_BYTES,
            total_bytes: 256 << 20,
            depth: 100,
            alias_nodes: 500_000,
            nodes: 8_000_000,
            objects: 50_000,
            includes: 64,
            folders: 10_000,
            links: 40,
        }
    }
}
