//! Finds out before an outage whether each cluster can be restored, and could fail over.
//!
//! This workflow connects three others, and [`leeward_core::readiness`] judges their results:
//!
//! 1. `recovery` rehearses the failure of each storage server.
//! 2. `backups::verify` checks the backups and binlogs (`restore`), and the rules of `preview` check
//!    their Restore (`restore_rehearsal`).
//! 3. `probes` tests each target with its key (`failover`).
//!
//! `advance` runs steps 1 and 3 before it proposes a failover. `forge` checks its token and its
//! push, and `new_keys` its replacement of a key. `drills` reads the results of `leeward drill`.
//!
//! It writes and deletes a test object on each target. The request can also ask for a test branch and
//! test keys.

mod checker;
mod cluster;
mod drills;
mod failover;
mod forge;
mod new_keys;
mod read_cluster;
mod request;
mod restore;
mod restore_rehearsal;
mod unmanaged;
mod versions;
mod warnings;

use jiff::Timestamp;
use leeward_core::report::{CheckReport, FindingReport, ReadinessReport};

use crate::state::Workspace;
use crate::workflow::recovery::{RehearsedCluster, rehearse};
use crate::workflow::shared::probes::{RunClock, map_by_server};
use checker::Checker;
pub(crate) use request::{CheckRequest, TestWrites};

pub(crate) fn run(request: &CheckRequest, now: Timestamp) -> anyhow::Result<CheckReport> {
    let clock = RunClock::start(now);
    let workspace = Workspace::new(&request.repository, request.build);
    let repository = workspace.repository()?;

    let mut request = request.clone();
    workspace.update_selectors(request.clusters.iter_mut().chain(&mut request.exclude));
    let request = &request;
    let rehearsal = rehearse(&workspace, &request.to_recovery_request(), now)?;

    let forge = request
        .access
        .is_some()
        .then(|| forge::check(repository, request, now));
    let mut checker = Checker::new(&workspace, request, &rehearsal, forge, clock);
    checker.new_keys = new_keys::check(&checker)?;
    let mut clusters = map_by_server(&rehearsal.clusters, RehearsedCluster::storages, |cluster| {
        checker.check(cluster)
    });
    let mut findings = rehearsal.findings.clone();
    clusters.extend(unmanaged::check(&checker, &mut findings));
    let drills = drills::check(&checker, &mut clusters)?;

    for result in clusters.iter_mut().flat_map(|cluster| &mut cluster.checks) {
        result.hint = result
            .hint
            .take()
            .map(|hint| request.repository.apply_to_hint(hint));
    }

    let findings = findings.iter().map(FindingReport::new).collect();
    let base = rehearsal.base;
    let readiness = ReadinessReport::new(
        clusters,
        findings,
        base.name,
        base.commit.id,
        now,
        request.waived,
    );
    Ok(CheckReport::new(readiness, drills))
}
