//! Extracts code, headings and links from the pages of the manual.

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag};

fn parse(page: &str) -> Parser<'_> {
    Parser::new_ext(page, Options::ENABLE_TABLES)
}

/// Returns the text of each element whose start tag is selected.
fn element_texts(page: &str, is_selected: impl Fn(&Tag<'_>) -> bool) -> Vec<String> {
    let mut texts = Vec::new();
    let mut events = parse(page);
    while let Some(event) = events.next() {
        if let Event::Start(tag) = event
            && is_selected(&tag)
        {
            let end = Event::End(tag.to_end());
            let content = events.by_ref().take_while(|event| *event != end);
            let parts = content.filter_map(|event| match event {
                Event::Text(text) | Event::Code(text) => Some(text.into_string()),
                _ => None,
            });
            texts.push(parts.collect());
        }
    }
    texts
}

pub(crate) fn code_blocks(page: &str, language: &str) -> Vec<String> {
    element_texts(page, |tag| {
        *tag == Tag::CodeBlock(CodeBlockKind::Fenced(language.into()))
    })
}

pub(crate) fn headings(page: &str) -> Vec<String> {
    element_texts(page, |tag| matches!(tag, Tag::Heading { .. }))
}

pub(crate) fn code_spans(page: &str) -> Vec<String> {
    let spans = parse(page).filter_map(|event| match event {
        Event::Code(text) => Some(text.into_string()),
        _ => None,
    });
    spans.collect()
}

/// Returns the destinations of links and images, including those of `<img>` tags.
pub(crate) fn links(page: &str) -> Vec<String> {
    let links = parse(page).filter_map(|event| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
            Some(dest_url.into_string())
        }
        Event::Html(html) | Event::InlineHtml(html) => {
            let (_, rest) = html.split_once("src=\"")?;
            rest.split('"').next().map(str::to_owned)
        }
        _ => None,
    });
    links.collect()
}
