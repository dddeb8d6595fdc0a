//! Types what the program printed: each `next`, each `hint` and each command in backticks. Clap has to take every `leeward`
//! line, and the flags of a hint behind those that were typed. What stays inside the test's folder runs in a copy of it: a
//! `next` has to work there, and a hint may not lead to itself. Words in capitals are for a person to fill in.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{LazyLock, Mutex};

use leeward::cli::Cli;
use leeward::model::yaml;
use regex::Regex;
use serde_json::Value;

use super::repo::Run;

/// The program.
const PROGRAM: &str = env!("CARGO_BIN_EXE_leeward");
/// Flags that reach a cluster, a storage, a forge or another repository.
const REACHING: [&str; 12] = [
    "--context",
    "--kubeconfig",
    "--push",
    "--push-to",
    "--pr",
    "--probe",
    "--test-backup",
    "--comment",
    "--reconcile",
    "--fetch",
    "--dry-run",
    "--read-secrets",
];
/// What stands for a word in capitals where clap would refuse the word itself.
const FILLED: [(&str, &str); 6] = [
    ("NUMBER", "7"),
    ("VERSION", "1.19.0"),
    ("CONTROLLER", "flux"),
    ("FORGE", "gitlab"),
    ("HOST:PORT", "minio-b.example:9000"),
    ("URL", "https://minio-b.example:9000"),
];
/// Programs whose lines are only checked for their quotes.
const OTHERS: [&str; 8] = ["git", "kubectl", "flux", "argocd", "gzip", "zstd", "xz", "bzip2"];

/// What a test may lack: a cluster that the machine knows, and a repository to plan for.
const NOWHERE: [&str; 2] = ["there is no kubeconfig", "has no commit yet"];

/// What was tried already, by the state of the folder and the line.
static TRIED: LazyLock<Mutex<BTreeSet<(u64, String)>>> = LazyLock::new(Mutex::default);

/// What a suggestion has to do when it is typed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// It follows from what the run did, and works.
    Next,
    /// It mends the failure of the run, which is not said again.
    Failure,
    /// It mends a finding.
    Finding,
}

/// Something that the program told a person to type, as it was printed.
type Suggestion = (Kind, String);

/// A run of the program, and how it was typed.
struct Typed<'a> {
    command: &'a Command,
    words: Vec<String>,
    run: &'a Run,
}

/// Types everything that a run suggests.
pub(crate) fn check(command: &Command, run: &Run) {
    if command.get_program() != PROGRAM {
        return;
    }
    let mut words: Vec<String> = command.get_args().map(|word| word.to_string_lossy().into_owned()).collect();
    // The form of an answer changes nothing of what it suggests; a folder that was written is there already.
    for flag in ["--format", "--out", "--save"] {
        if let Some(at) = words.iter().position(|word| word == flag).filter(|at| at + 1 < words.len()) {
            words.drain(at..at + 2);
        }
    }
    let typed = Typed { command, words, run };
    for suggestion in suggestions(run) {
        if let Err(why) = typed.follow(&suggestion) {
            let words = typed.words.join(" ");
            let text = &suggestion.1;
            panic!("`leeward {words}` printed\n  {text}\nand {why}\n{run:#?}");
        }
    }
}

