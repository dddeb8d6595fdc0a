//! Who builds a root: the built-in builder, and for what it does not support the program, `kustomize` or `kubectl kustomize`.
//!
//! `builtin` asks the room `kustomize`; `program` finds the program and runs it (`export` writes the files that the root
//! needs, `extent` leaves fields of the root out for probes, `run` keeps the program off the network and within its time);
//! `compare` holds the two against each other. Must never take one result for the other in silence:
//! [`Builder::describe`] says who built.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;

use crate::failure::{Failure, Kind, kind_of, outside, refused};
use crate::kustomize::files::Files;
use crate::kustomize::restrict::Restrictor;
use crate::kustomize::{BuildError, Cache, Version};
use crate::model::path::RepoPath;

mod built;
mod builtin;
mod compare;
mod deployed;
mod export;
mod extent;
mod folder;
mod message;
mod output;
mod program;
mod run;

pub use crate::kustomize::Extent;
pub use built::{Built, BuiltObject};
pub use folder::Folder;

use built::Task;
use program::Program;

/// How long one build may take unless told otherwise.
const DEADLINE: Duration = Duration::from_mins(1);
/// What a person does where the program is needed and is not there.
const INSTALL: &str = "install `kustomize` or `kubectl`";

/// Who builds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Choice {
    /// The built-in builder, or `kustomize` or `kubectl` if it lacks a feature.
    #[default]
    Auto,
    /// Only the built-in builder.
    Builtin,
    /// Only `kustomize` or `kubectl`.
    Binary,
    /// Both, and fail if they differ.
    Verify,
}

/// Builds roots; remembers what it parsed, and who built.
pub struct Builder {
    /// Who is to build.
    choice: Choice,
    /// The folders in which the program is looked for.
    path: Option<OsString>,
    /// How long one run of the program may take.
    deadline: Duration,
    /// Where the files that are built lie for a person too.
    checkout: Option<String>,
    /// The program, once it was looked for.
    binary: OnceCell<Option<Program>>,
    /// What was parsed in this run, by blob.
    cache: Arc<Cache>,
    /// Who built so far.
    used: RefCell<BTreeSet<String>>,
    /// The version that the built-in builder follows if the output depends on it.
    version: OnceCell<Version>,
    /// What depended on it.
    differences: RefCell<BTreeSet<&'static str>>,
}

impl Builder {
    /// Returns a builder that looks for the program, where it needs one, in the folders of a `PATH`.
    pub fn new(choice: Choice, path: Option<&OsStr>) -> Self {
        Self {
            choice,
            path: path.map(OsStr::to_owned),
            deadline: DEADLINE,
            checkout: None,
            binary: OnceCell::new(),
            cache: Arc::default(),
            used: RefCell::default(),
            version: OnceCell::new(),
            differences: RefCell::default(),
        }
    }

    /// Returns the builder with another deadline for each run of the program.
    #[must_use]
    pub fn with_deadline(mut self, deadline: Duration) -> Self {
        self.deadline = deadline;
        self
    }

    /// Returns the builder for a folder that a person can type: hints name it.
    #[must_use]
    pub fn with_checkout(mut self, folder: String) -> Self {
        self.checkout = Some(folder);
        self
    }

    /// Returns a builder for another thread, which shares what is parsed.
    #[must_use]
    pub fn twin(&self) -> Self {
        Self {
            deadline: self.deadline,
            checkout: self.checkout.clone(),
            cache: Arc::clone(&self.cache),
            ..Self::new(self.choice, self.path.as_deref())
        }
    }

    /// Takes in who built for a twin.
    pub fn take_in(&self, twin: Self) {
        self.used.borrow_mut().extend(twin.used.into_inner());
        self.differences.borrow_mut().extend(twin.differences.into_inner());
        if let Some(version) = twin.version.into_inner() {
            // Both read the same repository.
            let _known = self.version.set(version);
        }
        if let Some(binary) = twin.binary.into_inner() {
            // Where both looked for the program, both found the same.
            let _known = self.binary.set(binary);
        }
    }

    /// Returns who built so far, with versions, and why where it was not the built-in builder.
    pub fn describe(&self) -> String {
        self.used.borrow().iter().cloned().collect::<Vec<_>>().join(", ")
    }

    /// Returns what a person has to know of who built: every use of the program in place of the built-in builder, and
    /// of one whose output leeward does not know; and the version that the output depends on.
    pub fn notes(&self) -> Vec<String> {
        let is_foreign = self.foreign().is_some();
        let is_noted = |who: &&String| *who != builtin::NAME && (self.choice != Choice::Verify || is_foreign);
        let mut notes: Vec<_> =
            self.used.borrow().iter().filter(is_noted).map(|who| format!("built by {who}")).collect();
        let differences: Vec<&str> = self.differences.borrow().iter().copied().collect();
        if !differences.is_empty() {
            let version = self.version.get().copied().unwrap_or_default().number();
            let differences = differences.join(", ");
            notes.push(format!(
                "built as kustomize {version} does; other versions treat this differently: {differences}"
            ));
        }
        notes
    }

    /// Returns the program where it built and leeward does not know the output of its version.
    pub fn foreign(&self) -> Option<String> {
        let has_built = self.used.borrow().iter().any(|who| who != builtin::NAME);
        self.binary.get()?.as_ref().filter(|binary| has_built && binary.known().is_none()).map(Program::describe)
    }

