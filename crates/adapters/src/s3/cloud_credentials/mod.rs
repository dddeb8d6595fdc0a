//! The AWS identity of this machine, which the `aws-config` library finds as the AWS tools do.
//!
//! The callers decide which servers may receive it.

mod transport;

use std::error::Error;
use std::io::{self, Read as _};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError, mpsc};
use std::time::{Duration, Instant, SystemTime};

use aws_config::default_provider::credentials::DefaultCredentialsChain;
use aws_config::environment::EnvironmentVariableRegionProvider;
use aws_config::meta::region::RegionProviderChain;
use aws_config::profile::ProfileFileRegionProvider;
use aws_config::provider_config::ProviderConfig;
use aws_config::{BehaviorVersion, Region, imds};
use aws_credential_types::Credentials;
use aws_credential_types::provider::ProvideCredentials as _;
use aws_credential_types::provider::error::CredentialsError;
use leeward_core::failure::{Failure, external, refused};
use leeward_core::redact::redact_lines;

use super::S3Credentials;
use super::runtime::block_on;
use transport::Transport;

/// The hint for a machine that has no identity.
pub const SETUP_HINT: &str = "set `AWS_PROFILE`, or `AWS_ROLE_ARN` and \
    `AWS_WEB_IDENTITY_TOKEN_FILE`; for the role of this machine, set `AWS_EC2_METADATA_DISABLED=false`";
const FAILURE_HINT: &str = "aws sts get-caller-identity";

const TIMEOUT: Duration = Duration::from_secs(30);
/// How long before their expiry temporary credentials are replaced.
const RENEWAL_MARGIN: Duration = Duration::from_mins(5);
/// The shortest time between two lookups, whatever their result.
const MIN_LOOKUP_INTERVAL: Duration = Duration::from_mins(1);
const MAX_FILE_BYTES: u64 = 4 << 20;

/// A process has one identity, so all its buckets share the lookup.
static LAST_LOOKUP: Mutex<Option<Lookup>> = Mutex::new(None);

struct Lookup {
    result: Result<Option<Credentials>, Failure>,
    finished: Instant,
}

impl Lookup {
    fn is_current(&self, now: SystemTime) -> bool {
        let remains_valid = match &self.result {
            Ok(Some(found)) => found
                .expiry()
                .is_none_or(|expiry| now + RENEWAL_MARGIN < expiry),
            Ok(None) | Err(_) => false,
        };
        remains_valid || self.finished.elapsed() < MIN_LOOKUP_INTERVAL
    }
}

/// Returns the current credentials, or `None` if none are configured. `region` selects the token
/// service, unless the AWS settings name a region.
#[expect(
    clippy::disallowed_methods,
    reason = "credentials expire by the real clock"
)]
pub fn load(region: &str) -> Result<Option<S3Credentials>, Failure> {
    let mut last = LAST_LOOKUP.lock().unwrap_or_else(PoisonError::into_inner);
    last.take_if(|lookup| !lookup.is_current(SystemTime::now()));
    let lookup = last.get_or_insert_with(|| Lookup {
        result: look_up(region).map_err(|mut failure| {
            failure.message = format!("failed to get cloud credentials: {}", failure.message);
            failure
        }),
        finished: Instant::now(),
    });

    Ok(lookup.result.clone()?.map(|found| S3Credentials {
        access_key: found.access_key_id().into(),
        secret_key: found.secret_access_key().into(),
        token: found.session_token().map(Into::into),
        origin: "of this machine's AWS identity".to_owned(),
        is_from_environment: false,
    }))
}

/// Runs the AWS credential chain. It runs on its own thread, because the caller may be inside an
/// async runtime, and the library blocks while it reads files.
fn look_up(region: &str) -> Result<Option<Credentials>, Failure> {
    let _timer = tracing::info_span!("cloud credentials");
    check_file_sizes()?;

    let region = Region::new(region.to_owned());
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || sender.send(block_on(run_chain(region)).flatten()).is_ok());
    receiver.recv_timeout(TIMEOUT).map_err(|_| {
        external(format!(
            "there was no result within {} s",
            TIMEOUT.as_secs()
        ))
        .hint(FAILURE_HINT)
    })?
}

async fn run_chain(storage_region: Region) -> Result<Option<Credentials>, Failure> {
    let mut profile_region = ProfileFileRegionProvider::builder();
    let mut chain = DefaultCredentialsChain::builder();
    if let Some(name) = selected_profile() {
        check_profile(&name).await?;
        profile_region = profile_region.profile_name(&name);
        chain = chain.profile_name(&name);
    }

    let transport = Transport::default();
    let config = ProviderConfig::without_region()
        .with_behavior_version(Some(BehaviorVersion::latest()))
        .with_http_client(transport.to_client());
    // Build the region chain here, because the library's default chain would end by asking the
    // instance metadata service.
    let region = RegionProviderChain::first_try(EnvironmentVariableRegionProvider::new())
        .or_else(profile_region.build())
        .or_else(storage_region);

    chain = chain.configure(config.clone()).region(region);
    if !allows_instance_metadata() {
        let offline = config.with_http_client(transport::offline_client());
        let client = imds::Client::builder().configure(&offline).max_attempts(1);
        chain = chain.imds_client(client.build());
    }

    let error = match chain.build().await.provide_credentials().await {
        Ok(credentials) => return Ok(Some(credentials)),
        Err(error) => error,
    };
    match transport.last_failure().or_else(|| explain(&error)) {
        Some(failure) => Err(failure.hint(FAILURE_HINT)),
        None => Ok(None),
    }
}

