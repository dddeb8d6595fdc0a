//! Checks that no controller undoes what the operator changes in a cluster during a restore.
//!
//! The operator sets `pause`. To replay binlogs, it then starts one node without a proxy.

use serde_json::Value;

use super::pending::read_result;
use super::review::Review;
use crate::model::deployer::Deployer;
use crate::model::finding::ids;
use crate::model::flux::FluxObject;
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::preview::argocd::global_config::config_map_id;
use crate::preview::argocd::settings::ArgoSettings;
use crate::preview::controller::ignore_rules::{IgnoreRule, flux_ignore_rules};
use crate::preview::diff::field_path::{FieldPath, is_within};
use crate::preview::diff::normalize::annotation;
use crate::preview::flux;

const PAUSE: &str = "/spec/pause";
const CONDITION: &str = "whether a controller undoes the pause";

/// A controller that corrects changes to the live cluster.
struct DriftCorrection {
    ignore_rules: Vec<IgnoreRule>,
    /// The way to turn it off for the time of the restore.
    exemption: &'static str,
}

impl Review<'_> {
    pub(super) fn check_interference(&mut self) {
        let (restore, live) = (self.restore, self.live);
        let (Some(id), Some(cluster)) = (restore.cluster_id(), restore.cluster(live)) else {
            return self.skip(CONDITION, "the cluster was not read");
        };
        let deployer = restore.live_cluster(live).map(Deployer::from_object);
        if let Some(owner @ Deployer::Owner { .. }) = &deployer {
            let message = format!(
                "{owner} owns the cluster, and may undo the pause while the data is replaced"
            );
            return self.warn(
                ids::RESTORE_INTERRUPTED,
                message,
                "start the restore through that tool",
            );
        }

        let mut fields = self.contested_fields(cluster);
        if fields.is_empty() {
            return;
        }
        let Some(controller_id) = restore.cluster_controller_id(live) else {
            if deployer.is_none() {
                self.skip(CONDITION, "Git does not name the cluster's controller");
            }
            return;
        };
        let in_git = restore
            .declared_controller()
            .map(|object| &object.value)
            .filter(|value| value.is_object());
        let controller = match (read_result(live, &controller_id), in_git) {
            (ReadResult::Found(controller), _) | (_, Some(controller)) => controller,
            (ReadResult::Unread(error), None) => return self.skip_unread(CONDITION, error),
            (ReadResult::Absent(_), None) => {
                return self.skip(CONDITION, &format!("`{controller_id}` is not on this site"));
            }
        };
        let Some(correction) = self.find_drift_correction(&controller_id, controller, cluster)
        else {
            return;
        };

        for rule in correction
            .ignore_rules
            .iter()
            .filter(|rule| rule.may_apply_to(&id))
        {
            if rule.has_expressions || !rule.managers.is_empty() {
                return self.skip(
                    CONDITION,
                    &format!(
                        "leeward does not evaluate `{}` of `{controller_id}`",
                        rule.location
                    ),
                );
            }
            fields.retain(|field| {
                !rule
                    .paths
                    .iter()
                    .any(|path| is_within(field, &path.pointer()))
            });
        }
        if !fields.is_empty() {
            self.warn_about_reset(&controller_id, &fields, correction.exemption);
        }
    }

    /// Returns the pointers to the fields that the operator changes and that the manifest sets.
    fn contested_fields(&self, cluster: &Value) -> Vec<&'static str> {
        let spec = &cluster["spec"];
        // The chart always renders `pause` and the sizes, whether or not leeward's model has them.
        let is_from_chart = self
            .restore
            .declared_cluster
            .as_ref()
            .is_some_and(|cluster| cluster.is_from_chart);
        let has_proxy =
            |name: &str| spec[name]["enabled"] == true && spec[name]["size"].as_u64() > Some(0);
        let has_several_nodes = spec["pxc"]["size"]
            .as_u64()
            .map_or(is_from_chart, |size| size > 1);
        let replays = self.restore.has_pitr();

        let candidates = [
            (PAUSE, is_from_chart || spec["pause"] == false),
            ("/spec/pxc/size", replays && has_several_nodes),
            ("/spec/haproxy/size", replays && has_proxy("haproxy")),
            ("/spec/proxysql/size", replays && has_proxy("proxysql")),
            (
                "/spec/unsafeFlags/pxcSize",
                replays && spec["unsafeFlags"]["pxcSize"] == false,
            ),
            (
                "/spec/unsafeFlags/proxySize",
                replays && spec["unsafeFlags"]["proxySize"] == false,
            ),
        ];
        candidates
            .into_iter()
            .filter_map(|(pointer, is_set)| is_set.then_some(pointer))
            .collect()
    }

    fn find_drift_correction(
        &mut self,
        id: &ObjectId,
        controller: &Value,
        cluster: &Value,
    ) -> Option<DriftCorrection> {
        let flux_object = FluxObject(controller);
        match id.kind.as_str() {
            "Kustomization" => {
                // A suspended Kustomization has to be resumed if it also applies the Restore.
                let stays_suspended = flux_object.is_suspended()
                    && self
                        .restore
                        .declared_cluster
                        .as_ref()
                        .is_none_or(|cluster| !cluster.is_applied_with_restore);
                let is_exempt = flux::is_excluded(cluster)
                    || flux::has_policy(cluster, "ssa", "IfNotPresent")
                    || self
                        .restore
                        .live_cluster(self.live)
                        .is_some_and(flux::is_excluded);
                (!stays_suspended && !is_exempt).then(|| DriftCorrection {
                    ignore_rules: flux_ignore_rules(&controller["spec"]),
                    exemption: "annotate the cluster with `kustomize.toolkit.fluxcd.io/reconcile: disabled`",
                })
            }
            "HelmRelease" => {
                let detection = flux_object.drift_correction()?;
                let is_exempt = annotation(cluster, "helm.toolkit.fluxcd.io/driftDetection")
                    == Some("disabled");
                (!flux_object.is_suspended() && !is_exempt).then(|| DriftCorrection {
                    ignore_rules: flux_ignore_rules(detection),
                    exemption: "first set `driftDetection.mode: warn` in the HelmRelease",
                })
            }
            _ => {
                let global_config =
                    read_result(self.live, &config_map_id(id.namespace.as_deref())).found();
                let settings = ArgoSettings::from_application(controller, global_config);
                if !settings.self_heal || settings.pause_reason.is_some() {
                    self.skip("later syncs", &format!("another sync of `{id}` during the restore would undo the operator's changes"));
                    return None;
                }
                Some(DriftCorrection {
                    ignore_rules: settings.ignore_rules,
                    exemption: "first turn `selfHeal` off in the Application",
                })
            }
        }
    }

    fn warn_about_reset(&mut self, controller: &ObjectId, fields: &[&str], exemption: &str) {
        let names: Vec<String> = fields
            .iter()
            .map(|pointer| format!("`{}`", FieldPath::parse(pointer).dotted()))
            .collect();
        let effect = if fields.contains(&PAUSE) {
            "starts the database while its data is replaced"
        } else {
            "can stall the replay of binlogs, or let clients write during it"
        };
        self.warn(
            ids::RESTORE_INTERRUPTED,
            format!(
                "`{controller}` resets {} of the cluster during the restore, which {effect}",
                names.join(", ")
            ),
            format!("{exemption}, and undo that when the Restore has ended"),
        );
    }
}
