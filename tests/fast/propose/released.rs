//! What release 0.1.0 wrote: a repository with a merged failover, and the diagnosis and the verdict of that incident. This
//! release goes on from there.

use std::path::Path;

use serde_json::Value;

use crate::support::repo::World;

/// The branch that is proposed.
const RESUME: &str = "leeward/minio-a-1122/resume";

/// Returns the repository, with the files beside it.
fn released() -> World {
    let world = World::empty();
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released");
    for file in ["diagnosis.json", "verdict.json"] {
        std::fs::copy(kept.join(file), world.top().join(file)).unwrap();
    }
    world.git(&["pull", "-q", kept.join("repository.bundle").to_str().unwrap(), "main"]);
    world
}

#[test]
fn its_incident_stands_and_is_resumed_by_its_verdict() {
    let world = released();
    let status: Value = serde_json::from_str(&world.leeward(&["status", "--format", "json"]).stdout).unwrap();
    let incident = &status["incidents"][0];
    assert_eq!((&incident["incident"], &incident["stage"]), (&"minio-a-1122".into(), &"protect".into()), "{status}");
    let words = ["propose", "--incident", "minio-a-1122", "--stage", "resume", "--verdict", "../verdict.json"];
    let run = world.leeward(&words);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(world.git(&["log", "-1", "--format=%(trailers)", RESUME]).contains("Leeward-Incident: minio-a-1122"));
}

#[test]
fn the_same_proposal_finds_nothing_to_do() {
    let world = released();
    let words = ["propose", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--to", "minio-b"];
    let run = world.leeward(&words);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(run.stdout.contains("in the base already: "), "{run:?}");
    assert_eq!(world.git(&["branch", "--format=%(refname:short)"]), "main");
}

#[test]
fn its_diagnosis_goes_into_a_plan() {
    let world = released();
    let words = ["plan", "--cluster", "pxc-b/cluster1", "--storage", "minio-a", "--to", "minio-b"];
    let run = world.leeward(&[&words[..], &["--diagnosis", "../diagnosis.json"]].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(run.stdout.contains("EndpointUnreachable"), "{run:?}");
}
