//! Tests of `leeward init` and `leeward rbac`.

mod check_job;
mod init;
mod rbac;
