//! Two sites that back up to the storage A, their repository on Gitea, and the storage B.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::sites::{BUCKET, OperatorSite, PlainSite, scheduled_backup};
use crate::support::git;
use crate::support::two_sites::{SITES, merge_kubeconfigs};
use crate::testbed::argocd::{ArgoApplyMode, ArgoSyncPolicy, application};
use crate::testbed::domain::{DOMAIN, STORAGE_HOST, TARGET_HOST};
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::kubernetes::ControlPlane;
use crate::testbed::operator::CLUSTER;
use crate::testbed::process::{run_checked, search_path};
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{ROOT_SECRET, ROOT_USER, S3Options, S3Server};
use crate::testbed::wait::wait_until;
use crate::testbed::{Testbed, program, pxc_objects};
use crate::verify_failures::recovery::GitOpsController;

pub(super) const SECRET: &str = "minio-keys";
/// A folder in the bucket of A, whose name only Flux's Secret has.
pub(super) const SECRET_FOLDER: &str = "canary-7";
/// The content of Flux's Secret, for [`Variation::has_secret_domain`].
pub(super) const SECRET_VARIABLES: [(&str, &str); 2] =
    [("SECRET_DOMAIN", DOMAIN), ("SECRET_FOLDER", SECRET_FOLDER)];

/// How an environment differs from the usual one.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub(super) struct Variation {
    /// Turns the grace periods off, for a test that cannot wait for them in real time.
    pub(super) acts_at_once: bool,
    /// A host name of A that only the pods resolve.
    pub(super) pod_host: Option<&'static str>,
    /// The number of backups that the schedule of each site keeps.
    pub(super) keep: Option<u8>,
    /// Turns `readSecrets` off.
    pub(super) hides_secrets: bool,
    /// The name of a server that `us` uses in place of A. Git then has one variable for both addresses.
    pub(super) own_storage: Option<&'static str>,
    /// Puts the storage of the schedules on B, so that A receives only binlogs.
    pub(super) has_binlog_server: bool,
    /// Puts the forge, A and B on one domain. Git has [`SECRET_VARIABLES`] in the location of A.
    pub(super) has_secret_domain: bool,
    /// Leaves `leeward.yaml` out.
    pub(super) has_no_config: bool,
}

impl Variation {
    fn backup_settings(self, site: &str, storage_a: &S3Server, storage_b: &S3Server) -> Value {
        let mut settings = backup_settings(site, storage_a);
        if let Some(keep) = self.keep {
            settings["schedule"][0]["keep"] = keep.into();
        }
        if self.has_binlog_server {
            settings["storages"]["minio-a"]["s3"]["endpointUrl"] = storage_b.pod_endpoint().into();
        }
        if self.has_secret_domain {
            for storage in settings["storages"].as_object_mut().unwrap().values_mut() {
                let bucket = storage["s3"]["bucket"].as_str().unwrap();
                storage["s3"]["bucket"] = format!("{bucket}/{SECRET_FOLDER}").into();
            }
        }
        settings
    }
}

pub(super) struct TwoSiteEnv<'a> {
    pub(super) testbed: &'a Testbed,
    controller: GitOpsController,
    pub(super) repository: GiteaRepo<'a>,
    first_commit: String,
    variation: Variation,
    /// The administrator's access to both sites.
    kubeconfig: PathBuf,
    clone_count: Cell<usize>,
    /// How far the clock of `advance` is ahead. S3 refuses signatures beyond 15 minutes.
    pub(super) clock_lead: SignedDuration,
    pub(super) storage_a: S3Server,
    pub(super) storage_b: S3Server,
    storage_of_us: Option<S3Server>,
    pub(super) eu: OperatorSite<'a>,
    pub(super) us: PlainSite<'a>,
}

