//! Finds the archive that a pipeline installs, and its checksum, in a release of leeward.

use serde::Serialize;

use super::distribution::PROGRAM_REFS;
use crate::failure::{Failure, external, usage};
use crate::model::yaml;
use crate::suggestion::{Flag, Hint, placeholder};

/// The platform of the runners that the generated pipelines select.
pub(super) const TARGET: &str = "x86_64-unknown-linux-gnu";
const MAX_URL_BYTES: usize = 2048;

/// The URL of the folder that holds the files of one release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReleaseUrl(String);

/// An archive with its SHA-256 checksum. Without a URL, the checksum is that of the program itself, or
/// empty if it is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct PinnedArchive {
    pub url: String,
    pub sha256: String,
}

/// Whether a pipeline file installs a [`PinnedArchive`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InstallStatus {
    /// The file installs it.
    Pinned,
    /// The file installs it once the URL and the checksum are set.
    Unpinned,
    /// The file downloads the same version from a URL, and no release was named to replace that.
    SameVersion,
    /// The file cannot fetch the program from the repository, or its URL does not name the version.
    Outdated,
}

impl PinnedArchive {
    /// Returns the status of a pipeline file. `existing` is its text, or `None` for a new file.
    /// `version` is that of the running program.
    pub fn install_status(&self, existing: Option<&str>, version: &str) -> InstallStatus {
        let lacks = |part: &str| existing.is_some_and(|text| !text.contains(part));

        if self.url.is_empty()
            && let Some(url) = existing.and_then(find_archive_url)
        {
            if url.contains(version) {
                InstallStatus::SameVersion
            } else {
                InstallStatus::Outdated
            }
        } else if self.sha256.is_empty() {
            InstallStatus::Unpinned
        } else if self.url.is_empty() && lacks(PROGRAM_REFS) {
            InstallStatus::Outdated
        } else if lacks(&self.sha256) {
            InstallStatus::Unpinned
        } else {
            InstallStatus::Pinned
        }
    }
}

/// Returns the URL that a pipeline file sets, unless it is empty. Only that line is parsed, because
/// each CI system has the variable in another place.
fn find_archive_url(pipeline: &str) -> Option<String> {
    const VARIABLE: &str = "LEEWARD_ARCHIVE_URL";
    let line = pipeline
        .lines()
        .map(str::trim)
        .find(|line| line.starts_with(VARIABLE))?;
    let documents = yaml::parse_documents(line).ok()?;
    let url = documents.first()?[VARIABLE].as_str()?;
    (!url.is_empty()).then(|| url.to_owned())
}

impl ReleaseUrl {
    /// Accepts an HTTP or HTTPS URL that can be committed and that no CI system expands.
    pub fn parse(text: &str) -> Result<Self, Failure> {
        let rest = (text.strip_prefix("https://")).or_else(|| text.strip_prefix("http://"));
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._~:/%+[]".contains(c);
        let problem = match rest.map(|rest| rest.trim_end_matches('/')) {
            None | Some("") => "does not start with `https://HOST`",
            Some(_) if text.len() > MAX_URL_BYTES => "has more than 2048 characters",
            Some(rest) if !rest.chars().all(is_allowed) => {
                "has a user, a query or a special character"
            }
            Some(_) => return Ok(Self(text.trim_end_matches('/').to_owned())),
        };

        // The message leaves out the URL, because it may contain a password.
        Err(usage(format!("the release URL {problem}")).hint(Self::hint()))
    }

    /// Suggests naming another release.
    pub fn hint() -> Hint {
        Hint::flag(Flag::RELEASE_URL, placeholder("URL"))
    }

    pub fn checksums_url(&self) -> String {
        format!("{}/SHA256SUMS", self.0)
    }

    /// Finds the archive of `version` in `checksums`, the output of `sha256sum`.
    pub fn pin(&self, version: &str, checksums: &str) -> Result<PinnedArchive, Failure> {
        let name = format!("leeward-{version}-{TARGET}.tar.gz");
        let is_digest =
            |text: &str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());

        let digest = checksums.lines().find_map(|line| {
            let (digest, file) = line.split_once(' ')?;
            // `*` marks binary mode.
            let file = file.trim().trim_start_matches('*').trim_start_matches("./");
            (file == name && is_digest(digest)).then_some(digest)
        });
        let digest = digest.ok_or_else(|| {
            let url = self.checksums_url();
            external(format!("`{url}` has no checksum for `{name}`")).hint(Self::hint())
        })?;

        Ok(PinnedArchive {
            url: format!("{}/{name}", self.0),
            sha256: digest.to_ascii_lowercase(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_a_url_that_is_unsafe_to_commit() {
        for text in [
            "example.test/v1",
            "https://",
            "https://bot:hunter22@example.test/v1",
            "https://example.test/v1?token=hunter22",
            "https://example.test/${{ secrets.X }}",
        ] {
            let failure = ReleaseUrl::parse(text).unwrap_err();
            assert!(!failure.message.contains("hunter22"), "{failure}");
        }
    }

    #[test]
    fn a_file_installs_only_what_it_can_fetch() {
        use InstallStatus::{Outdated, Pinned, SameVersion, Unpinned};

        const URL: &str = "https://example.test/leeward.tar.gz";
        let downloads = Some("LEEWARD_ARCHIVE_URL: https://example.test/v1.0.0\n111");
        let downloads_older = Some("# 1.0.0\nLEEWARD_ARCHIVE_URL: https://example.test/v0.9.0");
        let fetches = Some("LEEWARD_ARCHIVE_URL: \"\"\n111 refs/programs/leeward");
        let cannot_fetch = Some("LEEWARD_ARCHIVE_URL: \"\"\n111");
        let reformatted = Some("  LEEWARD_ARCHIVE_URL: '' # unset\r\n111 refs/programs/leeward");

        for (url, sha256, existing, expected) in [
            ("", "111", None, Pinned),
            ("", "", None, Unpinned),
            ("", "111", fetches, Pinned),
            ("", "111", reformatted, Pinned),
            ("", "222", fetches, Unpinned),
            ("", "222", downloads, SameVersion),
            ("", "222", downloads_older, Outdated),
            (URL, "222", downloads, Unpinned),
            ("", "111", cannot_fetch, Outdated),
            ("", "", cannot_fetch, Unpinned),
            (URL, "222", cannot_fetch, Unpinned),
        ] {
            let archive = PinnedArchive {
                url: url.to_owned(),
                sha256: sha256.to_owned(),
            };
            let status = archive.install_status(existing, "1.0.0");
            assert_eq!(status, expected, "{archive:?} in {existing:?}");
        }
    }

    #[test]
    fn pins_only_the_archive_of_its_version_and_platform() {
        let release = ReleaseUrl::parse("https://example.test/v1/").unwrap();
        let line = |digit: &str, name: &str| format!("{} *{name}.tar.gz\r\n", digit.repeat(64));
        let checksums = line("1", "leeward-1.0.0-aarch64-unknown-linux-gnu")
            + &line("A", "leeward-1.0.0-x86_64-unknown-linux-gnu");

        let expected = PinnedArchive {
            url: "https://example.test/v1/leeward-1.0.0-x86_64-unknown-linux-gnu.tar.gz".into(),
            sha256: "a".repeat(64),
        };
        assert_eq!(release.pin("1.0.0", &checksums).unwrap(), expected);
        assert!(release.pin("1.0.1", &checksums).is_err());
    }
}
