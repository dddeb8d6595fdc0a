//! Further tests of `leeward diagnose`.

mod all_clusters;
mod git_history;
mod jobs;
mod kubectl_output;
mod live;
mod next_command;
mod plan_input;
mod plan_subject;
mod probe_limits;
mod public_reports;
mod recordings;
mod repository;
mod s3_errors;
mod saved_evidence;
mod tls_algorithms;
mod unusual_servers;