    /// Builds a root of a tree.
    ///
    /// # Errors
    /// Refuses what kustomize does not build; fails when the program is needed and is not there, or does not end in time.
    pub fn build(
        &self,
        files: &dyn Files,
        root: &RepoPath,
        restrictor: Restrictor,
        extent: Extent,
    ) -> anyhow::Result<Built> {
        let _build = tracing::info_span!("build", %root);
        let task = Task { files, root, restrictor, is_machine: self.checkout.is_some(), extent };
        let built = match self.choice {
            Choice::Auto => self.auto(&task),
            Choice::Builtin => self.builtin(&task)?.map_err(|error| builtin::refusal(&error).into()),
            Choice::Binary => self.binary(&task, "")?.map_err(Into::into),
            Choice::Verify => self.verify(&task),
        };
        built.with_context(|| format!("failed to build `{root}`"))
    }

    /// Builds with the built-in builder, else with the program.
    fn auto(&self, task: &Task) -> anyhow::Result<Built> {
        match self.builtin(task)? {
            Ok(built) => Ok(built),
            Err(error @ BuildError::Unsupported { .. }) => {
                let why = builtin::refusal(&error);
                // The program inflates charts only from the network, which it does not get.
                if builtin::is_chart(&error) {
                    return Err(why.into());
                }
                if self.program().is_none() {
                    return Err(why.hint(INSTALL).into());
                }
                self.binary(task, &format!(", since {}", why.fact))?.map_err(Into::into)
            }
            // A newer kustomize may know the field that is unknown here.
            Err(error @ BuildError::Invalid { .. }) if self.program().is_some_and(Program::is_newer) => {
                let why = builtin::refusal(&error);
                self.binary(task, &format!(", since {}", why.fact))?.map_err(|_| why.into())
            }
            Err(error) => Err(builtin::refusal(&error).into()),
        }
    }

    /// Builds with both and compares.
    fn verify(&self, task: &Task) -> anyhow::Result<Built> {
        let ours = self.builtin(task)?.map_err(|error| (builtin::refusal(&error), error));
        if let Err((mut refusal, BuildError::Unsupported { .. })) = ours {
            refusal.fact += ", so there is nothing to compare";
            return Err(refusal.into());
        }
        let theirs = match (self.binary(task, ""), &ours) {
            // What cannot even be exported is refused by both.
            (Err(error), Err((refusal, _))) if kind_of(&error) == Kind::Refused => return Err(refusal.clone().into()),
            (theirs, _) => theirs?,
        };
        let difference = match (ours, theirs) {
            (Ok(ours), Ok(theirs)) => match compare::difference(&ours, &theirs, task.extent) {
                None => return Ok(ours),
                Some(difference) => difference,
            },
            (Err((refusal, _)), Err(_)) => return Err(refusal.into()),
            (Err((refusal, _)), Ok(_)) => format!("only the built-in builder fails, {}", refusal.fact),
            (Ok(_), Err(refusal)) => format!("only the program fails, {}", refusal.fact),
        };
        Err(refused(format!("the two builders differ: {difference}")).hint("--builder binary").into())
    }

    /// Builds with the built-in builder. If the output depends on the version of kustomize, it follows
    /// the version that Flux or Argo CD has.
    fn builtin(&self, task: &Task) -> anyhow::Result<Result<Built, BuildError>> {
        let (mut built, differences) = builtin::build(task, &self.cache, Version::default());
        if !differences.is_empty() {
            let version = self.followed(task)?;
            if version != Version::default() {
                (built, _) = builtin::build(task, &self.cache, version);
            }
            self.differences.borrow_mut().extend(differences);
        }
        let built = match built {
            Ok(built) => builtin::read(built)?,
            Err(error) => return Ok(Err(error)),
        };
        self.used.borrow_mut().insert(builtin::NAME.to_owned());
        Ok(Ok(built))
    }

    /// Returns the version to follow: that of the program if the two are compared, else that of the controller.
    fn followed(&self, task: &Task) -> anyhow::Result<Version> {
        if let Some(version) = self.version.get() {
            return Ok(*version);
        }
        let program = self.program().filter(|_| self.choice == Choice::Verify);
        let version = match program.and_then(Program::known) {
            Some(version) => version,
            None => deployed::version(task).map_err(|error| outside(error.to_string()))?.unwrap_or_default(),
        };
        Ok(*self.version.get_or_init(|| version))
    }

    /// Builds with the program.
    fn binary(&self, task: &Task, why: &str) -> anyhow::Result<Result<Built, Failure>> {
        let missing = || outside("no `kustomize` and no `kubectl` program in `PATH`").hint(INSTALL);
        let binary = self.program().ok_or_else(missing)?;
        let built = binary.build(task)?;
        if built.is_ok() {
            self.used.borrow_mut().insert(format!("{}{why}", binary.describe()));
        }
        Ok(built.map_err(|failure| match &self.checkout {
            Some(folder) => failure.hint(format!("{} {folder}", binary.name())),
            None => failure,
        }))
    }

    /// Returns the program, looked for once.
    fn program(&self) -> Option<&Program> {
        self.binary.get_or_init(|| Program::find(self.path.as_deref(), self.deadline)).as_ref()
    }
}
