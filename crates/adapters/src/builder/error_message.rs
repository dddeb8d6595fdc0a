//! Extracts the error message from the stderr of `kustomize` or `kubectl`.

use std::sync::LazyLock;

use leeward_core::redact::redact_lines;
use regex::Regex;

/// klog, the logging library of `kubectl`, writes this between its header and an error.
const KLOG_ERROR_PREFIX: &str = "\"command failed\" err=";

/// Returns the message without warnings, prefixes and timestamps. It can quote the input, so it is
/// masked like a log.
pub(super) fn extract(stderr: &str) -> String {
    /// A whole line of a warning, or klog's header: `E1123 01:22:52.903680    9005 run.go:72] `.
    static NOISE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?m)^# Warning.*\n?|^[IWEF][0-9]{4}[^\]\n]*\] ")
            .expect("the pattern is constant")
    });
    let text = NOISE.replace_all(stderr, "");
    let text = text.trim();
    let text = match text.split_once(KLOG_ERROR_PREFIX) {
        Some((_, error)) => unquote_klog_value(error),
        None => text
            .strip_prefix("Error: ")
            .or_else(|| text.strip_prefix("error: "))
            .unwrap_or(text)
            .to_owned(),
    };

    if text.is_empty() {
        "it failed without a message".to_owned()
    } else {
        redact_lines(&text)
    }
}

/// klog puts a multi-line value between `<` and `>`, and indents each line with a tab. It quotes a
/// single line as a Go string, which is usually valid JSON too.
fn unquote_klog_value(value: &str) -> String {
    match value.strip_prefix('<') {
        Some(block) => {
            let lines = block.strip_suffix("\n >").unwrap_or(block);
            lines.replace("\n\t", "\n").trim().to_owned()
        }
        None => serde_json::from_str(value).unwrap_or_else(|_| value.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removes_warnings_prefixes_and_timestamps() {
        assert_eq!(
            extract("# Warning: 'bases' is deprecated.\nError: no such file\n"),
            "no such file"
        );
        assert_eq!(extract("error: bad\n"), "bad");

        let klog = "E1122 23:55:36.939960   31980 run.go:72] \"command failed\" err=\"at \\\"x\\\": a\\\\b\"\n";
        assert_eq!(extract(klog), "at \"x\": a\\b");
        assert_eq!(
            extract("W1123 01:22:52.903680    9005 x.go:1] slow\nerror: bad\n"),
            "slow\nerror: bad"
        );
        assert_eq!(extract(""), "it failed without a message");
    }

    #[test]
    fn unwraps_a_multi_line_klog_message() {
        // The exact output of kubectl 1.32.4.
        let klog = "E1123 01:22:52.903680    9005 run.go:72] \"command failed\" err=<\n\
                    \ttrouble configuring builtin PatchTransformer with config: `\n\
                    \tpatch: 'a: ['\n\
                    \t`: unable to parse SM or JSON patch from [patch: \"a: [\"]\n \
                    >\n";
        let expected = "trouble configuring builtin PatchTransformer with config: `\npatch: 'a: ['\n`: unable to parse SM or JSON patch from [patch: \"a: [\"]";
        assert_eq!(extract(klog), expected);
    }
}
