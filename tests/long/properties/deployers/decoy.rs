//! Files that look like the source of a cluster, although nothing deploys a cluster from them.

use serde_json::json;

use super::deployer::{Source, generate_manifest};
use crate::properties::helm::style::render;
use crate::support::random::Random;
use crate::support::repo::TestRepo;

const COMPONENT: &str = "\
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - db.yaml
";
const HEALTH_CHECK: &str = r#"locals {
  health_checks = [{
    apiVersion = "pxc.percona.com/v1"
    kind       = "PerconaXtraDBCluster"
  }]
}
"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decoy {
    /// A file for `kubectl patch`.
    PatchFragment,
    UnusedComponent,
    Mention,
    /// The values of Percona's chart `ps-db`.
    OtherOperator,
    /// A cluster of the same name and in the same form as the deployed one.
    ExampleCopy,
}

pub(super) const DECOYS: [Decoy; 5] = [
    Decoy::PatchFragment,
    Decoy::UnusedComponent,
    Decoy::Mention,
    Decoy::OtherOperator,
    Decoy::ExampleCopy,
];

impl Decoy {
    /// Writes the decoy. `source` is the form of the deployed cluster.
    pub(super) fn write(self, repo: &TestRepo, random: &mut Random, source: Source) {
        match self {
            Self::PatchFragment => {
                let mut patch = generate_manifest(random, "by-hand");
                patch["spec"] = json!({"backup": patch["spec"]["backup"]});
                repo.write("by-hand/backups.yaml", &render(random, &patch));
            }
            Self::UnusedComponent => {
                Source::PlainManifest.write(repo, random, "components/mysql");
                repo.write("components/mysql/kustomization.yaml", COMPONENT);
            }
            Self::Mention => repo.write("terraform/health.tf", HEALTH_CHECK),
            Self::OtherOperator => {
                let values = json!({
                    "mysql": {"clusterType": "group-replication", "size": 3},
                    "backup": generate_manifest(random, "wiki")["spec"]["backup"],
                });
                repo.write("wiki/values.yaml", &render(random, &values));
            }
            Self::ExampleCopy => {
                let folder = random.pick(&["examples/shop", "_old/shop"]);
                source.write(repo, random, folder);
            }
        }
    }
}
