//! The API of GitHub and GitHub Enterprise.

use leeward_core::model::percent;
use serde_json::{Value, json};

use super::api::{
    Api, ClosedSearch, LABEL_COLOR, LABEL_DESCRIPTION, ProjectClient, parse_pull, string_field,
};
use super::error::{ApiError, ApiErrorKind};
use super::types::{PullRequest, PullRequestSpec};

/// GitHub marks a draft with a field instead of a title prefix.
const NO_DRAFT_PREFIXES: &[&str] = &[];

/// Leads from `/api/v3/` of GitHub Enterprise to `/api/graphql`, and from the root of `api.github.com`
/// to `/graphql`.
const GRAPHQL_PATH: &str = "/../graphql";
const DISABLE_AUTO_MERGE: &str = "mutation($id: ID!) { disablePullRequestAutoMerge(input: {pullRequestId: $id}) { clientMutationId } }";

pub(super) struct GitHub;

impl Api for GitHub {
    fn list_pulls(
        &self,
        client: &ProjectClient,
        head: &str,
        _closed: Option<ClosedSearch<'_>>,
    ) -> Result<Vec<PullRequest>, ApiError> {
        let qualified_head = format!("{}:{head}", client.owner());
        let query = [
            ("head", qualified_head.as_str()),
            ("state", "all"),
            ("sort", "created"),
            ("direction", "desc"),
        ];
        let items = client.list("pulls", &query)?;

        // A fork can have a branch with the same name.
        let is_from_branch = |item: &&Value| {
            item["head"]["ref"] == head
                && string_field(&item["head"]["repo"], "full_name")
                    .eq_ignore_ascii_case(&client.name)
        };
        items
            .iter()
            .filter(is_from_branch)
            .map(|item| parse_pull(item, NO_DRAFT_PREFIXES))
            .collect()
    }

    fn create(
        &self,
        client: &ProjectClient,
        spec: &PullRequestSpec,
    ) -> Result<PullRequest, ApiError> {
        let body = json!({
            "title": spec.title, "head": spec.head, "base": spec.base, "body": spec.body, "draft": spec.is_draft,
        });
        match client.create("pulls", &body) {
            // GitHub reports a duplicate as a validation error, but callers expect a conflict.
            Err(error)
                if error.kind == ApiErrorKind::Rejected
                    && error.failure.message.contains("already exists") =>
            {
                Err(ApiError {
                    kind: ApiErrorKind::Conflict,
                    ..error
                })
            }
            response => parse_pull(&response?, NO_DRAFT_PREFIXES),
        }
    }

    /// Only the GraphQL API can do this. GitHub itself refuses a push to a branch in a merge queue.
    fn cancel_auto_merge(&self, client: &ProjectClient, number: u64) -> Result<(), ApiError> {
        let pull = client.get(&format!("pulls/{number}"))?;
        if pull["auto_merge"].is_null() {
            return Ok(());
        }

        let body = json!({"query": DISABLE_AUTO_MERGE, "variables": {"id": pull["node_id"]}});
        let response = client.create(GRAPHQL_PATH, &body)?;
        // GraphQL reports errors with the status 200.
        if response["data"]["disablePullRequestAutoMerge"].is_null() {
            let message = "GitHub has refused to disable auto-merge";
            return Err(ApiError::new(ApiErrorKind::Rejected, message));
        }
        Ok(())
    }

    fn add_labels(
        &self,
        client: &ProjectClient,
        number: u64,
        labels: &[String],
    ) -> Result<(), ApiError> {
        labels
            .iter()
            .try_for_each(|label| create_label_if_missing(client, label))?;
        client.send(
            reqwest::Method::POST,
            &format!("issues/{number}/labels"),
            &json!({"labels": labels}),
        )
    }
}

fn create_label_if_missing(client: &ProjectClient, label: &str) -> Result<(), ApiError> {
    match client.get(&format!("labels/{}", percent::encode_segment(label))) {
        Err(error) if error.kind == ApiErrorKind::NotFound => {}
        response => return response.map(drop),
    }

    match client.create(
        "labels",
        &json!({"name": label, "color": LABEL_COLOR, "description": LABEL_DESCRIPTION}),
    ) {
        // A concurrent run has just created it.
        Err(error)
            if error.kind == ApiErrorKind::Rejected
                && error.failure.message.contains("already_exists") =>
        {
            Ok(())
        }
        response => response.map(drop),
    }
}
