//! Replaces the key of a storage in a pull request, for a caller that has fetched the base and
//! selected the clusters.

use jiff::Timestamp;

use super::context::KeyContext;
use super::extra_folders::ExtraFolders;
use super::rotation::Rotation;
use super::scope::KeyScope;
use super::users::KeyUsers;
use super::{KeyOutcome, KeySettings, RotationOptions, admins, selection};
use crate::state::Workspace;

pub(crate) struct KeyReplacement {
    pub(crate) storage: String,
    /// The clusters that have the old key.
    pub(crate) clusters: Vec<String>,
    pub(crate) settings: KeySettings,
    pub(crate) rotation: RotationOptions,
}

impl KeyReplacement {
    pub(crate) fn run(&self, workspace: &Workspace, now: Timestamp) -> anyhow::Result<KeyOutcome> {
        let git = KeyUsers::read(workspace, &self.settings)?;
        let mut scope = self.resolve_scope(&git)?;
        let admin_keys = admins::find_listed(&mut scope)?;
        let mut context = self.read_context(workspace, &git, &scope, now)?;
        context.admin_keys = Some(admin_keys);

        let rotation = Rotation {
            context: &context,
            workspace,
            git: &git,
            options: &self.rotation,
        };
        rotation.run_without_file()
    }

    pub(super) fn resolve_scope(&self, git: &KeyUsers) -> anyhow::Result<KeyScope> {
        let mut scope = selection::scope_of_storage(&self.clusters, &[], git, Some(&self.storage))?;
        selection::add_key_users(&mut scope, git)?;
        scope.choose_site(&self.settings, Some(git));
        admins::check_authentic(&scope)?;
        Ok(scope)
    }

    pub(super) fn read_context<'a>(
        &'a self,
        workspace: &Workspace,
        git: &KeyUsers,
        scope: &'a KeyScope,
        now: Timestamp,
    ) -> anyhow::Result<KeyContext<'a>> {
        let mut context = KeyContext::read(workspace, &self.settings, scope, Some(git), now)?;
        context.extra_folders =
            ExtraFolders::find(git, scope, &context.live, &context.current_keys.keys);
        Ok(context)
    }
}
