//! Tests the escaping of GitLab quick actions.

use super::*;

#[test]
fn escapes_quick_actions_outside_code_blocks() {
    let text = "/merge\n a\n  /close\n/ x\n```\n/kept\n~~~\n```\n/label ~x\n//x\n";
    let expected = "\\/merge\n a\n  \\/close\n/ x\n```\n/kept\n~~~\n```\n\\/label ~x\n//x\n";
    assert_eq!(escape_quick_actions(text), expected);
    assert_eq!(escape_quick_actions(expected), expected);
}

#[test]
fn escapes_a_quick_action_after_a_line_that_only_resembles_a_fence() {
    for code in [
        // The inner fence is too short to end the block.
        "````\n```\n````",
        // A closing fence has no text after it.
        "```\n```yaml\n```",
        "```inline code```",
    ] {
        let escaped = escape_quick_actions(&format!("{code}\n/merge"));
        assert_eq!(escaped, format!("{code}\n\\/merge"));
    }
}
