//! Runs the script of the check Job with queries that pass and queries that fail.

use serde_json::{Value, json};

use super::commands::run;
use super::environment::{ADVANCE, DRILL, DrillEnv};
use super::pods::Job;
use crate::support::exit_code::FOUND;
use crate::testbed::Testbed;

/// Most of these pass only if neither the kubelet nor the shell changes the text.
const PASSING: [(&str, &str); 5] = [
    (
        "variables",
        "SELECT LENGTH('$(MYSQL_HOST) $(X) $$ $HOME') = 27",
    ),
    (
        "quotes",
        r#"SELECT HEX('''"`\\*') = '2722605C2A' FROM `shop`.`cards`"#,
    ),
    (
        "lines",
        "-- A comment\nSELECT COUNT(*) > 0\nFROM shop.orders;\n",
    ),
    ("unicode", "SELECT CHAR_LENGTH('größe') = 5"),
    ("intact", "SELECT COUNT(*) = 1 FROM shop.cards"),
];

const FAILING: [(&str, &str); 9] = [
    ("false", "SELECT COUNT(*) = 0 FROM shop.orders"),
    ("invalid", "SELEKT 1"),
    ("deletes", "DELETE FROM shop.orders; SELECT 1"),
    ("drops", "DROP TABLE shop.cards; SELECT 1"),
    ("private-row", "SELECT number FROM shop.cards"),
    ("row-in-error", "SELECT UUID_TO_BIN(number) FROM shop.cards"),
    ("many-rows", "SELECT 1 FROM shop.orders"),
    ("no-row", "SELECT 1 FROM shop.orders WHERE id < 0"),
    ("late-error", "SELECT 1; SELECT * FROM shop.missing"),
];

pub(crate) fn names_each_failed_check_and_shows_no_row(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-sql-a", "drill-sql-b"]);
    let checks: Value = FAILING
        .iter()
        .chain(&PASSING)
        .map(|(name, query)| json!({"name": name, "query": query}))
        .collect();
    env.configure(&json!({"sql": checks}));

    let report = env.finish_drill();
    let message = report.assert_failed("sql-check-failed", "backup");
    for (name, _) in FAILING {
        assert!(message.contains(&format!("`{name}`")), "{name}: {message}");
    }
    for (name, _) in PASSING {
        assert!(!message.contains(&format!("`{name}`")), "{name}: {message}");
    }
    env.restored_rows().assert_state_after(env.written);

    for (account, args) in [
        (DRILL, ["drill", "--verbose"]),
        (ADVANCE, ["check", "--details"]),
        (ADVANCE, ["check", "--format=html"]),
    ] {
        let finished = run(&mut env.leeward(account, &args));
        assert_eq!(finished.code, FOUND, "{finished:#?}");
        assert!(finished.stdout.contains("private-row"), "{finished:#?}");
    }

    // A replayed password change overrides the reset of the prepare Job in this way.
    env.configure(&json!({"sql": null}));
    env.drill_until(Job::Check);
    env.copy().query("ALTER USER root IDENTIFIED BY 'rotated'");
    env.finish_drill()
        .assert_failed("check-incomplete", "setup");
}
