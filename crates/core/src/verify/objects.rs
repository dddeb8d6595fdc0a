//! The `objects` check: is all data of the backup in the bucket?
//!
//! `Succeeded` only means that the Job exited cleanly. It also does so if the bucket discards
//! writes or is the wrong one (docs/internals/operator.md 1, 12.23), and objects can be deleted
//! later.

use super::verdict::{Check, CheckName};
use crate::integrity::Completeness;

pub fn check_objects(data: &Completeness) -> Check {
    let name = CheckName::Objects;
    let message = data.to_string();
    match data {
        Completeness::Complete(_) => Check::passed(name, message),
        Completeness::Damaged { .. } => Check::failed(name, message),
        Completeness::Uploading => Check::waiting(name, message),
        Completeness::NotChecked(unchecked) => {
            Check::cannot_tell(name, message).optional_hint(unchecked.hint.clone())
        }
    }
}
