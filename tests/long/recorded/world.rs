//! Records commands in a [`World`], with what they change on the forge and on the sites.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::transcript::{Format, Transcript};
use crate::support::advance::world::World;
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::MANIFEST;

pub(super) struct RecordedWorld {
    pub(super) world: World,
    pub(super) transcript: Transcript,
}

impl RecordedWorld {
    /// Starts two healthy sites with a cluster `shop/db` each. `eu` has a manifest, and `us` has a
    /// HelmRelease.
    pub(super) fn start() -> Self {
        let world = World::healthy_with(install_us_with_helm);
        world
            .hosted
            .local
            .git(&["branch", "-q", "-u", "origin/main"]);

        let mut transcript = Transcript::new(&world.hosted.local);
        transcript.name_server("old", &world.old.server);
        transcript.name_server("new", &world.new.server);
        transcript.name_server("forge", &world.hosted.forge.server);
        for site in &world.sites {
            transcript.name_server(site.name, &site.api.server);
        }

        let mut recorded = Self { world, transcript };
        recorded.event("all is well", |_| {});
        recorded
    }

    /// Changes the world, and updates the clock and the clone that leeward runs in.
    pub(super) fn event(&mut self, description: &str, change: impl FnOnce(&mut World)) {
        change(&mut self.world);
        self.transcript.event(description);

        let repo = &mut self.transcript.repo;
        repo.set_env("LEEWARD_NOW", &self.world.now.to_string());
        repo.git(&["pull", "-q", "--ff-only", "--prune"]);
    }

    /// Records the summary of a command.
    pub(super) fn run(&mut self, line: &str) -> Run {
        self.run_as(Format::Summary, line)
    }

    /// Like [`Transcript::run_as`], and also records what the command changes on the servers.
    pub(super) fn run_as(&mut self, format: Format, line: &str) -> Run {
        let before = self.server_objects();
        let run = self.transcript.run_as(format, line);
        self.world.date_new_backups();

        for (title, object) in self.server_objects() {
            if before.get(&title) != Some(&object) {
                let content = match format {
                    Format::Text => format!("{}\n{}", object.summary, object.body),
                    Format::Summary | Format::Json => object.summary,
                };
                self.transcript.section(&title, &content);
            }
        }
        run
    }

    /// Returns the pull requests, comments and test backups, by a title for the transcript.
    fn server_objects(&self) -> BTreeMap<String, ServerObject> {
        let mut objects = BTreeMap::new();
        let forge = self.world.hosted.forge.state();
        for pull in forge.pulls {
            let state = if pull.is_open { "open" } else { "closed" };
            let summary = format!(
                "{}\n{state}, {} into {}, {:?}",
                pull.title, pull.head, pull.base, pull.labels
            );
            let body = pull.body;
            let title = format!("pull request {}", pull.number);
            objects.insert(title, ServerObject { summary, body });
        }

        for comment in forge.comments {
            let summary = format!("on pull request {}", comment.pull_number);
            let body = comment.body;
            let title = format!("comment {}", comment.id);
            objects.insert(title, ServerObject { summary, body });
        }

        for site in &self.world.sites {
            for backup in site.test_backups() {
                let summary = format!("to storage {}", backup["spec"]["storageName"]);
                let body = serde_yaml::to_string(&backup).unwrap();
                let title = format!("Backup {} on {}", backup["metadata"]["name"], site.name);
                objects.insert(title, ServerObject { summary, body });
            }
        }
        objects
    }
}

/// A pull request, a comment or a test backup.
#[derive(PartialEq, Eq)]
struct ServerObject {
    summary: String,
    /// The part that only [`Format::Text`] shows.
    body: String,
}

fn install_us_with_helm(repo: &TestRepo) {
    let manifest = repo.read(MANIFEST).replace("pxc/", "pxc/us/");
    let mut cluster: Value = serde_yaml::from_str(&manifest).unwrap();
    let mut backup = cluster["spec"]["backup"].take();
    backup.as_object_mut().unwrap().remove("image");

    let release = json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2",
        "kind": "HelmRelease",
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {
            "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
            "values": {"fullnameOverride": "db", "backup": backup},
        },
    });
    repo.write("us/release.yaml", &serde_yaml::to_string(&release).unwrap());
    repo.replace("us/kustomization.yaml", "../base", "release.yaml");
}
