//! Runs a Gitea server and creates repositories on it, each with a local work tree.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use serde_json::{Value, json};

use crate::support::git;
use crate::testbed::http_client::{check_health, request};
use crate::testbed::process::{ServerProcess, clean_command, program_command};
use crate::testbed::program;
use crate::testbed::sandbox::{Sandbox, free_port};
use crate::testbed::wait::wait_until;

const START_TIMEOUT: Duration = Duration::from_secs(90);
/// The address on which every server listens.
pub(super) const LOOPBACK: &str = "127.0.0.1";
/// The administrator, who owns all repositories.
const USER: &str = "bot";
/// The password of every user.
const PASSWORD: &str = "only-on-loopback-1";

/// File contents by path.
pub(crate) type FileTree = BTreeMap<String, String>;

pub(crate) struct GiteaServer {
    process: Option<ServerProcess>,
    /// The name of the sandbox folder with the server's data.
    name: &'static str,
    /// The host in the server's links.
    public_host: &'static str,
    port: u16,
    token: String,
    sandbox: Arc<Sandbox>,
}

/// A public repository on Gitea and its local work tree.
pub(crate) struct GiteaRepo<'a> {
    pub(crate) name: String,
    pub(crate) server: &'a GiteaServer,
    folder: PathBuf,
}

impl GiteaServer {
    /// Starts Gitea and creates the administrator with a token.
    pub(crate) fn start(
        sandbox: &Arc<Sandbox>,
        name: &'static str,
        public_host: &'static str,
    ) -> Result<Self, String> {
        let folder = sandbox.folder(name);
        let port = free_port();
        // The pinned build reads its templates from a folder. The prebuilt program embeds them.
        let assets = program::assets("gitea").unwrap_or_else(|| folder.clone());
        let user = clean_command(sandbox, "id")
            .arg("-un")
            .output()
            .map_err(|error| error.to_string())?;
        let user = String::from_utf8_lossy(&user.stdout).trim().to_owned();
        let text = render_config(
            &folder.display().to_string(),
            &assets.display().to_string(),
            &user,
            public_host,
            port,
        );

        std::fs::write(folder.join("app.ini"), text).map_err(|error| error.to_string())?;

        let mut server = Self {
            process: None,
            name,
            public_host,
            port,
            token: String::new(),
            sandbox: Arc::clone(sandbox),
        };
        server.start_server()?;

        let mut create = server.command()?;
        create
            .args(["admin", "user", "create", "-c"])
            .arg(folder.join("app.ini"))
            .args(["--username", USER]);
        create.args([
            "--password",
            PASSWORD,
            "--email",
            "bot@example.test",
            "--admin",
            "--must-change-password=false",
        ]);
        create.args([
            "--access-token",
            "--access-token-scopes",
            "all",
            "--access-token-name",
            "tests",
        ]);
        let stdout = capture_stdout(&mut create)?;

        // Gitea prints the token, 40 hex digits, inside a sentence.
        let is_token =
            |word: &&str| word.len() == 40 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
        let token = stdout
            .split(|c: char| !c.is_ascii_alphanumeric())
            .find(is_token);
        token
            .ok_or(format!("gitea printed no token: {stdout}"))?
            .clone_into(&mut server.token);
        Ok(server)
    }

    /// Starts the stopped server and waits until it is ready.
    pub(crate) fn start_server(&mut self) -> Result<(), String> {
        let mut web = self.command()?;
        let port = self.port;
        web.args(["web", "-c"])
            .arg(self.sandbox.folder(self.name).join("app.ini"));
        let mut process = ServerProcess::start(&self.sandbox, self.name, web)?;
        process.wait_until_ready(START_TIMEOUT, || check_health(port, "/api/healthz"))?;
        self.process = Some(process);
        Ok(())
    }

    pub(crate) fn stop_server(&mut self) {
        self.process = None;
    }

    fn command(&self) -> Result<Command, String> {
        let folder = self.sandbox.folder(self.name);
        let mut gitea = program_command(&self.sandbox, "gitea")?;
        gitea
            .env("GITEA_WORK_DIR", &folder)
            .env("HOME", folder.join("home"));
        std::fs::create_dir_all(folder.join("home")).map_err(|error| error.to_string())?;
        Ok(gitea)
    }

