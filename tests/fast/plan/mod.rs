//! Tests of `leeward plan`.

mod bad_repository;
mod bad_targets;
mod direct;
mod layout;
mod misleading_layouts;
mod output_folder;
mod roots;
mod selection;
