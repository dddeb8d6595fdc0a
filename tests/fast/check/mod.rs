//! Tests of `leeward check`. `tests/real/check` produces each problem on real servers.

mod example_report;
mod formats;
mod from_git;
mod live;
