//! The same cluster, location and file in other spellings: what Flux fills in, what Amazon and path style call a bucket, and
//! what editors and shells save.

use serde_json::Value;

use crate::support::repo::{Run, World};

/// The CR that both clusters share.
const CR: &str = "base/pxc/cluster.yaml";
/// The Flux Kustomization of the first cluster.
const FLUX: &str = "flux/pxc-a.yaml";
/// Moves one cluster.
const PLAN: [&str; 7] = ["plan", "--storage", "minio-a", "--to", "minio-b", "--cluster", "pxc-a/wiki-db"];

/// Returns the clusters of a plan.
fn clusters(run: &Run) -> Vec<String> {
    let report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}"));
    let clusters = report["clusters"].as_array().unwrap_or_else(|| panic!("{report}"));
    clusters.iter().map(|cluster| cluster["cluster"].as_str().unwrap().to_owned()).collect()
}

/// The example repository, in which Flux fills in the name and the crons of the first cluster.
fn filled_in(post_build: &str) -> World {
    let world = World::gitops();
    world.replace(CR, "name: cluster1\n", "name: ${APP}-db\n");
    world.replace(CR, "schedule: 0 0 * * *", "schedule: ${DAILY}");
    world.write(FLUX, &format!("{}  postBuild: {post_build}\n", world.read(FLUX)));
    world.write("vars.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: vars}\ndata: {APP: wiki}\n");
    world.commit("variables");
    world
}

#[test]
fn flux_fills_in_names_and_crons_and_the_patch_matches_what_is_built() {
    let world = filled_in("{substitute: {DAILY: 0 1 * * *}, substituteFrom: [{kind: ConfigMap, name: vars}]}");
    let run = world.leeward(&[&["propose"], &PLAN[1..]].concat());
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
    assert!(!run.stdout.contains("cron-hazard") && !run.stdout.contains("variable-unset"), "{}", run.stdout);
    world.git(&["checkout", "-q", "leeward/minio-a-1122/protect"]);
    let built = world.leeward(&["build", "clusters/prod-a/pxc"]);
    for text in ["name: ${APP}-db\n", "name: daily-minio-a-1122\n", "schedule: ${DAILY}\n"] {
        assert!(built.stdout.contains(text), "{text}: {built:?}");
    }
}

#[test]
fn what_git_does_not_have_is_unknown_and_what_flux_lacks_is_said() {
    // A cron from a Secret is no bad cron.
    let world = filled_in("{substitute: {APP: wiki}, substituteFrom: [{kind: Secret, name: crons}]}");
    let run = world.leeward(&PLAN);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(!run.stdout.contains("cron-hazard") && !run.stdout.contains("variable-unset"), "{}", run.stdout);
    // Nobody gives this one.
    let run = filled_in("{substitute: {APP: wiki}}").leeward(&PLAN);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(run.stdout.contains("variable-unset: ") && run.stdout.contains("`${DAILY}`"), "{}", run.stdout);
    // A cluster without a name is left out, and blocks no other.
    let world = filled_in("{substituteFrom: [{kind: Secret, name: names}]}");
    world.write("clusters/c/kustomization.yaml", "resources: [cr.yaml]\n");
    world.write("clusters/c/cr.yaml", &world.read(CR).replace("${APP}-db", "c").replace("${DAILY}", "0 0 * * *"));
    world.replace("flux/pxc-b.yaml", "./clusters/prod-b/pxc", "./clusters/c");
    world.commit("another cluster");
    let run = world.leeward(&["plan", "--all", "--storage", "minio-a", "--to", "minio-b"]);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(run.stdout.contains("root-unbuildable: ") && run.stdout.contains("`${APP}`"), "{}", run.stdout);
}

