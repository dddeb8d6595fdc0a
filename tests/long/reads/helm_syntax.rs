//! YAML that Helm reads differently from other parsers. Real Helm judges.

use leeward_core::model::yaml::parse_helm_values;
use serde_json::Value;

use super::files::{VALUES, repository};
use super::layouts::Layout;
use crate::support::helm_chart::{self, find_cluster, render, template_command};
use crate::support::repo::TestRepo;

#[test_with::executable(helm)]
#[test]
fn values_are_parsed_as_helm_parses_them() {
    let repo = TestRepo::with_files([
        ("Chart.yaml", "{apiVersion: v2, name: echo, version: 1.0.0}"),
        (
            "templates/echo.yaml",
            "kind: Echo\nvalues: {{ toJson .Values }}\n",
        ),
    ]);
    for text in [
        "a: 1\na: 2\n",
        "a: {b: 1}\nc: 2\n'a': {d: 3}\n",
        "a: [yes, No, ON, off, y, N, yEs, 'yes', \"no\", !!str on]\nb: |-\n  off\n",
        "a: &flag no\nb: *flag\nc: &text 'no'\nd: *text\n",
        "a: &a {b: 1, c: 1}\nd: {b: 2, <<: *a, c: 2}\n",
        "a: &a {b: 1}\nc: &c {b: 2, d: 2}\ne: {<<: [*a, *c]}\n",
        "a: !custom text\n80: http\ntrue: 1.5\n",
        "a:\n\tb: 1\n",
        "a: {{ b }}\n",
        "a: {<<: 1}\n",
    ] {
        repo.write("given.yaml", text);
        let mut helm = template_command(repo.temp_dir(), "echo", &repo.path());
        helm.arg("--values").arg(repo.path().join("given.yaml"));
        let expected = render(&mut helm).map(|objects| vec![objects[0]["values"].clone()]);

        assert_eq!(parse_helm_values(text).ok(), expected.ok(), "{text}");
    }
}

fn render_backup(repo: &TestRepo) -> Value {
    let mut helm = template_command(repo.temp_dir(), "db", &helm_chart::folder());
    helm.arg("--values").arg(repo.path().join(VALUES));
    find_cluster(&render(&mut helm).unwrap())["spec"]["backup"].clone()
}

#[test_with::executable(helm)]
#[test]
fn a_failover_edits_the_last_of_two_equal_keys() {
    const OVERRIDDEN: &str = "pxc:\n  size: 3\n  size: 5\nbackup:\n  enabled: false\n";

    let repo = repository(Layout::DeclaredValues);
    repo.replace(VALUES, "enabled: true", "enabled: no\n    enabled: yes");
    repo.write(VALUES, &format!("{OVERRIDDEN}{}", repo.read(VALUES)));
    repo.commit("Repeat some keys");
    assert_eq!(render_backup(&repo)["pitr"]["enabled"], true);

    repo.leeward(&["propose", "--all", "--storage", "old"])
        .success();
    repo.fast_forward("leeward/old-1122/protect");
    let backup = render_backup(&repo);
    assert_eq!(backup["schedule"][0]["storageName"], "new");
    assert_eq!(backup["pitr"]["enabled"], false);

    let resume = "propose --stage resume --cluster us/values:db --confirmed-backup b";
    repo.leeward(&resume.split(' ').collect::<Vec<_>>())
        .success();
    repo.fast_forward("leeward/old-1122/resume");
    assert_eq!(render_backup(&repo)["pitr"]["storageName"], "new-binlogs");
    assert!(repo.read(VALUES).starts_with(OVERRIDDEN));
}
