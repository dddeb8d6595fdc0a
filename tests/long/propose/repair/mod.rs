//! `--action repair` on two sites whose clusters have the same name. The `kustomize` program builds
//! every result.

mod diagnosis;
mod endpoint;
mod lifecycle;
mod live;
mod settings;

use serde_json::Value;

use crate::support::repo::Run;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::{MANIFEST, NO_CONTEXTS, SITES, TwoSites};

const REPAIR: &str = "--action repair --storage old";
const CLUSTER_PATH: &str = "/apis/pxc.percona.com/v1/namespaces/shop/perconaxtradbclusters/db";

/// Returns the sites without access to their clusters, on `https://s3.example:9000`.
fn offline_sites() -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    edit_all(&sites, "http://127.0.0.1:1", "https://s3.example:9000");
    sites
}

/// Replaces every occurrence of a text in the shared manifest, and commits it.
fn edit_all(sites: &TwoSites, from: &str, to: &str) {
    let manifest = sites.repo.read(MANIFEST);
    assert!(manifest.contains(from), "{from}");
    sites.repo.write(MANIFEST, &manifest.replace(from, to));
    sites.repo.commit("Edit the cluster");
}

fn run(sites: &TwoSites, line: &str) -> Run {
    let args: Vec<&str> = line.split_whitespace().collect();
    sites.repo.leeward(&args)
}

/// Runs a command line with the kubeconfig of both sites.
fn run_live(stored: &StoredSites, line: &str) -> Run {
    stored.leeward(&line.split_whitespace().collect::<Vec<_>>())
}

fn plan(sites: &TwoSites, flags: &str) -> Planned {
    Planned::from(run(sites, &format!("plan {flags} --format json")))
}

fn plan_live(stored: &StoredSites, flags: &str) -> Planned {
    Planned::from(run_live(stored, &format!("plan {flags} --format json")))
}

#[track_caller]
fn merge(sites: &TwoSites, flags: &str) -> String {
    sites.run_and_merge(&format!("leeward propose {flags}"))
}

/// Merges a stage for each site, on the user's word that a backup has succeeded.
#[track_caller]
fn merge_confirmed(sites: &TwoSites, flags: &str) {
    for site in SITES {
        merge(
            sites,
            &format!("{flags} --cluster {site}:db --confirmed-backup b"),
        );
    }
}

#[track_caller]
fn assert_fails(run: &Run, message: &str, hint: &str) {
    assert_ne!(run.code, 0, "{run:?}");
    assert!(run.stderr.contains(message), "{run:?}");
    assert!(run.stderr.contains(hint), "{run:?}");
}

/// The JSON report of a plan.
#[derive(Debug)]
struct Planned {
    code: i32,
    report: Value,
}

impl From<Run> for Planned {
    fn from(run: Run) -> Self {
        Self {
            code: run.code,
            report: serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}")),
        }
    }
}

impl Planned {
    fn clusters(&self) -> &[Value] {
        let clusters = self.report["clusters"].as_array();
        clusters.unwrap_or_else(|| panic!("{self:#?}"))
    }

    fn findings(&self) -> impl Iterator<Item = &Value> {
        let owners = self.clusters().iter().chain([&self.report]);
        owners.flat_map(|owner| owner["findings"].as_array().unwrap())
    }

    /// Asserts that there is a finding with this level, id and text, and returns its hint.
    #[track_caller]
    fn assert_has(&self, level: &str, id: &str, text: &str) -> String {
        let finding = self.findings().find(|finding| {
            finding["id"] == id
                && finding["level"] == level
                && finding["fact"].as_str().unwrap().contains(text)
        });
        let finding = finding.unwrap_or_else(|| panic!("no {level} {id}: {text}\n{self:#?}"));
        assert_eq!(self.code != 0, level == "refuse", "{self:#?}");
        finding["hint"].as_str().unwrap_or_default().to_owned()
    }

    #[track_caller]
    fn assert_lacks(&self, id: &str) {
        assert_eq!(self.code, 0, "{self:#?}");
        let mut findings = self.findings();
        assert!(findings.all(|finding| finding["id"] != id), "{self:#?}");
    }

    /// Returns the number of pull requests that each cluster needs.
    fn steps(&self) -> Vec<u64> {
        let clusters = self.clusters().iter();
        clusters
            .map(|cluster| cluster["stage_number"][1].as_u64().unwrap())
            .collect()
    }
}
