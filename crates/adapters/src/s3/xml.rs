//! Reads the XML in S3 responses.
//!
//! An error body may be truncated, or may be an HTML page from a proxy. The reader therefore
//! streams events and uses whatever precedes the first syntax error, instead of requiring a
//! well-formed document.

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;

/// Returns the text of the first element called `name`, or `None` if it is missing or not closed.
pub(super) fn element_text(xml: &str, name: &str) -> Option<String> {
    let mut reader = XmlReader::new(xml);
    reader.skip_to(name)?;
    reader.read_text(name)
}

/// Returns whether an element called `name` starts in `xml`. It does not have to be closed.
pub(super) fn has_element(xml: &str, name: &str) -> bool {
    let mut reader = XmlReader::new(xml);
    loop {
        let remaining = reader.remaining();
        match reader.next_event() {
            Some(Event::Start(tag) | Event::Empty(tag)) if tag.name().0 == name => return true,
            Some(_) => {}
            // The input may end among the element's attributes.
            None => return remaining.starts_with(&format!("<{name} ")),
        }
    }
}

/// A streaming reader that tolerates unbalanced tags and unescaped ampersands.
pub(super) struct XmlReader<'a> {
    source: &'a str,
    reader: Reader<&'a [u8]>,
}

impl<'a> XmlReader<'a> {
    pub(super) fn new(source: &'a str) -> Self {
        let mut reader = Reader::from_str(source);

        let config = reader.config_mut();
        config.allow_dangling_amp = true;
        config.allow_unmatched_ends = true;
        config.check_end_names = false;

        Self { source, reader }
    }

    /// Returns `None` at the end of the input or at a syntax error.
    pub(super) fn next_event(&mut self) -> Option<Event<'a>> {
        match self.reader.read_event() {
            Ok(Event::Eof) | Err(_) => None,
            Ok(event) => Some(event),
        }
    }

    /// Returns the input that has not been read yet.
    pub(super) fn remaining(&self) -> &'a str {
        let position = usize::try_from(self.reader.buffer_position()).unwrap_or(usize::MAX);
        self.source.get(position..).unwrap_or_default()
    }

    /// Advances past the next start tag called `name`. Returns `None` if there is none.
    pub(super) fn skip_to(&mut self, name: &str) -> Option<()> {
        loop {
            if let Event::Start(tag) = self.next_event()?
                && tag.name().0 == name
            {
                return Some(());
            }
        }
    }

    /// Reads up to the end tag called `name`, resolving entities and CDATA. Returns `None` if the
    /// element is not closed.
    pub(super) fn read_text(&mut self, name: &str) -> Option<String> {
        let mut text = String::new();
        loop {
            let before = self.remaining();
            match self.next_event()? {
                Event::End(tag) if tag.name().0 == name => return Some(text),
                Event::Start(tag) if tag.name().0 == name => return None,
                Event::CData(data) => text.push_str(&data),
                Event::GeneralRef(entity) => match entity.resolve_char_ref() {
                    Ok(Some(character)) => text.push(character),
                    _ => text.push_str(resolve_xml_entity(&entity).unwrap_or("\u{fffd}")),
                },
                // Copy the source text of the event. That includes nested markup, so that a secret
                // with an unescaped `<` stays intact and can be redacted later.
                _ => {
                    let consumed = before.strip_suffix(self.remaining())?;
                    text.push_str(consumed);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_text_with_attributes_cdata_and_entities() {
        for (xml, expected) in [
            (
                "<Error xmlns='s3'><Code note=\"a>b\">x</Code ></Error>",
                "x",
            ),
            ("<Code>a<![CDATA[</Code>&amp;]]>b</Code>", "a</Code>&amp;b"),
            (
                "<Code>&lt;&gt;&quot;&apos;&#49;&#x32;&amp;lt;</Code>",
                "<>\"'12&lt;",
            ),
            ("<Code>a&amp;b & c</Code>", "a&b & c"),
            ("<Code>&nbsp;&#xD800;</Code>", "\u{fffd}\u{fffd}"),
            ("<Code> ä<b>c </Code>", " ä<b>c "),
            ("<!-- <Code>a</Code> --><Code>b</Code><Code>c</Code>", "b"),
            ("upstream: </p><br><Code>x</Code><Mess", "x"),
        ] {
            assert_eq!(
                element_text(xml, "Code").as_deref(),
                Some(expected),
                "{xml}"
            );
        }
    }

    #[test]
    fn an_unclosed_element_is_found_but_has_no_text() {
        for xml in [
            "<Code>x",
            "<Code>x</Co",
            "<Code><![CDATA[x",
            "<Code>x&am",
            "\n<Code xmlns=\"ht",
        ] {
            assert!(has_element(xml, "Code"), "{xml}");
            assert_eq!(element_text(xml, "Code"), None, "{xml}");
        }
    }

    #[test]
    fn finds_nothing_in_other_formats() {
        for text in [
            "",
            "Code",
            "<",
            "<!",
            "<code>x</code>",
            "<Codes>x</Codes>",
            "{\"Code\": 1}",
            "\0\u{fffd}",
        ] {
            assert!(!has_element(text, "Code"), "{text}");
            assert_eq!(element_text(text, "Code"), None, "{text}");
        }
    }
}
