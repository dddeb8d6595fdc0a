//! Everything around `advance`: a repository on a forge, two sites, three storages, a clock, and the
//! person who merges.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use jiff::{SignedDuration, Timestamp};
use leeward_adapters::forge::ForgeKind;
use serde_json::{Value, json};

use crate::support::advance::checkpoint::{Checkpoint, Lease};
use crate::support::advance::site::Site;
use crate::support::forge::fake::state::StoredPull;
use crate::support::forge::hosted_repo::{HostedRepo, run_without_leak};
use crate::support::helm_chart;
use crate::support::http::{Request, Response, Server};
use crate::support::repo::{LONG_AGO, NOW, Run, TestRepo, deployed_manifests};
use crate::support::s3::{EMPTY_LIST, is_for_marker, is_signed, minio_header_error, s3_error};
use crate::support::suggestions::parse_leeward_args;
use crate::support::two_sites::{CONTEXTS, SITES, files, merge_kubeconfigs};

/// An optional file beside the repository, with Helm values that are not in Git.
pub(crate) const SECRET_VALUES: &str = "secret-values.yaml";

/// An optional file beside the repository, with a JSON object. It maps each text that Flux replaces,
/// such as a variable or ciphertext, to its value.
pub(crate) const FILLED_IN: &str = "filled-in.json";

/// The reasons of a run in which both clusters await an approval, and have missed their deadline.
pub(crate) const OVERDUE_APPROVAL: [&str; 4] = ["approval", "approval", "diagnosis", "diagnosis"];

/// A bucket that a probe with keys does not find.
pub(crate) const LOST_BUCKET: &str = "lost";

/// Answers the listing that looks for any data of the newest backup.
pub(crate) fn list_backup(request: &Request) -> Option<Response> {
    let object =
        "<Contents><Key>full/db-1-full/ibdata1.00000000000000000000</Key><Size>1</Size></Contents>";
    let listing = EMPTY_LIST.replace(
        "</ListBucketResult>",
        &format!("{object}</ListBucketResult>"),
    );
    if !request.path.starts_with("/pxc") {
        return None;
    }
    let mut parameters = request.query.split('&');
    parameters
        .any(|parameter| parameter.starts_with("prefix=") && parameter.ends_with("-full%2F"))
        .then(|| Response::new(200, listing))
}

/// Stores, returns or deletes the test object of a write probe.
fn handle_marker(markers: &mut BTreeMap<String, Vec<u8>>, request: &Request) -> Response {
    let path = request.path.clone();
    match request.method.as_str() {
        "PUT" => drop(markers.insert(path, request.body.clone())),
        "DELETE" => drop(markers.remove(&path)),
        _ => return Response::new(200, markers.get(&path).cloned().unwrap_or_default()),
    }
    Response::new(200, "")
}

/// An S3 server that denies anonymous requests, as MinIO does, unless it is down. A probe with keys
/// passes only for the bucket `pxc`.
#[derive(Clone)]
pub(crate) struct Storage {
    pub(crate) server: Server,
    is_down: Arc<AtomicBool>,
}

impl Storage {
    fn start() -> Self {
        let is_down = Arc::new(AtomicBool::new(false));
        let shared = Arc::clone(&is_down);
        let markers = Mutex::default();
        let server = Server::start(move |request| {
            if shared.load(Ordering::SeqCst) {
                Response::Disconnect
            } else if request.path.starts_with("/minio/health/") {
                Response::new(200, "")
            } else if request.path.starts_with(&format!("/{LOST_BUCKET}")) && is_signed(request) {
                minio_header_error(404, "NoSuchBucket")
            } else if is_for_marker(request) && is_signed(request) {
                handle_marker(&mut markers.lock().unwrap(), request)
            } else if request.parameter("lifecycle").is_some() {
                s3_error(404, "NoSuchLifecycleConfiguration")
            } else if let Some(listing) = list_backup(request) {
                listing
            } else if request.path.starts_with("/pxc") && is_signed(request) {
                Response::new(
                    200,
                    if request.method == "HEAD" {
                        ""
                    } else {
                        EMPTY_LIST
                    },
                )
            } else {
                let body = "<Error><Code>AccessDenied</Code></Error>";
                let body = if request.method == "HEAD" { "" } else { body };
                Response::new(403, body).with_header("x-amz-request-id", "1")
            }
        });
        Self { server, is_down }
    }

    pub(crate) fn url(&self) -> String {
        self.server.url()
    }

    pub(crate) fn is_down(&self) -> bool {
        self.is_down.load(Ordering::SeqCst)
    }

