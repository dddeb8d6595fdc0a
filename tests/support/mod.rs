//! Test repositories, fake servers and assertions that all test binaries share.

#![allow(dead_code, reason = "each test binary uses a part of this module")]

pub(crate) mod action;
pub(crate) mod binlog_history;
pub(crate) mod colleague;
pub(crate) mod data;
pub(crate) mod deployers;
pub(crate) mod drill_records;
pub(crate) mod exit_code;
pub(crate) mod fields;
pub(crate) mod git;
pub(crate) mod git_http;
pub(crate) mod gitops;
pub(crate) mod helm_chart;
pub(crate) mod http;
pub(crate) mod json;
pub(crate) mod kube_api;
pub(crate) mod kustomize_input;
pub(crate) mod leaks;
mod listener;
pub(crate) mod live_cluster;
pub(crate) mod live_sites;
pub(crate) mod markdown;
pub(crate) mod merged_incident;
pub(crate) mod minio_keys;
pub(crate) mod object_store;
pub(crate) mod permissions;
pub(crate) mod programs;
pub(crate) mod proxy;
pub(crate) mod random;
pub(crate) mod readiness;
pub(crate) mod refusal;
pub(crate) mod release;
pub(crate) mod repo;
pub(crate) mod restore;
pub(crate) mod s3;
pub(crate) mod s3_client_output;
pub(crate) mod s3_errors;
pub(crate) mod schema_diff;
pub(crate) mod script;
pub(crate) mod stored_backup;
pub(crate) mod stored_sites;
pub(crate) mod suggestions;
pub(crate) mod text;
pub(crate) mod two_sites;
