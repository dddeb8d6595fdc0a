//! Finds out from the files of a repository whether its Flux accepts a variable without a value.

use std::sync::LazyLock;

use memchr::memmem;
use regex::bytes::Regex;

/// Matches the image of kustomize-controller, and captures the version up to its minor number.
static IMAGE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"/kustomize-controller:v([0-9]+\.[0-9]+)\.").expect("the pattern is constant")
});
/// Matches the versions before 1.9, which replace an unset variable with an empty text.
static LENIENT_VERSION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"^(0\.[0-9]+|1\.[0-8])$").expect("the pattern is constant"));
/// If Git has one of these names, Flux may be *strict*: it may refuse an unset variable. The first
/// is the feature gate that makes older versions strict. The second is the kind that lets an
/// operator choose the version of Flux.
const OTHER_SETTINGS: [&str; 2] = ["StrictPostBuildSubstitutions", "FluxInstance"];

/// The installations of Flux in a repository, on any site.
#[derive(Debug, Default)]
pub struct FluxInGit {
    has_lenient_release: bool,
    may_be_strict: bool,
}

impl FluxInGit {
    pub fn add_file(&mut self, content: &[u8]) {
        let has = |text: &str| memmem::find(content, text.as_bytes()).is_some();
        // A kustomization may override the image's tag with `newTag`, which hides the version.
        let replaces_image = has("/kustomize-controller") && has("newTag");
        self.may_be_strict |= replaces_image || OTHER_SETTINGS.into_iter().any(has);

        for captures in IMAGE.captures_iter(content) {
            if LENIENT_VERSION.is_match(&captures[1]) {
                self.has_lenient_release = true;
            } else {
                self.may_be_strict = true;
            }
        }
    }

    /// Returns whether every installation in Git replaces an unset variable with an empty text.
    /// Returns `false` if Git does not show the version.
    pub fn accepts_unset_variables(&self) -> bool {
        self.has_lenient_release && !self.may_be_strict
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepts(files: &[&str]) -> bool {
        let mut flux = FluxInGit::default();
        for file in files {
            flux.add_file(file.as_bytes());
        }
        flux.accepts_unset_variables()
    }

    #[test]
    fn only_a_known_release_before_2_9_accepts_an_unset_variable() {
        let old = "image: ghcr.io/fluxcd/kustomize-controller:v1.8.1";
        assert!(accepts(&[old]));
        assert!(!accepts(&[]));

        for other in [
            "image: ghcr.io/fluxcd/kustomize-controller:v1.9.0",
            "image: ghcr.io/fluxcd/kustomize-controller:v1.10.2",
            "value: --feature-gates=StrictPostBuildSubstitutions=true",
            "images: [{name: ghcr.io/fluxcd/kustomize-controller, newTag: v1.9.0}]",
            "kind: FluxInstance",
        ] {
            assert!(!accepts(&[old, other]), "{other}");
        }
    }
}
