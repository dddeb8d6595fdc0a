//! Takes the due steps of the restore drill on each site.
//!
//! `site` repeats three parts until it has to wait: `namespace` reads the objects,
//! [`leeward_core::drill::decide`] chooses a step, and `namespace` writes. `evidence` reads production and
//! its bucket for the steps that need them.

mod evidence;
mod namespace;
mod scope;
mod site;

use std::time::Duration;

use jiff::Timestamp;
use leeward_adapters::threads::parallel;
use leeward_core::report::drill::DrillReport;

use crate::state::Workspace;
pub(crate) use scope::DrillRequest;
use scope::Scope;
use site::SiteRun;

const FIRST_PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(15);

/// Takes the due steps on every site. With `request.waits`, repeats that until no drill is running,
/// and passes the awaited events to `on_progress`. The drill's own timeout limits this wait.
pub(crate) fn run(
    request: &DrillRequest,
    now: Timestamp,
    on_progress: &dyn Fn(&str),
) -> anyhow::Result<DrillReport> {
    let workspace = Workspace::open(&request.repository, request.build)?;
    let scope = Scope::read(&workspace, request, now)?;
    let sites = scope.select_sites()?;
    let mut runs: Vec<SiteRun<'_>> = sites
        .iter()
        .map(|site| SiteRun::new(&scope, site))
        .collect();

    let mut pause = FIRST_PAUSE;
    let mut shown = Vec::new();
    loop {
        runs = parallel::map(&runs, |run| run.clone().take_due_steps());
        let awaited: Vec<String> = runs.iter().filter_map(SiteRun::awaited_event).collect();
        if awaited.is_empty() || !request.waits {
            break;
        }

        if awaited != shown {
            on_progress(&awaited.join("; "));
            shown = awaited;
            pause = FIRST_PAUSE;
        }
        std::thread::sleep(pause);
        pause = (pause * 2).min(MAX_PAUSE);
    }

    let sites = runs.into_iter().map(SiteRun::into_report).collect();
    Ok(DrillReport::new(
        sites,
        scope.unread.clone(),
        request.is_dry_run,
    ))
}
