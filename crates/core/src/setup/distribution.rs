//! Where a team keeps leeward on its own forge, so that the jobs can fetch it with their token.
//!
//! The program goes into the GitOps repository, under a reference that is neither a branch nor a tag.
//! All forges accept that, every job's token can read it, and a normal clone leaves it out. The image
//! goes into the forge's container registry.

use crate::model::config::ForgeName;
use crate::model::raw_url::RawUrl;
use crate::suggestion::{Hint, quoted};

/// The folder of references in which each program is named by its checksum.
pub(super) const PROGRAM_REFS: &str = "refs/programs/leeward";

/// An executable of leeward that the runners of the generated pipelines can start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    pub path: String,
    pub sha256: String,
}

impl Program {
    pub fn reference(&self) -> String {
        format!("{PROGRAM_REFS}/{}", self.sha256)
    }

    /// Returns the script that pushes a commit with only this file to `remote`.
    pub fn upload_script(&self, remote: &str) -> Hint {
        Hint::RepositoryScript(format!(
            "tree=$(printf '100755 blob %s\\tleeward\\n' \"$(git hash-object -w --no-filters {})\" | git mktree) && \
             commit=$(git commit-tree -m leeward \"$tree\") && git push --force {} \"$commit\":{}",
            quoted(&self.path),
            quoted(remote),
            self.reference()
        ))
    }
}

/// The container registry of a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Registry {
    /// `HOST[:PORT]`.
    pub host: String,
    /// The part of an image's name that follows the host, and belongs to the project or its owner.
    namespace: String,
    uses_tls: bool,
}

impl Registry {
    /// Returns the default registry of the forge at `web_url`. `project` is `OWNER/NAME`.
    pub fn for_project(forge: ForgeName, web_url: &str, project: &str) -> Self {
        let url = RawUrl::new(web_url);
        let scheme = url.scheme().unwrap_or_default();
        let authority = url.authority();
        let host = authority.split(':').next().unwrap_or_default();
        let owner = project.split('/').next().unwrap_or_default();

        let (host, namespace) = match forge {
            ForgeName::GitHub if host == "github.com" => ("ghcr.io".to_owned(), owner),
            ForgeName::GitHub => (format!("containers.{authority}"), owner),
            ForgeName::GitLab if host == "gitlab.com" => {
                ("registry.gitlab.com".to_owned(), project)
            }
            ForgeName::GitLab => (format!("{host}:5050"), project),
            ForgeName::Gitea | ForgeName::Forgejo => (authority.to_owned(), owner),
        };
        Self {
            host,
            namespace: namespace.to_ascii_lowercase(),
            uses_tls: scheme == "https",
        }
    }

    pub fn image(&self, version: &str) -> String {
        format!("{}/{}/leeward:{version}", self.host, self.namespace)
    }

    /// Returns whether an image belongs to the project, so that its token can pull it.
    pub fn has_image(&self, image: &str) -> bool {
        image.starts_with(&format!("{}/{}/", self.host, self.namespace))
    }

    /// Returns the script that copies the image archive of `version` to `image`. `PACKAGES` is left
    /// for the user to replace.
    pub fn upload_script(&self, image: &str, version: &str) -> Hint {
        let (login, copy) = if self.uses_tls {
            ("", "")
        } else {
            (" --tls-verify=false", " --dest-tls-verify=false")
        };
        Hint::Advice(format!(
            "skopeo login{login} {} && skopeo copy{copy} oci-archive:PACKAGES/leeward-{version}-{}.oci.tar {}",
            quoted(&self.host),
            super::release::TARGET,
            quoted(&format!("docker://{image}"))
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_forge_has_its_own_registry() {
        for (forge, web_url, image) in [
            (ForgeName::GitHub, "https://github.com", "ghcr.io/dba"),
            (
                ForgeName::GitHub,
                "https://gh.example",
                "containers.gh.example/dba",
            ),
            (
                ForgeName::GitLab,
                "https://gitlab.com",
                "registry.gitlab.com/dba/gitops",
            ),
            (
                ForgeName::GitLab,
                "https://gl.example:8443",
                "gl.example:5050/dba/gitops",
            ),
            (
                ForgeName::Gitea,
                "https://git.example:3000/git",
                "git.example:3000/dba",
            ),
        ] {
            let registry = Registry::for_project(forge, web_url, "DBA/gitops");
            assert_eq!(registry.image("1.2.3"), format!("{image}/leeward:1.2.3"));
            assert!(registry.has_image(&registry.image("2")));
        }
    }

    #[test]
    fn the_token_does_not_pull_the_images_of_others() {
        let registry = Registry::for_project(ForgeName::GitHub, "https://github.com", "dba/gitops");
        assert!(!registry.has_image("ghcr.io/dba-tools/leeward:1"));
        assert!(!registry.has_image("ghcr.io.example/dba/leeward:1"));
    }
}
