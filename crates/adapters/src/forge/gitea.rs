//! The API of Gitea and Forgejo.
//!
//! Unlike GitHub, it refers to labels by id and cannot filter the list of pull requests by branch.
//! Its lookup by base and head returns an arbitrary match, so that is used only to test whether one
//! exists.

use leeward_core::model::percent;
use reqwest::Method;
use serde_json::{Value, json};

use super::api::{
    Api, ClosedSearch, LABEL_COLOR, LABEL_DESCRIPTION, ProjectClient, number_field, parse_pull,
    string_field,
};
use super::error::{ApiError, ApiErrorKind};
use super::kind::ForgeKind;
use super::types::{PullRequest, PullRequestSpec};

pub(super) struct Gitea;

struct GiteaLabel {
    name: String,
    id: u64,
}

impl Api for Gitea {
    fn list_pulls(
        &self,
        client: &ProjectClient,
        head: &str,
        closed: Option<ClosedSearch<'_>>,
    ) -> Result<Vec<PullRequest>, ApiError> {
        let open = list_in_state(client, head, "open", &|_| false)?;

        // There can be thousands of closed pull requests, so list them only if the branch has had
        // one.
        if open.is_empty()
            && let Some(closed) = closed
            && has_any_pull(client, head, closed.base)?
        {
            return list_in_state(client, head, "closed", closed.is_match);
        }
        Ok(open)
    }

    fn create(
        &self,
        client: &ProjectClient,
        spec: &PullRequestSpec,
    ) -> Result<PullRequest, ApiError> {
        // Set the labels at once, so that a concurrent run never sees the pull request without
        // them. An error is ignored here, because the caller adds missing labels afterwards and
        // reports it then.
        let labels = label_ids(client, &spec.labels).unwrap_or_default();
        let body = json!({
            "title": spec.title, "head": spec.head, "base": spec.base, "body": spec.body, "labels": labels,
        });
        let response = client.create("pulls", &body).map_err(|mut error| {
            // Gitea returns 404 both for a missing branch and for a project that the token cannot
            // see.
            if error.kind == ApiErrorKind::NotFound {
                let message = error.failure.message;
                error.failure.message = format!(
                    "{message}: no branch `{}` or `{}`, or no rights",
                    spec.head, spec.base
                );
            }
            error
        });

        parse_gitea_pull(&response?)
    }

    /// Gitea lets only an administrator of the repository cancel the merge of another user.
    fn cancel_auto_merge(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        match client.send(
            Method::DELETE,
            &format!("pulls/{number}/merge"),
            &Value::Null,
        ) {
            Err(error) if error.kind == ApiErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    fn add_labels(
        &self,
        client: &ProjectClient,
        number: u64,
        labels: &[String],
    ) -> Result<(), ApiError> {
        let labels = json!({"labels": label_ids(client, labels)?});
        client.send(Method::POST, &format!("issues/{number}/labels"), &labels)
    }
}

fn parse_gitea_pull(item: &Value) -> Result<PullRequest, ApiError> {
    parse_pull(item, ForgeKind::Gitea.profile().draft_prefixes)
}

/// Returns the pull requests of a branch in a state, the newest first. That is also Gitea's
/// default order, so the pages after a match of `is_last` are not read.
fn list_in_state(
    client: &ProjectClient,
    head: &str,
    state: &str,
    is_last: &dyn Fn(&PullRequest) -> bool,
) -> Result<Vec<PullRequest>, ApiError> {
    // When a branch is deleted, `ref` changes, but `label` keeps the branch name.
    let is_from_branch = |item: &&Value| {
        let is_head = item["head"]["label"] == head || item["head"]["ref"] == head;
        let is_from_fork = item["head"]["repo_id"] != item["base"]["repo_id"];
        is_head && !is_from_fork
    };
    let parse = |item: &Value| {
        Ok(PullRequest {
            head: head.to_owned(),
            ..parse_gitea_pull(item)?
        })
    };

    let items = client.list_until("pulls", &[("state", state)], |item| {
        is_from_branch(&item) && parse(item).is_ok_and(|pull| is_last(&pull))
    })?;
    let mut pulls: Vec<PullRequest> = items
        .iter()
        .filter(is_from_branch)
        .map(parse)
        .collect::<Result<_, ApiError>>()?;
    pulls.sort_by_key(|pull| std::cmp::Reverse(pull.number));

    Ok(pulls)
}

fn has_any_pull(client: &ProjectClient, head: &str, base: &str) -> Result<bool, ApiError> {
    match client.get(&format!(
        "pulls/{}/{}",
        percent::encode_segment(base),
        percent::encode_segment(head)
    )) {
        Ok(_) => Ok(true),
        Err(error) if error.kind == ApiErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Parses a list of labels and sorts it from oldest to newest.
fn parse_labels(items: &[Value]) -> Result<Vec<GiteaLabel>, ApiError> {
    let mut labels = Vec::new();
    for item in items {
        labels.push(GiteaLabel {
            name: string_field(item, "name"),
            id: number_field(item, "id")?,
        });
    }
    labels.sort_by_key(|label| label.id);
    Ok(labels)
}

/// Returns the labels of the project, followed by those of its organization.
fn list_labels(client: &ProjectClient) -> Result<Vec<GiteaLabel>, ApiError> {
    let mut labels = parse_labels(&client.list("labels", &[])?)?;
    match client.list(&format!("/orgs/{}/labels", client.owner()), &[]) {
        Ok(shared) => labels.extend(parse_labels(&shared)?),
        // The owner is not an organization, or the token cannot see it.
        Err(error) if matches!(error.kind, ApiErrorKind::NotFound | ApiErrorKind::Forbidden) => {}
        Err(error) => return Err(error),
    }
    Ok(labels)
}

/// Returns the ids of labels, after creating those that do not exist.
fn label_ids(client: &ProjectClient, wanted: &[String]) -> Result<Vec<u64>, ApiError> {
    let existing = if wanted.is_empty() {
        Vec::new()
    } else {
        list_labels(client)?
    };
    let mut ids = Vec::new();

    for name in wanted {
        match existing
            .iter()
            .find(|label| label.name.eq_ignore_ascii_case(name))
        {
            Some(label) => ids.push(label.id),
            None => ids.push(create_label(client, name)?),
        }
    }

    Ok(ids)
}

/// Creates a label. Gitea allows duplicate names, so the label is deleted again if a concurrent run
/// came first.
fn create_label(client: &ProjectClient, label: &str) -> Result<u64, ApiError> {
    let color = format!("#{LABEL_COLOR}");
    let body = json!({"name": label, "color": color, "description": LABEL_DESCRIPTION});
    let created_id = number_field(&client.create("labels", &body)?, "id")?;
    let oldest_id = list_labels(client)?
        .iter()
        .find(|existing| existing.name == label)
        .map_or(created_id, |existing| existing.id);

    if oldest_id != created_id {
        client.send(
            Method::DELETE,
            &format!("labels/{created_id}"),
            &Value::Null,
        )?;
    }

    Ok(oldest_id)
}
