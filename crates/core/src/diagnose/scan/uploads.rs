//! Where a log reports successful uploads. An error that an upload follows may be resolved.
//!
//! A log can have millions of such lines, so only the first and the last are kept. Both are needed,
//! because some logs start with their newest line.

use crate::diagnose::text::log_time::LogTime;

/// The kind of object that was uploaded.
#[derive(Debug, Clone, Copy)]
pub(crate) enum UploadKind {
    Binlog,
    /// A chunk of a full backup.
    Chunk,
}

/// The upload messages in a log, or in a part of it. `T` is the position of a message.
pub(crate) struct Uploads<T> {
    pub(crate) binlogs: Option<FirstAndLast<T>>,
    /// The chunks of a full backup.
    pub(crate) chunks: Option<FirstAndLast<T>>,
}

/// The positions of the first and the last message, in the order of the text.
pub(crate) struct FirstAndLast<T> {
    pub(crate) first: T,
    pub(crate) last: T,
}

/// The position of a line in a log.
#[derive(Debug, Clone)]
pub(crate) struct LinePosition {
    pub(crate) number: u64,
    /// The line's timestamp, if it has one.
    pub(crate) at: Option<LogTime>,
    /// The pod that wrote the line, if the log combines several pods.
    pub(crate) writer_pod: Option<String>,
    /// Whether the line reports the end of a whole upload.
    pub(crate) ends_upload: bool,
}

impl<T> Uploads<T> {
    pub(super) const NONE: Self = Self {
        binlogs: None,
        chunks: None,
    };

    pub(super) fn map_positions<U>(self, convert: impl Fn(T) -> U) -> Uploads<U> {
        let convert_both = |positions: FirstAndLast<T>| FirstAndLast {
            first: convert(positions.first),
            last: convert(positions.last),
        };
        Uploads {
            binlogs: self.binlogs.map(convert_both),
            chunks: self.chunks.map(convert_both),
        }
    }

    /// Adds the messages in the next part of the log.
    pub(crate) fn append(&mut self, next: Self) {
        self.binlogs = join(self.binlogs.take(), next.binlogs);
        self.chunks = join(self.chunks.take(), next.chunks);
    }
}

impl<T: Copy> Uploads<T> {
    /// Adds a message that follows all known ones.
    pub(crate) fn push(&mut self, kind: UploadKind, position: T) {
        let positions = match kind {
            UploadKind::Binlog => &mut self.binlogs,
            UploadKind::Chunk => &mut self.chunks,
        };
        *positions = Some(FirstAndLast {
            first: positions.as_ref().map_or(position, |known| known.first),
            last: position,
        });
    }
}

fn join<T>(
    previous: Option<FirstAndLast<T>>,
    next: Option<FirstAndLast<T>>,
) -> Option<FirstAndLast<T>> {
    match (previous, next) {
        (Some(previous), Some(next)) => Some(FirstAndLast {
            first: previous.first,
            last: next.last,
        }),
        (previous, next) => previous.or(next),
    }
}
