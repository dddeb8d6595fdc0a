//! Benchmarks `check` from Git alone. The baseline is `plan --all`, which handles one outage.

use std::path::Path;

use super::fleet::{Layout, OUTAGE, generate_repo, root_folder};
use super::{commit_all, measure, print_row, write};

const RUNS: usize = 5;

pub(super) fn bench_check(program: &str) {
    println!("check from Git alone; the baseline is plan --all for one server");
    for clusters in [100, 1000] {
        let (_temp_dir, repo) = generate_repo(clusters, Layout::RootPerCluster);
        let plan_args = [&["plan", "--all"], &OUTAGE[..]].concat();
        let measure_plan = || {
            let plan = measure(&repo, program, &plan_args, RUNS);
            print_row(&format!("plan --all, {clusters} clusters"), plan, plan);
            plan
        };
        let measure_check = |format| measure(&repo, program, &["check", "--format", format], RUNS);

        let plan = measure_plan();
        print_row("  check, two servers", measure_check("text"), plan);

        move_archive_schedule(&repo);
        let plan = measure_plan();
        print_row("  check, one server", measure_check("text"), plan);
        print_row(
            "  check, one server, as a page",
            measure_check("html"),
            plan,
        );

        give_each_cluster_a_server(&repo, clusters);
        print_row("  check, a server per cluster", measure_check("text"), plan);
    }
}

fn move_archive_schedule(repo: &Path) {
    let file = repo.join("base/pxc/cluster.yaml");
    let text = std::fs::read_to_string(&file).unwrap();
    write(
        &file,
        &text.replace("storageName: archive", "storageName: minio-a"),
    );
    commit_all(repo);
}

fn give_each_cluster_a_server(repo: &Path, clusters: usize) {
    for number in 0..clusters {
        let operations = ["minio-a", "minio-a-binlogs"].map(|storage| {
            let path = format!("/spec/backup/storages/{storage}/s3/endpointUrl");
            format!("    - {{op: replace, path: {path}, value: 'https://s{number}.example'}}\n")
        });

        // The patch is the last field of the file.
        let file = repo.join(root_folder(number)).join("kustomization.yaml");
        let text = std::fs::read_to_string(&file).unwrap();
        write(&file, &(text + &operations.concat()));
    }
    commit_all(repo);
}
