//! Further tests of `leeward advance`, on the two sites of `support::advance`.

mod branches;
mod builds;
mod calendar;
mod central_controller;
mod cronjob;
mod destinations;
mod direct_failover;
mod failback;
mod hanging;
pub(crate) mod helm;
mod helm_commands;
mod incident;
#[path = "../../../crates/core/tests/advance_model/judge/mod.rs"]
mod judge;
mod leftovers;
mod monitoring;
mod moved;
mod new_plan;
mod obsolete_pulls;
mod open_pulls;
mod parallel_sites;
pub(crate) mod pipelines;
mod readiness;
pub(crate) mod refused_key;
mod rehearsal;
mod rescue;
mod reverts;
mod rules;
mod server_keys;
mod servers;
mod silence;
mod target_order;
mod targets;
mod test_backups;
mod unmanaged;
mod verdicts;
mod ways_out;
