//! Completion in a real bash, with the names of a repository.

use crate::support::repo::World;

/// Returns what bash offers for the last of some words.
fn offered(world: &World, dir: &std::path::Path, words: &[&str]) -> Vec<String> {
    let script = r#"
        source <("$LEEWARD" completions bash)
        COMP_WORDS=(leeward "$@"); COMP_CWORD=$#; COMP_TYPE=9
        _clap_complete_leeward leeward "${@: -1}" "${@: -2:1}"
        printf '%s\n' "${COMPREPLY[@]}""#;
    let mut bash = world.command("bash");
    bash.current_dir(dir).env("LEEWARD", env!("CARGO_BIN_EXE_leeward")).args(["-c", script, "bash"]).args(words);
    let output = bash.output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{words:?}");
    String::from_utf8(output.stdout).unwrap().split_whitespace().map(str::to_owned).collect()
}

#[test]
fn bash_offers_the_names_that_the_repository_has() {
    let world = World::gitops();
    assert_eq!(world.leeward(&["propose", "--all", "--storage", "minio-a", "--to", "minio-b"]).code, 0);
    // A name that a shell would run is not offered.
    world.replace("base/pxc/cluster.yaml", "    storages:\n", "    storages:\n      'minio-a-$(reboot)': {type: s3}\n");
    world.commit("a storage");
    let offered = |words: &[&str]| offered(&world, &world.repo(), words);
    assert_eq!(offered(&["plan", "--cluster", ""]), ["pxc-a/cluster1", "pxc-b/cluster1"]);
    assert_eq!(offered(&["diagnose", "--cluster", "pxc-b"]), ["pxc-b/cluster1"]);
    assert_eq!(offered(&["plan", "--storage", "minio-a-"]), ["minio-a-binlogs"]);
    assert_eq!(offered(&["propose", "--to", ""]), ["minio-b", "nas"]);
    assert_eq!(offered(&["verify", "--incident", ""]), ["minio-a-1122"]);
    assert_eq!(offered(&["withdraw", "minio"]), ["minio-a-1122"]);
    assert_eq!(offered(&["plan", "--stage", ""]), ["protect", "resume", "failback", "cleanup"]);
    assert_eq!(offered(&["pl"]), ["plan"]);
}

#[test]
fn outside_of_a_repository_it_stays_silent() {
    let world = World::empty();
    assert_eq!(offered(&world, world.top(), &["plan", "--cluster", ""]), [""; 0]);
    assert_eq!(offered(&world, world.top(), &["plan", "--stag"]), ["--stage"]);
}
