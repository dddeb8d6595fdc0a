//! Sets up a site whose MinIO servers only its pods can reach, with the commands that `init` prints.
//! The generated `CronJob` then takes an outage of one server to the failback.
//!
//! Two namespaces each have a cluster and a server at `http://minio:9000`. The pods resolve only the
//! full Service names. The repository is private.

use std::time::Duration;

use serde_json::{Value, json};

use super::MAX_ROUNDS;
use super::environment::{backup_settings, create_secret, run_as_administrator};
use super::pod::CronJobPods;
use super::sites::{BUCKET, OperatorSite, fail_backup};
use crate::support::exit_code::SUCCESS;
use crate::testbed::Testbed;
use crate::testbed::gitea::{FileTree, GiteaRepo};
use crate::testbed::pxc_cluster::PxcCluster;
use crate::testbed::s3_server::{S3Options, S3Server};
use crate::testbed::wait::wait_until;

const FOLDERS: [&str; 2] = ["blog", "shop"];
const SERVICE_ADDRESSES: [&str; 2] = ["127.0.69.1", "127.0.69.2"];

struct Namespace<'a> {
    site: OperatorSite<'a>,
    minio: S3Server,
}

struct Site<'a> {
    testbed: &'a Testbed,
    repository: GiteaRepo<'a>,
    namespaces: [Namespace<'a>; 2],
    target: S3Server,
}

pub(crate) fn five_commands_set_up_a_cronjob_that_fails_over_and_back(testbed: &Testbed) {
    let mut site = Site::start(testbed);
    site.run_schedules("before");

    let mut pods = site.set_up();
    let [blog, shop] = site
        .namespaces
        .each_ref()
        .map(|each| &each.site.pxc.namespace);
    let [first, second] = SERVICE_ADDRESSES;
    pods.hosts = Some(format!(
        "127.0.0.1 localhost\n{first} minio.{blog}.svc\n{second} minio.{shop}.svc.cluster.local\n"
    ));
    let report = pods.check(SUCCESS);
    for cluster in report["clusters"].as_array().unwrap() {
        assert_eq!(cluster["restore"], "ready", "{report:#}");
    }
    assert_eq!(pods.advance(SUCCESS)["state"], "idle");

    let shop = &mut site.namespaces[1];
    shop.minio.stop();
    fail_backup(&shop.site.pxc, "during", &shop.minio);
    let mut stages = Vec::new();
    for round in 0.. {
        let report = pods.advance(SUCCESS);
        assert!(round < MAX_ROUNDS, "{report:#}");
        assert_eq!(report["clusters"][0]["state"], "idle", "{report:#}");

        let shop = &report["clusters"][1];
        if shop["reason"] == "approval" {
            stages.push(site.review_and_merge(shop["pull_request"]["number"].as_u64().unwrap()));
        } else if stages.last().is_some_and(|stage| stage == "failback") {
            break;
        } else if shop["reason"] == "original-storage" && !site.namespaces[1].minio.is_running() {
            site.namespaces[1].minio.restart().unwrap();
        } else {
            site.run_pods();
        }
    }

    assert_eq!(stages, ["protect", "resume", "failback"]);
    for namespace in &site.namespaces {
        let backup = &namespace.site.pxc.wait_until_reconciled()["spec"]["backup"];
        assert_eq!(
            backup["schedule"][0]["storageName"], "minio-a",
            "{backup:#}"
        );
    }
    let on_target = site.target.objects(BUCKET, "").unwrap();
    assert!(!on_target.is_empty() && on_target.iter().all(|(key, _)| key.starts_with("shop/")));
}

