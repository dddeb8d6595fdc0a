//! Builds a part of a plain folder together with the rest, as Flux does.
//!
//! Each subfolder with a kustomization is a root of its own, but Flux has one build for the whole
//! folder. So renaming an object also updates the references to it in other parts, and a component
//! can patch any part. The objects of the other parts get a marker field, by which the caller
//! removes them after the build.

use leeward_kustomize::files::{Entry, Files};
use serde_json::{Map, Value, json};

use super::edit::Edit;
use super::settings::Setting;
use super::{BuildSettings, PreparedBuild};
use crate::discovery::kustomization::{DEFAULT_FILE_NAME, Kustomization, find_in_folder};
use crate::discovery::manifest_file::extension;
use crate::discovery::source_ignore::is_ignored_by_default;
use crate::discovery::{Root, read_build_input};
use crate::model::path::RepoPath;

/// The folder, which exists only in memory, that lists and marks the other parts.
const OTHERS_FOLDER: &str = ".leeward-others";
/// The field that marks an object of another part. It is a top-level field instead of an
/// annotation, because a patch may replace all annotations.
const MARK: &str = "leewardOtherPart";
/// The whole folder is built once for each part, so a folder with more subfolders than this has each
/// of them built alone. References between them, such as the name of a generated `ConfigMap`, are then
/// not updated.
const MAX_KUSTOMIZATIONS: usize = 32;
/// The fields of a kustomization that give objects another name than their references have.
const RENAMING_FIELDS: [&str; 4] = [
    "namePrefix",
    "nameSuffix",
    "configMapGenerator",
    "secretGenerator",
];

/// What Flux lists in the kustomization that it generates.
#[derive(Default)]
struct Resources {
    paths: Vec<RepoPath>,
    /// The kustomization files of the subfolders in `paths`.
    kustomizations: Vec<RepoPath>,
}

impl BuildSettings {
    /// Prepares Flux's build of the whole folder, in which all but `own` is marked. Returns `None` if
    /// the other parts cannot affect the build of `own`, or are too many.
    ///
    /// # Errors
    /// Fails if the folder cannot be read.
    pub fn prepare_whole_folder<'a>(
        &self,
        files: &'a dyn Files,
        own: &[RepoPath],
    ) -> anyhow::Result<Option<PreparedBuild<'a>>> {
        if find_in_folder(files, &self.folder)?.is_some() {
            return Ok(None);
        }
        let mut resources = Resources::default();
        resources.add_folder(files, &self.folder)?;
        if resources.is_too_large() {
            return Ok(None);
        }

        let mut others = resources.paths;
        others.retain(|path| !own.contains(path));
        if others.is_empty() || !self.links_parts(files, &resources.kustomizations)? {
            return Ok(None);
        }

        let root = Root::new(self.folder.clone(), None);
        let mut entries = root.to_resource_entries(own);
        entries.push(OTHERS_FOLDER.to_owned());
        let mut fields = Map::from_iter([("resources".to_owned(), json!(entries))]);
        for setting in &self.settings {
            setting.edit.apply(&mut fields);
        }

        let file = self.folder.join(DEFAULT_FILE_NAME)?;
        let mut prepared = self.with_kustomization(files, &file, fields);
        let others_file = self.folder.join(OTHERS_FOLDER)?.join(DEFAULT_FILE_NAME)?;
        let content = marking_kustomization(&root.to_resource_entries(&others));
        let changes = &mut prepared.files.changes;
        changes.insert(others_file.as_str().to_owned(), Some(content.into_bytes()));
        Ok(Some(prepared))
    }

    /// Returns whether an object of [`Self::prepare_whole_folder`] comes from another part.
    pub fn is_from_other_part(object: &Value) -> bool {
        object.get(MARK).is_some()
    }

    /// Returns whether one part can affect another. Building the whole folder for each part of a
    /// large one would be slow, so this does not look into the bases of `kustomizations`.
    fn links_parts(&self, files: &dyn Files, kustomizations: &[RepoPath]) -> anyhow::Result<bool> {
        let renames = |setting: &Setting| matches!(setting.edit, Edit::Set { .. });
        if self.has_components()
            || (self.settings.iter().any(renames) && !kustomizations.is_empty())
        {
            return Ok(true);
        }

        for file in kustomizations {
            let kustomization = Kustomization::parse(file, &read_build_input(files, file)?)?;
            if RENAMING_FIELDS
                .iter()
                .any(|name| kustomization.field(name).is_some())
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Resources {
    fn is_too_large(&self) -> bool {
        self.kustomizations.len() > MAX_KUSTOMIZATIONS
    }

    fn add_folder(&mut self, files: &dyn Files, folder: &RepoPath) -> anyhow::Result<()> {
        for (name, entry) in files.list(folder.as_str())? {
            if self.is_too_large() {
                break;
            }

            let path = folder.join(&name)?;
            match entry {
                _ if is_ignored_by_default(&path) => {}
                Entry::Folder => match find_in_folder(files, &path)? {
                    Some(kustomization) => {
                        self.kustomizations.push(kustomization);
                        self.paths.push(path);
                    }
                    None => self.add_folder(files, &path)?,
                },
                Entry::File { .. } if matches!(extension(&name), "yaml" | "yml") => {
                    self.paths.push(path);
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// `entries` are relative to the parent of [`OTHERS_FOLDER`].
fn marking_kustomization(entries: &[String]) -> String {
    let resources: Vec<String> = entries.iter().map(|entry| format!("../{entry}")).collect();
    let patch = json!([{"op": "add", "path": format!("/{MARK}"), "value": true}]);
    let patches = json!([{"target": {"name": ".*"}, "patch": patch.to_string()}]);
    json!({"resources": resources, "patches": patches}).to_string()
}
