//! Reads the data of a generator from env files, literals and files, in that order, and encodes it.
//!
//! Error messages include neither values nor keys, because a malformed entry can put a secret in
//! the key.

use base64::Engine as _;

use super::accumulate::BuildTarget;
use super::error::{Result, invalid, unsupported};
use super::generator_entry::Generator;
use super::load::Loader;
use super::resolve::{Dialect, ResolvedScalar, resolve};

/// The longest supported line of an env file. kustomize silently drops the rest of the file at a
/// line of 64 KiB.
const MAX_LINE_BYTES: usize = 60_000;

const BASE64_LINE_LENGTH: usize = 70;

/// A key and its value.
pub(super) type DataPair = (String, Vec<u8>);

/// Returns the data of a generator.
pub(super) fn load_pairs(
    generator: &Generator,
    loader: &Loader<'_>,
    target: &BuildTarget,
) -> Result<Vec<DataPair>> {
    let root = &target.root;
    let mut pairs = Vec::new();
    for path in generator
        .envs
        .iter()
        .chain(Some(&generator.env).filter(|path| !path.is_empty()))
    {
        let env = loader.load(root, path)?;
        pairs.extend(parse_env_file(&env.bytes).map_err(|error| error.in_file(&env.path))?);
    }

    for (index, text) in generator.literals.iter().enumerate() {
        pairs.push(parse_literal(text, index)?);
    }

    for (index, text) in generator.files.iter().enumerate() {
        let (key, path) = parse_file_source(text, index)?;
        pairs.push((key.to_owned(), loader.load(root, path)?.bytes.to_vec()));
    }

    check_keys(&pairs)?;
    Ok(pairs)
}

/// Refuses duplicate keys, and keys that YAML would not read back as strings.
fn check_keys(pairs: &[DataPair]) -> Result<()> {
    let mut seen = std::collections::HashSet::new();
    for (index, (key, _)) in pairs.iter().enumerate() {
        let is_new = seen.insert(key);
        if !is_new {
            return Err(invalid(format!(
                "a generator repeats a key: entry {} of its data",
                index + 1
            )));
        }

        if key == "<<"
            || key.is_empty()
            || key.contains('\n')
            || resolve(key, Dialect::V3) != ResolvedScalar::Str
        {
            return Err(unsupported(format!(
                "the generated key of entry {}, which is no text",
                index + 1
            )));
        }
    }

    Ok(())
}

fn parse_env_file(bytes: &[u8]) -> Result<Vec<DataPair>> {
    let mut pairs = Vec::new();
    for (index, line) in bytes.split(|byte| *byte == b'\n').enumerate() {
        if line.len() > MAX_LINE_BYTES {
            return Err(unsupported(format!(
                "an env file with a line of more than {MAX_LINE_BYTES} bytes"
            )));
        }

        let line = line.strip_suffix(b"\r").unwrap_or(line);
        let text = std::str::from_utf8(line)
            .map_err(|_| invalid(format!("line {} is not UTF-8 text", index + 1)))?;
        let text = if index == 0 {
            text.strip_prefix('\u{FEFF}').unwrap_or(text)
        } else {
            text
        };
        let text = text.trim_start();
        let (key, value) = text.split_once('=').unwrap_or((text, ""));

        if !key.is_empty() && !text.starts_with('#') {
            pairs.push((key.to_owned(), value.as_bytes().to_vec()));
        }
    }

    Ok(pairs)
}

/// Parses `key=value` and removes quotes around the value. `index` identifies the entry in errors.
fn parse_literal(text: &str, index: usize) -> Result<DataPair> {
    let syntax_error = || {
        invalid(format!(
            "literal {} of a generator is not `key=value`",
            index + 1
        ))
    };
    let (key, value) = text
        .split_once('=')
        .filter(|(key, _)| !key.is_empty())
        .ok_or_else(syntax_error)?;
    let unquote = |quote| {
        value
            .strip_prefix(quote)
            .and_then(|rest| rest.strip_suffix(quote))
    };
    let value = unquote('"').or_else(|| unquote('\'')).unwrap_or(value);

    Ok((key.to_owned(), value.as_bytes().to_vec()))
}

/// Parses `[key=]path` into key and path. `index` identifies the entry in errors.
fn parse_file_source(text: &str, index: usize) -> Result<(&str, &str)> {
    let Some((key, path)) = text.split_once('=') else {
        return Ok((base_name(text), text));
    };
    if key.is_empty() || path.is_empty() || path.contains('=') {
        return Err(invalid(format!(
            "file {} of a generator is not `[key=]path`",
            index + 1
        )));
    }
    Ok((key, path))
}

/// Returns the last component of a path, like Go's `path.Base`.
fn base_name(path: &str) -> &str {
    match path.trim_end_matches('/').rsplit('/').next() {
        _ if path.is_empty() => ".",
        Some("") | None => "/",
        Some(name) => name,
    }
}

/// Encodes bytes as base64, wrapped as kustomize wraps it.
pub(super) fn base64_lines(bytes: &[u8]) -> String {
    let text = base64::engine::general_purpose::STANDARD.encode(bytes);
    if text.len() < BASE64_LINE_LENGTH {
        return text;
    }
    text.as_bytes()
        .chunks(BASE64_LINE_LENGTH)
        .flat_map(|line| [line, b"\n".as_slice()])
        .flatten()
        .map(|byte| char::from(*byte))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_env_files_as_kustomize_does() {
        let text = "\u{FEFF}A=1\r\n  # no\n\n  B = x = y \nC\n=skipped\n";
        let pairs: Vec<_> = parse_env_file(text.as_bytes()).unwrap();
        let pairs: Vec<_> = pairs
            .iter()
            .map(|(key, value)| (key.as_str(), std::str::from_utf8(value).unwrap()))
            .collect();
        assert_eq!(pairs, [("A", "1"), ("B ", " x = y "), ("C", "")]);
    }

    #[test]
    fn reads_literals_and_files_as_kustomize_does() {
        assert_eq!(
            parse_literal("a='x=\"y'", 0).unwrap(),
            ("a".to_owned(), b"x=\"y".to_vec())
        );
        assert_eq!(
            parse_literal("a=\"", 0).unwrap(),
            ("a".to_owned(), b"\"".to_vec())
        );

        let error = parse_literal("hunter2", 1).unwrap_err();
        assert_eq!(
            error,
            invalid("literal 2 of a generator is not `key=value`")
        );
        assert_eq!(
            parse_file_source("a/b.txt/", 0).unwrap(),
            ("b.txt", "a/b.txt/")
        );
        assert_eq!(parse_file_source("k=a/b", 0).unwrap(), ("k", "a/b"));
        assert!(parse_file_source("k=", 0).is_err());
    }
}
