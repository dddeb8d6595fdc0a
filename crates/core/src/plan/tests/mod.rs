//! Tests that trigger each finding of a plan, and check its level, message and hint.

mod backup_requirement;
mod binlog_switch;
mod cleanup;
mod cluster;
mod failback;
mod fixture;
mod flags;
mod ids;
mod installations;
mod integrity;
mod operator;
mod pitr;
mod release;
mod repair;
mod repository;
mod resume;
mod schedule;
mod selection;
mod shared_names;
mod shared_root;
mod site_check;
mod stage;
mod storage;
mod volume;
