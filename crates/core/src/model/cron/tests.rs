//! Tests of the cron parser, and property tests that compare due times with a brute-force search.

use jiff::SignedDuration;
use proptest::prelude::*;

use super::*;

const NO_RUNS: [&str; 0] = [];
const MINUTES_PER_DAY: i64 = 24 * 60;

fn first_runs(expression: &str, after: &str, count: usize) -> Vec<String> {
    let cron = Cron::parse(expression).unwrap();
    cron.runs_after(after.parse().unwrap())
        .take(count)
        .map(|run| run.to_string())
        .collect()
}

#[test]
fn finds_the_minute_two_schedules_share() {
    assert!(can_coincide("0 0 * * *", "0 0 * * 6"));
    assert!(!can_coincide("@daily", "0 3 * * *"));
    assert!(!can_coincide("0 3 * * *", "@daily"));
    assert!(can_coincide("* * * * *", "*/2 * * * *"));
    assert!(!can_coincide("0 * * * *", "30 * * * *"));
    assert!(can_coincide("0 0 29 2 *", "0 0 * * 1"));
    assert!(!can_coincide("0 0 31 2 *", "* * * * *"));
}

#[test]
fn invalid_expressions_and_different_zones_count_as_coinciding() {
    assert!(can_coincide("CRON_TZ=Europe/Berlin 0 3 * * *", "0 5 * * *"));
    assert!(!can_coincide(
        "CRON_TZ=Europe/Berlin 0 3 * * *",
        "CRON_TZ=Europe/Berlin 0 5 * * *"
    ));
    assert!(can_coincide("whenever", "0 5 * * *"));
}

#[test]
fn detects_expressions_that_break_the_operator() {
    assert_eq!(find_hazard("@every 1h"), Some(CronHazard::Every));
    assert_eq!(find_hazard("54 9 * * 5"), Some(CronHazard::ShortChecksum));
    assert_eq!(find_hazard("0 0 0 * * *"), Some(CronHazard::Unreadable));
    assert_eq!(find_hazard("0 0 * * 6"), None);
    assert_eq!(find_hazard("@daily"), None);
}

#[test]
fn accepts_the_same_expressions_as_the_operator() {
    let accepted = [
        "? 3 ? * *",
        "5/20 * * * *",
        "0 0 * JAN,mar Mon-fri",
        "0,,30 * * * *",
        "*/2,7 1-5/2 1 1 0",
        "+5 * * * *",
        "*-9 * * * *",
        "0 0 * * sat/1",
        "TZ=Asia/Kolkata 0 0 * * *",
        "CRON_TZ=  0 0 * * *",
        "CRON_TZ=UTC @hourly",
        " 0 3 * * * ",
    ];

    for text in accepted {
        assert!(Cron::parse(text).is_some(), "{text}");
    }

    let refused = [
        "",
        "0 0 * *",
        "0 0 * * 7",
        "60 * * * *",
        "* 24 * * *",
        "0 0 0 * *",
        "0 0 32 * *",
        "0 0 1 13 *",
        "*/0 * * * *",
        "5-1 * * * *",
        "1-2-3 * * * *",
        "1/2/3 * * * *",
        "-1 * * * *",
        "0 0 L * *",
        "0 0 * * 5#2",
        "0 0 15W * *",
        "@Daily",
        " @daily",
        "@daily ",
        "@every 1h",
        "@reboot",
        "0 0 * * monday",
        "CRON_TZ=UTC",
        "TZ=Mars/Base 0 0 * * *",
        "TZ=europe/berlin 0 0 * * *",
        " TZ=UTC 0 0 * * *",
        "1.5 * * * *",
        "-0 * * * *",
    ];

    for text in refused {
        assert_eq!(Cron::parse(text), None, "{text}");
    }
}

#[test]
fn days_of_month_and_week_are_either_or_unless_one_is_a_star() {
    let days = |expression: &str| {
        first_runs(expression, "2026-11-01T00:00:00Z", 4)
            .join(" ")
            .replace("T00:00:00Z", "")
    };
    assert_eq!(
        days("0 0 13 * 5"),
        "2026-11-06 2026-11-13 2026-11-20 2026-11-27"
    );
    assert_eq!(
        days("0 0 13 * *"),
        "2026-11-13 2026-12-13 2027-01-13 2027-02-13"
    );
    assert_eq!(
        days("0 0 ? * 5"),
        "2026-11-06 2026-11-13 2026-11-20 2026-11-27"
    );

    // A star with a step is not a wildcard, so matching either day field is enough.
    assert_eq!(
        days("0 0 */10 * 5"),
        "2026-11-06 2026-11-11 2026-11-13 2026-11-20"
    );
}

#[test]
fn a_valid_expression_may_run_rarely_or_never() {
    // 31 February never comes, and 29 February only in leap years.
    assert_eq!(first_runs("0 0 31 2 *", "2026-11-01T00:00:00Z", 1), NO_RUNS);
    assert_eq!(
        first_runs("0 0 29 2 *", "2026-11-01T00:00:00Z", 2),
        ["2028-02-29T00:00:00Z", "2032-02-29T00:00:00Z"]
    );

    // An empty list of minutes is valid, but matches nothing.
    assert_eq!(first_runs(", * * * *", "2026-11-01T00:00:00Z", 1), NO_RUNS);
}

