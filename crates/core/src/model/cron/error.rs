//! The parts of a cron expression that the operator can reject, and how to correct them.

/// The invalid part of an expression. It holds no text, because that may come from a Secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CronError {
    #[error("it does not have five fields")]
    FieldCount,
    #[error("its time zone is unknown")]
    TimeZone,
    #[error("the operator has no such predefined schedule")]
    Descriptor,
    #[error("the operator does not accept its minute")]
    Minute,
    #[error("the operator does not accept its hour")]
    Hour,
    #[error("the operator does not accept its day of the month")]
    Day,
    #[error("the operator does not accept its month")]
    Month,
    #[error("the operator does not accept its weekday")]
    Weekday,
}

impl CronError {
    pub(crate) fn hint(self) -> &'static str {
        match self {
            Self::FieldCount => "write minute, hour, day, month and weekday, such as `0 3 * * *`",
            Self::TimeZone => "write its name as in `CRON_TZ=Europe/Berlin`",
            Self::Descriptor => "use `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`",
            Self::Minute => "use 0 to 59 in the first field",
            Self::Hour => "use 0 to 23 in the second field",
            Self::Day => "use 1 to 31 in the third field",
            Self::Month => "use 1 to 12, or `jan` to `dec`, in the fourth field",
            Self::Weekday => "use 0 to 6, or `sun` to `sat`, in the last field: Sunday is `0`",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::cron::Cron;

    #[test]
    fn names_the_invalid_part() {
        for (expression, expected) in [
            ("0 3 * *", CronError::FieldCount),
            ("CRON_TZ=Mars/Olympus 0 3 * * *", CronError::TimeZone),
            ("@reboot", CronError::Descriptor),
            ("60 3 * * *", CronError::Minute),
            ("0 24 * * *", CronError::Hour),
            ("0 3 L * *", CronError::Day),
            ("0 3 * 0 *", CronError::Month),
            ("0 3 * * 1-7", CronError::Weekday),
        ] {
            assert_eq!(
                Cron::try_parse(expression).err(),
                Some(expected),
                "{expression}"
            );
        }
    }
}
