//! Tests that updates of a description keep the text of users and happen only when the generated
//! content changes.

use leeward_core::model::incident::Stage;
use leeward_core::model::name::IncidentId;

use super::*;

fn marker() -> Marker {
    Marker::new(&IncidentId::parse("minio-a-1122").unwrap(), Stage::Protect)
}

fn spec(title: &str, body: &str) -> PullRequestSpec {
    PullRequestSpec {
        title: title.to_owned(),
        body: body.to_owned(),
        head: String::new(),
        base: String::new(),
        labels: Vec::new(),
        reviewers: Vec::new(),
        is_draft: false,
        moved_branch: false,
    }
}

#[test]
fn new_description_has_the_body_between_two_markers() {
    let text = new_description(&spec("title", "\n## What\n\ndone\n\n"), &marker());
    let (start, end) = text.split_once("\n## What\n\ndone\n\n").unwrap();
    assert_eq!(start, "<!-- leeward:minio-a-1122/protect -->");
    assert_eq!(
        end,
        "<!-- /leeward:minio-a-1122/protect title=aaf232064610 text=e2825adfd670 asked=e3b0c44298fc -->"
    );
    assert!(has_marker(&text, &marker()));
}

#[test]
fn unchanged_content_causes_no_edit_even_after_manual_changes() {
    let text = new_description(&spec("title", "body\nmore"), &marker());
    for text in [
        text.clone(),
        text.replace('\n', "\r\n"),
        text.replace("body", "b0dy, says a person"),
        format!("Read this first!\n\n{text}\n\nand this"),
        text.trim().to_owned() + "\n",
    ] {
        assert_eq!(
            plan_edit("title", &text, &spec("title", "body\nmore"), &marker()),
            PullRequestEdit::default(),
            "{text}"
        );
        assert_eq!(
            plan_edit(
                "Another title",
                &text,
                &spec("title", "body\nmore"),
                &marker()
            ),
            PullRequestEdit::default(),
            "{text}"
        );
    }
}

#[test]
fn new_content_replaces_only_the_generated_section() {
    let text = format!(
        "Before.\n{}\nAfter.",
        new_description(&spec("title", "body"), &marker())
    );
    let edit = plan_edit("title", &text, &spec("new title", "new body"), &marker());
    assert_eq!(edit.title.as_deref(), Some("new title"));

    let expected = format!(
        "Before.\n{}\nAfter.",
        new_description(&spec("new title", "new body"), &marker())
    );
    assert_eq!(edit.body, Some(expected));
}

#[test]
fn title_changed_by_a_user_is_never_overwritten() {
    let text = new_description(&spec("title", "body"), &marker());
    let once = plan_edit("theirs", &text, &spec("new title", "new body"), &marker());
    assert_eq!(once.title, None);

    let twice = plan_edit(
        "theirs",
        &once.body.unwrap(),
        &spec("newer title", "newer body"),
        &marker(),
    );

    assert_eq!(twice.title, None);
    assert_eq!(
        plan_edit(
            "theirs",
            &twice.body.unwrap(),
            &spec("newest", "newer body"),
            &marker()
        ),
        PullRequestEdit::default()
    );
}

#[test]
fn description_without_both_markers_is_not_edited() {
    let text = new_description(&spec("title", "body"), &marker());
    let truncated = &text[..text.find("<!-- /").unwrap()];
    assert!(has_marker(truncated, &marker()));
    assert_eq!(
        plan_edit("title", truncated, &spec("new", "new"), &marker()),
        PullRequestEdit::default()
    );
    let quoted = format!("> {}", text.replace('\n', "\n> "));
    assert!(!has_marker(&quoted, &marker()));
    assert!(!has_marker("", &marker()));
}

#[test]
fn ignores_markers_of_other_stages_and_incidents() {
    let other = Marker::new(&IncidentId::parse("minio-a-1122").unwrap(), Stage::Resume);
    let longer = Marker::new(
        &IncidentId::parse("minio-a-1122-2").unwrap(),
        Stage::Protect,
    );
    let text = new_description(&spec("title", "body"), &marker());
    assert!(!has_marker(&text, &other) && !has_marker(&text, &longer));
}

#[test]
fn requests_reviews_only_when_the_reviewers_change() {
    let with_reviewer = PullRequestSpec {
        reviewers: vec!["ann".to_owned()],
        ..spec("title", "body")
    };
    let text = new_description(&spec("title", "body"), &marker());
    let update = plan_edit("title", &text, &with_reviewer, &marker());

    assert!(update.reviewers_changed);
    assert_eq!(
        plan_edit("title", &update.body.unwrap(), &with_reviewer, &marker()),
        PullRequestEdit::default()
    );
}

// Patterns for random text. `\PC` matches any printable character.
const TITLE: &str = "\\PC{1,30}";
const BODY: &str = "(\\PC|\n|\r\n){0,80}";
const USER_TEXT: &str = "(\\PC|\n){0,40}";

proptest::proptest! {
    #[test]
    fn edits_are_idempotent_and_keep_the_surrounding_text(
        (old_title, new_title) in (TITLE, TITLE),
        (old_body, new_body) in (BODY, BODY),
        (before, after) in (USER_TEXT, USER_TEXT),
    ) {
        let old = spec(&old_title, &old_body);
        let text = format!("{before}\n{}\n{after}", new_description(&old, &marker()));
        assert_eq!(plan_edit(&old_title, &text, &old, &marker()), PullRequestEdit::default());

        let new = spec(&new_title, &new_body);
        let edit = plan_edit(&old_title, &text, &new, &marker());
        let title = edit.title.unwrap_or(old_title);
        let body = edit.body.unwrap_or(text);
        assert_eq!(title, new_title);
        assert!(body.starts_with(&format!("{before}\n")), "{body}");
        assert!(body.ends_with(&format!("\n{after}")), "{body}");

        // A second run finds nothing to change.
        assert_eq!(plan_edit(&title, &body, &new, &marker()), PullRequestEdit::default());
    }
}
