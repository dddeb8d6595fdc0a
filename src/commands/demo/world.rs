//! Connects the demo's repository, its stand-ins and a simulated clock.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::Context as _;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use leeward_adapters::git::Repository;
use leeward_adapters::system::atomic_file::{self, WriteMode};

use super::shell::Shell;
use crate::stand_ins::{Forge, PROJECT, PullRequest, Server, Site, Storage, kubeconfig};

const CONFIG: &str = include_str!("../../../overlays/demo/leeward.yaml");
const CLUSTER: &str = include_str!("../../../overlays/demo/cluster.yaml");
const KUSTOMIZATION: &str = include_str!("../../../overlays/demo/kustomization.yaml");
const FLUX_OBJECTS: &str = include_str!("../../../overlays/demo/flux.yaml");
const SECRETS: &str = include_str!("../../../overlays/demo/secrets.yaml");

/// The scenario spans three midnights, and has to end in the past.
const START_BEFORE_NOW: SignedDuration = SignedDuration::from_hours(4 * 24);

pub(super) struct World {
    pub(super) shell: Shell,
    pub(super) minio_a: Server<Storage>,
    pub(super) minio_b: Server<Storage>,
    forge: Server<Forge>,
    pub(super) sites: [Site; 2],
    now: Timestamp,
}

impl World {
    /// Starts the stand-ins, creates the repository in `dir`, and deploys it to both sites.
    pub(super) fn start(shell: Shell, dir: &Path, now: Timestamp) -> anyhow::Result<Self> {
        let mut world = Self {
            shell,
            minio_a: Server::start()?,
            minio_b: Server::start()?,
            forge: Server::start()?,
            sites: [Site::start("eu")?, Site::start("us")?],
            now,
        };
        world.shell.current_dir = dir.into();
        world.set_clock(start_of_day(now.checked_sub(START_BEFORE_NOW)?)?);
        world.set_credentials()?;
        world.create_repository()?;
        world.create_remote()?;

        for site in &world.sites {
            site.create(SECRETS)?;
            site.create(&for_site(FLUX_OBJECTS, site))?;
        }
        world.push_and_deploy()?;
        Ok(world)
    }

    fn set_credentials(&mut self) -> anyhow::Result<()> {
        let path = self.shell.home().join("kubeconfig");
        atomic_file::write(&path, kubeconfig(&self.sites), WriteMode::Scratch)?;

        self.shell.set_variable("KUBECONFIG", path);
        self.shell
            .set_variable("GITHUB_SERVER_URL", self.forge.url());
        self.shell
            .set_variable("GH_ENTERPRISE_TOKEN", "EXAMPLETOKEN");
        Ok(())
    }

    fn create_repository(&self) -> anyhow::Result<()> {
        let config = CONFIG.replace("https://minio.b.example:9000", &self.minio_b.url());
        let cluster = CLUSTER.replace("https://minio.a.example:9000", &self.minio_a.url());

        let mut files = vec![("leeward.yaml".to_owned(), config)];
        for site in &self.sites {
            for (path, text) in [
                ("SITE/cluster.yaml", cluster.as_str()),
                ("SITE/kustomization.yaml", KUSTOMIZATION),
                ("flux/SITE.yaml", FLUX_OBJECTS),
            ] {
                files.push((for_site(path, site), for_site(text, site)));
            }
        }

        let files: BTreeMap<&str, &str> = files
            .iter()
            .map(|(path, text)| (path.as_str(), text.as_str()))
            .collect();
        let dir = &self.shell.current_dir;
        Repository::create(dir, &files, "leeward demo", "demo@example.org", self.now)
    }

    /// Creates the forge's bare repository. A forge needs a remote with a host name, so this one
    /// has an SSH address, and a shell function takes the place of `ssh HOST COMMAND`.
    fn create_remote(&mut self) -> anyhow::Result<()> {
        let local_ssh = r#"run() { cd "$HOME" && eval "$2"; }; run"#;
        self.shell.set_variable("GIT_SSH_COMMAND", local_ssh);
        self.shell.set_variable("GIT_SSH_VARIANT", "simple");

        let path = format!("{}/{PROJECT}.git", self.shell.home().display());
        self.shell
            .run(&format!("git clone --bare . {}", shlex::try_quote(&path)?))?;
        self.shell.run(&format!(
            "git remote add --fetch origin git@127.0.0.1:{PROJECT}.git"
        ))?;
        Ok(())
    }

    /// Stops the stand-ins. Without a remote, the repository remains usable for local commands.
    pub(super) fn stop(self) -> anyhow::Result<()> {
        self.shell.run("git remote remove origin")?;
        Ok(())
    }

    fn set_clock(&mut self, now: Timestamp) {
        self.now = now;
        self.shell.set_variable("LEEWARD_NOW", now.to_string());
        for site in &self.sites {
            site.set_clock(now);
        }
    }

    /// Lets time pass, in which new Backups finish and binlogs are uploaded.
    pub(super) fn wait_minutes(&mut self, minutes: i64) -> anyhow::Result<()> {
        self.set_clock(self.now.checked_add(SignedDuration::from_mins(minutes))?);
        for site in &mut self.sites {
            site.run_operator(&[&self.minio_a, &self.minio_b])?;
        }
        Ok(())
    }

    /// Skips to the next midnight, and runs the scheduled backups.
    pub(super) fn run_nightly_backups(&mut self) -> anyhow::Result<()> {
        let tomorrow = self.now.checked_add(SignedDuration::from_hours(24))?;
        self.set_clock(start_of_day(tomorrow)?);
        for site in &self.sites {
            site.trigger_schedule();
        }
        self.wait_minutes(5)
    }

    pub(super) fn open_pull_request(&self) -> anyhow::Result<PullRequest> {
        self.forge.state().open_pull_request().cloned()
    }

    /// Merges and deploys the open pull request, and saves its description.
    pub(super) fn merge(&mut self) -> anyhow::Result<()> {
        let pull = self.open_pull_request()?;
        let description = format!("# {}\n\n{}\n", pull.title, pull.body);
        self.save(&format!("pull-request-{}.md", pull.number), &description)?;

        self.shell
            .run(&format!("git merge --ff-only origin/{}", pull.head))?;
        let commit = self.push_and_deploy()?;
        self.forge.state().open_pull_request()?.merge_commit = Some(commit);
        self.wait_minutes(5)
    }

    /// Pushes `main`, lets each site apply it, and returns the id of its commit.
    fn push_and_deploy(&mut self) -> anyhow::Result<String> {
        self.shell.run("git push --set-upstream origin main")?;
        let commit = self.shell.run("git rev-parse main")?.trim().to_owned();

        for site in &self.sites {
            let manifest = self.shell.run(&format!("leeward build {}", site.name))?;
            site.run_flux(&manifest, &commit)?;
        }
        self.wait_minutes(1)?;
        Ok(commit)
    }

    /// Writes an untracked file into the repository, for the user to read later.
    pub(super) fn save(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let path = self.shell.current_dir.join(name);
        atomic_file::write(&path, text, WriteMode::Scratch)
            .with_context(|| format!("failed to write `{}`", path.display()))
    }
}

fn for_site(template: &str, site: &Site) -> String {
    template.replace("SITE", site.name)
}

fn start_of_day(time: Timestamp) -> anyhow::Result<Timestamp> {
    Ok(time.to_zoned(TimeZone::UTC).start_of_day()?.timestamp())
}
