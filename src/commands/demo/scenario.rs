//! The events of the demo, and the text between its commands.

use std::path::Path;

use anyhow::Context as _;
use leeward_adapters::system::process::ExitReason;
use leeward_core::suggestion::quoted;

use super::transcript::Transcript;
use super::world::World;
use crate::commands::SCREEN_END;

const ADVANCE: &str = "leeward advance";

pub(super) fn play(world: World, dir: &Path) -> anyhow::Result<Transcript> {
    let mut scenario = Scenario {
        world,
        transcript: Transcript::default(),
    };

    scenario.start_outage()?;
    scenario.review_failover()?;
    scenario.verify_failover()?;
    scenario.fail_back()?;
    scenario.clean_up()?;
    scenario.conclude(dir)?;
    scenario.world.stop()?;
    Ok(scenario.transcript)
}

struct Scenario {
    world: World,
    transcript: Transcript,
}

impl Scenario {
    fn start_outage(&mut self) -> anyhow::Result<()> {
        self.transcript.show(
            "This is the real leeward. Kubernetes, Flux, the operator, both storages and the forge are stand-ins\n\
             on this machine. No database runs, and the clock is simulated.\n",
        );
        self.world.run_nightly_backups()?;
        self.run_in_details(ADVANCE)?;

        self.transcript
            .show("\n1. Two sites back up to minio-a. One night it is down.\n");
        self.world.minio_a.state().is_down = true;
        self.world.run_nightly_backups()?;
        self.run(ADVANCE)
    }

    fn review_failover(&mut self) -> anyhow::Result<()> {
        let pull_request = self.world.open_pull_request()?;
        let branch = &pull_request.head;

        self.transcript
            .show("\n2. The pull request adds a Kustomize overlay for each site.\n");
        self.run(&format!("git diff --name-status main {branch} -- eu"))?;
        let diff = format!("git diff main {branch} -- eu");
        self.run_in_details(&diff)?;
        self.world
            .save("overlay.diff", &self.world.shell.run(&diff)?)?;

        self.transcript.show(&format!(
            "\n{SCREEN_END}3. Its description shows what merging changes in the live clusters.\n"
        ));
        let live_diff =
            first_diff_block(&pull_request.body).context("the pull request has no diff")?;
        self.transcript.show(live_diff);
        self.transcript.show(
            "Point-in-time recovery pauses, because it blocks all backups while its storage is down. The schedule\n\
             gets a new name, so that its retention does not delete the good backups on minio-a.\n",
        );

        // Like `diff`, `preview` exits with 1 if there are differences.
        let preview = format!("leeward preview --head {branch} --cluster eu:shop/db");
        let session = self.session(&preview, ExitReason::Failure)?;
        self.transcript.show_in_details(&session);
        Ok(())
    }

    fn verify_failover(&mut self) -> anyhow::Result<()> {
        self.transcript.show(&format!(
            "\n{SCREEN_END}4. You merge, and Flux applies it. One run starts a test backup, and the next one checks it.\n"
        ));
        self.world.merge()?;
        self.run_in_details(ADVANCE)?;
        self.world.wait_minutes(10)?;
        self.run(ADVANCE)
    }

    fn fail_back(&mut self) -> anyhow::Result<()> {
        self.transcript.show(
            "\n5. You merge. Later, minio-a returns, receives a test backup, and works for an hour.\n",
        );
        self.world.merge()?;
        self.run_in_details(ADVANCE)?;

        self.world.wait_minutes(8 * 60)?;
        self.world.minio_a.state().is_down = false;
        self.run_in_details(ADVANCE)?;
        self.world.wait_minutes(10)?;
        for _ in 0..2 {
            self.world.wait_minutes(20)?;
            self.run_in_details(ADVANCE)?;
        }
        self.world.wait_minutes(20)?;
        self.run(ADVANCE)
    }

    fn clean_up(&mut self) -> anyhow::Result<()> {
        self.transcript.show(
            "\n6. You merge. After the next nightly backup, you delete the Backups on minio-b with the commands\n   \
             that leeward prints, and merge a last pull request. It removes the overlay.\n",
        );
        self.world.merge()?;
        self.world.run_nightly_backups()?;
        // `advance` exits with 1 if it needs a person.
        let session = self.session(ADVANCE, ExitReason::Failure)?;
        self.transcript.show_in_details(&session);

        for site in &self.world.sites {
            site.delete_backups("minio-b");
        }
        self.world.minio_b.state().delete_all_objects();
        self.run_in_details(ADVANCE)?;
        self.world.merge()?;
        self.run(ADVANCE)
    }

    fn conclude(&mut self, dir: &Path) -> anyhow::Result<()> {
        self.run_in_details("leeward check")?;
        let page = self.world.shell.run("leeward check --format html")?;
        self.world.save("readiness.html", &page)?;

        self.transcript.show(&format!(
            "\nThe stand-ins have stopped. The commits, overlay.diff and the four pull requests are here:\n  \
             cd {}\n",
            quoted(&dir.display().to_string())
        ));
        self.transcript
            .show_in_summary("`leeward demo --details` shows every step. ");
        self.transcript.show(
            "In your own GitOps repository, this only reads Git:\n  leeward check --git-only\n",
        );
        Ok(())
    }

    fn run(&mut self, line: &str) -> anyhow::Result<()> {
        let session = self.session(line, ExitReason::Success)?;
        self.transcript.show(&session);
        Ok(())
    }

    fn run_in_details(&mut self, line: &str) -> anyhow::Result<()> {
        let session = self.session(line, ExitReason::Success)?;
        self.transcript.show_in_details(&session);
        Ok(())
    }

    /// Runs a command line, and returns it with its output, as a terminal shows them.
    fn session(&self, line: &str, expected: ExitReason) -> anyhow::Result<String> {
        let output = self.world.shell.run_expecting(line, expected)?;
        Ok(format!("$ {line}\n{output}"))
    }
}

fn first_diff_block(markdown: &str) -> Option<&str> {
    let (_, rest) = markdown.split_once("```diff\n")?;
    let (block, _) = rest.split_once("```")?;
    Some(block)
}
