//! Tests of `leeward diagnose`, which finds the cause of failing backups from logs, storage probes
//! and cluster objects.

mod all_clusters;
mod corpus;
mod git_history;
mod jobs;
mod kubectl_output;
mod live;
mod logs;
mod next_command;
mod peers;
mod plan_input;
mod plan_subject;
mod probe;
mod probe_limits;
mod public_reports;
mod repository;
mod s3_errors;
mod saved_evidence;
mod storages;
mod tls_algorithms;
mod unusual_servers;
mod verbose;
