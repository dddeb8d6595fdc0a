//! `check` predicts whether `advance` opens a pull request.
//!
//! `LEEWARD_READINESS_CASES` sets the minimum number of generated repositories.

use leeward_adapters::forge::ForgeKind;
use serde_json::{Value, json};

use crate::support::advance::world::{LOST_BUCKET, World};
use crate::support::forge::fake::endpoints;
use crate::support::forge::fixture::ALL_KINDS;
use crate::support::http::Response;
use crate::support::random::{Random, first_seed};
use crate::support::readiness::{checks_in_state, site_entry};
use crate::support::repo::{TestRepo, env_number};
use crate::support::two_sites::{MANIFEST, SITES};

const DEFAULT_CASES: u64 = 10;
const MAX_EXTRA_CASES: u64 = 40;

/// Varies the manifest, the kustomization and the targets of each site.
fn generate(repo: &TestRepo, random: &mut Random) {
    let mut config: Value = serde_yaml::from_str(&repo.read("leeward.yaml")).unwrap();
    let mut bucket = config["targets"]["new"].take();
    bucket["bucket"] = "pxc-dr".into();
    let buffer = json!({"type": "filesystem", "size": "10Gi"});
    let with = |field: &str, value: &str| {
        let mut target = bucket.clone();
        target[field] = value.into();
        target
    };

    config["readSecrets"] = true.into();
    config["targets"] = match random.below(5) {
        0 => json!({}),
        1 => json!({"buffer": buffer}),
        2 => json!({"new": bucket, "buffer": buffer}),
        _ => json!({"new": bucket}),
    };
    for site in SITES {
        config["clusters"][format!("{site}:shop/db")]["targets"] = match random.below(8) {
            0 | 1 => json!({format!("dr-{site}"): bucket}),
            2 => json!({"new": with("endpoint", "http://127.0.0.1:2")}),
            3 => json!({"new": with("bucket", LOST_BUCKET)}),
            _ => json!({}),
        };
        generate_root(repo, site, &bucket["endpoint"], random);
    }
    // A base that nothing includes would count as a third site.
    if SITES
        .iter()
        .all(|site| repo.path().join(site).join("db.yaml").exists())
    {
        std::fs::remove_dir_all(repo.path().join("base")).unwrap();
    }
    repo.write("leeward.yaml", &serde_yaml::to_string(&config).unwrap());
}

fn generate_root(repo: &TestRepo, site: &str, other_server: &Value, random: &mut Random) {
    let storage = random.pick(&["old", "old", "primary"]);
    let mut cluster: Value =
        serde_yaml::from_str(&repo.read(MANIFEST).replace("old", storage)).unwrap();
    cluster["spec"]["crVersion"] = random
        .pick(&["1.20.0", "1.20.0", "1.19.0", "1.17.0", "1.14.0", "1.4.0"])
        .into();

    let backup = &mut cluster["spec"]["backup"];
    backup["pitr"]["enabled"] = random.one_in(2).into();
    if random.one_in(3) {
        let mut unused = backup["storages"][storage].clone();
        unused["s3"]["endpointUrl"] = other_server.clone();
        backup["storages"][random.pick(&["archive", "archive", "new"])] = unused;
    }

    let mut kustomization = json!({"resources": ["db.yaml"]});
    if random.one_in(4) {
        // This patch runs after a component, and would undo it.
        let patch = json!([{"op": "replace", "path": "/spec/backup/schedule", "value": backup["schedule"]}]);
        kustomization["patches"] =
            json!([{"target": {"kind": "PerconaXtraDBCluster"}, "patch": patch.to_string()}]);
    } else if random.one_in(3) {
        kustomization["resources"] = json!(["../base"]);
    }

    if kustomization["resources"][0] == "db.yaml" {
        repo.write(
            &format!("{site}/db.yaml"),
            &serde_yaml::to_string(&cluster).unwrap(),
        );
    }
    repo.write(
        &format!("{site}/kustomization.yaml"),
        &serde_yaml::to_string(&kustomization).unwrap(),
    );
}