#[test]
fn daylight_saving_skips_or_repeats_a_run() {
    let nightly = "CRON_TZ=Europe/Berlin 30 2 * * *";

    // 02:30 does not exist on 29 March, and occurs twice on 25 October.
    let spring = ["2026-03-28T01:30:00Z", "2026-03-30T00:30:00Z"];
    assert_eq!(first_runs(nightly, "2026-03-28T00:00:00Z", 2), spring);
    let autumn = [
        "2026-10-24T00:30:00Z",
        "2026-10-25T00:30:00Z",
        "2026-10-25T01:30:00Z",
        "2026-10-26T01:30:00Z",
    ];
    assert_eq!(first_runs(nightly, "2026-10-23T12:00:00Z", 4), autumn);
}

/// Includes unusual offsets, a half-hour daylight saving shift, a shift at midnight and a skipped
/// day.
const ZONES: [&str; 8] = [
    "",
    "TZ=UTC ",
    "CRON_TZ=Europe/Berlin ",
    "CRON_TZ=Australia/Lord_Howe ",
    "CRON_TZ=Asia/Kathmandu ",
    "CRON_TZ=America/Sao_Paulo ",
    "CRON_TZ=Pacific/Apia ",
    "TZ=America/New_York ",
];

/// Days around clock and calendar changes, including Samoa's skipped 30 December 2011 and Brazil's
/// changes at midnight.
const START_DAYS: [&str; 10] = [
    "2026-03-28",
    "2026-10-24",
    "2026-04-04",
    "2026-10-03",
    "2018-02-17",
    "2018-11-03",
    "2011-12-29",
    "2026-11-22",
    "2028-02-28",
    "2026-12-31",
];

/// Returns a field: a star, a number, a range, a list or a step.
fn arbitrary_field(min: u32, max: u32) -> impl Strategy<Value = String> {
    let number = min..=max;
    prop_oneof![
        3 => Just("*".to_owned()),
        3 => number.clone().prop_map(|n| n.to_string()),
        1 => (number.clone(), number.clone()).prop_map(|(a, b)| format!("{}-{}", a.min(b), a.max(b))),
        1 => (number.clone(), number.clone()).prop_map(|(a, b)| format!("{a},{b}")),
        1 => (2_u32..20).prop_map(|step| format!("*/{step}")),
        1 => (number, 2_u32..9).prop_map(|(a, step)| format!("{a}/{step}")),
    ]
}

fn arbitrary_expression() -> impl Strategy<Value = String> {
    let fields = (
        arbitrary_field(0, 59),
        arbitrary_field(0, 23),
        arbitrary_field(1, 31),
        arbitrary_field(1, 12),
        arbitrary_field(0, 6),
    );

    (proptest::sample::select(&ZONES[..]), fields).prop_map(
        |(zone, (minute, hour, day, month, weekday))| {
            format!("{zone}{minute} {hour} {day} {month} {weekday}")
        },
    )
}

/// Finds the runs in a period by testing each of its minutes.
fn brute_force_runs(cron: &Cron, from: Timestamp, minutes: i64) -> Vec<Timestamp> {
    let minute = |n: i64| from.checked_add(SignedDuration::from_mins(n)).unwrap();
    let is_due = |time: &Timestamp| {
        let local = time.to_zoned(cron.time_zone.clone());
        cron.matches_date(local.date())
            && cron.hour.contains(local.hour())
            && cron.minute.contains(local.minute())
            && local.second() == 0
    };
    (1..=minutes).map(minute).filter(is_due).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn due_times_match_a_brute_force_search(
        text in arbitrary_expression(),
        day in proptest::sample::select(&START_DAYS[..]),
        start_minute in 0..MINUTES_PER_DAY,
    ) {
        let cron = Cron::parse(&text).unwrap();
        let minutes = 2 * MINUTES_PER_DAY;
        let midnight: Timestamp = format!("{day}T00:00:00Z").parse().unwrap();
        let from = midnight.checked_add(SignedDuration::from_mins(start_minute)).unwrap();
        let until = from.checked_add(SignedDuration::from_mins(minutes)).unwrap();

        let runs: Vec<Timestamp> = cron.runs_after(from).take_while(|run| *run <= until).collect();
        prop_assert_eq!(runs, brute_force_runs(&cron, from, minutes), "{}", text);
    }

    #[test]
    fn expressions_with_a_common_run_can_coincide(
        a in arbitrary_expression(),
        b in arbitrary_expression(),
    ) {
        let from: Timestamp = "2026-11-22T00:00:00Z".parse().unwrap();
        let until: Timestamp = "2026-12-22T00:00:00Z".parse().unwrap();
        let runs = |text: &str| -> std::collections::BTreeSet<Timestamp> {
            Cron::parse(text).unwrap().runs_after(from).take_while(|run| *run < until).collect()
        };
        let shared = runs(&a).intersection(&runs(&b)).count();
        prop_assert!(shared == 0 || can_coincide(&a, &b), "{} and {}", a, b);
    }
}
