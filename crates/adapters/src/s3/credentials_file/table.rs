//! Reads the accounts of a credentials file in CSV.

use csv::{ReaderBuilder, StringRecord, Trim};

use super::profile::{Profile, UNCLEAR};

/// Returns one profile per row after the header, which is the first row that names both keys.
pub(super) fn parse_csv(text: &str) -> Vec<Profile> {
    b",;\t|"
        .iter()
        .copied()
        .find_map(|delimiter| parse_with_delimiter(text, delimiter))
        .unwrap_or_default()
}

fn parse_with_delimiter(text: &str, delimiter: u8) -> Option<Vec<Profile>> {
    // A flexible reader accepts any UTF-8 text, so there is no error to report.
    let mut rows = ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .trim(Trim::All)
        .from_reader(text.as_bytes())
        .into_records()
        .map_while(Result::ok);
    // Read a row with itself as the header, to test whether its cells name both keys.
    let header = rows.find(|row| read_row(row, row, 0).keys().is_some())?;

    rows.filter(|row| *row != header)
        .map(|row| Some(read_row(&header, &row, line_number(text, &row)?)))
        .collect()
}

fn read_row(header: &StringRecord, row: &StringRecord, line: usize) -> Profile {
    // A delimiter in a cell without quotes moves the following cells to the wrong columns.
    let is_shifted = row.iter().skip(header.len()).any(|cell| !cell.is_empty());

    let mut profile = Profile::unnamed(line);
    for (name, cell) in header.iter().zip(row) {
        // The reader keeps quotes that follow a space.
        let unquoted = cell
            .strip_prefix('"')
            .and_then(|rest| rest.strip_suffix('"'));
        let value = if is_shifted {
            UNCLEAR
        } else {
            unquoted.unwrap_or(cell)
        };
        profile.add(name, value, Some(line));
    }
    profile
}

/// Returns the line on which a row starts. The CSV reader reports a position before the empty lines
/// that precede the row, so those are added.
fn line_number(text: &str, row: &StringRecord) -> Option<usize> {
    let position = row.position()?;
    let rest = text.get(usize::try_from(position.byte()).ok()?..)?;
    let empty_lines = rest.bytes().take_while(|byte| *byte == b'\n').count();
    Some(usize::try_from(position.line()).ok()? + empty_lines)
}
