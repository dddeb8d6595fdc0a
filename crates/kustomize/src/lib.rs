//! The built-in Kustomize builder: `kustomize build` (v5.5 to v5.8) for a declared subset, byte for byte, in memory.
//!
//! `build` reads a tree of files and returns objects and text. It prints nothing, writes nothing and knows nothing of the
//! rest of the program. What is outside the subset is `BuildError::Unsupported`, naming file and field; a result that
//! differs from kustomize's without saying so is a defect.
//!
//! Flow: `files` → `load` → `read` (`documents`, `parse`) → `accumulate` (`generator`, then `transform`: `patch`, `namespace`,
//! `label`, `image`, …) → `hash` → `name_reference` → `variable` → `order` → `emit`.
//!
//! ```
//! use leeward_kustomize::{Cache, Memory, Options, build};
//!
//! let files = Memory::from([
//!     ("base/kustomization.yaml", "resources: [app.yaml]"),
//!     ("base/app.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: app}}"),
//!     ("prod/kustomization.yaml", "namePrefix: prod-\nresources: [../base]"),
//! ]);
//! let built = build(&files, "prod", &Options::default(), &Cache::default())?;
//! assert_eq!(built.text, "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: prod-app\n");
//! # Ok::<(), leeward_kustomize::BuildError>(())
//! ```
//!
//! [`Files`] reads from anywhere else, such as a folder or a Git tree. One [`Cache`] for many builds parses each file once.

mod absorb;
mod accumulate;
mod affix;
mod budget;
mod cache;
mod collection;
mod configuration;
mod decode;
mod documents;
mod emit;
pub mod encoding;
mod error;
mod field_match;
mod field_path;
mod field_spec;
mod field_write;
pub mod files;
mod folded;
mod generator;
mod hash;
mod id;
mod image;
mod json;
mod json_patch;
mod key_order;
mod key_value;
mod kustomization;
mod label;
mod label_selector;
mod load;
mod manifest;
mod merge_directive;
mod merge_key;
mod merge_list;
mod name_reference;
mod namespace;
mod node;
mod number;
mod object;
mod options;
mod order;
mod parse;
mod patch;
mod pattern;
mod plugin;
mod read;
mod remote;
mod replacement;
mod replica;
mod resolve;
pub mod restrict;
mod scalar_form;
mod schema;
mod selector;
mod strategic_merge;
mod transform;
mod variable;
mod version;

use std::cell::Cell;
use std::collections::BTreeSet;

pub use cache::Cache;
pub use error::BuildError;
pub use files::{Entry, Files, Memory, Patched, ReadError};
pub use id::{Gvk, Id};
pub use manifest::read_manifest;
pub use node::{List, Map, Node, Scalar, Style, Tag};
pub use object::Object;
pub use options::{Extent, FILE_BYTES, Limits, Options};
pub use remote::is_remote;
pub use restrict::Restrictor;
pub use version::Version;

use accumulate::{Accumulated, Accumulator, Target};
use error::{Result, invalid, over_limit};
use load::Loader;
use version::Versions;

/// What a build gives.
#[derive(Debug, Clone)]
pub struct Built {
    /// The objects, in output order.
    pub objects: Vec<Object>,
    /// The text `kustomize build` prints.
    pub text: String,
    /// Every path that was read: files, and links passed on the way.
    pub files_read: BTreeSet<String>,
}

/// Builds the kustomization in folder `root`, as the default [`Version`] does.
///
/// # Errors
///
/// Fails where kustomize fails, where the input leaves the subset, where a read fails and where a limit is passed.
pub fn build(files: &dyn Files, root: &str, options: &Options, cache: &Cache) -> Result<Built, BuildError> {
    build_as(Version::default(), files, root, options, cache).0
}

/// Builds the kustomization in folder `root`, as a version of kustomize does. Also returns what other versions do in another way
/// with this input.
pub fn build_as(
    version: Version,
    files: &dyn Files,
    root: &str,
    options: &Options,
    cache: &Cache,
) -> (Result<Built, BuildError>, BTreeSet<&'static str>) {
    let versions = Versions::new(version);
    let built = run(&versions, files, root, options, cache);
    (built, versions.into_differences())
}

fn run(
    versions: &Versions,
    files: &dyn Files,
    root: &str,
    options: &Options,
    cache: &Cache,
) -> Result<Built, BuildError> {
    let loader = Loader::new(files, options);
    let place = loader.find("", root)?.filter(|place| place.entry == Entry::Folder);
    let root = place.ok_or_else(|| invalid("there is no such folder").at(root))?.path;
    let accumulator = Accumulator {
        loader: &loader,
        options,
        cache,
        budget: budget::Budget::new(&options.limits),
        versions,
        shares: Cell::new(0),
        folders: Cell::new(0),
    };
    let target = Target { extent: options.extent, ..accumulator.target(&root, &[])? };
    let mut so_far = Accumulated::default();
    let built = accumulator.run(&target, &mut so_far).and_then(|()| finish(&accumulator, &target, &mut so_far));
    built.map_err(|error| error.at(&target.file))?;
    let mut objects = so_far.collection.objects;
    let text = write(&mut objects, options.limits.total_bytes)?;
    Ok(Built { objects, text, files_read: loader.into_read() })
}

/// What happens once, at the root: hashes, references, variables, local objects, order.
fn finish(accumulator: &Accumulator<'_>, target: &Target, so_far: &mut Accumulated) -> Result<()> {
    if target.extent != Extent::Whole {
        return Ok(());
    }
    let configuration = so_far.configuration();
    let collection = &mut so_far.collection;
    hash::add_suffixes(collection)?;
    name_reference::fix(collection, &configuration.name_reference)?;
    variable::resolve(collection, &so_far.variables, &configuration.var_reference, &accumulator.budget)?;
    collection.objects.iter().try_for_each(|object| read::check_metadata(&object.node))?;
    collection
        .objects
        .retain(|object| object.annotation("config.kubernetes.io/local-config").is_none_or(|value| value == "false"));
    collection.check_unique()?;
    order::sort(collection, target.kustomization.sort_options.as_ref());
    Ok(())
}

/// Writes all objects, in `limit` bytes at most.
fn write(objects: &mut [Object], limit: usize) -> Result<String> {
    let mut text = String::new();
    for object in objects {
        let document = object.strip_notes().and_then(|()| emit::document(&object.node));
        text.push_str(if text.is_empty() { "" } else { "---\n" });
        text.push_str(&document.map_err(|error| error.at(&object.origin))?);
        if text.len() > limit {
            return Err(over_limit(format!("{limit} bytes of output")).at(&object.origin));
        }
    }
    Ok(text)
}
