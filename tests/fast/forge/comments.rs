//! Tests how the client maintains its comments on a pull request. A long report is split into
//! parts, one per comment. A hidden marker on the first line lets a later run update or delete them
//! without touching other comments.
//!
//! The client is the user `bot`, and works on pull request 5.

use leeward_adapters::forge::CommentCounts;

use crate::support::forge::fake::FakeForge;
use crate::support::forge::fixture::{ErrorText, preview_parts};

/// Returns the last line of each comment, which leaves out the marker.
fn comment_texts(fake: &FakeForge) -> Vec<String> {
    fake.state()
        .comments
        .iter()
        .map(|comment| comment.body.rsplit('\n').next().unwrap().to_owned())
        .collect()
}

#[test]
fn creates_updates_and_deletes_only_its_own_comments() {
    for fake in FakeForge::all() {
        fake.edit(|state| {
            state.add_comment("5", "ann", "hello");
            state.add_comment("5", "ann", &preview_parts(&["copied by a person"])[0]);
            state.add_comment("5", "system", "changed the title");
            state.add_comment("6", "bot", &preview_parts(&["of another pull request"])[0]);
        });
        let client = fake.client();
        let unrelated = comment_texts(&fake);
        let counts = |created, updated, removed| CommentCounts {
            created,
            updated,
            removed,
        };

        // Each step starts with the comments that the previous one left. The counts are the
        // comments created, updated and removed.
        for (texts, expected) in [
            (vec!["a", "b", "c"], counts(3, 0, 0)),
            (vec!["a", "b", "c"], counts(0, 0, 0)),
            (vec!["a", "x", "c"], counts(0, 1, 0)),
            (vec!["z"], counts(0, 1, 2)),
            (vec!["z"], counts(0, 0, 0)),
            (vec![], counts(0, 0, 1)),
            (vec![], counts(0, 0, 0)),
        ] {
            fake.server.clear_requests();
            assert_eq!(
                client
                    .sync_comments(5, "preview", &preview_parts(&texts))
                    .unwrap(),
                expected
            );

            let all_texts = comment_texts(&fake);
            assert_eq!(all_texts[..unrelated.len()], unrelated);
            assert_eq!(all_texts[unrelated.len()..], texts);

            let writes = expected.created + expected.updated + expected.removed;
            assert_eq!(fake.take_writes().len(), writes);
        }
    }
}

#[test]
fn an_oversized_or_unmarked_part_is_never_sent() {
    for fake in FakeForge::all() {
        let oversized_parts = preview_parts(&["short", &"x".repeat(1_000_000)]);
        let error = fake
            .client()
            .sync_comments(5, "preview", &oversized_parts)
            .unwrap_err();
        let message = ErrorText::new(&error, fake.server.port).message;
        let expected = format!(
            "a comment would have {} bytes, but ",
            oversized_parts[1].len()
        );
        assert!(message.starts_with(&expected), "{message}");

        for unmarked_parts in [
            vec!["no mark".to_owned()],
            // Part 2 of 2, in the position of the first part.
            preview_parts(&["a", "b"])[1..].to_vec(),
        ] {
            let error = fake
                .client()
                .sync_comments(5, "preview", &unmarked_parts)
                .unwrap_err();
            assert_eq!(
                ErrorText::new(&error, fake.server.port).message,
                "a part of `preview` is without its mark"
            );
        }

        assert_eq!(fake.server.request_lines(), Vec::<String>::new());
    }
}

#[test]
fn duplicate_comments_are_deleted_except_the_oldest() {
    for fake in FakeForge::all() {
        fake.edit(|state| {
            for _ in 0..3 {
                state.add_comment("5", "bot", &preview_parts(&["old"])[0]);
            }
        });
        let oldest_id = fake.state().comments[0].id;
        fake.client()
            .sync_comments(5, "preview", &preview_parts(&["new"]))
            .unwrap();
        let comments = fake.state().comments;

        assert_eq!(comments.len(), 1);
        assert_eq!(comments[0].id, oldest_id);
        assert_eq!(
            comments[0].body.as_str(),
            preview_parts(&["new"])[0].as_str()
        );
    }
}
