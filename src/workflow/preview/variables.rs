//! Turns the warnings about unset variables into notes if the Flux in Git accepts such variables.

use leeward_core::preview::{FluxInGit, RootPreview};
use leeward_kustomize::files::{Entry, Files as _};

use crate::state::Deployment;

pub(super) fn accept_unset_variables(
    roots: &mut [RootPreview],
    head: &Deployment,
) -> anyhow::Result<()> {
    // The search below reads every manifest, so skip it unless there is such a warning.
    if !roots.iter().any(RootPreview::is_build_refused) {
        return Ok(());
    }

    let tree = head.tree()?;
    let mut flux = FluxInGit::default();
    for (path, entry) in head.paths()? {
        if matches!(entry, Entry::File { .. })
            && matches!(path.rsplit('.').next(), Some("yaml" | "yml"))
        {
            // A file that cannot be read may make Flux strict, so the warnings stay.
            let Ok(bytes) = tree.read(path) else {
                return Ok(());
            };
            flux.add_file(&bytes);
        }
    }

    if flux.accepts_unset_variables() {
        roots
            .iter_mut()
            .for_each(RootPreview::accept_unset_variables);
    }
    Ok(())
}
