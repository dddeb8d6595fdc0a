//! Tests of `leeward backups`.

mod inventory;
mod verify_live;
mod verify_url;
