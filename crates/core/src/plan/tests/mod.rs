//! Every guard, triggered: the level, the fact and the hint as a person reads them.

mod cleanup;
mod cluster;
mod failback;
mod fixture;
mod ids;
mod name_shared;
mod operator;
mod pitr;
mod place;
mod repository;
mod resume;
mod schedule;
mod site_shared;
mod stage;
mod volume;