impl<'a> Site<'a> {
    fn start(testbed: &'a Testbed) -> Self {
        let repository = testbed.gitea().create_repository("inside").unwrap();
        let mut files = FileTree::new();
        let namespaces = [0, 1].map(|index| {
            let options = S3Options {
                service_address: Some(SERVICE_ADDRESSES[index]),
                ..S3Options::default()
            };
            let mut minio = testbed.start_s3(["inside-blog", "inside-shop"][index], options);
            minio.create_bucket(BUCKET).unwrap();
            minio.set_pod_host("minio");

            // Both clusters have the same name, storages and buckets.
            let pxc = PxcCluster::new(
                testbed,
                &json!({
                    "pxc": {"size": 1},
                    "haproxy": {"size": 1},
                    "unsafeFlags": {"pxcSize": true, "proxySize": true},
                }),
            );
            let mut manifest = pxc.manifest.clone();
            for (part, value) in backup_settings("eu", &minio).as_object().unwrap() {
                manifest["spec"]["backup"][part] = value.clone();
            }
            create_secret(&pxc.operator.kubernetes, &pxc.namespace);
            let folder = FOLDERS[index];
            files.insert(
                format!("{folder}/cluster.yaml"),
                serde_yaml::to_string(&manifest).unwrap(),
            );
            files.insert(
                format!("{folder}/kustomization.yaml"),
                "resources:\n  - cluster.yaml\n".into(),
            );
            Namespace {
                site: OperatorSite { pxc },
                minio,
            }
        });

        let target = testbed.start_s3("inside-target", S3Options::default());
        target.create_bucket(BUCKET).unwrap();
        let commit = repository.push(&files, "Add two databases").unwrap();
        let flux = testbed.operator_flux();
        flux.deploy_folders(&repository, &FOLDERS, &json!({}))
            .unwrap();
        flux.make_private(testbed.gitea(), &repository).unwrap();

        let site = Self {
            testbed,
            repository,
            namespaces,
            target,
        };
        site.apply(&commit);
        site
    }

    /// Runs every command that `init` prints, and makes the one edit.
    fn set_up(&self) -> CronJobPods<'a> {
        let kubernetes = &self.testbed.operator().kubernetes;
        let plain = self.init("");
        assert_eq!(
            plain["findings"][0]["id"], "storage-inside-site",
            "{plain:#}"
        );
        self.run_script("rm leeward.yaml");

        let mut commands = vec!["leeward init --cronjob --forge gitea".to_owned()];
        commands.extend(list_commands(&self.init("--cronjob")));
        assert_eq!(commands.len(), 5, "{commands:#?}");

        let config = self.repository.folder().join("leeward.yaml");
        let edit = format!(
            "failbackAfterMinutes: 0\nnotWatched: ['*']\ntargetOrder: [minio-b]\ntargets:\n  minio-b: {}\n",
            json!({
                "type": "s3",
                "endpoint": self.target.endpoint(),
                "bucket": BUCKET,
                "region": "us-east-1",
                "credentialsSecret": "minio-keys",
            })
        );
        let text = std::fs::read_to_string(&config).unwrap() + &edit;
        let mut settings: Value = serde_yaml::from_str(&text).unwrap();
        // The operator is neither in Git nor in the namespace of a cluster.
        for cluster in settings["clusters"].as_object_mut().unwrap().values_mut() {
            cluster["operatorVersion"] = "1.20.0".into();
        }
        std::fs::write(&config, serde_yaml::to_string(&settings).unwrap()).unwrap();

        let packages = self.create_image_archive();
        self.run_script(&commands[1].replace("PACKAGES", &packages));
        // A simulated pod runs no check.
        let deploy = format!("export LEEWARD_CHECK_SECONDS=0; {}", commands[2]);
        self.run_script(&deploy);
        self.run_script(&commands[3]);
        self.repository
            .merge("set-up-leeward", "Set up leeward")
            .unwrap();
        self.run_script("git switch -q main && git pull -q origin main");
        let namespace = "leeward-bot-inside";
        let remaining = list_commands(&self.init("--cronjob"));
        assert_eq!(remaining, [&*commands[1], &commands[4]]);

        // The CronJobs cannot start without their account, so the script has to run again.
        let account = "serviceaccount/leeward-advance";
        kubernetes
            .kubectl(&["delete", account, "--namespace", namespace])
            .unwrap();
        assert!(list_commands(&self.init("--cronjob")).contains(&commands[2]));
        self.run_script(&deploy);

        // A Job that has succeeded shows that the image is there.
        let status = r#"--patch={"status": {"lastSuccessfulTime": "2026-01-01T00:00:00Z"}}"#;
        let cronjob = ["cronjob/leeward-advance", "--namespace", namespace];
        let patch = ["patch", "--subresource=status", "--type=merge", status];
        kubernetes
            .kubectl(&[&patch[..], &cronjob].concat())
            .unwrap();
        assert_eq!(list_commands(&self.init("--cronjob")), commands[4..]);
        self.run_script(&commands[4]);

