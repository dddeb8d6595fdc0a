//! The room of diagnosis: evidence → one cause with its confidence and the lines it rests on, and what it calls for.
//! Comes before [`crate::plan`], which it never names. Must know no cluster, no network and no clock, and must never let a
//! wrong key look like a dead storage.

mod cause;
pub mod clock;
mod diagnosis;
mod evidence;
mod history;
mod judge;
#[cfg(test)]
mod laws;
mod line;
mod lines;
mod masker;
mod matcher;
mod meaning;
mod object_logs;
mod observed;
mod obstacle;
mod order;
mod origin;
mod party;
mod paste;
mod probe;
mod remark;
mod scan;
mod signature;
mod site;
mod stamp;
mod suspect;
mod table;
mod tally;
#[cfg(test)]
mod tests;
mod vantage;
mod veil;
mod wanted;

pub use cause::{Cause, Confidence, Remedy, Side};
pub use diagnosis::{Diagnosis, Elsewhere, diagnose, failing_storage};
pub use evidence::{About, Evidence, Form, Log, Role, Spoken};
pub use masker::Masker;
pub use observed::{BACKUPS, Observed, Snapshot, Unseen};
pub use probe::{PROBE, is_probe, lines_of_trouble, probe_of, probed_log};
pub use scan::Scanner;
pub use site::{Going, Good, Since, Site};
pub use suspect::{Cite, Suspect};
pub use vantage::{Contradiction, Mismatch, PlaceSeen};
pub use wanted::OperatorLines;
