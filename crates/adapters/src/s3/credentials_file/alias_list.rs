//! Reads the accounts in the output of `mc alias list`.

use super::profile::Profile;

/// Returns one profile per alias. Its name is on a line of its own, above indented settings.
pub(super) fn parse_alias_list(text: &str) -> Vec<Profile> {
    let mut profiles: Vec<Profile> = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        let line = line.trim_end();
        if line.is_empty() {
            continue;
        }

        if line
            .chars()
            .all(|c| c.is_alphanumeric() || matches!(c, '-' | '_'))
        {
            profiles.push(Profile::new(line));
        } else if !line.starts_with(char::is_whitespace) || !line.contains(" :") {
            profiles.push(Profile::unnamed(number));
        } else if let Some((name, value)) = line.split_once(" :")
            && let Some(profile) = profiles.last_mut()
            && !name.contains('#')
        {
            profile.add(name, value.trim(), Some(number));
        }
    }

    profiles
}