        let jobs = kubernetes.kubectl(&["delete", "jobs", "--all", "--namespace", namespace]);
        assert!(jobs.unwrap().contains("leeward-check-"));
        let image = kubernetes
            .get(&["cronjob", "leeward-check", "--namespace", namespace])
            .unwrap();
        let pod = &image["spec"]["jobTemplate"]["spec"]["template"]["spec"];
        let pods = CronJobPods::take(self.testbed, kubernetes, namespace);
        self.assert_image_can_be_pulled(&pods, pod);
        pods
    }

    /// Returns the folder of an archive that has the name of the real one, and an empty image. Also
    /// logs in, so that the printed `skopeo login` asks for nothing.
    fn create_image_archive(&self) -> String {
        let folder = self.testbed.folder("inside-packages").display().to_string();
        let archive = format!(
            "leeward-{}-x86_64-unknown-linux-gnu.oci.tar",
            env!("CARGO_PKG_VERSION")
        );
        let host = self.testbed.gitea().origin().replace("http://", "");
        self.run_script(&format!(
            "cd {folder} && umoci init --layout image && umoci new --image image:1 && tar -cf {archive} -C image . &&
             echo \"$GITEA_TOKEN\" | skopeo login --tls-verify=false --username bot --password-stdin {host}"
        ));
        folder
    }

    fn assert_image_can_be_pulled(&self, pods: &CronJobPods<'_>, pod: &Value) {
        let secret = pod["imagePullSecrets"][0]["name"].as_str().unwrap();
        let file = self
            .testbed
            .folder("inside-packages")
            .join("pull-secret.json");
        std::fs::write(
            &file,
            pods.read_secret(secret, ".dockerconfigjson").unwrap(),
        )
        .unwrap();
        self.run_script(&format!(
            "skopeo inspect --raw --tls-verify=false --authfile {} docker://{}",
            file.display(),
            pod["containers"][0]["image"].as_str().unwrap()
        ));
    }

    fn init(&self, flags: &str) -> Value {
        let output = self.run_script(&format!("leeward init {flags} --forge gitea --format json"));
        serde_json::from_str(&output).unwrap()
    }

    fn run_script(&self, script: &str) -> String {
        let kubeconfig = self.testbed.operator().kubernetes.kubeconfig();
        run_as_administrator(self.testbed, &self.repository, kubeconfig, script)
    }

    /// Returns the stage of the pull request, which has to show the change to the live cluster.
    fn review_and_merge(&self, number: u64) -> String {
        let gitea = self.testbed.gitea();
        let path = format!("{}/pulls/{number}", self.repository.api_path());
        let pull = gitea.api("GET", &path, None).unwrap();
        let body = pull["body"].as_str().unwrap();
        assert!(body.contains("live → after the merge"), "{body}");
        assert!(
            !body.contains(&self.namespaces[0].site.pxc.namespace),
            "{body}"
        );

        let merge = || {
            gitea.api(
                "POST",
                &format!("{path}/merge"),
                Some(&json!({"Do": "merge"})),
            )
        };
        wait_until(Duration::from_mins(1), merge).unwrap();
        self.repository.git(&["fetch", "-q", "origin"]).unwrap();
        self.apply(&self.repository.git(&["rev-parse", "origin/main"]).unwrap());

        let branch = pull["head"]["ref"].as_str().unwrap();
        branch.rsplit('/').next().unwrap().to_owned()
    }

    fn apply(&self, commit: &str) {
        let results = self
            .testbed
            .operator_flux()
            .reconcile(&self.repository, commit)
            .unwrap();
        assert!(results.values().all(Result::is_ok), "{results:?}");
        self.run_pods();
    }

    fn run_schedules(&self, name: &str) {
        for namespace in &self.namespaces {
            namespace.site.pxc.create_backup(name, "minio-a");
        }
        self.run_pods();
    }

    fn run_pods(&self) {
        for namespace in &self.namespaces {
            namespace.site.run_pods([&namespace.minio, &self.target]);
        }
    }
}

pub(super) fn list_commands(report: &Value) -> Vec<String> {
    let steps = report["steps"].as_array().unwrap();
    let commands = steps
        .iter()
        .flat_map(|step| step["commands"].as_array().unwrap());
    commands
        .map(|line| line.as_str().unwrap().to_owned())
        .collect()
}
