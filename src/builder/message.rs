//! What a program complained about → a fact for a person: no warnings, no prefixes, no time stamps.

use std::sync::LazyLock;

use regex::Regex;

/// What klog writes before an error, after its header of time and process.
const KLOG: &str = "\"command failed\" err=";

/// Returns the fact in a program's complaint.
pub(super) fn fact(complaint: &str) -> String {
    /// A whole line of a warning, or klog's header: `E1123 01:22:52.903680    9005 run.go:72] `.
    static NOISE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?m)^# Warning.*\n?|^[IWEF][0-9]{4}[^\]\n]*\] ").expect("the pattern is constant")
    });
    let text = NOISE.replace_all(complaint, "");
    let text = text.trim();
    let text = match text.split_once(KLOG) {
        // klog frames a text of several lines, and quotes a single one as Go does.
        Some((_, error)) => match error.strip_prefix('<') {
            Some(block) => block.strip_suffix("\n >").unwrap_or(block).replace("\n\t", "\n").trim().to_owned(),
            None => serde_json::from_str(error).unwrap_or_else(|_| error.to_owned()),
        },
        None => text.strip_prefix("Error: ").or_else(|| text.strip_prefix("error: ")).unwrap_or(text).to_owned(),
    };
    if text.is_empty() { "it failed without a message".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_fact_is_left() {
        assert_eq!(fact("# Warning: 'bases' is deprecated.\nError: no such file\n"), "no such file");
        assert_eq!(fact("error: bad\n"), "bad");
        let klog = "E1122 23:55:36.939960   31980 run.go:72] \"command failed\" err=\"at \\\"x\\\": a\\\\b\"\n";
        assert_eq!(fact(klog), "at \"x\": a\\b");
        assert_eq!(fact("W1123 01:22:52.903680    9005 x.go:1] slow\nerror: bad\n"), "slow\nerror: bad");
        assert_eq!(fact(""), "it failed without a message");
    }

    #[test]
    fn several_lines_lose_their_frame() {
        // kubectl 1.32.4, literally.
        let klog = "E1123 01:22:52.903680    9005 run.go:72] \"command failed\" err=<\n\
                    \ttrouble configuring builtin PatchTransformer with config: `\n\
                    \tpatch: 'a: ['\n\
                    \t`: unable to parse SM or JSON patch from [patch: \"a: [\"]\n \
                    >\n";
        let want = "trouble configuring builtin PatchTransformer with config: `\npatch: 'a: ['\n`: unable to parse SM or JSON patch from [patch: \"a: [\"]";
        assert_eq!(fact(klog), want);
    }
}
