//! The location of the layer of values that leeward writes to.

use serde_json::{Value, json};

use crate::failure::{Failure, refused};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::model::yaml;

/// The `kind` in the id of a file that is edited in place.
const FILE_KIND: &str = "File";

/// Where a layer of values is written: in a YAML document, which is either an object of a build or
/// part of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValuesLocation {
    /// The id of the document in the output of its root.
    pub object: ObjectId,
    /// Set if leeward edits the document in place, because no kustomization can patch it.
    pub file: Option<FileDocument>,
    /// The JSON pointer to the values in the document, such as `/spec/values`. They may be missing.
    pub pointer: String,
    /// Whether the values are YAML in a string, as in `helm.values` of an Argo CD Application.
    pub is_text: bool,
    /// The JSON pointer to the chart's part of the values. It is empty unless the chart is a
    /// dependency of another one.
    pub key: String,
}

/// One document of a YAML file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileDocument {
    pub path: RepoPath,
    /// The position among the documents that are not empty.
    pub index: usize,
}

impl FileDocument {
    /// Returns the id that stands for this document among the objects of a root.
    pub fn object_id(&self) -> ObjectId {
        let name = match self.index {
            0 => self.path.to_string(),
            index => format!("{}#{index}", self.path),
        };

        ObjectId {
            group: String::new(),
            kind: FILE_KIND.to_owned(),
            namespace: None,
            name,
            version: String::new(),
        }
    }
}

impl ValuesLocation {
    /// Returns the JSON pointer to the value `backup` in the result of [`Self::expand`].
    pub(crate) fn backup_pointer(&self) -> String {
        format!("{}{}/backup", self.pointer, self.key)
    }

    /// Returns `document` with a string of values replaced by its parsed content.
    pub fn expand(&self, document: &Value) -> Result<Value, Failure> {
        let mut document = document.clone();

        if let Some(values) = document.pointer_mut(&self.pointer).filter(|_| self.is_text) {
            let text = (values.as_str()).ok_or_else(|| refused("`values` is not a string"))?;
            let mut documents = yaml::parse_helm_values(text)?;
            if documents.len() > 1 {
                return Err(refused("the Helm values have several YAML documents"));
            }
            *values = documents.pop().unwrap_or_else(|| json!({}));
        }
        Ok(document)
    }

    /// Returns the chart's values in `document`, or null if it has none.
    pub(crate) fn read(&self, document: &Value) -> Result<Value, Failure> {
        let pointer = format!("{}{}", self.pointer, self.key);
        let mut expanded = self.expand(document)?;

        Ok(expanded.pointer_mut(&pointer).map_or_default(Value::take))
    }
}
