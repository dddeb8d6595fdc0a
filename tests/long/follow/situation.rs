//! Generates the situations in which a user needs leeward at night.

use std::thread;
use std::time::Duration;

use serde_json::Value;

use crate::support::advance::site::Site;
use crate::support::advance::world::World;
use crate::support::follower::Surroundings;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::repo::{Run, env_var, search_path};
use crate::support::two_sites::separate_sites;

/// The Secret that replaces `keys` in a rotation.
const NEW_SECRET: &str = "keys-2";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Setup {
    /// `leeward.yaml` has the forge, a target and the contexts of both sites.
    Configured,
    /// There is no `leeward.yaml`, and only `eu` has a cluster.
    OneSite,
    /// There is no `leeward.yaml`, and `us` has a cluster of the same name. The user cares for `eu`.
    TwoSites,
    /// Like `OneSite`, but the remote's default branch is not the deployed one.
    TenantBranch,
}

impl Setup {
    pub(super) const ALL: [Self; 4] = [
        Self::Configured,
        Self::OneSite,
        Self::TwoSites,
        Self::TenantBranch,
    ];

    /// Returns the flags that the first command needs in order to find the repository and the site.
    pub(super) fn site_flags(self) -> &'static str {
        match self {
            Self::Configured => "",
            Self::OneSite | Self::TwoSites => "--context eu",
            Self::TenantBranch => "--context eu --base main",
        }
    }

    pub(super) fn cluster_flags(self) -> &'static str {
        match self {
            Self::TwoSites => "--cluster eu:shop/db",
            _ => "",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recovery {
    Buffer,
    SecondStorage,
    NewKey,
}

impl Recovery {
    pub(super) const ALL: [Self; 3] = [Self::Buffer, Self::SecondStorage, Self::NewKey];
}

pub(super) struct Night {
    pub(super) world: World,
    setup: Setup,
    recovery: Recovery,
}

impl Night {
    /// Starts a world in which `old` has failed. For a new key, it keeps working.
    pub(super) fn start(setup: Setup, recovery: Recovery) -> Self {
        let mut world = World::healthy_with(|repo| {
            if setup != Setup::Configured {
                std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap();
            }
            match setup {
                Setup::Configured => {}
                Setup::TwoSites => separate_sites(repo),
                Setup::OneSite | Setup::TenantBranch => {
                    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: other}}\n";
                    repo.write("us/secret.yaml", secret);
                    repo.replace("us/kustomization.yaml", "../base", "secret.yaml");
                }
            }
        });

        world.add_default_class("disk");
        for site in &world.sites {
            let mut secret = site.api.objects("secrets").remove(0);
            secret["metadata"]["name"] = NEW_SECRET.into();
            site.api.put(secret);
        }
        let key = "AWS_ACCESS_KEY_ID=new\nAWS_SECRET_ACCESS_KEY=open-sesame\n";
        std::fs::write(world.hosted.local.temp_dir().join("key.env"), key).unwrap();
        if setup == Setup::TenantBranch {
            add_other_default_branch(&world);
        }
        if recovery != Recovery::NewKey {
            world.start_outage();
        }

        Self {
            world,
            setup,
            recovery,
        }
    }

    /// Returns the flags of `plan` and `propose` that choose the recovery.
    pub(super) fn recovery_flags(&self) -> String {
        let flags = match self.recovery {
            Recovery::Buffer => "--size 10Gi".to_owned(),
            Recovery::SecondStorage if self.setup == Setup::Configured => "--to new".to_owned(),
            Recovery::SecondStorage => format!(
                "--endpoint {} --bucket dr --region us-east-1 --credentials-secret keys",
                self.world.new.url()
            ),
            Recovery::NewKey => format!("--action rotate --credentials-secret {NEW_SECRET}"),
        };
        format!("{} --storage old {flags}", self.setup.cluster_flags())
    }

    /// Makes each later command fail if it lacks the context.
    pub(super) fn remove_current_context(&self) {
        let path = self.world.hosted.local.temp_dir().join("kubeconfig");
        let text = std::fs::read_to_string(&path).unwrap();
        let mut config: Value = serde_json::from_str(&text).unwrap();
        config["current-context"] = "".into();
        std::fs::write(path, config.to_string()).unwrap();
    }

    /// Ends the new Backups without letting time pass.
    fn run_pods(&mut self) {
        let now = self.world.now;
        self.world.pass_minutes(-1);
        self.world.run_backups();
        self.world.now = now;
    }

    /// Returns whether the live cluster has a backup where its schedule writes, and sends its binlogs to a
    /// server that works. Volumes cannot receive binlogs.
    fn is_protected(&self, site: &Site) -> bool {
        let spec = site.backup_spec();
        let works = |name: &Value| {
            let s3 = &spec["storages"][name.as_str().unwrap()]["s3"];
            match self.recovery {
                Recovery::NewKey => s3["credentialsSecret"] == NEW_SECRET,
                _ => s3["endpointUrl"] != self.world.old.url(),
            }
        };

        let has_backups_on_target = spec["schedule"].as_array().unwrap().iter().all(|schedule| {
            let name = &schedule["storageName"];
            let s3 = &spec["storages"][name.as_str().unwrap()]["s3"];
            let is_there = |backup: &Value| {
                backup["status"]["state"] == "Succeeded"
                    && backup["spec"]["storageName"] == *name
                    && backup["status"]["s3"] == *s3
            };
            works(name) && site.backups().iter().any(is_there)
        });

        let is_on_volumes = spec["storages"][site.scheduled_storage()]["s3"].is_null();
        let has_binlogs = if spec["pitr"]["enabled"] == true {
            works(&spec["pitr"]["storageName"])
        } else {
            is_on_volumes
        };
        has_backups_on_target && has_binlogs
    }
}