    /// Creates a token with `scopes` for the user `name`. Creates the user first if necessary.
    pub(crate) fn create_token(
        &self,
        name: &str,
        token_name: &str,
        scopes: &[&str],
    ) -> Result<String, String> {
        let email = format!("{name}@example.test");
        let user = json!({
            "username": name,
            "email": email,
            "password": PASSWORD,
            "must_change_password": false,
        });
        if self.api("GET", &format!("/users/{name}"), None).is_err() {
            self.api("POST", "/admin/users", Some(&user))?;
        }

        let basic_auth =
            base64::engine::general_purpose::STANDARD.encode(format!("{name}:{PASSWORD}"));
        let path = format!("/api/v1/users/{name}/tokens");
        let body = json!({"name": token_name, "scopes": scopes});
        let response = request(
            self.port,
            "POST",
            &path,
            Some(&format!("Basic {basic_auth}")),
            Some(&body),
        )?;

        let created: Value =
            serde_json::from_str(&response.body).map_err(|error| error.to_string())?;
        Ok(created["sha1"]
            .as_str()
            .ok_or(format!("no token: {}", response.body))?
            .to_owned())
    }

    /// Returns the base URL.
    pub(crate) fn origin(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    /// Returns `url` with the host that the server's links have.
    pub(crate) fn public_url(&self, url: &str) -> String {
        url.replace(LOOPBACK, self.public_host)
    }

    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// Sends an API request as the administrator and returns the response body.
    ///
    /// # Errors
    /// Fails with the status and the body if the status is not 2xx.
    pub(crate) fn api(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, String> {
        self.api_as(&self.token, method, path, body)
    }

    /// Like [`Self::api`], but as the user of `token`.
    pub(crate) fn api_as(
        &self,
        token: &str,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, String> {
        let response = request(
            self.port,
            method,
            &format!("/api/v1{path}"),
            Some(&format!("token {token}")),
            body,
        )?;

        if !(200..300).contains(&response.status) {
            return Err(format!(
                "{method} {path}: {} {}",
                response.status, response.body
            ));
        }

        if response.body.is_empty() {
            Ok(Value::Null)
        } else {
            serde_json::from_str(&response.body).map_err(|e| e.to_string())
        }
    }

    /// Creates an empty public repository, and a work tree that has it as `origin`.
    pub(crate) fn create_repository(&self, name: &str) -> Result<GiteaRepo<'_>, String> {
        self.api(
            "POST",
            "/user/repos",
            Some(&json!({"name": name, "default_branch": "main"})),
        )?;
        let folder = self.sandbox.folder(&format!("repositories/{name}"));
        let repository = GiteaRepo {
            name: name.to_owned(),
            server: self,
            folder,
        };
        repository.git(&["init", "-q", "-b", "main"])?;

        let token = &self.token;
        let port = self.port;
        let url = format!("http://{USER}:{token}@127.0.0.1:{port}/{USER}/{name}.git");
        repository.git(&["remote", "add", "origin", &url])?;
        Ok(repository)
    }

    /// Returns the administrator's token.
    pub(crate) fn token(&self) -> &str {
        &self.token
    }

    /// Returns the server's name and its memory in MiB.
    pub(crate) fn memory_usage(&self) -> (&'static str, u64) {
        self.process
            .as_ref()
            .map_or((self.name, 0), ServerProcess::memory_usage)
    }
}

impl GiteaRepo<'_> {
    /// Returns the clone URL, without credentials.
    pub(crate) fn url(&self) -> String {
        format!(
            "http://127.0.0.1:{}/{USER}/{}.git",
            self.server.port, self.name
        )
    }

    /// Returns the path of the repository in the API.
    pub(crate) fn api_path(&self) -> String {
        format!("/repos/{USER}/{}", self.name)
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Runs `git` in the work tree and returns its trimmed stdout.
    pub(crate) fn git(&self, args: &[&str]) -> Result<String, String> {
        let mut git = git::command(&self.folder);
        git.args(args);
        for role in ["AUTHOR", "COMMITTER"] {
            git.env(format!("GIT_{role}_NAME"), USER)
                .env(format!("GIT_{role}_EMAIL"), "bot@example.test");
            // Use the real time, because leeward compares commit times with those of live Backups.
            git.env_remove(format!("GIT_{role}_DATE"));
        }
        capture_stdout(&mut git).map(|text| text.trim().to_owned())
    }

    /// Writes `files`, commits all changes on the current branch, pushes, and returns the commit
    /// id.
    pub(crate) fn push(&self, files: &FileTree, message: &str) -> Result<String, String> {
        for (path, text) in files {
            let path = self.folder.join(path);
            std::fs::create_dir_all(path.parent().expect("a file has a folder"))
                .map_err(|error| error.to_string())?;
            std::fs::write(&path, text).map_err(|error| format!("{}: {error}", path.display()))?;
        }

        self.git(&["add", "-A"])?;
        self.git(&["commit", "-q", "-m", message])?;
        self.git(&["push", "-q", "origin", "HEAD"])?;
        self.wait_until_not_empty()?;
        self.git(&["rev-parse", "HEAD"])
    }

    /// Waits until Gitea has processed the first push. Until then its API knows no branches or pull
    /// requests.
    pub(crate) fn wait_until_not_empty(&self) -> Result<(), String> {
        wait_until(Duration::from_secs(30), || {
            match self.server.api("GET", &self.api_path(), None)? {
                repository if repository["empty"] == json!(false) => Ok(()),
                other => Err(format!("still empty: {other}")),
            }
        })
    }

    /// Opens a pull request from `branch` into `main`, merges it, and returns its number.
    pub(crate) fn merge(&self, branch: &str, title: &str) -> Result<u64, String> {
        let body = json!({"title": title, "head": branch, "base": "main"});
        let pull = self
            .server
            .api("POST", &format!("{}/pulls", self.api_path()), Some(&body))?;
        let number = pull["number"]
            .as_u64()
            .ok_or(format!("no number: {pull}"))?;
        let path = format!("{}/pulls/{number}/merge", self.api_path());

        // Gitea checks for conflicts in the background, and refuses to merge until it has finished.
        wait_until(Duration::from_secs(30), || {
            self.server
                .api("POST", &path, Some(&json!({"Do": "merge"})))
        })?;
        Ok(number)
    }
}

/// Returns an `app.ini` that enables only the API and Git over HTTP, on loopback. Actions are off in
/// a new repository, because they add work to every push.
fn render_config(folder: &str, assets: &str, user: &str, host: &str, port: u16) -> String {
    format!(
        "RUN_MODE = prod\nRUN_USER = {user}\nWORK_PATH = {folder}\nI_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true\n\
         [server]\nPROTOCOL = http\nHTTP_ADDR = 127.0.0.1\nHTTP_PORT = {port}\nROOT_URL = http://{host}:{port}/\n\
         STATIC_ROOT_PATH = {assets}\nDISABLE_SSH = true\nSTART_SSH_SERVER = false\nOFFLINE_MODE = true\n\
         LFS_START_SERVER = false\n\
         [database]\nDB_TYPE = sqlite3\nPATH = {folder}/gitea.db\n\
         [repository]\nROOT = {folder}/repositories\nDEFAULT_BRANCH = main\n\
         DEFAULT_REPO_UNITS = repo.code,repo.issues,repo.pulls\n\
         [security]\nINSTALL_LOCK = true\n\
         [oauth2]\nENABLED = false\n[service]\nDISABLE_REGISTRATION = true\n\
         [indexer]\nISSUE_INDEXER_TYPE = db\n[cron.update_checker]\nENABLED = false\n\
         [git]\nHOME_PATH = {folder}/home\n[log]\nLEVEL = warn\nMODE = console\n"
    )
}

/// Runs a command and returns its stdout, or all its output as the error.
fn capture_stdout(command: &mut Command) -> Result<String, String> {
    let Output {
        status,
        stdout,
        stderr,
    } = command
        .output()
        .map_err(|error| format!("{command:?}: {error}"))?;
    let stdout = String::from_utf8_lossy(&stdout);
    let stderr = String::from_utf8_lossy(&stderr);

    if status.success() {
        Ok(stdout.into_owned())
    } else {
        Err(format!("{command:?}: {status}: {stdout}{stderr}"))
    }
}
