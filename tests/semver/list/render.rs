//! Formats items as Rust, with the `public-api` library.
//!
//! That library lists everything in a file, and names types by where they are defined. So it gets a
//! crate that has only the selected items, and a label in place of each path.

use std::collections::HashMap;

use anyhow::Context as _;
use rustdoc_types::{Crate, Id, Item, ItemEnum, ItemSummary, Module};

use crate::exports::{Export, ItemKey};

/// The prefix in the label of a private or hidden type.
pub(crate) const UNDOCUMENTED: &str = "undocumented::";

const ROOT_NAME: &str = "$root";
/// Copies get ids that rustdoc does not use, so that nothing refers to them.
const FIRST_ID: u32 = 1 << 31;

/// A position in the result of [`Renderer::finish`].
pub(crate) type TextIndex = usize;

pub(crate) struct Renderer<'a> {
    source: &'a Crate,
    labels: HashMap<ItemKey<'a>, &'a str>,
    selected: Vec<Item>,
}

impl<'a> Renderer<'a> {
    pub(crate) fn new(source: &'a Crate, exports: &'a [Export<'a>]) -> Self {
        let labels = exports
            .iter()
            .filter_map(|export| Some((export.definition.key()?, export.label.as_str())))
            .collect();

        Self {
            source,
            labels,
            selected: Vec::new(),
        }
    }

    pub(crate) fn items(&self, ids: &[Id]) -> Vec<&'a Item> {
        ids.iter().map(|id| &self.source.index[id]).collect()
    }

    pub(crate) fn add(&mut self, item: &Item) -> TextIndex {
        self.selected.push(item.clone());
        self.selected.len() - 1
    }

    /// Returns the text of each added item.
    pub(crate) fn finish(self) -> anyhow::Result<Vec<String>> {
        let ids: Vec<Id> = (FIRST_ID..).map(Id).take(self.selected.len()).collect();
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, serde_json::to_vec(&self.to_crate(&ids))?)?;

        let listing = public_api::Builder::from_rustdoc_json(file.path())
            .sorted(false)
            .build()?;
        let rendered: HashMap<_, _> = listing.items().map(|item| (item.id(), item)).collect();

        let root_prefix = format!("{ROOT_NAME}::");
        let mut texts = Vec::new();
        for id in &ids {
            let item = rendered.get(id).context("`public-api` left out an item")?;
            let text = item.to_string().replace(&root_prefix, "");
            texts.push(text.replacen("pub ", "", 1));
        }
        Ok(texts)
    }

    fn to_crate(&self, ids: &[Id]) -> Crate {
        let mut root = self.source.index[&self.source.root].clone();
        root.name = Some(ROOT_NAME.to_owned());
        root.inner = ItemEnum::Module(Module {
            is_crate: true,
            items: ids.to_vec(),
            is_stripped: false,
        });

        let mut index = HashMap::from([(root.id, root)]);
        for (item, &id) in self.selected.iter().zip(ids) {
            index.insert(id, Item { id, ..item.clone() });
        }

        let mut paths = self.source.paths.clone();
        for summary in paths.values_mut() {
            summary.path = vec![self.label(summary)];
        }

        Crate {
            root: self.source.root,
            crate_version: None,
            includes_private: false,
            index,
            paths,
            external_crates: HashMap::new(),
            target: self.source.target.clone(),
            format_version: self.source.format_version,
        }
    }

    /// Leaves out the modules of dependencies, which move their items too.
    fn label(&self, summary: &ItemSummary) -> String {
        if let Some(label) = self.labels.get(&ItemKey::from(summary)) {
            return (*label).to_owned();
        }

        match summary.path.as_slice() {
            [owner, .., name] if owner.starts_with("leeward") => format!("{UNDOCUMENTED}{name}"),
            [owner, .., name] if owner == "core" || owner == "alloc" => name.clone(),
            [owner, .., name] => format!("{owner}::{name}"),
            path => path.concat(),
        }
    }
}
