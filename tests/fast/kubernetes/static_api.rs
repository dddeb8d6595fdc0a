//! Old names of helpers that are now in `support::kube_api`.

pub(crate) use crate::support::kube_api::{backup_list as backups, pxc_path as path, serve_json as server}; // MOVED
