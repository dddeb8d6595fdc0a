//! Stage `protect` and `check` report what would refuse the failback.

use crate::support::exit_code::REFUSED;
use crate::support::repo::Run;
use crate::support::two_sites::{CLUSTER, NO_CONTEXTS, TwoSites};

const FAILBACK: &str = "--incident out --stage failback --confirmed-backup full-1";
const BUFFER_TARGET: &str = "  nas: {type: filesystem, storageClass: nfs, size: 200Gi}\n";

/// An edit of the manifest that lets a guard refuse the failback.
struct Mistake {
    correct: &'static str,
    wrong: &'static str,
    /// A part of the guard's hint.
    field: &'static str,
}

const MISTAKES: [Mistake; 3] = [
    Mistake {
        correct: "bucket: pxc/full, ",
        wrong: "",
        field: "storages.old.s3.bucket",
    },
    Mistake {
        correct: "    pitr:\n",
        wrong: "    pitr:\n      resources: {requests: {cpu: 1}}\n",
        field: "resources.requests.memory",
    },
    Mistake {
        correct: "pxc/binlogs, region: us-east-1, credentialsSecret: keys",
        wrong: "pxc/binlogs, region: us-east-1",
        field: "storages.old-binlogs.s3.credentialsSecret",
    },
];

/// Returns two sites, of which only `eu` has the mistake.
fn sites_with(mistake: &Mistake) -> TwoSites {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.unshare_base("eu");
    sites.edit("eu/db.yaml", mistake.correct, mistake.wrong);
    sites
}

fn run(sites: &TwoSites, line: &str) -> Run {
    sites.repo.leeward(&line.split(' ').collect::<Vec<_>>())
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_rescue_goes_ahead_and_the_failback_works_after_the_correction() {
    for mistake in &MISTAKES {
        for target in ["--to new", "--action buffer --to nas"] {
            let sites = sites_with(mistake);
            sites.repo.append("leeward.yaml", BUFFER_TARGET);
            sites.repo.commit("Add a buffer");

            let output = sites.propose_and_merge(&format!("--incident out --storage old {target}"));
            assert!(output.contains("failback-blocked"), "{output}");
            assert!(output.contains(mistake.field), "{output}");

            // If only the binlogs cannot return, the second failback is the one that is refused.
            let plan_failback = || run(&sites, &format!("plan --cluster eu:db {FAILBACK}"));
            if plan_failback().code != REFUSED {
                sites.propose_and_merge(FAILBACK);
            }
            let refused = plan_failback();
            assert_eq!(refused.code, REFUSED, "{refused:#?}");
            assert!(refused.stdout.contains(mistake.field), "{refused:#?}");

            sites.repo.write("eu/db.yaml", CLUSTER);
            sites.repo.commit("Correct the mistake");
            sites.propose_and_merge(FAILBACK);
            if sites.build_spec("eu")["pitr"]["enabled"] == false {
                sites.propose_and_merge(FAILBACK);
            }
            let (returned, untouched) = (sites.build_spec("eu"), sites.build_spec("us"));
            assert_eq!(returned["schedule"], untouched["schedule"]);
            assert_eq!(returned["pitr"], untouched["pitr"]);
        }
    }
}

#[test]
fn check_warns_only_about_the_site_that_could_not_fail_back() {
    for mistake in &MISTAKES {
        let sites = sites_with(mistake);
        let report = run(&sites, "check --git-only --format json").json();

        let clusters = report["clusters"].as_array().unwrap().iter();
        let blocked: Vec<_> = clusters
            .filter(|cluster| cluster.to_string().contains("failback-blocked"))
            .map(|cluster| &cluster["cluster"])
            .collect();
        assert_eq!(blocked, ["eu:shop/db"], "{report:#}");
    }
}
