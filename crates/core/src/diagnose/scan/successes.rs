//! Discards the successes that a backup script reports although its last upload did not succeed.
//!
//! The script of operator 1.18 looks only for the `.md5` manifest, which an earlier attempt may have left.

use crate::diagnose::classify::signature::{LineMeaning, Specificity};
use crate::diagnose::evidence::{Log, MatchedLines};
use crate::diagnose::parse::Client;

impl Log {
    /// Removes the false reports of success. Call `order_by_time` first, because the positions of
    /// the lines have to be in chronological order.
    pub(super) fn drop_false_successes(&mut self) {
        let is_false: Vec<bool> = self
            .sightings
            .iter()
            .map(|matched| self.is_false_success(matched))
            .collect();
        let mut is_false = is_false.into_iter();
        self.sightings.retain(|_| is_false.next() == Some(false));
    }

    fn is_false_success(&self, success: &MatchedLines) -> bool {
        if success.signature.meaning != LineMeaning::Succeeded {
            return false;
        }

        let of_pod = || {
            self.sightings
                .iter()
                .filter(|other| other.writer_pod == success.writer_pod)
        };
        let is_abandoned =
            |other: &MatchedLines| other.signature.meaning == LineMeaning::UploadAbandoned;
        // The inner script prints its closing line whatever has happened.
        if success.signature.specificity == Specificity::Closing && of_pod().any(is_abandoned) {
            return true;
        }

        // A success is also false if the pod's last upload never completed, or if the pod logged a
        // failure before the success and no chunk was uploaded after that failure.
        let is_unfinished = self.last_chunk_line.as_ref().is_some_and(|line| {
            line.writer_pod == success.writer_pod
                && line.number < success.last_position
                && !line.ends_upload
        });
        let last_failure = of_pod()
            .filter(|other| other.last_position < success.last_position)
            .filter(|other| is_abandoned(other) || ends_run(other) || is_client_error(other))
            .map(|other| other.last_position)
            .max();
        is_unfinished || self.last_chunk_upload < last_failure
    }
}

/// Returns whether the script reports its own failure in these lines.
fn ends_run(matched: &MatchedLines) -> bool {
    ["unsuccessful", "generic-failure"].contains(&matched.signature.id)
}

/// Returns whether a program that the script runs reports an error of the storage.
fn is_client_error(matched: &MatchedLines) -> bool {
    let client = matched.latest_line.fields.client;
    matched.is_relevant_error()
        && matches!(client, Some(Client::Xbcloud | Client::AwsCli | Client::Mc))
}