impl Surroundings for Night {
    fn run_in_shell(&mut self, line: &str) -> Run {
        let mut command = self.world.hosted.local.shell_command(line);
        // A run of `advance` continues where the one before has stopped, so it need not wait.
        let is_verification = line.starts_with("leeward verify ");
        command.env("LEEWARD_NOW", self.world.now.to_string()).env(
            "LEEWARD_WAIT_TIMEOUT",
            if is_verification { "20" } else { "0" },
        );
        if let Some(mut path) = env_var("LEEWARD_FOLLOW_PATH") {
            path.push(":");
            path.push(search_path());
            command.env("PATH", path);
        }

        let run = thread::scope(|scope| {
            let running = scope.spawn(|| run_without_leak(&mut command));
            while is_verification && !running.is_finished() {
                thread::sleep(Duration::from_millis(200));
                self.run_pods();
            }
            running.join().unwrap()
        });
        self.world.date_new_backups();
        run
    }

    fn merge_and_wait(&mut self) {
        for pull in self.world.open_pulls() {
            self.world.merge(&pull);
            self.world.apply();
        }
        self.world.run_backups();
    }

    fn describe_state(&self) -> String {
        let local_branches = self.world.hosted.local.git(&["for-each-ref"]);
        self.world.contents() + &local_branches
    }

    fn is_done(&self) -> bool {
        let count = if self.setup == Setup::Configured {
            2
        } else {
            1
        };
        self.world.sites[..count]
            .iter()
            .all(|site| self.is_protected(site))
    }

    fn answer(&self, flag: &str) -> Option<String> {
        let value = match flag {
            "--context" => "eu",
            "--size" => "10Gi",
            "--endpoint" => return Some(self.world.new.url()),
            "--bucket" => "dr",
            "--credentials-secret" => "keys",
            _ => return None,
        };
        Some(value.to_owned())
    }
}

/// Gives the remote the default branch `platform`, which has no cluster and no commit of `main`.
fn add_other_default_branch(world: &World) {
    let (local, origin) = (&world.hosted.local, &world.hosted.origin);
    let empty_tree = origin.git(&["hash-object", "-w", "-t", "tree", "/dev/null"]);
    let commit = origin.git(&["commit-tree", "-m", "Start", &empty_tree]);
    origin.git(&["update-ref", "refs/heads/platform", &commit]);
    origin.git(&["symbolic-ref", "HEAD", "refs/heads/platform"]);
    local.git(&["fetch", "-q", "origin"]);
    local.git(&["remote", "set-head", "origin", "platform"]);
}
