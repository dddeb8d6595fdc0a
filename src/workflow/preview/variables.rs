//! Drops the warnings about unset variables if the Flux in Git accepts them.

use crate::kustomize::files::Files as _;
use crate::preview::{FluxInGit, RootPreview};
use crate::state::Deployment;

pub(super) fn accept_unset_variables(
    roots: &mut [RootPreview],
    head: &Deployment,
) -> anyhow::Result<()> {
    // The search reads every manifest, so it waits for a warning.
    if !roots.iter().any(RootPreview::is_build_refused) {
        return Ok(());
    }

    let tree = head.tree()?;
    let mut flux = FluxInGit::default();
    for (path, _) in head.paths()? {
        if matches!(path.rsplit('.').next(), Some("yaml" | "yml")) {
            flux.add_file(&tree.read(path).unwrap_or_default());
        }
    }

    if flux.accepts_unset_variables() {
        roots
            .iter_mut()
            .for_each(RootPreview::accept_unset_variables);
    }
    Ok(())
}
