//! Tests of `leeward init` and `leeward rbac`.

mod init;
mod rbac;
