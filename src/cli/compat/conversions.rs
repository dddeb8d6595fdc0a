//! Converts between the released types and the current ones.

use super::{BackupsArgs, Cli, CliCommand, PreviewArgs};
use crate::cli::{
    BackupsFlags, BuildArgs, CommandArgs, CommandLine, DemoArgs, PlanArgs, PreviewFlags,
    ProposeArgs, TypedCommand,
};

impl Cli {
    pub(crate) fn to_current(&self) -> CommandLine {
        CommandLine {
            command: self.command.to_current(),
            format: self.format,
            details: self.details,
            color: self.color,
            verbose: self.verbose,
            now: self.now,
            has_secrets_flag: self.has_secrets_flag,
            typed: TypedCommand::default(),
        }
    }

    /// Returns `None` for a command that is newer than this type.
    pub(super) fn from_current(line: CommandLine) -> Option<Self> {
        Some(Self {
            command: CliCommand::from_current(line.command)?,
            format: line.format,
            details: line.details,
            color: line.color,
            verbose: line.verbose,
            now: line.now,
            has_secrets_flag: line.has_secrets_flag,
        })
    }

    /// Changes the values of flags with a function that takes the current type.
    pub(crate) fn edit_as_current(&mut self, edit: impl FnOnce(&mut CommandLine)) {
        let mut line = self.to_current();
        edit(&mut line);
        *self = Self::from_current(line).expect("an edit keeps the command");
    }
}

impl CliCommand {
    /// Copies some arguments field by field, because their released types do not implement `Clone`.
    pub(crate) fn to_current(&self) -> CommandArgs {
        match self {
            Self::Advance(args) => CommandArgs::Advance(args.clone()),
            Self::Check(args) => CommandArgs::Check(args.clone()),
            Self::Init(args) => CommandArgs::Init(args.clone()),
            Self::Rbac(args) => CommandArgs::Rbac(args.clone()),
            Self::Diagnose(args) => CommandArgs::Diagnose(args.clone()),
            Self::Verify(args) => CommandArgs::Verify(args.clone()),
            Self::Status(args) => CommandArgs::Status(args.clone()),
            Self::Withdraw(args) => CommandArgs::Withdraw(args.clone()),
            Self::Key(args) => CommandArgs::Key(args.clone()),
            Self::Overview(args) => CommandArgs::Overview(args.clone()),
            Self::Preview(args) => CommandArgs::Preview(Box::new(args.to_current())),
            Self::Backups(args) => CommandArgs::Backups(Box::new(args.to_current())),
            Self::Demo(args) => CommandArgs::Demo(DemoArgs {
                dir: args.dir.clone(),
            }),
            Self::Build(args) => CommandArgs::Build(BuildArgs {
                dir: args.dir.clone(),
                base: args.base.clone(),
                repo: args.repo.clone(),
                load_restrictor: args.load_restrictor,
                builder: args.builder.clone(),
            }),
            Self::Plan(args) => CommandArgs::Plan(Box::new(PlanArgs {
                recovery: args.recovery.clone(),
                out: args.out.clone(),
                direct: args.direct,
                manual: args.manual,
                controller_context: args.controller_context.clone(),
                api_server: args.api_server.clone(),
            })),
            Self::Propose(args) => CommandArgs::Propose(Box::new(ProposeArgs {
                recovery: args.recovery.clone(),
                sign: args.sign,
                no_sign: args.no_sign,
                push: args.push.clone(),
                pull: args.pull.clone(),
                pipeline: args.pipeline.clone(),
            })),
            Self::Schema { of } => CommandArgs::Schema { of: *of },
            Self::Completions { shell } => CommandArgs::Completions { shell: *shell },
            Self::Man => CommandArgs::Man,
        }
    }

    fn from_current(command: CommandArgs) -> Option<Self> {
        Some(match command {
            CommandArgs::Advance(args) => Self::Advance(args),
            CommandArgs::Check(args) => Self::Check(args),
            CommandArgs::Init(args) => Self::Init(args),
            CommandArgs::Rbac(args) => Self::Rbac(args),
            CommandArgs::Demo(args) => Self::Demo(args),
            CommandArgs::Build(args) => Self::Build(args),
            CommandArgs::Diagnose(args) => Self::Diagnose(args),
            CommandArgs::Plan(args) => Self::Plan(args),
            CommandArgs::Propose(args) => Self::Propose(args),
            CommandArgs::Verify(args) => Self::Verify(args),
            CommandArgs::Status(args) => Self::Status(args),
            CommandArgs::Withdraw(args) => Self::Withdraw(args),
            CommandArgs::Key(args) => Self::Key(args),
            CommandArgs::Overview(args) => Self::Overview(args),
            CommandArgs::Preview(args) => Self::Preview(Box::new(PreviewArgs::from_current(*args))),
            CommandArgs::Backups(args) => Self::Backups(Box::new(BackupsArgs::from_current(*args))),
            CommandArgs::Schema { of } => Self::Schema { of },
            CommandArgs::Completions { shell } => Self::Completions { shell },
            CommandArgs::Man => Self::Man,
            CommandArgs::Drill(_) => return None,
        })
    }
}

impl PreviewArgs {
    fn to_current(&self) -> PreviewFlags {
        let args = self.clone();
        PreviewFlags {
            change: args.change,
            live: args.live,
            builder: args.builder,
            comment: args.comment,
            pipeline: args.pipeline,
            fail_on_risk: false,
        }
    }

    fn from_current(flags: PreviewFlags) -> Self {
        Self {
            change: flags.change,
            live: flags.live,
            builder: flags.builder,
            comment: flags.comment,
            pipeline: flags.pipeline,
        }
    }
}

impl BackupsArgs {
    fn to_current(&self) -> BackupsFlags {
        let args = self.clone();
        BackupsFlags {
            api_server: args.api_server,
            cluster: args.cluster,
            storage: args.storage,
            read_secrets: args.read_secrets,
            verification: args.verification,
            copy_to: args.copy_to,
            endpoint: args.endpoint,
            copy_endpoint: args.copy_endpoint,
            repo: args.repo,
            base: args.base,
            flag_without_context: args.flag_without_context,
            timeout: None,
            delete_script: None,
        }
    }

    fn from_current(flags: BackupsFlags) -> Self {
        Self {
            api_server: flags.api_server,
            cluster: flags.cluster,
            storage: flags.storage,
            read_secrets: flags.read_secrets,
            verification: flags.verification,
            copy_to: flags.copy_to,
            endpoint: flags.endpoint,
            copy_endpoint: flags.copy_endpoint,
            repo: flags.repo,
            base: flags.base,
            flag_without_context: flags.flag_without_context,
        }
    }
}
