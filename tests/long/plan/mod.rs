//! Further tests of `leeward plan`.

mod bad_yaml;
mod discovery;
mod fleet;
mod input_variants;
mod manual;
mod plain_folders;
