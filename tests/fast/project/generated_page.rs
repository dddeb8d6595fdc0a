//! Keeps the generated part of a page in `docs/reference` up to date.

use std::path::{Path, PathBuf};

use crate::support::repo::env_var;

/// The line that ends the written part of a page.
const MARKER: &str = "<!-- Generated from the code. To update: LEEWARD_UPDATE=1 cargo test --test fast project:: -->\n";

fn page_path(page: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("docs/reference")
        .join(page)
}

pub(super) fn read_page(page: &str) -> String {
    std::fs::read_to_string(page_path(page)).unwrap()
}

/// Asserts that `generated` follows the marker. With `LEEWARD_UPDATE`, writes it there instead.
pub(super) fn assert_generated(page: &str, generated: &str) {
    let actual = read_page(page);
    let (written, _) = actual.split_once(MARKER).expect("the page has the marker");
    let expected = format!("{written}{MARKER}\n{generated}");
    if actual == expected {
        return;
    }

    assert!(
        env_var("LEEWARD_UPDATE").is_some(),
        "docs/reference/{page} is out of date: run with LEEWARD_UPDATE=1"
    );

    // Other tests read the page at the same time, so replace it in one step.
    let path = page_path(page);
    let draft = path.with_extension("tmp");
    std::fs::write(&draft, expected).unwrap();
    std::fs::rename(draft, path).unwrap();
}

/// Formats a Markdown table.
pub(super) fn table<const COLUMNS: usize>(
    header: [&str; COLUMNS],
    rows: impl Iterator<Item = [String; COLUMNS]>,
) -> String {
    let mut text = table_row(&header);
    text.push_str(&table_row(&["---"; COLUMNS]));
    text.extend(rows.map(|row| table_row(&row)));
    text
}

fn table_row(cells: &[impl AsRef<str>]) -> String {
    let cells: Vec<String> = cells
        .iter()
        .map(|cell| cell.as_ref().replace('\n', " ").replace('|', "\\|"))
        .collect();
    format!("| {} |\n", cells.join(" | "))
}
