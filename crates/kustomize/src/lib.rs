//! An in-memory implementation of a subset of `kustomize build` (v5.5 to v5.8) with byte-identical
//! output.
//!
//! [`build`] reads a tree of files and returns the objects and their YAML text. It prints and
//! writes nothing. Input outside the subset fails with [`BuildError::Unsupported`], which names the
//! file and the field. Any other difference from kustomize is a bug, so this crate reproduces
//! kustomize's quirks on purpose.
//!
//! A build has these steps:
//! 1. `load` reads files, and `resource_file` parses them into objects.
//! 2. `accumulate` runs each kustomization, including its generators and transformers.
//! 3. `hash`, `name_reference` and `variable` finalise names and the references to them.
//! 4. `order` sorts the objects, and `emit` writes them.
//!
//! | Subject | Modules |
//! | --- | --- |
//! | The interface | [`files`], `options`, [`restrict`], `version`, `cache`, `budget`, `error` |
//! | Reading | [`encoding`], `documents`, `parse`, `merge_key`, `resolve`, `folded`, `manifest` |
//! | Kustomization files | `kustomization`, `decode`, `configuration`, `remote` |
//! | Objects | `node`, `json`, `object`, `id`, `collection`, `index` |
//! | Selecting objects | `selector`, `label_selector`, `pattern` |
//! | Fields | `field_path`, `field_match`, `field_spec`, `field_write` |
//! | Generators | `generator`, `generator_entry`, `generator_behavior`, `generator_data` |
//! | Transformers | `transform`, `plugin`, `affix`, `image`, `label`, `namespace`, `replacement`, `replica` |
//! | Patches | `patch`, `patch_entry`, `json_patch`, `strategic_merge`, `merge_directive`, `merge_list`, `list_element`, `schema`, `schema_comment` |
//! | Writing | `key_order`, `number`, `scalar_form` |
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
//! Implement [`Files`] to read from a folder or a Git tree. Share one [`Cache`] between builds to
//! parse each file once.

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
mod generator_behavior;
mod generator_data;
mod generator_entry;
mod hash;
mod id;
mod image;
mod index;
mod json;
mod json_patch;
mod key_order;
mod kustomization;
mod label;
mod label_selector;
mod list_element;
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
mod patch_entry;
mod pattern;
mod plugin;
mod remote;
mod replacement;
mod replica;
mod resolve;
mod resource_file;
pub mod restrict;
mod scalar_form;
mod schema;
mod schema_comment;
mod selector;
mod strategic_merge;
mod transform;
mod variable;
mod version;

use std::cell::Cell;
use std::collections::BTreeSet;

use accumulate::{Accumulated, Accumulator, BuildTarget};
pub use cache::Cache;
pub use error::BuildError;
use error::{Result, invalid, over_limit};
use field_write::SharedIdSource;
pub use files::{Entry, Files, Memory, Patched, ReadError};
pub use id::{Gvk, Id};
use load::Loader;
pub use manifest::{read_manifest, write_manifest};
pub use node::{List, Map, Node, Scalar, Style, Tag};
pub use object::Object;
pub use options::{Extent, FILE_BYTES, Limits, Options};
pub use remote::is_remote;
pub use restrict::Restrictor;
pub use version::Version;
use version::VersionTracker;

/// The result of a build.
#[derive(Debug, Clone)]
pub struct Built {
    /// The objects, in output order.
    pub objects: Vec<Object>,
    /// The text `kustomize build` prints.
    pub text: String,
    /// The paths of all files that were read and all links that were followed.
    pub files_read: BTreeSet<String>,
}

/// Builds the kustomization in folder `root`, as the default [`Version`] does.
///
/// # Errors
///
/// Fails if kustomize would fail, the input is unsupported, a read fails, or a limit is exceeded.
pub fn build(
    files: &dyn Files,
    root: &str,
    options: &Options,
    cache: &Cache,
) -> Result<Built, BuildError> {
    let (built, _version_differences) = build_as(Version::default(), files, root, options, cache);
    built
}

/// Builds the kustomization in folder `root` as the given version of kustomize does.
/// Also returns the features of the input that other versions handle differently.
pub fn build_as(
    version: Version,
    files: &dyn Files,
    root: &str,
    options: &Options,
    cache: &Cache,
) -> (Result<Built, BuildError>, BTreeSet<&'static str>) {
    let versions = VersionTracker::new(version);
    let built = run_build(&versions, files, root, options, cache);
    (built, versions.into_differences())
}

fn run_build(
    versions: &VersionTracker,
    files: &dyn Files,
    root: &str,
    options: &Options,
    cache: &Cache,
) -> Result<Built, BuildError> {
    let loader = Loader::new(files, options);
    let resolved = loader
        .find("", root)?
        .filter(|resolved| resolved.entry == Entry::Folder);
    let root = resolved
        .ok_or_else(|| invalid("there is no such folder").in_file(root))?
        .path;
    let accumulator = Accumulator {
        loader: &loader,
        options,
        cache,
        budget: budget::NodeBudget::new(&options.limits),
        versions,
        shared_ids: SharedIdSource::default(),
        loaded_folders: Cell::new(0),
    };

    let target = BuildTarget {
        extent: options.extent,
        ..accumulator.load_target(&root, &[])?
    };
    let mut accumulated = Accumulated::default();
    accumulator
        .run(&target, &mut accumulated)
        .and_then(|()| finish(&accumulator, &target, &mut accumulated))
        .map_err(|error| error.in_file(&target.file))?;
    let mut objects = accumulated.collection.into_objects();
    let text = emit_objects(&mut objects, options.limits.total_bytes)?;

    Ok(Built {
        objects,
        text,
        files_read: loader.into_paths_read(),
    })
}

/// Runs the steps that apply only to the top-level kustomization.
fn finish(
    accumulator: &Accumulator<'_>,
    target: &BuildTarget,
    accumulated: &mut Accumulated,
) -> Result<()> {
    if target.extent != Extent::Whole {
        return Ok(());
    }

    let configuration = accumulated.configuration();
    let collection = &mut accumulated.collection;
    hash::add_suffixes(collection)?;
    name_reference::update_references(collection, &configuration.name_reference)?;
    variable::resolve(
        collection,
        &accumulated.variables,
        &configuration.var_reference,
        &accumulator.budget,
    )?;

    collection
        .objects()
        .iter()
        .try_for_each(|object| resource_file::check_metadata(&object.node))?;
    // Objects marked as local configuration are only input for the build, so they are not printed.
    collection.objects_mut().retain(|object| {
        object
            .annotation("config.kubernetes.io/local-config")
            .is_none_or(|value| value == "false")
    });
    collection.check_unique()?;
    order::sort(collection, target.kustomization.sort_options.as_ref());

    Ok(())
}

/// Returns the YAML text of all objects. Fails if it exceeds `limit` bytes.
fn emit_objects(objects: &mut [Object], limit: usize) -> Result<String> {
    let mut text = String::new();
    for object in objects {
        let document = object
            .strip_build_annotations()
            .and_then(|()| emit::emit_document(&object.node));
        if !text.is_empty() {
            text.push_str("---\n");
        }
        text.push_str(&document.map_err(|error| error.in_file(&object.origin))?);
        if text.len() > limit {
            return Err(over_limit(format!("{limit} bytes of output")).in_file(&object.origin));
        }
    }

    Ok(text)
}
