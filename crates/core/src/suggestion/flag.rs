//! The flags of leeward that hints and suggested commands refer to.

use std::fmt;
use std::ops::Deref;

use super::{ArgumentValue, Arguments};

/// A flag of leeward's command line.
///
/// A flag dereferences to its name, so the constants can be passed to the methods of
/// [`Arguments`], which also accept the flags of other programs.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Flag(&'static str);

impl Flag {
    /// Returns the name, including its dashes.
    pub const fn name(&self) -> &'static str {
        self.0
    }

    /// Returns this flag with a value.
    pub fn with(&self, value: impl Into<ArgumentValue>) -> Arguments {
        Arguments::new().flag(self, value)
    }

    /// Returns this flag once for each of `values`.
    pub fn with_each(&self, values: impl IntoIterator<Item: Into<ArgumentValue>>) -> Arguments {
        let values = values.into_iter();
        values.fold(Arguments::new(), |flags, value| flags.flag(self, value))
    }
}

impl Deref for Flag {
    type Target = str;

    fn deref(&self) -> &str {
        self.0
    }
}

impl fmt::Display for Flag {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.0)
    }
}

/// Defines a constant for each flag, and the list of all of them.
macro_rules! flags {
    ($($(#[$attribute:meta])* $constant:ident = $name:literal,)*) => {
        impl Flag {
            $($(#[$attribute])* pub const $constant: &'static Self = &Self($name);)*

            /// Every flag that has a constant.
            pub const KNOWN: &'static [&'static Self] = &[$(Self::$constant),*];
        }
    };
}

flags! {
    ACCEPT_RISK = "--accept-risk",
    ACCOUNT = "--account",
    ACTION = "--action",
    ACTIVATION = "--activation",
    ADMIN_CREDENTIALS = "--admin-credentials",
    ALL = "--all",
    ANNOTATIONS = "--annotations",
    AS_TARGET = "--as-target",
    BACKUP = "--backup",
    BASE = "--base",
    BINLOGS_CREDENTIALS = "--binlogs-credentials",
    BINLOGS_URL = "--binlogs-url",
    BUCKET = "--bucket",
    BUILDER = "--builder",
    CA_FILE = "--ca-file",
    CA_SECRET = "--ca-secret",
    CHECKSUM_ALGORITHM = "--checksum-algorithm",
    CI = "--ci",
    CLUSTER = "--cluster",
    COLLECTOR_TIMEOUT = "--collector-timeout",
    COMMENT = "--comment",
    CONFIG = "--config",
    CONFIRMED_BACKUP = "--confirmed-backup",
    CONTEXT = "--context",
    CONTROLLER = "--controller",
    CONTROLLER_CONTEXT = "--controller-context",
    COPY_ENDPOINT = "--copy-endpoint",
    COPY_TO = "--copy-to",
    CREATE_KUSTOMIZATION = "--create-kustomization",
    CREDENTIALS = "--credentials",
    CREDENTIALS_SECRET = "--credentials-secret",
    CRONJOB = "--cronjob",
    DEEP = "--deep",
    DELETE_SCRIPT = "--delete-script",
    DIAGNOSIS = "--diagnosis",
    DIRECT = "--direct",
    DOTENV = "--dotenv",
    DRY_RUN = "--dry-run",
    ENDPOINT = "--endpoint",
    EVIDENCE = "--evidence",
    EXCLUDE = "--exclude",
    FETCH = "--fetch",
    FORGE = "--forge",
    FORMAT = "--format",
    GITHUB_OUTPUT = "--github-output",
    GITHUB_STEP_SUMMARY = "--github-step-summary",
    HEAD = "--head",
    INCIDENT = "--incident",
    INTERVAL = "--interval",
    KEY_EXPIRES = "--key-expires",
    KUBECONFIG = "--kubeconfig",
    LIVE = "--live",
    LOAD_RESTRICTOR = "--load-restrictor",
    LOCAL_ENDPOINT = "--local-endpoint",
    LOG = "--log",
    MANUAL = "--manual",
    NO_PROBE = "--no-probe",
    NO_SIGN = "--no-sign",
    NO_VERIFY_TLS = "--no-verify-tls",
    OFFLINE = "--offline",
    OPERATOR_VERSION = "--operator-version",
    OUT = "--out",
    PATH_STYLE = "--path-style",
    PR = "--pr",
    PREFIX = "--prefix",
    PROBE = "--probe",
    PULL_REQUEST = "--pull-request",
    PUSH = "--push",
    PUSH_TO = "--push-to",
    READ_SECRETS = "--read-secrets",
    REASON = "--reason",
    RECONCILE = "--reconcile",
    REGION = "--region",
    RELEASE_URL = "--release-url",
    REMOTE = "--remote",
    REOPEN = "--reopen",
    REPO = "--repo",
    RESTORE_MANIFEST = "--restore-manifest",
    RETENTION = "--retention",
    REVOKE = "--revoke",
    SAVE = "--save",
    SCRIPT = "--script",
    SECRETS = "--secrets",
    SERVER_DRY_RUN = "--server-dry-run",
    SIGN = "--sign",
    SIZE = "--size",
    SKIP_BUCKET_CHECK = "--skip-bucket-check",
    STAGE = "--stage",
    STORAGE = "--storage",
    STORAGE_CLASS = "--storage-class",
    TEST_BACKUP = "--test-backup",
    TEST_STORAGE = "--test-storage",
    TIMEOUT = "--timeout",
    TO = "--to",
    UPLOAD_INTERVAL = "--upload-interval",
    URL = "--url",
    VERDICT = "--verdict",
    VERDICT_OUT = "--verdict-out",
    VERIFY = "--verify",
    VERIFY_TLS = "--verify-tls",
    WAIT = "--wait",
    WRITE_PROBE = "--write-probe",
}
