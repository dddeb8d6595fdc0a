//! Further tests of `leeward verify`.

mod after_buffer;
mod all_clusters;
mod collector;
mod fetch;
mod lock;
mod operator;
mod output_files;
mod rbac;
mod reconcile;
mod restore_manifests;
mod saved_verdict;
mod site_variables;
mod sites;