/// Returns the profile that the environment selects. The AWS CLI also reads `AWS_DEFAULT_PROFILE`,
/// but the library does not.
fn selected_profile() -> Option<String> {
    variable("AWS_PROFILE").or_else(|| variable("AWS_DEFAULT_PROFILE"))
}

/// Refuses a profile that does not exist, as the AWS CLI does. The library would go on to another
/// identity.
async fn check_profile(name: &str) -> Result<(), Failure> {
    // The credential chain reports files that cannot be parsed.
    let (file_system, environment, files) = Default::default();
    match aws_config::profile::load(&file_system, &environment, &files, None).await {
        Ok(profiles) if profiles.get_profile(name).is_none() => {
            let message = format!("the AWS profile `{}` does not exist", name.escape_debug());
            Err(refused(message).hint("aws configure list-profiles"))
        }
        _ => Ok(()),
    }
}

/// Returns whether the EC2 instance metadata service may be asked. The AWS tools ask it unless
/// `AWS_EC2_METADATA_DISABLED` is `true`. leeward requires an explicit `false`, because the role of
/// a shared CI runner is not the user's own.
fn allows_instance_metadata() -> bool {
    variable("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("false"))
}

/// Returns `None` if the error only means that nothing is configured.
///
/// Only errors in the settings are quoted. Others can contain a response or a program's output.
fn explain(error: &CredentialsError) -> Option<Failure> {
    let first: &(dyn Error + 'static) = error;
    let root_cause = std::iter::successors(Some(first), |&cause| cause.source()).last()?;

    match error {
        CredentialsError::CredentialsNotLoaded(_) => {
            let profile = selected_profile()?;
            Some(refused(format!(
                "the AWS profile `{}` has no credentials",
                profile.escape_debug()
            )))
        }
        CredentialsError::InvalidConfiguration(_) => {
            let text = redact_lines(&root_cause.to_string());
            Some(refused(
                text.split_whitespace().collect::<Vec<_>>().join(" "),
            ))
        }
        _ if root_cause.is::<io::Error>() => Some(refused(format!(
            "cannot read the token file that `AWS_WEB_IDENTITY_TOKEN_FILE` or the profile names, or that `aws sso login` writes: {root_cause}"
        ))),
        _ => Some(external(
            "the login has expired, or `credential_process`, `credential_source` or the token service gave no usable result",
        )),
    }
}

/// Refuses an AWS file that is too large, because the library reads its files without a size limit.
/// A file that cannot be read is left for the library to report.
fn check_file_sizes() -> Result<(), Failure> {
    let in_home = |name: &str| Some(std::env::home_dir()?.join(name));
    for (name, default) in [
        ("AWS_CONFIG_FILE", in_home(".aws/config")),
        ("AWS_SHARED_CREDENTIALS_FILE", in_home(".aws/credentials")),
        ("AWS_WEB_IDENTITY_TOKEN_FILE", None),
    ] {
        if let Some(path) = variable(name).map(PathBuf::from).or(default)
            && is_too_large(&path).unwrap_or(false)
        {
            let message = format!("`{}` has more than 4 MiB", path.display());
            return Err(refused(message).hint(format!("export {name}=FILE")));
        }
    }
    Ok(())
}

fn is_too_large(path: &Path) -> io::Result<bool> {
    // Skip a pipe. It can be read only once, and the library still has to read it.
    if path.metadata()?.file_type().is_fifo() {
        return Ok(false);
    }
    let mut start = std::fs::File::open(path)?.take(MAX_FILE_BYTES + 1);
    Ok(io::copy(&mut start, &mut io::sink())? > MAX_FILE_BYTES)
}

#[expect(
    clippy::disallowed_methods,
    reason = "these variables belong to the AWS tools"
)]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_renewed_before_they_expire() {
        let at_minute = |minute| SystemTime::UNIX_EPOCH + Duration::from_mins(minute);
        let credentials = Credentials::new("a", "b", None, Some(at_minute(60)), "test");
        let mut lookup = Lookup {
            result: Ok(Some(credentials)),
            finished: Instant::now(),
        };
        assert!(lookup.is_current(at_minute(56)));

        lookup.finished -= MIN_LOOKUP_INTERVAL;
        assert!(lookup.is_current(at_minute(54)));
        assert!(!lookup.is_current(at_minute(56)));
    }
}