    pub(crate) fn set_down(&self, is_down: bool) {
        self.is_down.store(is_down, Ordering::SeqCst);
    }
}

pub(crate) struct World {
    pub(crate) hosted: HostedRepo,
    /// The clone of the person who merges. It pushes to the bare repository directly.
    pub(crate) person: TestRepo,
    pub(crate) sites: [Site; 2],
    pub(crate) old: Storage,
    pub(crate) new: Storage,
    /// It is a target only after [`Self::order_targets`].
    pub(crate) spare: Storage,
    pub(crate) now: Timestamp,
    /// Whether the jobs clone only the newest commit of `main`.
    pub(crate) has_shallow_clones: bool,
    clone_count: usize,
    /// Set in a copy of a [`Checkpoint`].
    pub(super) lease: Option<Lease>,
}

impl World {
    /// Starts a world in which both clusters have just backed up to the storage `old`.
    pub(crate) fn healthy() -> Self {
        Self::healthy_with(|_| {})
    }

    /// Like [`Self::healthy`], but first edits the files.
    pub(crate) fn healthy_with(edit: impl FnOnce(&TestRepo)) -> Self {
        let mut world = Self::without_backups(edit);
        world.run_schedules();
        world
    }

    pub(crate) fn without_backups(edit: impl FnOnce(&TestRepo)) -> Self {
        Self::on_forge(ForgeKind::Gitea, edit)
    }

    /// Starts a world without backups on a forge of this kind.
    pub(crate) fn on_forge(kind: ForgeKind, edit: impl FnOnce(&TestRepo)) -> Self {
        let (old, new) = (Storage::start(), Storage::start());
        let repo = TestRepo::empty();
        for (path, text) in files(&format!("forge: {}\n{CONTEXTS}", kind.name())) {
            let text = (text.replace("'http://127.0.0.1:1'", &format!("'{}'", old.url())))
                .replace("'http://127.0.0.1:2'", &format!("'{}'", new.url()));
            repo.write(&path, &text);
        }
        edit(&repo);
        repo.commit_at("Add two sites", LONG_AGO);

        let world = Self::from_repo(kind, repo, [old, new, Storage::start()]);
        world.apply();
        world
    }

    /// Hosts `repo` on a new forge, and starts two empty sites.
    pub(super) fn from_repo(kind: ForgeKind, mut repo: TestRepo, storages: [Storage; 3]) -> Self {
        let sites = SITES.map(Site::start);
        let kubeconfig = repo.temp_dir().join("kubeconfig");
        let texts = sites.each_ref().map(|site| site.api.kubeconfig());
        std::fs::write(&kubeconfig, merge_kubeconfigs(texts)).unwrap();
        repo.set_env("KUBECONFIG", kubeconfig.to_str().unwrap());

        let hosted = HostedRepo::with_local(kind, repo);
        let [old, new, spare] = storages;
        Self {
            person: hosted.origin.clone_to("person", &[]),
            hosted,
            sites,
            old,
            new,
            spare,
            now: NOW.parse().unwrap(),
            has_shallow_clones: false,
            clone_count: 0,
            lease: None,
        }
    }

    /// Starts a world in which `old` is down, and the last backup of both clusters has failed.
    pub(crate) fn in_outage() -> Self {
        let mut world = Self::healthy();
        world.start_outage();
        world
    }

    /// Starts a world in which `advance` has opened the pull request of stage protect.
    pub(crate) fn with_open_failover() -> Self {
        static PROPOSED: Checkpoint = Checkpoint::new(|| {
            let mut world = World::in_outage();
            world.advance().assert_reasons(["approval"; 2]);
            world
        });
        PROPOSED.restore()
    }

    /// Starts a world in which stage protect is merged and applied, and no backup has run since.
    pub(crate) fn with_merged_failover() -> Self {
        static MERGED: Checkpoint = Checkpoint::new(|| {
            let mut world = World::in_outage();
            world.advance();
            world.merge_and_apply();
            world
        });
        MERGED.restore()
    }

    /// Starts a world in which backups and binlogs go to `new`, and `old` is still down.
    pub(crate) fn failed_over() -> Self {
        static FAILED_OVER: Checkpoint = Checkpoint::new(|| {
            let mut world = World::in_outage();
            world.fail_over();
            world
        });
        FAILED_OVER.restore()
    }

    /// Takes an outage through the stages protect and resume.
    pub(crate) fn fail_over(&mut self) {
        self.advance();
        self.merge_and_apply();
        self.advance();
        self.run_backups();
        self.advance();
        self.merge_and_apply();
    }

