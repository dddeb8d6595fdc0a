//! Runs the composite actions in `.github/actions` the way a GitHub Actions runner does.

use std::path::Path;
use std::process::Command;

/// Configures `bash` to run the only step of an action, with the inputs substituted into the step's
/// `env`.
pub(crate) fn action_command(action: &str, inputs: &[(&str, &str)], mut bash: Command) -> Command {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(".github/actions")
        .join(action)
        .join("action.yml");
    let text = std::fs::read_to_string(path).unwrap();
    let action = leeward_core::model::yaml::parse_documents(&text)
        .unwrap()
        .remove(0);

    let declared = action["inputs"].as_object().unwrap();
    assert!(
        inputs.iter().all(|(name, _)| declared.contains_key(*name)),
        "undeclared input in {inputs:?}"
    );
    let input_value = |name: &str| match inputs.iter().find(|(input, _)| *input == name) {
        Some((_, value)) => *value,
        None => declared[name]["default"].as_str().unwrap_or_default(),
    };

    let [step] = action["runs"]["steps"].as_array().unwrap().as_slice() else {
        panic!("expected one step: {action}")
    };

    bash.args(["-eo", "pipefail", "-c", step["run"].as_str().unwrap()]);
    for (variable, expression) in step["env"].as_object().unwrap() {
        let expression = expression.as_str().unwrap();
        let input = expression
            .strip_prefix("${{ inputs.")
            .and_then(|rest| rest.strip_suffix(" }}"));
        match input {
            // The job's own token is the one in the environment of `bash`.
            Some("token || github.token") if input_value("token").is_empty() => continue,
            Some("token || github.token") => bash.env(variable, input_value("token")),
            Some(name) => bash.env(variable, input_value(name)),
            None => bash.env(variable, expression),
        };
    }

    bash
}

/// Returns one value from the content of a `GITHUB_OUTPUT` file, whose entries start with
/// `NAME<<DELIMITER`.
pub(crate) fn action_output(text: &str, name: &str) -> Option<String> {
    let mut lines = text.lines();
    let delimiter = lines.find_map(|line| line.strip_prefix(&format!("{name}<<")))?;
    Some(
        lines
            .take_while(|line| *line != delimiter)
            .collect::<Vec<_>>()
            .join("\n"),
    )
}
