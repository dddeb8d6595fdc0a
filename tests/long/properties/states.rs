//! From every state that outages and half-merged proposals leave, what leeward prints leads home. The user of this test types
//! only printed commands, merges what is proposed, and fills in words in capitals.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::properties::builds::Checkout;
use crate::properties::dice::Dice;
use crate::properties::number;
use crate::properties::played::Played;
use crate::support::repo::{Run, World, has_program};
use crate::support::suggestions::{amended, words};

/// The states of a run unless the environment says otherwise.
const STATES: u64 = 4;
/// How many lines the way home may take.
const LINES: usize = 60;
/// The root of the cluster.
const ROOT: &str = "clusters/prod-a/pxc";
/// What is done first: its flags, and the storage that backups go to then, with its endpoint.
const FIRST: [(&str, &str, &str); 3] = [
    ("--to nas", "nas", ""),
    ("--to minio-b", "minio-b-daily", "https://minio.b.example:9000"),
    ("--action rotate --credentials-secret new-keys", "minio-a", "https://minio.a.example:9000"),
];

/// How far a second outage is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Second {
    None,
    Proposed,
    /// The backups stay where it brought them, and its overlay is gone.
    CleanedUp,
}

/// A state to start from.
#[derive(Debug, Clone, Copy)]
struct State {
    first: usize,
    second: Second,
    is_merged: bool,
    has_pitr: bool,
}

/// How many states there are.
const ALL: usize = 36;

impl State {
    /// Returns one of all.
    fn of(number: usize) -> Self {
        let second = [Second::None, Second::Proposed, Second::CleanedUp][number / 3 % 3];
        Self { first: number % 3, second, is_merged: number / 9 % 2 == 1, has_pitr: number / 18 == 1 }
    }
}

/// A user with the repository, and what every storage and schedule was so far.
struct User {
    played: Played,
    /// The backup block before everything.
    before: Value,
    places: BTreeMap<String, Value>,
    homes: BTreeMap<String, Value>,
    log: Vec<String>,
}

impl User {
    /// Returns a user whose repository is in a state.
    fn at(state: State) -> Self {
        let world = World::gitops();
        let third = "\n  minio-c:\n    type: s3\n    endpoint: https://minio.c.example:9000\n    bucket: third\n    region: us-east-1\n    credentialsSecret: minio-c-keys\n";
        world.replace("leeward.yaml", "\n  nas:", &format!("{third}  nas:"));
        if !state.has_pitr {
            world.replace("base/pxc/cluster.yaml", "pitr:\n      enabled: true", "pitr:\n      enabled: false");
        }
        world.commit("a third place");
        let played = Played::start(world);
        let places = BTreeMap::new();
        let homes = BTreeMap::new();
        let mut user = Self { played, before: Value::Null, places, homes, log: Vec::new() };
        user.before = user.look();
        let (flags, home, endpoint) = FIRST[state.first];
        let propose = "leeward propose --cluster pxc-a/cluster1 --storage";
        user.done(&format!("{propose} minio-a {flags}"));
        if state.is_merged {
            user.merge();
        }
        if state.second != Second::None {
            user.played.outage(endpoint, true);
            if !state.is_merged {
                user.done("leeward withdraw minio-a-1122");
            }
            user.done(&format!("{propose} {} --to minio-c", if state.is_merged { home } else { "minio-a" }));
            if state.second == Second::CleanedUp {
                user.stay(state.has_pitr);
            }
        }
        // The first storage works again.
        user.played.outage("https://minio.a.example:9000", false);
        user
    }

    /// Finishes the incident that is proposed, and lets its storages last.
    fn stay(&mut self, has_pitr: bool) {
        let branch = self.played.world.git(&["for-each-ref", "--format=%(refname:short)", "refs/heads/leeward"]);
        let id = branch.split('/').nth(1).unwrap();
        self.merge();
        for stage in ["resume --confirmed-backup full-1", "cleanup"].iter().skip(usize::from(!has_pitr)) {
            self.done(&format!("leeward propose --incident {id} --stage {stage}"));
            self.merge();
        }
        self.before = self.look();
    }

    /// Types a line and keeps what it said.
    fn typed(&mut self, line: &str) -> Run {
        let run = self.played.typed(line);
        self.log.push(format!("$ {line}\n{}{}[{}]", run.stdout, run.stderr, run.code));
        run
    }

    /// Types a line that has to work.
    fn done(&mut self, line: &str) {
        let run = self.typed(line);
        assert_eq!(run.code, 0, "{run:?}");
    }

    /// Merges every proposal, the oldest first; returns whether there was one.
    fn merge(&mut self) -> bool {
        let branches = ["for-each-ref", "--sort=committerdate", "--format=%(refname:short)", "refs/heads/leeward"];
        let branches = self.played.world.git(&branches);
        for branch in branches.lines() {
            self.played.merge(branch);
            self.log.push(format!("merged {branch}"));
            self.look();
        }
        !branches.is_empty()
    }