    /// Adds the S3 target `spare` and the volumes `buffer`, and lists the targets in `order`.
    pub(crate) fn order_targets(&self, order: &[&str]) {
        let spare = json!({
            "type": "s3",
            "endpoint": self.spare.url(),
            "bucket": "dr",
            "region": "us-east-1",
            "credentialsSecret": "keys",
        });
        let buffer = json!({"type": "filesystem", "size": "10Gi", "storageClass": "disk"});
        let settings =
            format!("targetOrder: {order:?}\ntargets:\n  spare: {spare}\n  buffer: {buffer}\n");
        self.person.replace("leeward.yaml", "targets:\n", &settings);
        self.person.commit("List the targets");
        self.push();

        for site in &self.sites {
            site.api.put(json!({
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": {"name": "disk"},
            }));
        }
    }

    /// Gives each site a default `StorageClass`.
    pub(crate) fn add_default_class(&self, name: &str) {
        let annotations = json!({"storageclass.kubernetes.io/is-default-class": "true"});
        for site in &self.sites {
            site.api.put(json!({
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": {"name": name, "annotations": annotations},
            }));
        }
    }

    pub(crate) fn scheduled_storages(&self) -> [String; 2] {
        self.sites.each_ref().map(Site::scheduled_storage)
    }

    pub(crate) fn start_outage(&mut self) {
        self.old.set_down(true);
        self.run_schedules();
    }

    pub(crate) fn pass_minutes(&mut self, minutes: i64) {
        self.now += SignedDuration::from_mins(minutes);
    }

    /// Lets an hour pass in which `advance` runs twice, so that its next run can propose a failback.
    pub(crate) fn probe_for_an_hour(&mut self) {
        for _ in 0..2 {
            self.pass_minutes(20);
            self.advance();
        }
        self.pass_minutes(20);
    }

    /// Lets the schedule of each cluster run once.
    pub(crate) fn run_schedules(&mut self) {
        self.pass_minutes(1);
        for site in &self.sites {
            site.schedule_backup(self.now);
        }
        self.run_backups();
    }

    pub(crate) fn run_backups(&mut self) {
        self.run_backups_of(&SITES);
    }

    /// Ends the new Backups of some sites. One fails if its storage is down.
    pub(crate) fn run_backups_of(&mut self, names: &[&str]) {
        self.pass_minutes(1);
        let find_error = |s3: &Value| {
            let url = s3["endpointUrl"].as_str()?;
            let works = |storage: &&Storage| {
                storage.url() == url.replace("localhost", "127.0.0.1") && !storage.is_down()
            };
            let is_down = ![&self.old, &self.new, &self.spare].iter().any(works);
            is_down.then(|| {
                format!("Could not connect to the endpoint URL: \"{url}/pxc?list-type=2\"\n")
            })
        };
        for site in self.sites.iter().filter(|site| names.contains(&site.name)) {
            site.run_backups(self.now, find_error);
        }
        self.pass_minutes(1);
    }

    /// Like [`Self::run_backups`], but a collector whose storage is down crashes and blocks them.
    pub(crate) fn run_pods(&mut self) {
        let mut ready = Vec::new();
        for site in &self.sites {
            let spec = site.backup_spec();
            let storage = &spec["storages"][spec["pitr"]["storageName"].as_str().unwrap()];
            let is_down = |server: &&&Storage| {
                storage["s3"]["endpointUrl"] == server.url() && server.is_down()
            };
            match [&self.old, &self.new, &self.spare].iter().find(is_down) {
                Some(server) if spec["pitr"]["enabled"] == true => {
                    site.crash_collector(&server.url(), self.now);
                }
                _ => ready.push(site.name),
            }
        }
        self.run_backups_of(&ready);
    }

    /// Returns the open pull requests for which every cluster that names them awaits approval.
    pub(crate) fn list_requested_merges(&self, report: &Advance) -> Vec<StoredPull> {
        let mut pulls = self.open_pulls();
        pulls.retain(|pull| {
            let clusters = report.clusters().iter();
            let mut own = clusters
                .filter(|cluster| cluster["pull_request"]["number"] == pull.number)
                .peekable();
            own.peek().is_some()
                && own.all(|cluster| {
                    let url = cluster["pull_request"]["url"].as_str().unwrap();
                    cluster["waiting_for"] == format!("approval of {url}")
                })
        });
        pulls
    }