/// Returns everything that a run suggests.
fn suggestions(run: &Run) -> BTreeSet<Suggestion> {
    static QUOTED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(hint: |Next: )?`((?:leeward|git|kubectl|--)[ a-z][^`]+)`").unwrap());
    let hint = |line: &str| line.strip_prefix("hint: ").map(str::to_owned);
    let mut found: BTreeSet<Suggestion> =
        run.stderr.lines().filter_map(hint).map(|hint| (Kind::Failure, hint)).collect();
    let mut prose = run.stderr.clone();
    match serde_json::from_str::<Value>(&run.stdout) {
        Ok(value) if value.is_object() => of_json(&value, &mut prose, &mut found),
        _ => {
            prose += &run.stdout;
            let lines = run.stdout.lines().map(str::trim_start);
            found.extend(lines.clone().filter_map(hint).map(|hint| (Kind::Finding, hint)));
            let is_command =
                |line: &&str| line.strip_prefix("leeward ").is_some_and(|verb| verb.starts_with(char::is_alphabetic));
            let alone = run.stdout.split_once("Next:\n").map_or("", |(_, commands)| commands);
            let alone = alone.lines().map(str::trim_start).filter(|line| line.starts_with(char::is_alphabetic));
            let next = lines.filter_map(|line| {
                line.strip_prefix("Next: ").or(line.strip_prefix("next  ")).or(Some(line).filter(is_command))
            });
            let next = next.chain(alone);
            found.extend(next.map(|next| (Kind::Next, next.trim().to_owned())));
        }
    }
    // A fact may be folded anywhere.
    let prose = prose.split_whitespace().collect::<Vec<_>>().join(" ");
    for quoted in QUOTED.captures_iter(&prose) {
        let mark = quoted.get(1).map_or("", |mark| mark.as_str());
        if !quoted[2].starts_with("--") || mark == "hint: " {
            let kind = if mark == "Next: " { Kind::Next } else { Kind::Finding };
            found.insert((kind, quoted[2].replace("\\|", "|")));
        }
    }
    found
}

/// Adds the suggestions of a JSON answer, and its other texts to the prose.
fn of_json(value: &Value, prose: &mut String, found: &mut BTreeSet<Suggestion>) {
    match value {
        Value::Object(fields) => {
            let of_hint =
                if fields.get("kind").is_some_and(|kind| kind == "Failure") { Kind::Failure } else { Kind::Finding };
            for (name, value) in fields {
                match (name.as_str(), value.as_str()) {
                    ("hint", Some(text)) => drop(found.insert((of_hint, text.to_owned()))),
                    ("next", Some(text)) if text.contains(' ') => drop(found.insert((Kind::Next, text.to_owned()))),
                    _ => of_json(value, prose, found),
                }
            }
        }
        Value::Array(values) => values.iter().for_each(|value| of_json(value, prose, found)),
        Value::String(text) => prose.extend(["\n", text]),
        _ => {}
    }
}

impl Typed<'_> {
    /// Follows a suggestion as far as that is possible here.
    fn follow(&self, suggestion: &Suggestion) -> Result<(), String> {
        let text = suggestion.1.as_str();
        // The demo shows what it ran in its own folder.
        let is_of_other = self.words.first().is_some_and(|verb| verb == "demo");
        if is_of_other || suggestion.0 == Kind::Finding && text.starts_with("leeward ") && text.split(' ').count() == 2
        {
            return Ok(());
        }
        if let Some(snippet) = text.strip_prefix("leeward.yaml: ") {
            let line = self.configured(snippet)?;
            return if self.reaches(&self.words) { Ok(()) } else { self.run(suggestion, &line) };
        }
        let line = if text.starts_with("--") || text.starts_with("leave out --") {
            line(&amended(&self.words, text)?)
        } else if text.contains("leeward ")
            || OTHERS.iter().any(|name| text.starts_with(&format!("{name} ")))
            || text.starts_with("cd ")
        {
            text.to_owned()
        } else {
            return Ok(());
        };
        let words = words(&line)?;
        if words.is_empty() {
            let is_local = line.contains("git ") && !line.contains("push") && !line.contains("config --global");
            return if is_local && !line.split_whitespace().any(is_blank) {
                self.run(suggestion, &line)
            } else {
                Ok(())
            };
        }
        match Cli::read(std::iter::once("leeward").chain(words.iter().map(String::as_str))) {
            Err(error) if error.use_stderr() => return Err(format!("clap refuses it: {error}")),
            Err(_) => return Ok(()),
            Ok(_) => {}
        }
        let asks = words[0] == "diagnose" && words.iter().any(|word| word == "--cluster");
        if asks || line.contains('|') || words.iter().any(|word| is_blank(word)) || self.reaches(&words) {
            return Ok(());
        }
        self.run(suggestion, &line)
    }

    /// Returns the line that types the same again with more in leeward.yaml.
    fn configured(&self, snippet: &str) -> Result<String, String> {
        let parse = |text: &str| yaml::documents(text).map_err(|failure| format!("it is no YAML: {failure}"));
        let repo = self.command.get_current_dir().unwrap_or(Path::new("."));
        let there = std::fs::read_to_string(repo.join("leeward.yaml")).unwrap_or_default();
        let mut config = parse(&there)?.pop().unwrap_or_default();
        merge(&mut config, parse(snippet)?.pop().unwrap_or_default());
        let again = line(&amended(&self.words, "--config typed.yaml")?);
        Ok(format!("printf %s {} > typed.yaml; {again}", quoted(&config.to_string())))
    }

    /// Returns whether words, or the variables of the run, lead out of the folder.
    fn reaches(&self, words: &[String]) -> bool {
        let variables: Vec<_> = self.command.get_envs().filter_map(|(name, value)| value.and(name.to_str())).collect();
        REACHING.iter().any(|flag| {
            let variable = format!("LEEWARD_{}", flag[2..].replace('-', "_").to_uppercase());
            words.iter().any(|word| word.split('=').next() == Some(flag)) || variables.contains(&variable.as_str())
        })
    }

    /// Runs a line in a copy of the folder that the test works in, unless that was tried.
    fn run(&self, (kind, text): &Suggestion, line: &str) -> Result<(), String> {
        let variable = |wanted: &str| self.command.get_envs().find(|(name, _)| *name == wanted)?.1;
        let Some(copy) = variable("HOME")
            .zip(self.command.get_current_dir())
            .and_then(|(home, folder)| Copy::of(Path::new(home), folder, line))
        else {
            return Ok(());
        };
        let mut second = copy.run(self.command, line);
        let is_git = ["git ", "cd "].iter().any(|start| line.starts_with(start));
        let only_looks = ["git log", "git show", " log -"].iter().any(|look| line.contains(look));
        if is_git && second.code != 0 && !second.stderr.contains("not allowed") {
            return Err(format!("it fails: {second:#?}"));
        }
        if is_git && *kind == Kind::Failure && !only_looks {
            second = copy.run(self.command, &self::line(&self.words));
        }
        if is_git && (only_looks || *kind != Kind::Failure) || NOWHERE.iter().any(|fact| second.stderr.contains(fact)) {
            return Ok(());
        }
        let why = |run: &Run| {
            let is_cause = |line: &&str| line.starts_with("error: ") || line.starts_with("caused by: ");
            run.stderr.lines().rfind(is_cause).map(str::to_owned)
        };
        match kind {
            // A build that fails says why, and so does a plan that a guard refuses.
            Kind::Next if line.starts_with("leeward build ") => Ok(()),
            Kind::Next if line.starts_with("leeward plan ") && !second.stdout.is_empty() => Ok(()),
            Kind::Next if second.code > 1 => Err(format!("it is refused: {second:#?}")),
            Kind::Failure if second.code != 0 && why(&second) == why(self.run) => {
                Err(format!("it is refused with the same words: {second:#?}"))
            }
            Kind::Finding if second.code > 1 && self.run.code <= 1 => Err(format!("it is refused: {second:#?}")),
            Kind::Failure | Kind::Finding if suggestions(&second).contains(&(*kind, text.clone())) => {
                Err(format!("it leads to itself: {second:#?}"))
            }
            _ => Ok(()),
        }
    }
}

/// A copy of the folder of a test.
struct Copy {
    from: String,
    to: tempfile::TempDir,
    below: PathBuf,
}

impl Copy {
    /// Copies a folder, unless a line was tried in the same state.
    fn of(home: &Path, folder: &Path, line: &str) -> Option<Self> {
        let from = home.to_str()?.to_owned();
        let below = folder.strip_prefix(home).ok()?.to_owned();
        if !TRIED.lock().unwrap().insert((state(home), line.replace(&from, "HOME"))) {
            return None;
        }
        let to = tempfile::tempdir().unwrap();
        let script = "cp -a \"$1/.\" \"$2\"; grep -rlZF -- \"$1\" \"$2\" | xargs -0r sed -i \"s|$1|$2|g\"";
        Command::new("sh").args(["-c", script, "sh", &from]).arg(to.path()).output().unwrap();
        Some(Self { from, to, below })
    }

    /// Runs a line with the variables of a command; a remote that is no folder cannot be reached.
    fn run(&self, command: &Command, line: &str) -> Run {
        let to = self.to.path().to_str().unwrap();
        let mut shell = Command::new("sh");
        let script = format!("leeward() {{ {} \"$@\"; }}; {}", quoted(PROGRAM), line.replace(&self.from, to));
        shell.env_clear().args(["-c", &script]).current_dir(self.to.path().join(&self.below)).stdin(Stdio::null());
        for (name, value) in command.get_envs().filter_map(|(name, value)| Some((name, value?))) {
            shell.env(name, value.to_string_lossy().replace(&self.from, to));
        }
        let output = shell.env("GIT_ALLOW_PROTOCOL", "file").env("GIT_PAGER", "cat").output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace(to, &self.from);
        Run { code: output.status.code().unwrap_or(-1), stdout: text(&output.stdout), stderr: text(&output.stderr) }
    }
}

/// Returns what distinguishes the state of a folder: its files, but for the objects and the times of Git.
fn state(folder: &Path) -> u64 {
    let mut hasher = DefaultHasher::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(next) = folders.pop() {
        let entries = std::fs::read_dir(&next).into_iter().flatten().flatten();
        let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| !path.is_symlink()).collect();
        paths.sort();
        let is_git = next.join("HEAD").is_file();
        paths.retain(|path| {
            !is_git || !["objects", "index", "logs", "hooks"].map(OsStr::new).contains(&path.file_name().unwrap())
        });
        for path in paths {
            path.strip_prefix(folder).unwrap().hash(&mut hasher);
            if path.is_file() {
                std::fs::read(&path).unwrap_or_default().hash(&mut hasher);
            } else if path.is_dir() {
                folders.push(path);
            }
        }
    }
    hasher.finish()
}

/// Returns what was typed with the flags of a hint in place of its own.
pub(crate) fn amended(typed: &[String], hint: &str) -> Result<Vec<String>, String> {
    let left_out = hint.strip_prefix("leave out ");
    let flags = words(&format!("leeward {}", left_out.unwrap_or(hint)))?;
    let name = |word: &str| word.split('=').next().filter(|name| name.starts_with("--")).map(str::to_owned);
    let mut gone: Vec<String> = flags.iter().filter_map(|word| name(word)).collect();
    gone.extend(gone.contains(&"--cluster".to_owned()).then(|| "--all".to_owned()));
    let mut words = Vec::new();
    let mut typed = typed.iter().peekable();
    while let Some(word) = typed.next() {
        if !name(word).is_some_and(|name| gone.contains(&name)) {
            words.push(word.clone());
        } else if !word.contains('=') {
            typed.next_if(|value| !value.starts_with("--"));
        }
    }
    words.extend(flags.into_iter().filter(|_| left_out.is_none()));
    Ok(words)
}

/// Returns the words that a shell gives the program, those in capitals filled in; none for a line of another program.
pub(crate) fn words(line: &str) -> Result<Vec<String>, String> {
    let others = OTHERS.map(|name| format!("{name}() {{ :; }}; ")).concat();
    let script = format!("leeward() {{ printf '%s\\0' \"$@\"; }}; cd() {{ :; }}; {others}{line}");
    let output = Command::new("sh").args(["-c", &script]).stdin(Stdio::null()).output().unwrap();
    if !output.stderr.is_empty() || !output.status.success() {
        return Err(format!("a shell refuses it: {}", String::from_utf8_lossy(&output.stderr)));
    }
    let text = String::from_utf8(output.stdout).unwrap();
    let fill = |word: &str| FILLED.iter().fold(word.to_owned(), |word, (blank, value)| word.replace(blank, value));
    Ok(text.split_terminator('\0').map(fill).collect())
}

/// Returns whether a word is left for a person to fill in.
fn is_blank(word: &str) -> bool {
    let parts = word.split(|c: char| !c.is_ascii_alphanumeric());
    let mut parts = parts.filter(|part| part.len() > 1);
    parts.any(|part| part.chars().all(|c| c.is_ascii_uppercase()))
}

/// Adds fields to a value.
fn merge(value: &mut Value, more: Value) {
    match (value, more) {
        (Value::Object(fields), Value::Object(more)) => {
            more.into_iter().for_each(|(name, more)| merge(fields.entry(name).or_insert(Value::Null), more));
        }
        (value, more) => *value = more,
    }
}

/// Returns the line that gives the program these words.
fn line(words: &[String]) -> String {
    format!("leeward {}", words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "))
}

/// Returns a text as one word of a shell.
fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', "'\\''"))
}
