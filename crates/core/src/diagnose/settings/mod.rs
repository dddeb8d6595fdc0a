//! Compares the current settings of the failing storage with its earlier settings.

pub(super) mod failing_storage;
pub(super) mod settings_evidence;
pub(super) mod storage_settings;
pub(super) mod worked_before;
