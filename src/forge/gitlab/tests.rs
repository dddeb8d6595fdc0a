//! Tests the escaping of GitLab quick actions.

use super::*;

#[test]
fn escapes_quick_actions_outside_code_blocks() {
    let text = "/merge\n a\n  /close\n/ x\n```\n/kept\n~~~\n```\n/label ~x\n//x\n";
    let expected = "\\/merge\n a\n  \\/close\n/ x\n```\n/kept\n~~~\n```\n\\/label ~x\n//x\n";
    assert_eq!(escape_quick_actions(text), expected);
    assert_eq!(escape_quick_actions(expected), expected);
}
