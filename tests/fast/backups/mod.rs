//! Tests of `leeward backups`.

mod all_clusters;
mod inventory;
mod restore_manifest;
mod verify_live;
mod verify_url;
