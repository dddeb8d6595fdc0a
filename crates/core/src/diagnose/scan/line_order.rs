//! Orders the lines of one log by time, because some logs start with their newest line.

use super::uploads::{FirstAndLast, LinePosition, Uploads};
use crate::diagnose::evidence::Log;
use crate::diagnose::text::log_time::LogTime;

impl Log {
    /// Records the latest uploads. If the log starts with its newest line, reverses all line
    /// positions, so that a higher position always means later.
    pub(super) fn order_by_time(&mut self, uploads: Uploads<LinePosition>) {
        let is_newest_first = self.is_newest_first(&uploads);
        let line_count = self.line_count;
        let reverse = |number: u64| line_count + 1 - number;

        let latest = |FirstAndLast { first, last }: FirstAndLast<LinePosition>| {
            if is_newest_first {
                LinePosition {
                    number: reverse(first.number),
                    ..first
                }
            } else {
                last
            }
        };
        self.last_chunk_line = uploads.chunks.map(latest);
        self.last_binlog_line = uploads.binlogs.map(latest);
        self.last_chunk_upload = self.last_chunk_line.as_ref().map(|line| line.number);
        self.last_binlog_upload = self.last_binlog_line.as_ref().map(|line| line.number);

        if is_newest_first {
            for matched in &mut self.sightings {
                (matched.first_position, matched.last_position) = (
                    reverse(matched.last_position),
                    reverse(matched.first_position),
                );
                matched.latest_line = matched.sample_lines[0].clone();
                std::mem::swap(&mut matched.first_time, &mut matched.last_time);
            }
        }
    }

    /// Returns whether the timestamps go backwards more often than forwards.
    fn is_newest_first(&self, uploads: &Uploads<LinePosition>) -> bool {
        let mut lines = Vec::new();
        for matched in &self.sightings {
            lines.extend([
                (matched.first_position, matched.first_time),
                (matched.last_position, matched.last_time),
            ]);
        }

        for FirstAndLast { first, last } in uploads.binlogs.iter().chain(&uploads.chunks) {
            lines.extend([(first.number, first.at), (last.number, last.at)]);
        }

        lines.sort_by_key(|(number, _)| *number);

        let times: Vec<LogTime> = lines.into_iter().filter_map(|(_, time)| time).collect();
        // A time without a zone cannot be compared with one that has a zone.
        let comparable = times
            .windows(2)
            .filter(|pair| pair[0].is_zoned == pair[1].is_zoned);
        let backwards = comparable
            .clone()
            .filter(|pair| pair[0].at > pair[1].at)
            .count();
        let forwards = comparable.filter(|pair| pair[0].at < pair[1].at).count();
        backwards > forwards
    }
}
