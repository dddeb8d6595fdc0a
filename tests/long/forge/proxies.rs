//! Tests the advice for a proxy that cannot reach the forge.

use leeward_adapters::forge::ForgeKind;

use crate::support::exit_code::EXTERNAL;
use crate::support::forge::hosted_repo::HostedRepo;
use crate::support::http::closed_port;
use crate::support::proxy::start_proxy;
use crate::support::repo::Run;

const POST_PREVIEW: &str = "leeward preview --git-only --forge gitea --comment --pull-request 1";

#[test]
fn the_hint_bypasses_the_proxy_for_a_forge_with_a_port() {
    let mut repo = HostedRepo::new(ForgeKind::Gitea).local;
    repo.git(&["switch", "--quiet", "--create", "edit"]);
    repo.write("NOTES.md", "A change to preview.\n");
    repo.commit("Add notes");

    // This address leads to the local machine, but leeward does not exempt it from the proxy.
    let remote = format!("https://0.0.0.0:{}/dba/gitops.git", closed_port());
    repo.git(&["remote", "set-url", "origin", &remote]);

    // Without its password, the proxy refuses every request.
    repo.set_env("HTTPS_PROXY", &start_proxy());

    let proxied = Run::from_command(&mut repo.shell_command(POST_PREVIEW));
    assert_eq!(proxied.code, EXTERNAL, "{proxied:?}");
    let (message, hint) = proxied.stderr.trim_end().rsplit_once("hint: ").unwrap();
    assert!(message.contains("the proxy cannot connect"), "{proxied:?}");

    let direct = Run::from_command(&mut repo.shell_command(&format!("{hint}; {POST_PREVIEW}")));
    assert!(
        direct.stderr.contains("refuses the connection"),
        "{direct:?}"
    );
}
