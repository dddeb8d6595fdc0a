//! Tests of `leeward backups`.

mod inventory;
