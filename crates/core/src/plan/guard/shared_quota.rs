//! Checks that clusters fit into the quota of a shared buffer together. A buffer is a temporary
//! backup target that takes one volume per backup.

use std::collections::BTreeMap;

use super::PlanFinding;
use super::volume::{max_volumes, target_quota, volume_size};
use crate::model::finding::{Finding, ids};
use crate::model::quantity::Quantity;
use crate::model::target::Target;
use crate::plan::ClusterPlan;
use crate::suggestion::{Flag, Hint};

const BYTES_PER_GIB: u128 = 1 << 30;

/// The combined demand on one buffer.
struct BufferUsage<'a> {
    bytes: u128,
    plan_indices: Vec<usize>,
    quota: &'a Quantity,
}

/// Refuses every cluster of a buffer whose quota is exceeded. `targets` has one item per plan.
pub(super) fn check(plans: &[ClusterPlan], targets: &[Option<Target>]) -> Vec<PlanFinding> {
    // The key includes the quota, because a cluster can override a target under the same name.
    let mut buffers: BTreeMap<(&str, u128), BufferUsage> = BTreeMap::new();
    for (index, (plan, target)) in plans.iter().zip(targets).enumerate() {
        if !plan.is_refused()
            && let Some(target) = target
            && let Some(quota) = target_quota(Some(target))
            && let Some(bytes) = peak_bytes(plan)
        {
            let empty = BufferUsage {
                bytes: 0,
                plan_indices: Vec::new(),
                quota,
            };
            let usage = buffers
                .entry((target.name(), quota.bytes()))
                .or_insert(empty);
            usage.bytes = usage.bytes.saturating_add(bytes);
            usage.plan_indices.push(index);
        }
    }

    let mut findings = Vec::new();
    for ((target, _quota_bytes), usage) in buffers {
        let BufferUsage {
            bytes,
            plan_indices,
            quota,
        } = usage;

        // The `volume` guard covers a single cluster.
        let count = plan_indices.len();
        if count == 1 || bytes <= quota.bytes() {
            continue;
        }

        let gib = bytes.div_ceil(BYTES_PER_GIB);
        let message = format!(
            "`{target}` needs up to {gib} GiB for {count} clusters: that exceeds the quota of {quota}"
        );
        let finding =
            Finding::refuse(ids::BUFFER_CAPACITY, message).hint(Hint::flag(Flag::RETENTION, 1));

        for plan_index in plan_indices {
            findings.push(PlanFinding {
                plan_index,
                finding: finding.clone(),
            });
        }
    }

    findings
}

/// Returns the most space that one cluster's volumes can take.
fn peak_bytes(plan: &ClusterPlan) -> Option<u128> {
    // All schedules share the single storage of a buffer.
    let storage_name = plan.incident.as_ref()?.destination.storages.first()?;
    let storage = plan.desired_spec.storages.get(storage_name)?;
    let volume_count = max_volumes(&plan.desired_spec, storage)?;
    Some(volume_size(storage)?.bytes().saturating_mul(volume_count))
}
