//! Removes the frame that a terminal UI such as k9s draws around a log or a table.

/// The containers whose name k9s puts before each line of a pod's log.
const CONTAINERS: [&str; 7] = [
    "xtrabackup ",
    "backup-init ",
    "pitr ",
    "pitr-init ",
    "pxc ",
    "pxc-init ",
    "logs ",
];

/// Returns the text with the same number of lines. A rejoined line is followed by empty ones.
pub(super) fn remove_frame(text: &str) -> String {
    let framed: Vec<&str> = text
        .lines()
        .filter_map(inside_frame)
        .filter(|line| !line.trim().is_empty())
        .collect();
    let named_count = framed
        .iter()
        .filter_map(|line| without_container(line))
        .count();
    let has_containers = named_count > 1 && named_count * 4 >= framed.len();

    let mut lines: Vec<String> = Vec::new();
    // The index of the line that the next one may continue, and whether its last part fills the frame.
    let mut open: Option<(usize, bool)> = None;
    for line in text.split('\n') {
        let Some(content) = inside_frame(line) else {
            // The title in the top border names the pod.
            lines.push(line.replace(['┌', '┐', '└', '┘', '─'], ""));
            open = None;
            continue;
        };

        let is_full = !content.ends_with("  ");
        match (without_container(content).filter(|_| has_containers), open) {
            (Some(message), _) => {
                open = Some((lines.len(), is_full));
                lines.push(message.trim_end().to_owned());
            }
            (None, Some((index, was_full))) => {
                let separator = if was_full { "" } else { " " };
                lines[index].extend([separator, content.trim_end()]);
                open = Some((index, is_full));
                lines.push(String::new());
            }
            (None, None) => lines.push(content.trim_end().to_owned()),
        }
    }
    lines.join("\n")
}

/// Returns the content of a framed line, with the padding at its end.
fn inside_frame(line: &str) -> Option<&str> {
    let content = line.trim().strip_prefix('│')?;
    let content = content.strip_suffix('│').unwrap_or(content);
    Some(content.strip_prefix(' ').unwrap_or(content))
}

fn without_container(line: &str) -> Option<&str> {
    CONTAINERS.iter().find_map(|name| line.strip_prefix(name))
}