    /// Returns the backup block as the base builds it, without its keys. A storage keeps its place under its name, or Backups
    /// point elsewhere. A schedule keeps its storage under its name, or retention deletes the backups on the other one.
    fn look(&mut self) -> Value {
        let world = &self.played.world;
        let objects = Checkout::of(world, "main").build(world, ROOT);
        let mut backup = objects["PerconaXtraDBCluster pxc-a/cluster1"]["spec"]["backup"].clone();
        for (name, storage) in backup["storages"].as_object_mut().unwrap() {
            // A rotation may change these.
            storage["s3"]["credentialsSecret"].take();
            storage["annotations"].take();
            let known = self.places.entry(name.clone()).or_insert_with(|| storage.clone());
            assert_eq!(known, storage, "storage `{name}` changed");
        }
        for schedule in backup["schedule"].as_array().unwrap() {
            let name = schedule["name"].as_str().unwrap();
            let home = &schedule["storageName"];
            let known = self.homes.entry(name.to_owned()).or_insert_with(|| home.clone());
            assert_eq!(known, home, "schedule `{name}` writes elsewhere under its name");
        }
        backup
    }

    /// Types what leeward prints until no incident is open.
    fn go_home(&mut self, dice: &mut Dice) {
        // Whoever wants back what is merged asks for it first.
        let first = if dice.one_in(2) { "leeward withdraw minio-a-1122" } else { "leeward" };
        let mut next = Some(first.to_owned());
        for _ in 0..LINES {
            let Some(line) = next else { return };
            next = self.follow(&line, dice);
        }
        panic!("no way home");
    }

    /// Types a line and returns the next one, or nothing once no incident is open.
    fn follow(&mut self, line: &str, dice: &mut Dice) -> Option<String> {
        let run = self.typed(line);
        if line.starts_with("leeward backups ") {
            // Nobody needs the backups that it lists any more.
            let words = words(line).unwrap();
            let flag = words.iter().position(|word| word == "--storage").unwrap();
            self.played.empty(&words[flag + 1]);
        } else if !self.merge() {
            let status = self.played.typed("leeward status --format json").stdout;
            let status: Value = serde_json::from_str(&status).unwrap();
            if status["incidents"].as_array().unwrap().is_empty() {
                return None;
            }
            let printed = printed(line, &run);
            if !printed.is_empty() {
                return Some(printed[dice.roll(printed.len())].clone());
            }
        }
        // It says where things stand.
        Some("leeward".to_owned())
    }
}

/// Returns the lines that a run prints to be typed next, with the words in capitals filled in.
fn printed(line: &str, run: &Run) -> Vec<String> {
    let hint = run.stderr.lines().find_map(|line| line.strip_prefix("hint: "));
    let next = run.stdout.split_once("Next:").map_or("", |(_, next)| next).lines().map(str::trim);
    let lines = hint.into_iter().chain(next.filter(|line| line.starts_with("leeward ")));
    let whole = |text: &str| {
        let is_whole = text.starts_with("leeward ");
        if is_whole {
            text.to_owned()
        } else {
            format!("leeward {}", amended(&words(line).unwrap(), text).unwrap().join(" "))
        }
    };
    lines.map(|text| whole(text).replace("--context NAME", "--context here").replace("TARGET", "minio-c")).collect()
}

#[test]
fn what_is_printed_leads_home_from_every_state() {
    let test = "what_is_printed_leads_home_from_every_state";
    if !has_program(test) {
        return;
    }
    let seeds = match number("LEEWARD_LAWS_SEED") {
        Some(seed) => seed..seed + 1,
        None => 0..number("LEEWARD_LAWS_STATES").unwrap_or(STATES),
    };
    let mut failed = Vec::new();
    let mut lines = 0;
    for seed in seeds.clone() {
        // 29 has no factor in common with the number of states: a short run has some of each kind.
        let state = State::of(usize::try_from(seed).unwrap() * 29 % ALL);
        let mut user = User::at(state);
        println!("{test}: LEEWARD_LAWS_SEED={seed} {state:?}");
        let way = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            user.go_home(&mut Dice::new(seed));
            assert_eq!(user.look(), user.before);
            assert_eq!(user.played.world.git(&["ls-files", "*/recovery/*"]), "");
        }));
        lines += user.log.len();
        if way.is_err() {
            println!("{}", user.log.join("\n"));
            failed.push(seed);
        }
    }
    println!("{test}: {seeds:?}, {lines} lines typed");
    assert!(failed.is_empty(), "LEEWARD_LAWS_SEED={failed:?} failed");
}
