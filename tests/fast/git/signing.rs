//! Tests commit signing with SSH and GPG keys. `git verify-commit` checks the signatures.
//!
//! In `git log`, `%G?` prints `G` for a good signature and `N` for none.

use std::path::PathBuf;
use std::process::Command;

use leeward_adapters::git::{CommitRequest, Signing};
use leeward_core::failure::FailureKind;

use crate::support::git_adapter::fixture::{
    BRANCH, INCIDENT, MESSAGE, TestRepoExt as _, assert_fails, now, propose, sample_changes,
    sample_repo,
};
use crate::support::repo::TestRepo;
use crate::support::script::write_script;

/// Generates an SSH key, configures the repository to sign with it, and returns the path of the
/// private key.
fn enable_ssh_signing(repo: &TestRepo) -> PathBuf {
    let key = repo.temp_dir().join("id");
    let keygen = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-C", "jane", "-f"])
        .arg(&key)
        .status();
    assert!(keygen.expect("this test needs ssh-keygen").success());

    let public_key = std::fs::read_to_string(key.with_extension("pub")).unwrap();
    let allowed_signers = repo.temp_dir().join("allowed");
    std::fs::write(&allowed_signers, format!("jane@example.org {public_key}")).unwrap();
    for (name, value) in [
        ("commit.gpgsign", "true"),
        ("gpg.format", "ssh"),
        (
            "user.signingkey",
            key.with_extension("pub").to_str().unwrap(),
        ),
        (
            "gpg.ssh.allowedSignersFile",
            allowed_signers.to_str().unwrap(),
        ),
    ] {
        repo.git(&["config", name, value]);
    }

    key
}

#[test_with::executable("ssh-keygen")]
#[test]
fn signs_with_an_ssh_key_as_configured() {
    let repo = sample_repo();
    let key = enable_ssh_signing(&repo);
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["verify-commit", BRANCH]);
    assert_eq!(repo.git(&["log", "-1", "--format=%G?", BRANCH]), "G");
    repo.assert_fsck_passes();

    // Without any key, signing is refused.
    repo.git(&["branch", "-D", BRANCH]);
    repo.git(&["config", "--unset", "user.signingkey"]);
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::Refused,
        Some("git config user.signingkey ~/.ssh/id_ed25519.pub"),
        &["`user.signingkey` is not set"],
    );

    // Next, a command prints the public key and an agent holds the private key.
    let public_key = key.with_extension("pub");
    repo.git(&[
        "config",
        "gpg.ssh.defaultKeyCommand",
        &format!("cat {}", public_key.display()),
    ]);
    // This wrapper starts an agent with the key, signs, and stops the agent again.
    let agent = repo.temp_dir().join("ssh-keygen");
    write_script(
        &agent,
        &format!(
            "eval $(ssh-agent) >&2\nssh-add -q {}\nssh-keygen \"$@\"\nrc=$?\nssh-agent -k >&2\nexit $rc\n",
            key.display()
        ),
    );

    repo.git(&["config", "gpg.ssh.program", agent.to_str().unwrap()]);
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["config", "--unset", "gpg.ssh.program"]);
    repo.git(&["verify-commit", BRANCH]);
}

#[test_with::executable("ssh-keygen")]
#[test]
fn signing_flags_override_the_git_settings() {
    let repo = sample_repo();
    enable_ssh_signing(&repo);
    for (signing, configured, expected) in [
        (Signing::Never, "true", "N"),
        (Signing::Always, "false", "G"),
    ] {
        repo.git(&["config", "commit.gpgsign", configured]);
        let repository = repo.open();
        let base = repository.base(Some("main")).unwrap().commit;
        let changes = sample_changes();
        let request = CommitRequest {
            base: &base,
            branch: BRANCH,
            changes: &changes,
            incident: INCIDENT,
        };

        repository
            .commit(
                repository.prepare(&request).unwrap(),
                MESSAGE,
                now(),
                signing,
            )
            .unwrap();
        assert_eq!(repo.git(&["log", "-1", "--format=%G?", BRANCH]), expected);

        repo.git(&["branch", "-D", BRANCH]);
    }
}

#[test_with::executable(gpg)]
#[test]
fn signs_with_gpg_and_reports_an_unknown_key() {
    let repo = sample_repo();
    // The path must be short, because the agent's socket is created in it.
    let home = tempfile::Builder::new()
        .prefix("g")
        .tempdir_in("/tmp")
        .unwrap();
    let args = [
        "--batch",
        "--passphrase",
        "",
        "--quick-gen-key",
        "Jane Doe <jane@example.org>",
        "ed25519",
        "sign",
    ];

    let keygen = Command::new("gpg")
        .env("GNUPGHOME", home.path())
        .args(args)
        .output()
        .expect("this test needs gpg");
    assert!(
        keygen.status.success(),
        "{}",
        String::from_utf8_lossy(&keygen.stderr)
    );

    let wrapper = repo.temp_dir().join("gpg");
    write_script(
        &wrapper,
        &format!("GNUPGHOME={} exec gpg \"$@\"\n", home.path().display()),
    );
    repo.git(&["config", "gpg.program", wrapper.to_str().unwrap()]);
    repo.git(&["config", "commit.gpgsign", "true"]);
    propose(&repo.open(), "main", &sample_changes()).unwrap();
    repo.git(&["verify-commit", BRANCH]);
    repo.assert_fsck_passes();

    // gpg does not have this key.
    repo.git(&["branch", "-D", BRANCH]);
    repo.git(&["config", "user.signingkey", "DEADBEEF"]);
    let fragments = ["failed to sign the commit", "gpg failed to sign the data"];
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        Some("--no-sign"),
        &fragments,
    );
    assert!(!repo.has_branch(BRANCH));

    // Stop the agent that gpg started for the temporary home.
    drop(
        Command::new("gpgconf")
            .env("GNUPGHOME", home.path())
            .args(["--kill", "all"])
            .output(),
    );
}

#[test]
fn a_signing_failure_is_reported_and_creates_no_branch() {
    let repo = sample_repo();
    repo.git(&["config", "commit.gpgsign", "true"]);
    let gpg = repo.temp_dir().join("gpg");
    write_script(&gpg, "echo 'the card is not in' >&2\nexit 2\n");
    repo.git(&["config", "gpg.program", gpg.to_str().unwrap()]);
    let hint = Some("--no-sign");

    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        hint,
        &["gpg failed to sign the data"],
    );

    repo.git(&["config", "gpg.program", "/nonexistent/gpg"]);
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        hint,
        &["/nonexistent/gpg"],
    );

    // The last two settings have invalid values.
    repo.git(&["config", "gpg.format", "pgp"]);
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        hint,
        &["pgp"],
    );

    repo.git(&["config", "commit.gpgsign", "perhaps"]);
    assert_fails(
        propose(&repo.open(), "main", &sample_changes()),
        FailureKind::External,
        None,
        &["`commit.gpgsign`"],
    );
    assert!(!repo.has_branch(BRANCH));
}
