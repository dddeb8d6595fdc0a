//! Finds the operator that a commit deploys beside each cluster.

use std::collections::BTreeMap;

use leeward_core::discovery::{self, Root};
use leeward_core::integrity::RestoreVersions;
use leeward_core::model::cluster::ClusterId;
use leeward_core::model::path::RepoPath;
use leeward_core::model::version::Version;
use leeward_core::version_check::{DeclaredOperator, may_declare_operator};

use super::{DeclaredOperators, Deployment, cached};

impl Deployment {
    /// Returns the operator that `root` deploys itself, or that another root deploys to its site.
    pub(crate) fn declared_operator(&self, root: &RepoPath) -> anyhow::Result<DeclaredOperator> {
        let operators = cached(&self.operators, || self.find_operators())?;
        Ok(operators.get(root).cloned().unwrap_or_default())
    }

    /// Returns the version in the operator's manifest, or else in `leeward.yaml`. If neither can be
    /// read, the version is unknown.
    pub(crate) fn operator_version(&self, cluster: &ClusterId) -> Option<Version> {
        self.deployed_operator_version(&cluster.root).or_else(|| {
            let configured = &self.config().ok()?.cluster(cluster)?.operator_version;
            RestoreVersions::parse(configured.as_deref(), "").operator
        })
    }

    pub(super) fn deployed_operator_version(&self, root: &RepoPath) -> Option<Version> {
        self.declared_operator(root).unwrap_or_default().version()
    }

    fn find_operators(&self) -> anyhow::Result<DeclaredOperators> {
        let operator_roots = self.find_operator_roots()?;
        if operator_roots.is_empty() {
            return Ok(DeclaredOperators::new());
        }
        let inventory = self.inventory_including(&operator_roots)?;

        let mut operators = DeclaredOperators::new();
        for source in &operator_roots {
            let built = self.build_as_applied(source)?;
            for root in &inventory.discovery.roots {
                if inventory.share_site(&root.path, &source.path) {
                    let operator = operators.entry(root.path.clone()).or_default();
                    for built in &built.objects {
                        operator.add(&built.object.value);
                    }
                }
            }
        }
        Ok(operators)
    }

    /// Returns the roots that read a file which mentions the operator, so that no others are built.
    fn find_operator_roots(&self) -> anyhow::Result<Vec<Root>> {
        let tree = self.tree()?;
        let mut mentions = BTreeMap::new();
        let mut roots = Vec::new();
        for root in self
            .deployed_roots()?
            .iter()
            .filter(|root| !root.is_values_file())
        {
            // A root with an unreadable file does not build. Its operator stays unknown.
            let inputs = match root.kustomization {
                Some(_) => discovery::list_local_inputs(&tree, &root.path).unwrap_or_default(),
                None => root.manifests.iter().cloned().collect(),
            };
            let has_mention = inputs.into_iter().any(|file| {
                *mentions.entry(file).or_insert_with_key(|file| {
                    discovery::read_build_input(&tree, file)
                        .is_ok_and(|bytes| may_declare_operator(&bytes))
                })
            });
            if has_mention {
                roots.push(root.clone());
            }
        }
        Ok(roots)
    }
}