    /// Returns a command that runs leeward in a new clone, as a CI job does.
    pub(crate) fn command(&mut self, args: &[&str]) -> Command {
        self.clone_count += 1;
        let clone = self
            .hosted
            .local
            .sibling(&format!("job-{}", self.clone_count));
        let url = self.hosted.local.git(&["remote", "get-url", "origin"]);
        let path = clone.path();
        // Cloning over HTTP would start several more processes.
        let source = format!("file://{}", self.hosted.origin.path().display());
        let mut git_args = vec![
            "clone",
            "-q",
            "--template=",
            &source,
            path.to_str().unwrap(),
        ];
        if self.has_shallow_clones {
            git_args.push("--depth=1");
        }
        self.hosted.local.git(&git_args);
        clone.replace(".git/config", &source, &url);

        let mut command = clone.leeward_command(args);
        command.env("LEEWARD_NOW", self.now.to_string());
        command
    }

    pub(crate) fn run(&mut self, args: &[&str]) -> Run {
        let run = run_without_leak(&mut self.command(args));
        self.date_new_backups();
        run
    }

    /// Corrects the creation time of new Backups, because the fake API server has no clock.
    pub(crate) fn date_new_backups(&self) {
        for site in &self.sites {
            for mut backup in site.test_backups() {
                if backup["metadata"]["creationTimestamp"] == NOW {
                    backup["metadata"]["creationTimestamp"] = self.now.to_string().into();
                    site.api.put(backup);
                }
            }
        }
    }

    /// Runs `advance`, and checks that its exit code fits its state and that its hints parse.
    #[track_caller]
    pub(crate) fn advance(&mut self) -> Advance {
        self.advance_with(&[])
    }

    #[track_caller]
    pub(crate) fn advance_with(&mut self, flags: &[&str]) -> Advance {
        let run = self.run(&[&["advance", "--format", "json"], flags].concat());
        let report = Advance(run.json());
        let expected_code = match report.0["state"].as_str() {
            Some("idle" | "waiting") => 0,
            Some("needs-person") => 1,
            Some("cannot-tell") => 4,
            _ => panic!("{run:?}"),
        };
        assert_eq!(run.code, expected_code, "{run:?}");

        for hint in report
            .hints()
            .iter()
            .filter(|hint| hint.starts_with("leeward "))
        {
            parse_leeward_args(hint).unwrap();
        }
        report
    }

    pub(crate) fn advance_text(&mut self) -> String {
        let run = self.run(&["advance"]);
        assert_eq!(run.stderr, "", "{run:?}");
        run.stdout
    }

    /// Runs a hint that starts with `leeward`.
    #[track_caller]
    pub(crate) fn follow(&mut self, hint: &str) -> Run {
        let args: Vec<&str> = hint.split(' ').skip(1).collect();
        self.run(&args)
    }

    /// Acts as a person who gives up the Backups that hold up a cleanup: on each site for which `report`
    /// offers the deletion script, it deletes those on the storages that the cluster has left. Returns
    /// whether there were any.
    pub(crate) fn run_deletions(&self, report: &Advance) -> bool {
        let mut has_deleted = false;
        for site in &self.sites {
            let flags = format!("--context {} --read-secrets --delete-script", site.name);
            if !report.hints().iter().any(|hint| hint.contains(&flags)) {
                continue;
            }

            for backup in site.backups() {
                if !site.writes_to(&backup) {
                    site.delete_backup(backup["metadata"]["name"].as_str().unwrap());
                    has_deleted = true;
                }
            }
        }
        has_deleted
    }

    pub(crate) fn pulls(&self) -> Vec<StoredPull> {
        self.hosted.forge.state().pulls
    }

    pub(crate) fn open_pulls(&self) -> Vec<StoredPull> {
        let mut pulls = self.pulls();
        pulls.retain(|pull| pull.is_open);
        pulls
    }

    #[track_caller]
    pub(crate) fn only_open_pull(&self) -> StoredPull {
        let mut pulls = self.open_pulls();
        assert_eq!(pulls.len(), 1, "{pulls:?}");
        pulls.remove(0)
    }

    #[track_caller]
    pub(crate) fn merge_and_apply(&mut self) {
        self.merge(&self.only_open_pull());
        self.apply();
    }

    /// Merges a pull request and deletes its branch, as forges do.
    pub(crate) fn merge(&mut self, pull: &StoredPull) {
        self.pass_minutes(1);
        self.person.git(&["fetch", "-q"]);
        let branch = format!("origin/{}", pull.head);
        self.person
            .git(&["merge", "-q", "--no-ff", "-m", &pull.title, &branch]);
        let commit = self.push();
        self.delete_branch(pull);

        self.hosted.forge.edit(|state| {
            let stored = state
                .pulls
                .iter_mut()
                .find(|stored| stored.number == pull.number);
            let stored = stored.unwrap();
            stored.is_open = false;
            stored.merge_commit = Some(commit);
        });
        self.pass_minutes(1);
    }

