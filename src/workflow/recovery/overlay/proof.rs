//! Compares the build of a changed root with the plans of its clusters.

use std::collections::BTreeSet;

use leeward_adapters::builder::BuildOutput;
use leeward_core::model::incident::Stage;
use leeward_core::model::object::Object;
use leeward_core::plan::ClusterPlan;
use leeward_core::render::proof::{ProofInput, ProofMismatch, prove};
use serde_json::Value;

/// Checks that `built` differs from `base` exactly as the plans require.
pub(crate) fn prove_plans(
    plans: &[&ClusterPlan],
    base: &BuildOutput,
    built: &BuildOutput,
) -> Result<(), Box<ProofMismatch>> {
    let declared: BTreeSet<String> = plans
        .iter()
        .flat_map(|plan| declared_secrets(plan))
        .collect();
    let before: Vec<&Object> = base.objects.iter().map(|built| &built.object).collect();
    let after: Vec<&Object> = built.objects.iter().map(|built| &built.object).collect();

    prove(&ProofInput {
        plans,
        before: &before,
        after: &after,
        declared_secrets: &declared,
    })
}

/// Returns the Secrets that the plan's storages refer to. The user named them, so the build need
/// not contain them.
fn declared_secrets(plan: &ClusterPlan) -> Vec<String> {
    let Some(incident) = &plan.incident else {
        return Vec::new();
    };

    let mut secrets = Vec::new();
    for (name, storage) in &plan.desired_spec.storages {
        let is_target = incident.destination.storages.contains(name)
            || incident.destination.binlog_storage == *name;
        // A failback keeps every storage of the base.
        if is_target || incident.stage == Stage::Failback {
            let ca_secret = storage
                .value
                .pointer("/s3/caBundle/name")
                .and_then(Value::as_str);
            secrets.extend(storage.credentials_secret().map(str::to_owned));
            secrets.extend(ca_secret.map(str::to_owned));
        }
    }

    secrets
}