/// Plays an outage in a generated repository, and asserts that exactly the clusters that `check`
/// called ready have moved. Returns their number.
fn assert_ready_clusters_move(seed: u64) -> u64 {
    let mut random = Random::new(seed);
    let mut world = World::on_forge(random.pick(&ALL_KINDS), |repo| generate(repo, &mut random));
    world.run_schedules();

    let default_class = json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": "disk", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    });
    for site in &world.sites {
        let classes = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClassList", "metadata": {}, "items": [default_class]});
        site.api.respond_once(
            "/apis/storage.k8s.io/v1/storageclasses?limit=500",
            Response::json(200, &classes),
        );
    }
    let check = world.run(&["check", "--format", "json"]).json();

    world.start_outage();
    let advance = world.advance();
    for pull in world.open_pulls() {
        world.merge(&pull);
    }
    world.apply();

    let mut ready_count = 0;
    for site in &world.sites {
        let entry = site_entry(&check, site.name);
        let is_ready = entry["failover"] == "ready";
        let endpoint =
            &site.backup_spec()["storages"][site.scheduled_storage()]["s3"]["endpointUrl"];
        let has_moved = *endpoint != world.old.url();
        assert_eq!(is_ready, has_moved, "seed {seed}\n{entry}\n{}", advance.0);
        ready_count += u64::from(is_ready);
    }
    ready_count
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_cluster_gets_its_pull_request_exactly_if_it_was_ready() {
    let min_cases = env_number("LEEWARD_READINESS_CASES").unwrap_or(DEFAULT_CASES);
    let mut ready_count = 0;
    let mut not_ready_count = 0;

    // By chance, the first cases can have too few clusters of one kind. Further cases then follow.
    for case in 0..min_cases + MAX_EXTRA_CASES {
        let ready_in_case = assert_ready_clusters_move(first_seed() + case);
        ready_count += ready_in_case;
        not_ready_count += SITES.len() as u64 - ready_in_case;

        let covers_both = ready_count >= min_cases / 2 && not_ready_count > 0;
        if case + 1 >= min_cases && covers_both {
            return;
        }
    }
    panic!(
        "the generator is one-sided: {ready_count} clusters were ready, {not_ready_count} were not"
    );
}

#[track_caller]
fn assert_forge_state(world: &mut World, state: &str) {
    let report = world.run(&["check", "--format", "json"]).json();
    for site in SITES {
        let entry = site_entry(&report, site);
        assert!(checks_in_state(entry, state).contains(&"forge"), "{entry}");
        // The test push is unchecked for every token.
        let is_granted = checks_in_state(entry, "ready").contains(&"forge");
        assert_eq!(is_granted, state == "ready", "{entry}");
    }
    world.hosted.forge.assert_no_writes();
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_rights_of_the_token_are_read_without_a_write() {
    let ok = |body: Value| Response::json(200, &body);
    for kind in ALL_KINDS {
        let user = endpoints::current_user(kind);
        let pulls = endpoints::list_pulls(kind);
        let (project, _) = pulls.rsplit_once('/').unwrap();
        let mut cases = vec![
            (user.as_str(), Response::new(401, ""), "not-ready"),
            (user.as_str(), Response::new(410, ""), "not-ready"),
            (pulls.as_str(), Response::new(403, ""), "not-ready"),
            (project, ok(json!({"id": 3, "archived": true})), "not-ready"),
            (project, ok(json!([])), "cannot-tell"),
        ];
        let own_token = "GET /api/v4/personal_access_tokens/self";
        let reporter = json!({"id": 3, "permissions": {"project_access": {"access_level": 20}}});
        cases.extend(match kind {
            ForgeKind::GitHub => [
                (user.as_str(), Response::new(403, ""), "not-checked"),
                (project, ok(json!({"id": 3})), "not-checked"),
                (
                    project,
                    ok(json!({"id": 3})).with_header("x-oauth-scopes", "gist"),
                    "not-ready",
                ),
            ],
            ForgeKind::GitLab => [
                (own_token, Response::new(404, ""), "not-checked"),
                (own_token, ok(json!({"scopes": ["read_api"]})), "not-ready"),
                (project, ok(reporter), "not-ready"),
            ],
            ForgeKind::Gitea => [
                (
                    user.as_str(),
                    ok(json!({"login": "gitea-actions"})),
                    "not-checked",
                ),
                (
                    project,
                    ok(json!({"id": 3, "has_pull_requests": false})),
                    "not-ready",
                ),
                (
                    project,
                    ok(json!({"id": 3, "permissions": {"push": false}})),
                    "not-ready",
                ),
            ],
        });

        let mut world = World::on_forge(kind, |_| {});
        assert_forge_state(&mut world, "ready");
        for (endpoint, response, state) in cases {
            world.hosted.forge.fail_next(endpoint, response);
            assert_forge_state(&mut world, state);
        }
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_forge_token_that_expires_soon_is_a_problem() {
    for (kind, expiry, is_due) in [
        (ForgeKind::GitHub, "2026-11-30 12:00:00 UTC", true),
        (ForgeKind::GitHub, "2026-11-30 12:00:00 +0100", true),
        (ForgeKind::GitHub, "2026-12-20 12:00:00 UTC", false),
        (ForgeKind::GitLab, "2026-11-30", true),
        (ForgeKind::GitLab, "2026-12-20", false),
    ] {
        let pulls = endpoints::list_pulls(kind);
        let (endpoint, response) = if kind == ForgeKind::GitHub {
            let response = Response::json(200, &json!({"id": 3}))
                .with_header("github-authentication-token-expiration", expiry);
            (pulls.rsplit_once('/').unwrap().0, response)
        } else {
            let token = json!({"scopes": ["api"], "expires_at": expiry});
            (
                "GET /api/v4/personal_access_tokens/self",
                Response::json(200, &token),
            )
        };
        let mut world = World::on_forge(kind, |_| {});
        world.hosted.forge.fail_next(endpoint, response);

        let report = world.run(&["check", "--format", "json"]).json();

        let failed = checks_in_state(site_entry(&report, "eu"), "not-ready");
        assert_eq!(failed.contains(&"key-expiry"), is_due, "{expiry}: {report}");
    }
}