    /// Pushes the person's newest commit, dated now, and returns its id.
    pub(crate) fn push(&self) -> String {
        let commit = self.person.backdate(&self.now.to_string());
        self.person.git(&["push", "-q", "origin", "main"]);
        commit
    }

    pub(crate) fn close(&self, pull: &StoredPull) {
        self.hosted.forge.edit(|state| {
            let stored = state
                .pulls
                .iter_mut()
                .find(|stored| stored.number == pull.number);
            stored.unwrap().is_open = false;
        });
    }

    pub(crate) fn delete_branch(&self, pull: &StoredPull) {
        self.hosted.origin.git(&["branch", "-q", "-D", &pull.head]);
    }

    /// Deploys `main` on both sites, except for its Secrets.
    pub(crate) fn apply(&self) {
        for site in &self.sites {
            let folder = self.person.path().join(site.name);
            if let Ok(values) = std::fs::read_to_string(folder.join("values.yaml")) {
                site.apply(self.render_chart(&values));
                continue;
            }

            for document in self.fill_in(deployed_manifests(&folder)).split("\n---\n") {
                let object: Value = serde_yaml::from_str(document).unwrap();
                if object["kind"] == "HelmRelease" {
                    site.apply(self.render_chart(&object["spec"]["values"].to_string()));
                    site.apply_release(object);
                } else if object["kind"] != "Secret" {
                    site.apply(object);
                }
            }
        }
    }

    fn fill_in(&self, manifests: String) -> String {
        let Ok(text) = std::fs::read_to_string(self.person.temp_dir().join(FILLED_IN)) else {
            return manifests;
        };
        let values: BTreeMap<String, String> = serde_json::from_str(&text).unwrap();
        (values.iter()).fold(manifests, |text, (from, to)| text.replace(from, to))
    }

    /// Returns the cluster that Helm renders from `values`.
    pub(crate) fn render_chart(&self, values: &str) -> Value {
        let home = self.person.temp_dir();
        let file = home.join("values.yaml");
        std::fs::write(&file, values).unwrap();

        let mut helm = helm_chart::template_command(home, "db", &helm_chart::folder());
        if home.join(SECRET_VALUES).exists() {
            helm.arg("--values").arg(home.join(SECRET_VALUES));
        }
        helm.args(["--namespace", "shop", "--values"]).arg(file);
        helm_chart::find_cluster(&helm_chart::render(&mut helm).unwrap()).clone()
    }

    /// Returns everything that `advance` can create or change, for comparing two moments.
    pub(crate) fn contents(&self) -> String {
        let pulls = self.pulls();
        let backups = self.sites.each_ref().map(|site| {
            let names = site.backups().into_iter();
            names
                .map(|backup| backup["metadata"]["name"].to_string())
                .collect::<Vec<_>>()
        });
        let branches = self.hosted.origin.git(&["for-each-ref", "refs/heads"]);
        format!("{pulls:#?}\n{backups:#?}\n{branches}")
    }
}

/// The JSON report of `advance`.
pub(crate) struct Advance(pub(crate) Value);

impl Advance {
    pub(crate) fn state(&self) -> &str {
        self.0["state"].as_str().unwrap()
    }

    pub(crate) fn clusters(&self) -> &[Value] {
        self.0["clusters"].as_array().unwrap()
    }

    pub(crate) fn reasons(&self) -> Vec<&str> {
        let clusters = self.clusters().iter();
        clusters
            .map(|cluster| cluster["reason"].as_str().unwrap())
            .collect()
    }

    /// Asserts the reasons of `eu` and `us`.
    #[track_caller]
    pub(crate) fn assert_reasons(&self, expected: [&str; 2]) -> &Self {
        assert_eq!(self.reasons(), expected, "{:#}", self.0);
        self
    }

    /// Returns the ids of the findings that are more than notes.
    pub(crate) fn warnings(&self) -> Vec<&str> {
        let findings = self.0["findings"].as_array().unwrap().iter();
        findings
            .filter(|finding| finding["level"] != "note")
            .map(|finding| finding["id"].as_str().unwrap())
            .collect()
    }

    pub(crate) fn hints(&self) -> Vec<String> {
        let lists = self.clusters().iter().map(|cluster| &cluster["hints"]);
        let hints = lists.flat_map(|hints| hints.as_array().unwrap());
        hints
            .map(|hint| hint.as_str().unwrap().to_owned())
            .collect()
    }
}
