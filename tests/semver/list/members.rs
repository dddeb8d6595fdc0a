//! Selects the fields, variants, methods and trait implementations that a caller can depend on.

use rustdoc_types::{
    Attribute, GenericParamDefKind, Id, Impl, Item, ItemEnum, StructKind, Type, VariantKind,
    Visibility,
};

use crate::exports::{Export, is_documented, is_hidden};
use crate::render::{Renderer, TextIndex};

/// The compiler implements these traits, and stable Rust cannot name them.
const UNSTABLE_TRAITS: [&str; 4] = [
    "Freeze",
    "StructuralPartialEq",
    "TrivialClone",
    "UnsafeUnpin",
];

/// One line of a declaration, such as a variant with its fields.
pub(crate) struct Member {
    pub(crate) header: TextIndex,
    parts: Vec<TextIndex>,
}

impl Member {
    fn new(item: &Item, parts: &[&Item], renderer: &mut Renderer<'_>) -> Self {
        Self {
            header: renderer.add(item),
            parts: parts.iter().map(|part| renderer.add(part)).collect(),
        }
    }

    pub(crate) fn format(&self, texts: &[String]) -> String {
        let header = &texts[self.header];
        if self.parts.is_empty() {
            return header.clone();
        }

        let parts: Vec<&str> = self
            .parts
            .iter()
            .map(|part| texts[*part].as_str())
            .collect();
        format!("{header} {{ {} }}", parts.join(", "))
    }
}

#[derive(Default)]
pub(crate) struct Declaration {
    pub(crate) header: TextIndex,
    /// The fields or variants. Derived traits depend on their order.
    pub(crate) data: Vec<Member>,
    /// The associated functions, constants and types.
    pub(crate) items: Vec<Member>,
    pub(crate) implementations: Vec<Member>,
}

impl Declaration {
    pub(crate) fn collect(export: &Export<'_>, renderer: &mut Renderer<'_>) -> Self {
        let mut declaration = Self::default();
        let mut header = export.definition.item.clone();
        header.name = Some(export.path().to_owned());

        match &mut header.inner {
            ItemEnum::Struct(definition) => {
                let fields = renderer.items(&struct_fields(&definition.kind));
                // For a caller, a private field has the same effect as the attribute.
                if fields
                    .iter()
                    .any(|field| field.visibility != Visibility::Public)
                {
                    header.attrs.push(Attribute::NonExhaustive);
                    definition.kind = StructKind::Unit;
                }
                declaration.add_data(&fields, &header.attrs, renderer);
                declaration.add_impls(&definition.impls, renderer);
            }
            ItemEnum::Enum(definition) => {
                let variants = renderer.items(&definition.variants);
                declaration.add_data(&variants, &header.attrs, renderer);
                declaration.add_impls(&definition.impls, renderer);
            }
            ItemEnum::Trait(definition) => {
                declaration.add_trait_items(&definition.items, renderer);
                declaration.add_impls(&definition.implementations, renderer);
            }
            ItemEnum::Use(import) => {
                import.name = format!("{} as {}", import.source, export.path());
            }
            _ => {}
        }

        declaration.header = renderer.add(&header);
        declaration
    }

    /// Adds fields or variants. The names of hidden ones count too if the type is exhaustive,
    /// because a new one breaks a struct literal or a `match`.
    fn add_data(&mut self, items: &[&Item], attributes: &[Attribute], renderer: &mut Renderer<'_>) {
        let is_exhaustive = !attributes.contains(&Attribute::NonExhaustive);

        for item in items {
            let is_public = matches!(item.visibility, Visibility::Public | Visibility::Default);
            if is_public && !is_hidden(item) {
                let fields = renderer.items(&variant_fields(item));
                self.data.push(Member::new(item, &fields, renderer));
            } else if is_exhaustive {
                let mut hidden = with_note(item, "hidden");
                if let ItemEnum::StructField(field_type) = &mut hidden.inner {
                    *field_type = Type::Infer;
                }
                self.data.push(Member::new(&hidden, &[], renderer));
            }
        }
    }

    /// A required method counts even if it is hidden, because every implementation needs it.
    fn add_trait_items(&mut self, ids: &[Id], renderer: &mut Renderer<'_>) {
        for item in renderer.items(ids) {
            let is_provided = matches!(&item.inner, ItemEnum::Function(method) if method.has_body);
            if !is_provided {
                self.items.push(Member::new(item, &[], renderer));
            } else if !is_hidden(item) {
                let provided = with_note(item, "provided");
                self.items.push(Member::new(&provided, &[], renderer));
            }
        }
    }

    fn add_impls(&mut self, ids: &[Id], renderer: &mut Renderer<'_>) {
        for item in renderer.items(ids) {
            let ItemEnum::Impl(block) = &item.inner else {
                continue;
            };
            if is_hidden(item) || is_implied(block) {
                continue;
            }

            let mut members = renderer.items(&block.items);
            if block.trait_.is_some() {
                members.retain(|member| matches!(member.inner, ItemEnum::AssocType { .. }));
                self.implementations
                    .push(Member::new(item, &members, renderer));
                continue;
            }

            members.retain(|member| is_documented(member));
            for member in members {
                self.items.push(if has_type_parameters(block) {
                    Member::new(item, &[member], renderer)
                } else {
                    Member::new(member, &[], renderer)
                });
            }
        }
    }
}

/// Returns whether an implementation needs no line. Almost every type has the auto traits, so they
/// are listed only where they are missing.
fn is_implied(block: &Impl) -> bool {
    let is_unstable = block
        .trait_
        .as_ref()
        .is_some_and(|name| UNSTABLE_TRAITS.contains(&name.path.as_str()));

    is_unstable || block.blanket_impl.is_some() || (block.is_synthetic && !block.is_negative)
}

fn has_type_parameters(block: &Impl) -> bool {
    let mut parameters = block.generics.params.iter();
    parameters.any(|parameter| matches!(parameter.kind, GenericParamDefKind::Type { .. }))
}

fn with_note(item: &Item, note: &str) -> Item {
    Item {
        name: item
            .name
            .as_ref()
            .map(|name| format!("/* {note} */ {name}")),
        ..item.clone()
    }
}

fn struct_fields(kind: &StructKind) -> Vec<Id> {
    match kind {
        StructKind::Unit => Vec::new(),
        StructKind::Tuple(fields) => fields.iter().flatten().copied().collect(),
        StructKind::Plain { fields, .. } => fields.clone(),
    }
}

fn variant_fields(item: &Item) -> Vec<Id> {
    let ItemEnum::Variant(variant) = &item.inner else {
        return Vec::new();
    };
    match &variant.kind {
        VariantKind::Plain => Vec::new(),
        VariantKind::Tuple(fields) => fields.iter().flatten().copied().collect(),
        VariantKind::Struct { fields, .. } => fields.clone(),
    }
}
