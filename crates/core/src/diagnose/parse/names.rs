//! Replaces the names that users choose, because a bucket `quota-db` or a cluster `galera` would
//! otherwise look like a part of the error.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use crate::diagnose::text::line_text::regex;

/// Each form of a name. The groups are the text before and after the name.
static NAMES: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        // The fields of the operator's log.
        r#"("(?:name|backup|backup path|bucket|cluster|holder|job|storage)": ?")[^"]*(")"#,
        // The elements of an XML error that echo the request.
        r"|(<(?:Key|Prefix|BucketName|Resource|AWSAccessKeyId|StringToSign|CanonicalRequest)>)[^<]*()",
        r#"|(arn:aws[\w-]*:\w+:)[^\s"']+()"#,
        // mc quotes names with backticks.
        r"|()`[^`]*`()",
        r"|(\b(?:object|blob|stream:) )[^\s]+(: |\. Error message)",
        r"|(\b(?:[Bb]ucket|storage) )[^\s]+( does not exist| doesn't exist)",
    ))
});

/// Replaces each name in `line` with the word `name`.
pub(super) fn replace_names(line: &str) -> Cow<'_, str> {
    NAMES.replace_all(line, |found: &regex::Captures<'_>| {
        let context: Vec<&str> = found
            .iter()
            .skip(1)
            .flatten()
            .map(|part| part.as_str())
            .collect();
        context.join("name")
    })
}