impl<'a> TwoSiteEnv<'a> {
    /// Deploys both sites through `controller`, and waits until the clusters are ready.
    pub(super) fn start(
        testbed: &'a Testbed,
        controller: GitOpsController,
        storage_names: [&'static str; 2],
    ) -> Self {
        Self::start_with(testbed, controller, storage_names, Variation::default())
    }

    pub(super) fn start_with(
        testbed: &'a Testbed,
        controller: GitOpsController,
        storage_names: [&'static str; 2],
        variation: Variation,
    ) -> Self {
        let start_storage = |name| {
            let server = testbed.start_s3(name, S3Options::default());
            server.create_bucket(BUCKET).unwrap();
            server
        };
        let [mut storage_a, mut storage_b] = storage_names.map(start_storage);
        if let Some(host) = variation.pod_host {
            storage_a.set_pod_host(host);
        }
        let gitea = if variation.has_secret_domain {
            storage_a.set_pod_host(STORAGE_HOST);
            storage_b.set_pod_host(TARGET_HOST);
            testbed.domain_gitea()
        } else {
            testbed.gitea()
        };

        let single_node = json!({"size": 1});
        let flags = json!({"pxcSize": true, "proxySize": true});
        let spec = json!({"pxc": single_node, "haproxy": single_node, "unsafeFlags": flags});
        let pxc = PxcCluster::new(testbed, &spec);
        let us = PlainSite {
            kubernetes: testbed.kubernetes(),
            namespace: pxc.namespace.clone(),
        };
        pxc_objects::install_crds(us.kubernetes);
        us.kubernetes.create_namespace(&us.namespace).unwrap();

        let api_servers: [&ControlPlane; 2] = [&pxc.operator.kubernetes, us.kubernetes];
        let kubeconfig = testbed.folder(storage_names[0]).join("kubeconfig");
        let texts = api_servers.map(|server| std::fs::read_to_string(server.kubeconfig()).unwrap());
        std::fs::write(&kubeconfig, merge_kubeconfigs(texts)).unwrap();
        for server in api_servers {
            create_secret(server, &pxc.namespace);
        }

        let repository = gitea.create_repository(storage_names[0]).unwrap();
        let mut files = repository_files(&pxc, &storage_a, &storage_b, variation);
        if matches!(controller, GitOpsController::Argo) {
            for (site, object) in SITES.iter().zip(applications(&repository)) {
                files.insert(
                    format!("argocd/{site}.yaml"),
                    serde_yaml::to_string(&object).unwrap(),
                );
            }
        }
        let env = Self {
            testbed,
            controller,
            first_commit: repository.push(&files, "Add two sites").unwrap(),
            repository,
            kubeconfig,
            variation,
            clone_count: Cell::new(0),
            clock_lead: SignedDuration::ZERO,
            storage_a,
            storage_b,
            storage_of_us: variation.own_storage.map(start_storage),
            eu: OperatorSite { pxc },
            us,
        };
        env.deploy();
        env.apply(&env.first_commit);
        env
    }

    fn deploy(&self) {
        let Self {
            testbed,
            repository,
            ..
        } = self;
        match self.controller {
            GitOpsController::Flux => {
                for (flux, site) in [testbed.operator_flux(), testbed.flux()].iter().zip(SITES) {
                    let spec = self.provide_variables(site);
                    flux.deploy_folders(repository, &[site], &spec).unwrap();
                }
            }
            GitOpsController::Argo => {
                let argo = testbed.argo();
                argo.add_cluster("eu", &self.eu.pxc.operator.kubernetes)
                    .unwrap();
                argo.deploy(&applications(repository)).unwrap();
            }
        }
    }

    /// Returns the fields of a site's `Kustomization` that fill in the variables in Git. Creates
    /// the Secret that they name, if any.
    fn provide_variables(&self, site: &str) -> Value {
        if self.variation.has_secret_domain {
            let name = format!("{}-variables", self.repository.name);
            let literals =
                SECRET_VARIABLES.map(|(key, value)| format!("--from-literal={key}={value}"));
            self.run_script(&format!(
                "kubectl --context {site} -n flux-system create secret generic {name} {}",
                literals.join(" ")
            ));
            return json!({"postBuild": {"substituteFrom": [{"kind": "Secret", "name": name}]}});
        }

        self.storage_of_us.as_ref().map_or(json!({}), |own| {
            let server = if site == "us" { own } else { &self.storage_a };
            let variables = json!({"HOST": "127.0.0.1", "PORT": server.port().to_string()});
            json!({"postBuild": {"substitute": variables}})
        })
    }

    /// Waits until both controllers have applied a revision, and the operators have seen it.
    fn apply(&self, revision: &str) {
        let Self {
            testbed,
            repository,
            ..
        } = self;
        let results = match self.controller {
            GitOpsController::Flux => [testbed.operator_flux(), testbed.flux()]
                .map(|flux| flux.reconcile(repository, revision)),
            GitOpsController::Argo => {
                let result = testbed.argo().sync(repository, revision);
                [result.clone(), result]
            }
        };
        for (result, site) in results.into_iter().zip(SITES) {
            assert_eq!(result.unwrap()[site], Ok(()));
        }

        self.run_pods();
    }

    pub(super) fn run_pods(&self) {
        let servers = [&self.storage_a, &self.storage_b];
        self.eu.run_pods(servers);
        let storage_of_us = self.storage_of_us.as_ref().unwrap_or(&self.storage_a);
        self.us.run_operator([storage_of_us, &self.storage_b]);
    }

    /// Takes a backup of each cluster on A, in place of the daily schedule.
    pub(super) fn run_schedules(&self, name: &str) {
        // A Backup counts only if it is newer than the merge, and both times are in whole seconds.
        std::thread::sleep(Duration::from_secs(1));
        self.eu.pxc.create_backup(name, "minio-a");
        self.us.create_backup(name);
        self.run_pods();
    }

    /// Runs the schedule of each live cluster once, on whichever storage it has now.
    pub(super) fn run_live_schedules(&self, name: &str) {
        // A Backup counts only if it is newer than the merge, and both times are in whole seconds.
        std::thread::sleep(Duration::from_secs(1));
        let api_servers: [&ControlPlane; 2] =
            [&self.eu.pxc.operator.kubernetes, self.us.kubernetes];
        for (server, cluster) in api_servers.iter().zip(self.live_clusters()) {
            let schedule = &cluster["spec"]["backup"]["schedule"][0];
            let backup = scheduled_backup(&self.us.namespace, name, schedule);
            server.apply(&backup.to_string()).unwrap();
        }
        self.run_pods();
    }

    /// Returns the cluster of each site, once it is ready.
    pub(super) fn live_clusters(&self) -> [Value; 2] {
        [self.eu.pxc.wait_until_reconciled(), self.us.cluster()]
    }

    /// Applies the roles of `leeward rbac`, and writes a kubeconfig with the tokens of its account.
    pub(super) fn grant_rights(&self) {
        let text = std::fs::read_to_string(&self.kubeconfig).unwrap();
        let mut kubeconfig: Value = serde_json::from_str(&text).unwrap();
        let namespace = self.account_namespace();
        for (index, site) in SITES.iter().enumerate() {
            let token = self.run_script(&format!(
                "leeward rbac --account advance --context {site} |
                     kubectl --context {site} apply --server-side --force-conflicts -f - >/dev/null &&
                 kubectl --context {site} create token leeward-advance --namespace {namespace}"
            ));
            kubeconfig["users"][index]["user"] = json!({"token": token.trim()});
        }
        std::fs::write(self.account_kubeconfig(), kubeconfig.to_string()).unwrap();
    }

    /// Returns a kubeconfig whose user administers the namespace on `eu`, and may read what deploys it
    /// and all Restores. The failing clusters of other tests are hidden from this user.
    pub(super) fn grant_namespace_rights(&self) -> PathBuf {
        let namespace = &self.eu.pxc.namespace;
        let account = format!("--serviceaccount {namespace}:dba");
        let resources = "kustomizations.kustomize.toolkit.fluxcd.io,gitrepositories.source.toolkit.fluxcd.io,storageclasses,perconaxtradbclusterrestores.pxc.percona.com";
        let token = self.run_script(&format!(
            "create() {{ kubectl --context eu -n {namespace} create \"$@\"; }}
             create serviceaccount dba >&2 &&
             create rolebinding dba --clusterrole cluster-admin {account} >&2 &&
             create clusterrole {namespace} --verb get,list --resource {resources} >&2 &&
             create clusterrolebinding {namespace} --clusterrole {namespace} {account} >&2 &&
             create token dba --duration 2h"
        ));

        let text = std::fs::read_to_string(&self.kubeconfig).unwrap();
        let mut kubeconfig: Value = serde_json::from_str(&text).unwrap();
        kubeconfig["users"][0]["user"] = json!({"token": token.trim()});
        kubeconfig["current-context"] = "".into();
        std::fs::write(self.account_kubeconfig(), kubeconfig.to_string()).unwrap();
        self.account_kubeconfig()
    }

    pub(super) fn account_namespace(&self) -> String {
        format!("leeward-bot-{}", self.repository.name)
    }

    fn account_kubeconfig(&self) -> PathBuf {
        self.kubeconfig.with_file_name("account-kubeconfig")
    }

    /// Runs a shell script as the administrator in the work tree, and returns its stdout.
    pub(super) fn run_script(&self, script: &str) -> String {
        run_as_administrator(self.testbed, &self.repository, &self.kubeconfig, script)
    }

    /// Returns a `PATH` with leeward and kubectl.
    pub(super) fn search_path() -> String {
        let programs = [
            PathBuf::from(env!("CARGO_BIN_EXE_leeward")),
            program::path("kubectl").unwrap(),
        ];
        let folders = programs.map(|path| path.parent().unwrap().display().to_string());
        format!("{}:{}", folders.join(":"), search_path())
    }

    pub(super) fn read_file(&self, path: &str) -> String {
        std::fs::read_to_string(self.repository.folder().join(path)).unwrap()
    }

    /// Makes `command` run in a fresh, shallow clone, with the identity and the token of the bot.
    pub(super) fn use_fresh_clone(&self, command: &mut Command) {
        let gitea = self.repository.server;
        let number = self.clone_count.replace(self.clone_count.get() + 1);
        let clone = self.kubeconfig.with_file_name(format!("clone-{number}"));
        let url = self
            .repository
            .git(&["remote", "get-url", "origin"])
            .unwrap();
        let clone_args = ["clone", "-q", "--depth=1", &url, clone.to_str().unwrap()];
        self.repository.git(&clone_args).unwrap();
        git::run(
            &clone,
            &["remote", "set-url", "origin", &gitea.public_url(&url)],
        );

        command.current_dir(clone).env("GITEA_TOKEN", gitea.token());
        for role in ["AUTHOR", "COMMITTER"] {
            command.env(format!("GIT_{role}_NAME"), "bot");
            command.env(format!("GIT_{role}_EMAIL"), "bot@example.test");
        }
    }

    /// Runs `leeward advance` with `flags` in a fresh, shallow clone.
    pub(super) fn run_advance(&self, flags: &[&str]) -> Output {
        let mut leeward = self.command(env!("CARGO_BIN_EXE_leeward"));
        self.use_fresh_clone(&mut leeward);
        if !self.clock_lead.is_zero() {
            #[expect(clippy::disallowed_methods, reason = "the servers use the real clock")]
            let now = Timestamp::now() + self.clock_lead;
            leeward.env("LEEWARD_NOW", now.to_string());
        }
        let output = (leeward.arg("advance").args(flags))
            .env("KUBECONFIG", self.account_kubeconfig())
            .output()
            .unwrap();

        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.stderr.is_empty(), "{output:?}");
        for secret in [ROOT_SECRET, self.repository.server.token()] {
            assert!(!text.contains(secret), "{text}");
        }
        output
    }

    /// Runs `leeward advance` in a fresh, shallow clone, and returns its report.
    pub(super) fn advance(&self) -> Value {
        let output = self.run_advance(&["--format=json"]);
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        let is_calm = matches!(report["state"].as_str(), Some("idle" | "waiting"));
        assert_eq!(output.status.success(), is_calm, "{output:?}");
        report
    }

    /// Merges a pull request on the forge and waits until it is applied. Returns its stage.
    pub(super) fn merge_and_apply(&self, number: u64) -> String {
        let gitea = self.repository.server;
        let path = format!("{}/pulls/{number}", self.repository.api_path());
        let pull = gitea.api("GET", &path, None).unwrap();

        let options = json!({"Do": "merge", "delete_branch_after_merge": true});
        let merge = || gitea.api("POST", &format!("{path}/merge"), Some(&options));
        wait_until(Duration::from_mins(1), merge).unwrap();
        self.apply(&self.fetch_main());

        let branch = pull["head"]["ref"].as_str().unwrap();
        branch.rsplit('/').next().unwrap().to_owned()
    }

    /// Commits on `main` what `script` changes, and waits until that is applied.
    pub(super) fn commit_and_apply(&self, script: &str) {
        self.run_script(&format!(
            "git fetch -q origin && git reset -q --hard origin/main && {script} &&
             git add --all && git commit -qm 'Change the settings' && git push -q origin HEAD:main"
        ));
        self.apply(&self.fetch_main());
    }

    pub(super) fn run_printed_deletions(&self, clusters: &[Value]) {
        for script in self.print_deletion_scripts(clusters) {
            assert!(script.contains("\ndelete_backup "), "{script}");
            run_checked(&mut self.shell_with_rclone(&script));
        }
    }

    /// Returns the scripts that the hints of `clusters` print.
    pub(super) fn print_deletion_scripts(&self, clusters: &[Value]) -> Vec<String> {
        clusters
            .iter()
            .flat_map(|cluster| cluster["hints"].as_array().unwrap())
            .filter_map(Value::as_str)
            .filter(|hint| hint.contains("--delete-script"))
            .map(|hint| self.run_script(&format!("git fetch -q origin && {hint}")))
            .collect()
    }

    /// Returns a shell that runs `script` as the administrator, with rclone and the key of the storages.
    pub(super) fn shell_with_rclone(&self, script: &str) -> Command {
        let rclone = program::path("rclone").unwrap();
        let folder = rclone.parent().unwrap().display();
        let mut shell = self.command("sh");
        shell
            .args(["-c", script])
            .current_dir(self.repository.folder())
            .env("PATH", format!("{folder}:{}", Self::search_path()))
            .env("AWS_ACCESS_KEY_ID", ROOT_USER)
            .env("AWS_SECRET_ACCESS_KEY", ROOT_SECRET);
        shell
    }

    pub(super) fn assert_original_files_are_deployed(&self) {
        let diff = ["diff", &self.first_commit, &self.fetch_main()];
        assert_eq!(self.repository.git(&diff).unwrap(), "");

        for (cluster, site) in self.live_clusters().iter().zip(SITES) {
            let expected = self
                .variation
                .backup_settings(site, &self.storage_a, &self.storage_b);
            for part in ["storages", "schedule", "pitr"] {
                assert_eq!(cluster["spec"]["backup"][part], expected[part], "{site}");
            }
        }
    }

    fn fetch_main(&self) -> String {
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        self.repository.git(&["rev-parse", "origin/main"]).unwrap()
    }

    fn command(&self, program: &str) -> Command {
        let mut command = if self.variation.has_secret_domain {
            self.testbed.domain_command(program)
        } else {
            self.testbed.command(program)
        };
        command.env("KUBECONFIG", &self.kubeconfig);
        command
    }
}

/// Runs a shell script in the work tree, with all rights on the forge and the sites.
pub(super) fn run_as_administrator(
    testbed: &Testbed,
    repository: &GiteaRepo<'_>,
    kubeconfig: &Path,
    script: &str,
) -> String {
    let token = repository.server.token();
    let mut command = testbed.command("sh");
    command
        .args(["-c", script])
        .current_dir(repository.folder())
        .env("KUBECONFIG", kubeconfig)
        .env("PATH", TwoSiteEnv::search_path())
        .env(
            "REGISTRY_AUTH_FILE",
            testbed.folder("registry").join("auth.json"),
        )
        .envs([("GITEA_TOKEN", token), ("LEEWARD_TOKEN", token)]);
    for role in ["AUTHOR", "COMMITTER"] {
        command.env(format!("GIT_{role}_NAME"), "bot");
        command.env(format!("GIT_{role}_EMAIL"), "bot@example.test");
    }
    run_checked(&mut command)
}

/// Returns the `Applications` of the Argo CD on site `us`, which also deploys to `eu`.
fn applications(repository: &GiteaRepo<'_>) -> [Value; 2] {
    let [mut eu, us] = SITES.map(|site| {
        application(
            repository,
            site,
            ArgoApplyMode::ClientSide,
            ArgoSyncPolicy::Automated,
        )
    });
    eu["spec"]["destination"] = json!({"name": "eu", "namespace": "default"});
    [eu, us]
}

pub(super) fn create_secret(kubernetes: &ControlPlane, namespace: &str) {
    let secret = json!({
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": SECRET, "namespace": namespace},
        "stringData": {"AWS_ACCESS_KEY_ID": ROOT_USER, "AWS_SECRET_ACCESS_KEY": ROOT_SECRET},
    });
    kubernetes.apply(&secret.to_string()).unwrap();
}

fn repository_files(
    pxc: &PxcCluster<'_>,
    storage_a: &S3Server,
    storage_b: &S3Server,
    variation: Variation,
) -> FileTree {
    let target = json!({
        "type": "s3",
        "endpoint": storage_b.pod_endpoint(),
        "bucket": BUCKET,
        "region": "us-east-1",
        "credentialsSecret": SECRET,
    });
    let mut config = json!({
        "version": 1,
        "forge": "gitea",
        "readSecrets": !variation.hides_secrets,
        "failoverAfterMinutes": if variation.acts_at_once { 0 } else { 10 },
        "failbackAfterMinutes": 0,
        // Other tests have failing clusters on the same API servers.
        "notWatched": ["*"],
        "targets": {"minio-b": target},
    });

    let mut files = FileTree::new();
    for site in SITES {
        let mut manifest = pxc.manifest.clone();
        let settings = variation.backup_settings(site, storage_a, storage_b);
        for (part, value) in settings.as_object().unwrap() {
            manifest["spec"]["backup"][part] = value.clone();
        }
        let mut yaml = serde_yaml::to_string(&manifest).unwrap();
        if variation.own_storage.is_some() {
            yaml = yaml.replace(&storage_a.endpoint(), "http://${HOST}:${PORT}");
        }
        if variation.has_secret_domain {
            for (name, value) in SECRET_VARIABLES {
                yaml = yaml.replace(value, &format!("${{{name}}}"));
            }
        }
        files.insert(format!("{site}/cluster.yaml"), yaml);
        let kustomization = "resources:\n  - cluster.yaml\n".to_owned();
        files.insert(format!("{site}/kustomization.yaml"), kustomization);

        let id = format!("{site}:{}/{CLUSTER}", pxc.namespace);
        config["clusters"][id] = json!({"context": site});
    }

    if !variation.has_no_config {
        files.insert("leeward.yaml".to_owned(), config.to_string());
    }
    files
}

pub(super) fn backup_settings(site: &str, server: &S3Server) -> Value {
    let storage = |folder: &str| {
        let s3 = json!({
            "bucket": format!("{BUCKET}/{site}/{folder}"),
            "endpointUrl": server.pod_endpoint(),
            "credentialsSecret": SECRET,
            "region": "us-east-1",
        });
        json!({"type": "s3", "s3": s3})
    };
    // The schedule must not fire during the test.
    let mut schedule = json!({"name": "daily", "schedule": "0 3 29 2 *", "storageName": "minio-a"});
    if site == "us" {
        // Without binlogs, the test backups of an outage stay until retention would have deleted them.
        schedule["keep"] = 1.into();
    }

    json!({
        "storages": {"minio-a": storage("full"), "minio-a-binlogs": storage("binlogs")},
        "schedule": [schedule],
        "pitr": {
            "enabled": site == "eu",
            "storageName": "minio-a-binlogs",
            "timeBetweenUploads": 60,
            "timeoutSeconds": 3600,
        },
    })
}
