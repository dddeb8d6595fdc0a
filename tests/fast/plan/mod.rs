//! Tests of `leeward plan`.

mod bad_repository;
mod bad_targets;
mod bad_yaml;
mod direct;
mod discovery;
mod fleet;
mod input_variants;
mod layout;
mod manual;
mod misleading_layouts;
mod output_folder;
mod plain_folders;
mod roots;
mod selection;
