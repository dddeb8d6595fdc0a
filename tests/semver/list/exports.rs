//! Finds the items that `cargo doc` shows.

use std::collections::{BTreeSet, HashMap};

use rustdoc_types::{Attribute, Crate, Id, Item, ItemEnum, ItemKind, ItemSummary, Visibility};

/// Identifies an item across crates. An [`Id`] is valid only in one file.
#[derive(PartialEq, Eq, Hash)]
pub(crate) struct ItemKey<'a> {
    path: &'a [String],
    kind: ItemKind,
}

impl<'a> From<&'a ItemSummary> for ItemKey<'a> {
    fn from(summary: &'a ItemSummary) -> Self {
        Self {
            path: &summary.path,
            kind: summary.kind,
        }
    }
}

/// An item with the crate that defines it.
#[derive(Clone, Copy)]
pub(crate) struct Definition<'a> {
    pub(crate) source: &'a Crate,
    pub(crate) item: &'a Item,
}

impl<'a> Definition<'a> {
    pub(crate) fn key(self) -> Option<ItemKey<'a>> {
        self.source.paths.get(&self.item.id).map(ItemKey::from)
    }
}

/// A documented item of a module.
pub(crate) struct Export<'a> {
    pub(crate) definition: Definition<'a>,
    /// The documented paths that lead to the item.
    pub(crate) paths: BTreeSet<String>,
    /// What signatures call the item: its name if that is unique, and otherwise its path.
    pub(crate) label: String,
}

impl Export<'_> {
    pub(crate) fn path(&self) -> &str {
        self.paths.first().expect("an export has a path")
    }

    fn name(&self) -> &str {
        self.path().rsplit("::").next().unwrap_or_default()
    }
}

pub(crate) fn is_hidden(item: &Item) -> bool {
    item.attrs
        .iter()
        .any(|attribute| matches!(attribute, Attribute::Other(text) if text == "#[doc(hidden)]"))
}

pub(crate) fn is_documented(item: &Item) -> bool {
    item.visibility == Visibility::Public && !is_hidden(item)
}

/// Whose documentation shows a module.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ShownIn {
    OwnCrate,
    /// A crate that re-exports the module. There, rustdoc ignores `#[doc(hidden)]` on a `pub use`,
    /// and honours it only on the item itself.
    OtherCrate,
}

impl ShownIn {
    fn shows(self, item: &Item) -> bool {
        if self == Self::OtherCrate && matches!(item.inner, ItemEnum::Use(_)) {
            return item.visibility == Visibility::Public;
        }
        is_documented(item)
    }
}

pub(crate) struct Workspace<'a> {
    crates: &'a [Crate],
    definitions: HashMap<ItemKey<'a>, Definition<'a>>,
    exports: Vec<Export<'a>>,
}

impl<'a> Workspace<'a> {
    pub(crate) fn new(crates: &'a [Crate]) -> Self {
        let mut definitions = HashMap::new();
        for source in crates {
            for item in source.index.values().filter(|item| item.crate_id == 0) {
                let definition = Definition { source, item };
                definitions.extend(definition.key().map(|key| (key, definition)));
            }
        }

        Self {
            crates,
            definitions,
            exports: Vec::new(),
        }
    }

    pub(crate) fn exports(mut self) -> Vec<Export<'a>> {
        for source in self.crates {
            let item = &source.index[&source.root];
            let name = item.name.as_deref().unwrap_or_default();
            self.add(Definition { source, item }, name);
            self.visit_module(Definition { source, item }, name, ShownIn::OwnCrate);
        }

        let mut counts: HashMap<String, usize> = HashMap::new();
        for export in &self.exports {
            *counts.entry(export.name().to_owned()).or_default() += 1;
        }
        for export in &mut self.exports {
            export.label = match counts[export.name()] {
                1 => export.name().to_owned(),
                _ => export.path().to_owned(),
            };
        }
        self.exports
    }

    /// Adds the documented items of a module. Does nothing for other items.
    fn visit_module(&mut self, module: Definition<'a>, path: &str, shown_in: ShownIn) {
        let ItemEnum::Module(content) = &module.item.inner else {
            return;
        };
        let source = module.source;

        let items = content.items.iter().map(|id| &source.index[id]);
        for item in items.filter(|item| shown_in.shows(item)) {
            let mut definition = Definition { source, item };
            let mut name = item.name.as_deref().unwrap_or_default();

            if let ItemEnum::Use(import) = &item.inner {
                // For an item of a dependency, the `use` itself is listed.
                let target = import.id.and_then(|id| self.resolve(source, id));
                definition = target.unwrap_or(definition);
                name = &import.name;

                if import.is_glob && matches!(definition.item.inner, ItemEnum::Module(_)) {
                    let is_local = std::ptr::eq(definition.source, source);
                    let shown_in = if is_local {
                        shown_in
                    } else {
                        ShownIn::OtherCrate
                    };
                    self.visit_module(definition, path, shown_in);
                    continue;
                }
            }
            if is_hidden(definition.item) {
                continue;
            }

            let path = format!("{path}::{name}");
            self.add(definition, &path);
            if std::ptr::eq(definition.source, source) {
                self.visit_module(definition, &path, shown_in);
            } else if let Some(key) = definition.key() {
                // The content of another crate's module is listed under that crate.
                self.visit_module(definition, &key.path.join("::"), ShownIn::OtherCrate);
            }
        }
    }

    fn resolve(&self, source: &'a Crate, id: Id) -> Option<Definition<'a>> {
        let key = ItemKey::from(source.paths.get(&id)?);
        self.definitions.get(&key).copied()
    }

    fn add(&mut self, definition: Definition<'a>, path: &str) {
        let known = self
            .exports
            .iter_mut()
            .find(|export| std::ptr::eq(export.definition.item, definition.item));

        if let Some(export) = known {
            export.paths.insert(path.to_owned());
        } else {
            self.exports.push(Export {
                definition,
                paths: BTreeSet::from([path.to_owned()]),
                label: String::new(),
            });
        }
    }
}
