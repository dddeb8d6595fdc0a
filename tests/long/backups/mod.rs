//! Further tests of `leeward backups`.

mod certificates;
mod cloud_credentials;
mod kinds;
mod limits;
mod listings;
mod many_binlogs;
mod operator_version;
mod proxies;
mod recordings;
mod recoverers;
mod stored_objects;
mod two_clusters;
