//! The published versions of the chart, and the version that a constraint selects.

use std::sync::LazyLock;

use regex::Regex;

use crate::model::version::Version;

/// The last patch version of each minor version, starting with 1.9.
const LAST_PATCHES: [u32; 12] = [1, 2, 6, 3, 7, 5, 1, 2, 1, 0, 2, 0];

const FIRST_MINOR: u32 = 9;

/// The chart versions from which on `appVersion` ends in `.1`, up to the next minor version.
const PATCHED_OPERATORS: [Version; 4] = [chart(14, 5), chart(15, 1), chart(16, 1), chart(19, 2)];

/// The same for the operator's own chart, `pxc-operator`.
const PATCHED_OPERATOR_CHARTS: [Version; 4] =
    [chart(14, 3), chart(15, 1), chart(16, 1), chart(19, 1)];

/// Matches one comparison of a constraint, such as `>= 1.15` or `1.12.x`.
static COMPARISON: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"([<>=~^]*) *v?([0-9xX*][^ ,]*)").expect("the pattern is constant")
});

/// Returns the chart version `1.MINOR.PATCH`.
pub(super) const fn chart(minor: u32, patch: u32) -> Version {
    Version {
        major: 1,
        minor,
        patch,
    }
}

/// The version of the chart that a release installs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChartVersion {
    pub(crate) version: Version,
    /// False if Git has a range or no version, so that the installed one may differ.
    pub(crate) is_exact: bool,
}

impl ChartVersion {
    /// Resolves a version or a range. Flux, Argo CD and Helm install the newest version in a range,
    /// so this returns the newest one that leeward knows. Returns `None` if it knows none.
    pub(crate) fn resolve(constraint: Option<&str>) -> Option<Self> {
        let constraint = constraint.map(str::trim).filter(|text| !text.is_empty());
        let constraint = constraint.unwrap_or("*");

        if let Ok(exact) = semver::Version::parse(constraint.trim_start_matches(['=', 'v'])) {
            let version = Version {
                major: exact.major.try_into().ok()?,
                minor: exact.minor.try_into().ok()?,
                patch: exact.patch.try_into().ok()?,
            };
            return (version >= chart(FIRST_MINOR, 0)).then_some(Self {
                version,
                is_exact: true,
            });
        }

        let ranges: Vec<semver::VersionReq> =
            (constraint.split("||").map(parse_range)).collect::<Option<_>>()?;
        let is_in_range = |version: &Version| {
            let version = semver::Version::new(1, version.minor.into(), version.patch.into());
            ranges.iter().any(|range| range.matches(&version))
        };
        Some(Self {
            version: published().filter(is_in_range).max()?,
            is_exact: false,
        })
    }

    /// Returns `false` for a range that may include releases which leeward does not know.
    pub(crate) fn has_known_minor(self) -> bool {
        self.is_exact || published().any(|version| version.minor > self.version.minor)
    }
}

fn published() -> impl Iterator<Item = Version> {
    (FIRST_MINOR..)
        .zip(LAST_PATCHES)
        .flat_map(|(minor, last)| (0..=last).map(move |patch| chart(minor, patch)))
}

/// Converts Helm's syntax, in which spaces separate comparisons and a bare version means `=`.
fn parse_range(text: &str) -> Option<semver::VersionReq> {
    let text = match text.split_once(" - ") {
        Some((lowest, highest)) => format!(">={lowest} <={highest}"),
        None => text.to_owned(),
    };

    let comparisons: Vec<String> = COMPARISON
        .captures_iter(&text)
        .map(|captures| match captures.extract() {
            (_, [_, "*" | "x" | "X"]) => ">=0".to_owned(),
            (_, ["", version]) => format!("={version}"),
            (_, [operator, version]) => format!("{operator}{version}"),
        })
        .collect();
    semver::VersionReq::parse(&comparisons.join(", ")).ok()
}

/// Returns the `appVersion` of a chart version, which is the version of its operator.
pub(super) fn app_version(version: Version) -> Version {
    with_operator_patch(version, &PATCHED_OPERATORS)
}

/// Returns the operator that a version or a range of the chart `pxc-operator` installs. That chart
/// has the same minor versions as `pxc-db`.
pub(crate) fn installed_operator(constraint: &str) -> Option<Version> {
    ChartVersion::resolve(Some(constraint))
        .filter(|chart| chart.has_known_minor())
        .map(|chart| with_operator_patch(chart.version, &PATCHED_OPERATOR_CHARTS))
}

fn with_operator_patch(version: Version, patched_charts: &[Version]) -> Version {
    let is_patched = patched_charts
        .iter()
        .any(|first| first.minor == version.minor && version >= *first);

    Version {
        patch: is_patched.into(),
        ..version
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_selects_the_newest_published_version() {
        let cases = [
            ("1.17.1", Some(("1.17.1", true))),
            ("v1.25.0", Some(("1.25.0", true))),
            ("1.12.x", Some(("1.12.3", false))),
            ("1.16", Some(("1.16.2", false))),
            ("~1.14.1", Some(("1.14.5", false))),
            (">= 1.15 <1.18", Some(("1.17.1", false))),
            ("1.13.0 - 1.15.0", Some(("1.15.0", false))),
            ("1.10.x || 1.11.x", Some(("1.11.6", false))),
            ("", Some(("1.20.0", false))),
            ("0.1.17", None),
            ("2.x", None),
            ("${VERSION}", None),
        ];

        for (constraint, expected) in cases {
            let resolved = ChartVersion::resolve(Some(constraint));
            let resolved = resolved.map(|found| (found.version.to_string(), found.is_exact));
            let expected = expected.map(|(version, is_exact)| (version.to_owned(), is_exact));
            assert_eq!(resolved, expected, "{constraint}");
        }
    }
}
