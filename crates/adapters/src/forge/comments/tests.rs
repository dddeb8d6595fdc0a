//! Tests the planning of comment updates.

use super::*;
use crate::forge::types::Author;

fn comment(id: u64, name: &str, body: &str) -> Comment {
    Comment {
        id,
        body: body.to_owned(),
        author: Author {
            name: name.to_owned(),
            is_bot: false,
        },
    }
}

fn part(number: usize, total: usize, text: &str) -> String {
    format!("<!-- leeward:preview part={number} of={total} -->\n{text}")
}

/// Plans the updates of the `preview` comments, as the user `bot`.
fn plan(comments: &[Comment], parts: &[String]) -> Vec<CommentOperation> {
    plan_operations(
        comments,
        &TokenUser::Named("bot".to_owned()),
        "preview",
        parts,
    )
}

#[test]
fn creates_missing_updates_changed_and_deletes_surplus_comments() {
    let existing = [
        comment(1, "ann", "hello"),
        comment(2, "bot", &part(1, 3, "one")),
        comment(3, "bot", &part(2, 3, "two")),
        comment(4, "bot", &part(3, 3, "three")),
    ];

    // An unchanged report needs no operation.
    assert_eq!(
        plan(
            &existing,
            &[part(1, 3, "one"), part(2, 3, "two"), part(3, 3, "three")]
        ),
        []
    );

    // A shorter report changes the total in every marker, and leaves one comment over.
    assert_eq!(
        plan(&existing, &[part(1, 2, "one"), part(2, 2, "more")]),
        [
            CommentOperation::Update {
                id: 2,
                text: part(1, 2, "one")
            },
            CommentOperation::Update {
                id: 3,
                text: part(2, 2, "more")
            },
            CommentOperation::Delete(4)
        ]
    );

    // Only the comment of another user exists.
    assert_eq!(
        plan(&existing[..1], &[part(1, 1, "one")]),
        [CommentOperation::Create(part(1, 1, "one"))]
    );

    // An empty report removes all comments of the bot.
    assert_eq!(
        plan(&existing, &[]),
        [
            CommentOperation::Delete(2),
            CommentOperation::Delete(3),
            CommentOperation::Delete(4)
        ]
    );
}

#[test]
fn keeps_the_oldest_duplicate() {
    let existing = [9, 5, 7].map(|id| comment(id, "bot", &part(1, 1, "one")));
    assert_eq!(
        plan(&existing, &[part(1, 1, "one")]),
        [CommentOperation::Delete(7), CommentOperation::Delete(9)]
    );
}

#[test]
fn ignores_comments_of_other_users_and_other_kinds() {
    let quoted = format!("> {}\n\nwhat is this?", part(1, 1, "one"));
    let existing = [
        comment(1, "ann", &part(1, 1, "copied")),
        comment(2, "bot", &quoted),
        comment(
            3,
            "bot",
            &part(1, 1, "other").replace(":preview", ":previews"),
        ),
        comment(4, "bot", "<!-- leeward:preview part=x of=1 -->"),
    ];

    assert_eq!(
        plan(&existing, &[part(1, 1, "one")]),
        [CommentOperation::Create(part(1, 1, "one"))]
    );
}

#[test]
fn ignores_line_endings_trailing_whitespace_and_the_case_of_the_author() {
    let existing = [comment(1, "BOT", &part(1, 1, "one\r\ntwo"))];
    assert_eq!(plan(&existing, &[part(1, 1, "one\ntwo\n")]), []);
}
