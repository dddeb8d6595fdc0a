//! Parses the output of `git push --porcelain`, which has one `FLAG<tab>FROM:TO<tab>SUMMARY` line
//! per reference.

/// The result of pushing one reference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RefStatus {
    /// The remote created, updated or deleted the reference.
    Updated,
    UpToDate,
    /// Git or the remote rejected the update for this reason.
    Rejected(String),
    /// No clear result was reported. The caller has to query the remote.
    Unknown,
}

/// Returns the status of `reference`, which is a full name such as `refs/heads/main`.
pub(super) fn parse_ref_status(output: &str, reference: &str) -> RefStatus {
    let mut statuses = output
        .lines()
        .filter_map(|line| parse_line(line, reference));
    match (statuses.next(), statuses.next()) {
        (Some(status), None) => status,
        // The reference has no line, or more than one.
        _ => RefStatus::Unknown,
    }
}

/// Returns `None` if the line is not about `reference`.
fn parse_line(line: &str, reference: &str) -> Option<RefStatus> {
    let mut parts = line.splitn(3, '\t');
    let flag = parts.next()?;
    let names = parts.next()?;
    let summary = parts.next()?;
    let (_source, destination) = names.rsplit_once(':')?;
    if destination != reference {
        return None;
    }

    Some(match flag {
        // Fast-forwarded, created and deleted, in this order.
        " " | "*" | "-" => RefStatus::Updated,
        "=" => RefStatus::UpToDate,
        "!" if summary.starts_with("[remote failure]") => RefStatus::Unknown,
        "!" => RefStatus::Rejected(rejection_reason(summary).to_owned()),
        // This includes `+`, a forced update, which leeward never requests.
        _ => RefStatus::Unknown,
    })
}

/// Returns the text in the trailing parentheses of a summary, or the whole summary if there are
/// none.
fn rejection_reason(summary: &str) -> &str {
    let inner = summary
        .split_once('(')
        .and_then(|(_, rest)| rest.trim_end().strip_suffix(')'));
    inner.unwrap_or(summary)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_status_of_the_requested_reference_only() {
        let name = "refs/heads/leeward/a/protect";
        let parse = |flag: &str, summary: &str| {
            parse_ref_status(
                &format!("To x\n{flag}\t1234:{name}\t{summary}\nDone\n"),
                name,
            )
        };

        assert_eq!(parse("*", "[new reference]"), RefStatus::Updated);
        assert_eq!(parse(" ", "1..2"), RefStatus::Updated);
        assert_eq!(parse("=", "[up to date]"), RefStatus::UpToDate);
        assert_eq!(
            parse_ref_status(&format!("-\t:{name}\t[deleted]\n"), name),
            RefStatus::Updated
        );
        assert_eq!(
            parse("!", "[rejected] (stale info)"),
            RefStatus::Rejected("stale info".to_owned())
        );

        let nested = "[remote rejected] (cannot lock ref 'x': is at 1 (2))";
        assert_eq!(
            parse("!", nested),
            RefStatus::Rejected("cannot lock ref 'x': is at 1 (2)".to_owned())
        );
        assert_eq!(
            parse("!", "[remote failure] (remote failed to report status)"),
            RefStatus::Unknown
        );
        assert_eq!(parse("+", "1...2 (forced update)"), RefStatus::Unknown);
        assert_eq!(
            parse_ref_status("*\t1:refs/heads/main\t[new branch]\n", name),
            RefStatus::Unknown
        );
        assert_eq!(parse_ref_status("", name), RefStatus::Unknown);
    }
}
