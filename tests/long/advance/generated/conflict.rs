//! Commits on the base that conflict with an open pull request. `git` judges each conflict.

use crate::support::advance::world::{Advance, World};

/// The start of each line that [`edit_base`] adds.
pub(super) const COMMENT: &str = "# Reviewed at";

/// Adds a line at the end of a site's kustomization, where leeward lists its overlays.
pub(super) fn edit_base(world: &World, site: usize) {
    let path = format!("{}/kustomization.yaml", world.sites[site].name);
    world
        .person
        .append(&path, &format!("{COMMENT} {}\n", world.now));
    world.person.commit("Edit the base");
    world.push();

    // The first overlay is always listed at the end, which shows that this edit causes conflicts.
    if let [pull] = &world.pulls()[..]
        && pull.is_open
    {
        let merge = ["merge-tree", "--write-tree", "main", &pull.head];
        assert_eq!(world.hosted.origin.try_git(&merge).status.code(), Some(1));
    }
}

/// Resolves the conflicts that `advance` has handed to a person, which it may do only for a
/// rotation. Any other conflict fails the merge of its pull request.
pub(super) fn settle(world: &World, report: &Advance) {
    for pull in world.open_pulls() {
        let request = format!("merge `main` into `{}` by hand", pull.head);
        if !report.hints().iter().any(|hint| hint.starts_with(&request)) {
            continue;
        }
        assert_eq!(report.state(), "needs-person");

        let person = &world.person;
        let branch = format!("origin/{}", pull.head);
        person.git(&["fetch", "-q"]);
        let change = person.git(&["diff", &format!("main...{branch}")]);
        assert!(
            change.contains(r#"action: "rotate""#),
            "{:#}\n{change}",
            report.0
        );

        person.git(&["switch", "-q", "--detach", &branch]);
        person.git(&["merge", "-q", "--no-edit", "--strategy-option=ours", "main"]);
        person.git(&["push", "-q", "origin", &format!("HEAD:{}", pull.head)]);
        person.git(&["switch", "-q", "main"]);
    }
}
