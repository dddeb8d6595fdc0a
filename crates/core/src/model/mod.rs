//! The types that all other modules share, such as clusters, storages, targets, incidents and
//! findings.
//!
//! Input is validated when it is parsed into these types, so later steps can rely on it.

mod action;
pub(crate) mod argo;
pub mod backup;
pub(crate) mod backup_destination;
pub mod backup_source;
pub mod binlog;
pub(crate) mod cause;
pub mod cluster;
mod cluster_id;
pub mod config;
mod configured_roots;
pub(crate) mod container_options;
pub mod cron;
#[doc(hidden)]
pub mod declaration;
#[doc(hidden)]
pub mod declared_sources;
#[doc(hidden)]
pub mod deployer;
#[doc(hidden)]
pub mod drill;
pub(crate) mod drill_copy;
#[doc(hidden)]
pub mod drill_settings;
pub mod duration;
#[doc(hidden)]
pub mod everest;
pub mod finding;
pub(crate) mod flux;
#[doc(hidden)]
pub mod former_ids;
pub mod git_address;
pub mod helm;
pub mod incident;
#[doc(hidden)]
pub mod job;
pub(crate) mod json_fields;
pub mod json_merge;
pub mod json_pointer;
pub(crate) mod keyring;
pub mod live;
pub mod location;
#[doc(hidden)]
pub mod location_template;
mod location_variable;
pub mod name;
#[doc(hidden)]
pub mod new_key;
pub mod object;
pub mod observed;
pub mod path;
pub mod percent;
pub mod permission;
pub(crate) mod placeholder;
#[doc(hidden)]
pub mod placement;
#[doc(hidden)]
pub mod port_forward;
pub mod probe;
pub mod probe_result;
pub(crate) mod progress;
pub mod quantity;
pub mod region;
#[doc(hidden)]
pub mod remote_address;
pub mod repair;
pub mod revision;
pub mod schedule_name;
#[doc(hidden)]
pub mod selector;
mod selector_index;
#[doc(hidden)]
pub mod server;
#[doc(hidden)]
pub mod server_id;
#[doc(hidden)]
pub mod server_key;
mod server_options;
#[doc(hidden)]
pub mod service;
pub mod setting;
pub mod shell;
mod storage_annotation;
pub(crate) mod storage_field;
pub mod stored_object;
pub mod substitution;
pub(crate) mod symptoms;
pub mod target;
pub mod target_entry;
mod unread_settings;
pub mod url;
pub mod version;
pub mod yaml;
