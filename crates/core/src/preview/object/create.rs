//! Previews the creation of an object, and warns if its namespace or CRD is missing.

use crate::model::finding::{Finding, ids};
use crate::model::live::Absence;
use crate::model::object::ObjectId;
use crate::model::shell::kubectl_command;
use crate::preview::api_server::refusal::RefusalCauses;
use crate::preview::api_server::{dry_run, refusal, undeclared};
use crate::preview::context::RootContext;
use crate::preview::controller::desired::desired_object;
use crate::preview::diff::normalize::normalized;
use crate::preview::diff::{differences, identity_only};
use crate::preview::identity::ManifestPair;
use crate::preview::schema::KindSchema;
use crate::preview::{Basis, ObjectAction, ObjectPreview, argocd, flux};

/// Fills in `preview` for an object that does not exist in the cluster.
pub(crate) fn preview_creation(
    pair: ManifestPair<'_>,
    absence: Absence,
    schema: &KindSchema,
    context: &RootContext<'_>,
    preview: &mut ObjectPreview,
) {
    preview.basis = Basis::Predicted;
    let Some(after) = pair.after else {
        // The object was removed from Git and is already gone from the cluster.
        preview.action = ObjectAction::Unchanged;
        return;
    };

    let skip_reason = if context.controller.method.is_flux() {
        flux::is_excluded(after).then(|| "an annotation tells Flux not to apply it".to_owned())
    } else {
        argocd::hook_type(after).map(argocd::hook_skip_reason)
    };
    if let Some(why) = skip_reason {
        preview.action = ObjectAction::Unchanged;
        preview.findings.push(Finding::note(ids::LEFT_ALONE, why));
        return;
    }

    let desired = desired_object(after, pair.id, context.controller, None);
    let mut value = desired.value;
    undeclared::remove_dropped_fields(&mut value, schema, context.controller);
    let sent = value.clone();
    schema.apply_defaults(&mut value);

    preview.action = ObjectAction::Create;
    preview.unsure_fields = desired.unsure_fields;
    dry_run::correct_creation(pair.id, &mut value, schema, context.live, preview);
    preview.effective_changes =
        differences(&identity_only(&value), &normalized(&value), &schema.root);
    if pair.before.is_some() {
        preview.findings.push(Finding::warn(
            ids::GONE_FROM_CLUSTER,
            "missing from the cluster; will be recreated",
        ));
    }

    preview
        .findings
        .extend(check_prerequisites(pair.id, absence, context));

    let undeclared = undeclared::refused_fields(pair.id, &sent, None, schema, context, preview);
    let causes = RefusalCauses {
        undeclared_fields: &undeclared,
        dry_run_error: dry_run::refusal_message(pair.id, preview, context),
        ..RefusalCauses::default()
    };
    refusal::adjust_creation(causes.into_refusal(), preview);
}

/// Reports a missing namespace or kind: as a note if the same deployed folder (root) creates it,
/// and otherwise as a warning.
fn check_prerequisites(
    id: &ObjectId,
    absence: Absence,
    context: &RootContext<'_>,
) -> Option<Finding> {
    let namespace = id.namespace.as_deref().unwrap_or_default();
    let (prerequisite, is_created) = match absence {
        Absence::Object => return None,
        Absence::Namespace => (
            format!("namespace `{namespace}`"),
            context.creates_namespace(id),
        ),
        Absence::Kind => (
            format!("kind `{}` of `{}`", id.kind, id.group),
            context.creates_kind(id),
        ),
    };

    if is_created {
        return Some(Finding::note(
            ids::MADE_IN_ORDER,
            format!("{prerequisite} is created first, by the same root"),
        ));
    }

    let message =
        format!("unverified: {prerequisite} does not exist, and this root does not create it");
    if absence == Absence::Kind {
        return Some(Finding::warn(ids::KIND_MISSING, message));
    }

    let hint = kubectl_command("create", "namespace", namespace, None);
    Some(Finding::warn(ids::NAMESPACE_MISSING, message).optional_hint(hint))
}
