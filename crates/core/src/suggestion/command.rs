//! A command that leeward suggests, and its rendering as a shell line.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use super::arguments::shell_line;
use super::variables::require_variables;
use super::{ArgumentValue, Arguments, Flag};

/// A subcommand of leeward that can be suggested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subcommand {
    Advance,
    Backups,
    Build,
    Check,
    Demo,
    Diagnose,
    Init,
    Key,
    Plan,
    Preview,
    Propose,
    Rbac,
    Schema,
    Status,
    Verify,
    Withdraw,
}

impl Subcommand {
    pub const ALL: [Self; 16] = [
        Self::Advance,
        Self::Backups,
        Self::Build,
        Self::Check,
        Self::Demo,
        Self::Diagnose,
        Self::Init,
        Self::Key,
        Self::Plan,
        Self::Preview,
        Self::Propose,
        Self::Rbac,
        Self::Schema,
        Self::Status,
        Self::Verify,
        Self::Withdraw,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Advance => "advance",
            Self::Backups => "backups",
            Self::Build => "build",
            Self::Check => "check",
            Self::Demo => "demo",
            Self::Diagnose => "diagnose",
            Self::Init => "init",
            Self::Key => "key",
            Self::Plan => "plan",
            Self::Preview => "preview",
            Self::Propose => "propose",
            Self::Rbac => "rbac",
            Self::Schema => "schema",
            Self::Status => "status",
            Self::Verify => "verify",
            Self::Withdraw => "withdraw",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Program {
    Leeward(Subcommand),
    /// `leeward drill`.
    Drill,
    Git {
        subcommand: &'static str,
        repo: Option<PathBuf>,
    },
    Kubectl {
        subcommand: &'static str,
    },
    Other(&'static str),
}

/// A command for the user to run. `Display` quotes it for a POSIX shell.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[must_use]
pub struct SuggestedCommand {
    pub(super) program: Program,
    pub(super) arguments: Arguments,
    input: Option<Box<Self>>,
    /// Commands that change nothing, and have to succeed before the first step of a line.
    preconditions: Vec<Self>,
}

impl SuggestedCommand {
    fn new(program: Program) -> Self {
        Self {
            program,
            arguments: Arguments::new(),
            input: None,
            preconditions: Vec::new(),
        }
    }

    pub fn leeward(subcommand: Subcommand) -> Self {
        Self::new(Program::Leeward(subcommand))
    }

    pub fn drill() -> Self {
        Self::new(Program::Drill)
    }

    /// Returns a `git` command that has to run in the user's repository.
    pub fn git(subcommand: &'static str) -> Self {
        Self::new(Program::Git {
            subcommand,
            repo: None,
        })
    }

    pub fn kubectl(subcommand: &'static str) -> Self {
        Self::new(Program::Kubectl { subcommand })
    }

    /// Returns a command that can run in any directory and whose effects are unknown.
    pub fn program(name: &'static str) -> Self {
        Self::new(Program::Other(name))
    }

    pub fn flag(mut self, name: &str, value: impl Into<ArgumentValue>) -> Self {
        self.arguments = self.arguments.flag(name, value);
        self
    }

    /// Adds the flag if it has a value.
    pub fn optional_flag(mut self, name: &str, value: Option<impl Into<ArgumentValue>>) -> Self {
        self.arguments = self.arguments.optional_flag(name, value);
        self
    }

    /// Adds a flag that takes no value.
    pub fn switch(self, name: &str) -> Self {
        self.switch_if(name, true)
    }

    pub fn switch_if(mut self, name: &str, is_set: bool) -> Self {
        self.arguments = self.arguments.switch_if(name, is_set);
        self
    }

    pub fn operand(mut self, value: impl Into<ArgumentValue>) -> Self {
        self.arguments = self.arguments.operand(value);
        self
    }

    /// Appends `flags`, and removes the earlier ones with the same names.
    pub fn replace_flags(self, flags: &Arguments) -> Self {
        let names: Vec<&str> = flags.flag_names().collect();
        self.without(&names).append(flags)
    }

    pub fn append(mut self, arguments: &Arguments) -> Self {
        self.arguments = self.arguments.append(arguments);
        self
    }

    /// Removes the flags with these names, together with their values.
    pub fn without(mut self, names: &[&str]) -> Self {
        self.arguments = self.arguments.without(names);
        self
    }

    /// Makes the command read the output of `input` from stdin.
    pub fn piped_from(mut self, input: Self) -> Self {
        self.input = Some(Box::new(input));
        self
    }

    pub(crate) fn with_precondition(mut self, precondition: Self) -> Self {
        self.preconditions.push(precondition);
        self
    }

    /// Points a `leeward` or `git` command at a repository and a base revision, unless it already
    /// names them.
    pub fn in_repository(mut self, path: &Path, base: Option<&str>) -> Self {
        // The current directory is the default, so it needs no flag.
        let path = (path != Path::new(".")).then_some(path);

        match &mut self.program {
            Program::Leeward(_) | Program::Drill => {
                if !self.arguments.has_flag(Flag::REPO) {
                    self = self.optional_flag(Flag::REPO, path.map(Path::display));
                }
                if !self.arguments.has_flag(Flag::BASE) {
                    self = self.optional_flag(Flag::BASE, base);
                }
            }
            Program::Git {
                repo: repo @ None, ..
            } => *repo = path.map(Path::to_owned),
            Program::Git { .. } | Program::Kubectl { .. } | Program::Other(_) => {}
        }

        self
    }

    /// See [`Hint::on_site`](super::Hint::on_site).
    pub(crate) fn on_site(self, access: &Arguments) -> Self {
        let only_reads = match self.program {
            Program::Kubectl { subcommand } => {
                ["auth", "config", "describe", "get", "kustomize", "logs"].contains(&subcommand)
            }
            Program::Other("flux") => false,
            _ => return self,
        };

        if self.has_flag(Flag::CONTEXT) || self.has_flag(Flag::KUBECONFIG) {
            self
        } else if only_reads {
            self.append(access)
        } else {
            self.append(&access.or_any_context())
        }
    }

    pub fn has_flag(&self, name: &str) -> bool {
        self.arguments.has_flag(name)
    }

    pub fn is_leeward(&self, subcommand: Subcommand) -> bool {
        self.program == Program::Leeward(subcommand)
    }

    /// Returns `None` for a command of another program.
    pub fn subcommand(&self) -> Option<Subcommand> {
        match self.program {
            Program::Leeward(subcommand) => Some(subcommand),
            _ => None,
        }
    }

    /// Returns another subcommand of leeward with the same arguments.
    pub fn with_subcommand(mut self, subcommand: Subcommand) -> Self {
        self.program = Program::Leeward(subcommand);
        self
    }

    /// Returns whether the command cannot work without the user's repository.
    pub fn requires_repository(&self) -> bool {
        use Subcommand::{
            Advance, Check, Init, Key, Plan, Preview, Propose, Rbac, Status, Verify, Withdraw,
        };

        // `--delete-script` needs the repository, because it reads the incidents in Git.
        self.has_flag(Flag::DELETE_SCRIPT)
            || matches!(
                self.program,
                Program::Git { .. }
                    | Program::Drill
                    | Program::Leeward(
                        Advance
                            | Check
                            | Init
                            | Key
                            | Plan
                            | Preview
                            | Propose
                            | Rbac
                            | Status
                            | Verify
                            | Withdraw
                    )
            )
    }

    /// Returns the program and its arguments, for running the command without a shell.
    pub fn args(&self) -> Vec<String> {
        let words = self.words().into_iter();
        words.map(ArgumentValue::into_text).collect()
    }

    fn words(&self) -> Vec<ArgumentValue> {
        let mut args: Vec<ArgumentValue> = match &self.program {
            Program::Leeward(subcommand) => vec!["leeward".into(), subcommand.name().into()],
            Program::Drill => vec!["leeward".into(), "drill".into()],
            Program::Git {
                subcommand,
                repo: None,
            } => vec!["git".into(), (*subcommand).into()],
            Program::Git {
                subcommand,
                repo: Some(repo),
            } => {
                vec![
                    "git".into(),
                    "-C".into(),
                    repo.display().into(),
                    (*subcommand).into(),
                ]
            }
            Program::Kubectl { subcommand } => vec!["kubectl".into(), (*subcommand).into()],
            Program::Other(name) => vec![(*name).into()],
        };

        args.extend(self.arguments.words());
        args
    }

    /// Returns the command whose output this one reads from stdin.
    pub(crate) fn input(&self) -> Option<&Self> {
        self.input.as_deref()
    }

    /// Returns the values that the user has to fill in, including those of the input command.
    pub(crate) fn placeholders(&self) -> Vec<String> {
        let mut placeholders = self.input().map_or_default(Self::placeholders);
        placeholders.extend(self.arguments.placeholders());
        placeholders
    }

    pub(super) fn values_mut(&mut self) -> Vec<&mut ArgumentValue> {
        let others = self
            .preconditions
            .iter_mut()
            .chain(self.input.as_deref_mut());
        let other_values = others.flat_map(Self::values_mut);
        other_values.chain(self.arguments.values_mut()).collect()
    }

    /// Joins the commands with `&&`. The line stops before the first of them unless the shell
    /// variables of all are set and their preconditions hold.
    pub(crate) fn chain(commands: &[&Self]) -> String {
        let mut line = Self::guards(commands);
        line.extend(commands.iter().map(|command| command.pipeline()));
        line.join(" && ")
    }

    /// Returns the steps that run before `commands`: a check that their shell variables are set,
    /// then their preconditions. The check skips the variables that a precondition reads, because
    /// that precondition already fails without them.
    fn guards(commands: &[&Self]) -> Vec<String> {
        let preconditions: BTreeSet<&Self> = commands
            .iter()
            .flat_map(|command| &command.preconditions)
            .collect();
        let checked: BTreeSet<String> = preconditions
            .iter()
            .flat_map(|precondition| precondition.shell_variables())
            .collect();
        let unchecked = commands
            .iter()
            .flat_map(|command| command.shell_variables())
            .filter(|name| !checked.contains(name));

        require_variables(unchecked)
            .into_iter()
            .chain(preconditions.into_iter().map(Self::pipeline))
            .collect()
    }

    /// Returns the variables that the command and its input read.
    pub(crate) fn shell_variables(&self) -> BTreeSet<String> {
        let mut variables = self.input().map_or_default(Self::shell_variables);
        variables.extend(self.arguments.shell_variables());
        variables
    }

    fn pipeline(&self) -> String {
        let line = shell_line(&self.words());
        match &self.input {
            Some(input) => format!("{} | {line}", input.pipeline()),
            None => line,
        }
    }
}

impl fmt::Display for SuggestedCommand {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // In a pipeline, an unset variable stops only the command that reads it. So use `chain`,
        // which checks all variables before anything runs.
        if self.input.is_some() || !self.preconditions.is_empty() {
            formatter.write_str(&Self::chain(&[self]))
        } else {
            formatter.write_str(&self.pipeline())
        }
    }
}
