//! Reads the region that a server asks for from its error message.

use super::target::parse_region;

/// The text before and after the region in each server's message.
const MESSAGE_FORMS: [(&str, &str); 4] = [
    // Amazon S3 and MinIO: `the region is wrong; expecting 'eu-lab'`.
    ("expecting '", "'"),
    // The AWS SDK for Go.
    ("bucket is in '", "'"),
    // The operator: `301 Moved Permanently region: eu-west-1 bucket: backups`.
    ("Permanently region: ", " "),
    // Garage: `expected: 20261122/garage/s3/aws4_request`.
    ("expected: ", "/s3/"),
];

/// Returns the region that `message` asks for, if it is a valid name.
pub fn expected_region(message: &str) -> Option<String> {
    MESSAGE_FORMS.iter().find_map(|(before, after)| {
        let (_, rest) = message.split_once(before)?;
        let (value, _) = rest.split_once(after)?;
        let region = value.rsplit('/').next()?;
        parse_region(region).is_ok().then(|| region.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_expected_region_and_not_the_wrong_one() {
        for (message, region) in [
            (
                "the region 'us-east-1' is wrong; expecting 'eu-west-1'",
                Some("eu-west-1"),
            ),
            (
                "unexpected scope: 20261122/us-east-1/s3/aws4_request, expected: 20261122/garage/s3/aws4_request",
                Some("garage"),
            ),
            ("unexpected scope: 20261122/us-east-1/s3/aws4_request", None),
            (
                "301 Moved Permanently region: eu-west-1 bucket: backups",
                Some("eu-west-1"),
            ),
            ("the bucket is not in 'us-east-1' region", None),
            ("expecting '$(reboot)'", None),
        ] {
            assert_eq!(expected_region(message).as_deref(), region, "{message}");
        }
    }
}
