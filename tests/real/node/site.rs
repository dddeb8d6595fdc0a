//! A team's site: a database that Flux deploys from a private forge, with both MinIO servers behind
//! Services.

use serde_json::Value;

use super::environment::{CLUSTER_MANIFEST, Node, ScriptRun, image_archive};
use crate::support::setup::list_commands;
use crate::testbed::Testbed;

/// The namespace of the jobs.
pub(super) const JOBS_NAMESPACE: &str = "leeward-shop-gitops";
/// The user's edit of `leeward.yaml`. Only the zeros, which skip two waits, are not from the guide.
const CONFIG_EDIT: &str = "
targets:
  minio-b:
    type: s3
    endpoint: http://minio-b.dr.svc:9000
    bucket: pxc-dr
    region: us-east-1
    credentialsSecret: minio-b
failoverAfterMinutes: 0
failbackAfterMinutes: 0
";

pub(super) struct Site {
    pub(super) node: Node,
}

/// The commands that `init` prints, in their order.
pub(super) struct PrintedSteps {
    pub(super) push_image: String,
    pub(super) deploy: String,
    pub(super) push_files: String,
    pub(super) check: String,
}

impl Site {
    /// Returns a site on which the database runs and has a backup, and leeward is not set up.
    ///
    /// The schedule runs every minute, so that a day's backups and retention pass in minutes.
    pub(super) fn start() -> Self {
        let node = Node::start();
        node.run(
            "add-minio storage minio; add-minio dr minio-b; add-forge; add-operator shop
             mc mb minio/backups minio-b/pxc-dr
             for name in minio minio-b; do
                 printf 'AWS_ACCESS_KEY_ID=%s-root\\nAWS_SECRET_ACCESS_KEY=%s-sesame\\n' $name $name >$name.env
             done
             kubectl create secret generic minio --namespace shop --from-env-file minio.env",
        );

        let cluster = CLUSTER_MANIFEST.replace("0 0 * * *", "'* * * * *'");
        node.write("gitops/prod/cluster.yaml", cluster);
        node.write(
            "gitops/prod/kustomization.yaml",
            "resources:\n  - cluster.yaml\n",
        );
        let site = Self { node };
        site.run("git add prod; git commit -m 'Add a database'; git push; add-flux prod");

        site.node
            .wait_for("kubectl get pxc-backup --namespace shop | grep Succeeded");
        site
    }

    /// Runs a script in the clone.
    #[track_caller]
    pub(super) fn run(&self, script: &str) -> String {
        self.node.run(&format!("cd gitops\n{script}"))
    }

    /// Like [`Self::run`], but the script may fail, and has the bot's token in `LEEWARD_TOKEN`.
    pub(super) fn try_run_with_token(&self, script: &str) -> ScriptRun {
        let run = self.node.try_run(&format!(
            "export LEEWARD_TOKEN=$(<bot.token); cd gitops\n{script}"
        ));
        let token = self.node.run("cat bot.token");
        assert!(!run.output.contains(token.trim()), "the token is shown");
        run
    }

    /// Runs `init`, fills in the target, and returns the other steps.
    pub(super) fn generate_files(&self, testbed: &Testbed) -> PrintedSteps {
        let report = self
            .node
            .read_json("cd gitops; leeward init --cronjob --forge gitea --format json");
        let [push_image, deploy, push_files, check] = list_commands(&report).try_into().unwrap();

        let path = self.node.home().join("gitops/leeward.yaml");
        let draft = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, draft + CONFIG_EDIT).unwrap();

        // With a stored login, the printed `skopeo login` asks for nothing.
        self.node
            .run("skopeo login git.example.test --username owner --password-stdin <owner.token");
        let packages = image_archive(testbed).parent().unwrap();
        PrintedSteps {
            push_image: push_image.replace("PACKAGES", packages.to_str().unwrap()),
            deploy,
            push_files,
            check,
        }
    }

    pub(super) fn create_target_secret(&self) {
        self.run("kubectl create secret generic minio-b --context prod --namespace shop --from-env-file ../minio-b.env");
    }

    /// Puts the bot into a team that reads packages, as a person does in Gitea's settings.
    pub(super) fn let_bot_read_packages(&self) {
        let team = self.node.read_json(
            r#"forge-api POST /orgs/shop/teams '{"name": "packages", "units_map": {"repo.packages": "read"}}'"#,
        );
        self.run(&format!("forge-api PUT /teams/{}/members/bot", team["id"]));
    }

    pub(super) fn open_pull_requests(&self) -> Vec<Value> {
        let pulls = self
            .node
            .read_json("forge-api GET '/repos/shop/gitops/pulls?state=open'");
        serde_json::from_value(pulls).unwrap()
    }

    /// Merges a pull request, and pulls its commit.
    pub(super) fn merge(&self, pull: &Value) {
        // Gitea refuses until it has checked for conflicts.
        self.node.wait_for(&format!(
            r#"forge-api POST /repos/shop/gitops/pulls/{}/merge '{{"Do": "merge"}}'"#,
            pull["number"]
        ));
        self.run("git switch main; git pull");
    }

    /// Waits until a Job has ended, and returns its log.
    pub(super) fn wait_for_job(&self, job: &str) -> String {
        self.node.wait_for(&format!(
            "kubectl get {job} -n {JOBS_NAMESPACE} -o 'jsonpath={{.status.succeeded}}{{.status.failed}}' | grep 1"
        ));
        self.run(&format!("kubectl logs {job} -n {JOBS_NAMESPACE}"))
    }
}