#[test]
fn storages_on_one_endpoint_move_together_however_it_is_written() {
    let plain = "          region: us-east-1\n          endpointUrl: https://minio.a.example:9000\n";
    for (backups, binlogs) in [
        ("region: eu-west-1", "region: eu-west-1\n          endpointUrl: https://s3.amazonaws.com"),
        (
            "endpointUrl: https://s3-eu-west-1.amazonaws.com",
            "endpointUrl: https://s3.dualstack.eu-west-1.amazonaws.com:443",
        ),
        (
            "endpointUrl: https://minio.a.example",
            "forcePathStyle: true\n          endpointUrl: HTTPS://MinIO.a.example:443/logs/c1",
        ),
    ] {
        let world = World::gitops();
        let text = world.read(CR).replacen(plain, &format!("          {backups}\n"), 1);
        world.write(CR, &text.replacen(plain, &format!("          {binlogs}\n"), 1));
        world.commit("other spellings");
        let run = world.leeward(&["plan", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--to", "minio-b"]);
        assert_eq!(run.code, 0, "{run:?}");
        assert!(!run.stdout.contains("pitr-stays") && run.stdout.contains("+ minio-b-binlogs"), "{}", run.stdout);
    }
}

#[test]
fn a_config_is_read_as_windows_and_other_people_save_it() {
    let world = World::gitops();
    let text = world.read("leeward.yaml") + "clusters: {cluster1: {binlogsEmpty: true}}\n";
    let text = text.replace('\n', "\r\n");
    let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::remove_file(world.repo().join("leeward.yaml")).unwrap();
    std::fs::write(world.repo().join("leeward.yml"), utf16).unwrap();
    let plan = ["plan", "--all", "--storage", "minio-a", "--to", "minio-b", "--format", "json"];
    let of_file = world.leeward(&[&plan[..], &["--config", "leeward.yml"]].concat());
    assert_eq!(clusters(&of_file), ["pxc-a/cluster1", "pxc-b/cluster1"]);
    world.commit("another name and encoding");
    assert_eq!(clusters(&world.leeward(&plan)), ["pxc-a/cluster1", "pxc-b/cluster1"]);
    world.write("leeward.yaml", &text);
    world.commit("two of them");
    let two = "error: there are two configs: `leeward.yaml`, `leeward.yml`\nhint: --config leeward.yaml\n";
    world.refuses(&plan[..6], 3, two);
}

#[test]
fn a_size_without_a_unit_is_refused_with_the_likely_one() {
    World::gitops().refuses(
        &["plan", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--action", "buffer", "--size", "500"],
        3,
        "error: target `buffer`: size `500` means 500 bytes, too little for a backup\nhint: --size 500Gi\n",
    );
}

#[test]
fn a_directory_that_argo_cd_applies_as_it_is_gets_no_overlay() {
    let world = World::empty();
    let app = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: db, namespace: argocd}\nspec:\n  source: \
               {path: db, directory: {recurse: true}}\n  destination: {namespace: pxc}\n";
    world.write("argocd/db.yaml", app);
    world.write("db/cr.yaml", &World::gitops().read(CR));
    world.write("db/more/config.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: more}\n");
    world.write("db/kustomization.yaml", "resources: [cr.yaml]\n");
    world.commit("plain manifests");
    let plan =
        ["plan", "--storage", "minio-a", "--endpoint", "https://c", "--bucket", "dr", "--credentials-secret", "k"];
    for more in [&[][..], &["--create-kustomization"]] {
        world.refuses(
            &[&plan[..], more].concat(),
            3,
            "error: failed to read the clusters of main\n\
            caused by: Argo CD applies the files in `db` as they are, because of `spec.source.directory` in `argocd/db.yaml`: a kustomization there has no effect\n\
            hint: in one commit, remove `spec.source.directory` from argocd/db.yaml and write a kustomization.yaml in `db` \
            that says only `resources: [\"cr.yaml\",\"more/config.yaml\"]`\n",
        );
    }
    world.replace("argocd/db.yaml", ", directory: {recurse: true}", "");
    world.write("db/kustomization.yaml", "resources: [\"cr.yaml\",\"more/config.yaml\"]\n");
    world.commit("as the hint says");
    let run = world.leeward(&plan);
    assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");
}
