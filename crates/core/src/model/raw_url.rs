//! Splits an address as a manifest, a flag or a log has it.
//!
//! `url::Url` does not suit these addresses. They can lack a scheme, have a variable or a
//! placeholder in any part, and must keep their spelling.

use super::placeholder::find_delimiter;

const SCHEME_SEPARATOR: &str = "://";

/// The parts of `[SCHEME://]AUTHORITY[/PATH]`. They are neither validated nor normalized.
#[derive(Debug, Clone, Copy)]
pub struct RawUrl<'a> {
    text: &'a str,
    scheme: Option<&'a str>,
    without_scheme: &'a str,
}

impl<'a> RawUrl<'a> {
    pub fn new(text: &'a str) -> Self {
        let parts = text.split_once(SCHEME_SEPARATOR);
        Self {
            text,
            scheme: parts.map(|(scheme, _)| scheme),
            without_scheme: parts.map_or(text, |(_, rest)| rest),
        }
    }

    pub fn scheme(self) -> Option<&'a str> {
        self.scheme
    }

    /// Returns the authority and the path.
    pub fn without_scheme(self) -> &'a str {
        self.without_scheme
    }

    /// Returns `[USER_INFO@]HOST[:PORT]`.
    pub(crate) fn authority(self) -> &'a str {
        let end = find_delimiter(self.without_scheme, &['/']);
        &self.without_scheme[..end.unwrap_or(self.without_scheme.len())]
    }

    /// Returns `USER[:PASSWORD]`.
    pub fn user_info(self) -> Option<&'a str> {
        let (user_info, _) = self.authority().rsplit_once('@')?;
        Some(user_info)
    }

    /// Returns the path with its first slash, or an empty string.
    pub fn path(self) -> &'a str {
        &self.without_scheme[self.authority().len()..]
    }

    /// Returns the scheme and the authority.
    pub fn without_path(self) -> &'a str {
        &self.text[..self.text.len() - self.path().len()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_an_address_without_changing_it() {
        let url = RawUrl::new("HTTPS://user:p@ss@${HOST}:443/bucket/folder/");

        assert_eq!(url.scheme(), Some("HTTPS"));
        assert_eq!(url.user_info(), Some("user:p@ss"));
        assert_eq!(url.without_path(), "HTTPS://user:p@ss@${HOST}:443");
        assert_eq!(url.path(), "/bucket/folder/");
    }

    #[test]
    fn the_scheme_and_the_path_are_optional() {
        let url = RawUrl::new("minio:9000");

        assert_eq!(url.scheme(), None);
        assert_eq!(url.authority(), "minio:9000");
        assert_eq!(url.path(), "");
    }

    #[test]
    fn a_slash_in_a_placeholder_does_not_start_the_path() {
        let url = RawUrl::new("https://<path:kv/data/s3#host>/bucket");

        assert_eq!(url.authority(), "<path:kv/data/s3#host>");
        assert_eq!(url.path(), "/bucket");
    }
}
