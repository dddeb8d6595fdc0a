//! Follows the bootstrap objects of a site through all that they deploy.

use std::rc::Rc;

use serde_json::Value;

use super::builder::Build;
use super::declarations::Declarations;
use super::deployment::{Deployment, Recipe};
use super::snapshot::Snapshot;
use crate::replay::object::ObjectId;

/// Each round reaches one more level of owners.
const MAX_ROUNDS: usize = 20;

pub(super) struct Built {
    pub(super) deployment: Deployment,
    pub(super) build: Rc<Build>,
}

pub(super) struct Site {
    pub(super) name: String,
    pub(super) deployments: Vec<Built>,
    /// The owners that deploy nothing from this repository.
    pub(super) foreign_owners: Vec<String>,
}

impl Site {
    /// Builds all owners until their result stays the same.
    ///
    /// One pass is not enough. An owner can patch itself, and its source or its variables can come
    /// from the build of any other.
    pub(super) fn follow(snapshot: &Snapshot<'_>, name: &str, bootstrap: &[Value]) -> Self {
        let mut declarations = Declarations::select(&Vec::from_iter(bootstrap));

        for _ in 0..MAX_ROUNDS {
            let site = Self::build(snapshot, name, &declarations);
            let objects = bootstrap.iter().chain(site.applied_objects(snapshot));
            let next = Declarations::select(&objects.collect::<Vec<_>>());
            if next == declarations {
                return site;
            }
            declarations = next;
        }
        panic!("the owners of `{name}` keep changing each other");
    }

    /// Returns the paths of all files that the site's owners read.
    pub(super) fn files(&self) -> impl Iterator<Item = &String> {
        self.deployments
            .iter()
            .flat_map(|built| built.deployment.inputs.origins())
    }

    fn build(snapshot: &Snapshot<'_>, name: &str, declarations: &Declarations) -> Self {
        let mut site = Self {
            name: name.to_owned(),
            deployments: Vec::new(),
            foreign_owners: Vec::new(),
        };

        for owner in declarations.owners() {
            let deployments = snapshot.deployments(declarations, owner);
            if deployments.is_empty() {
                site.foreign_owners.push(ObjectId::of(owner).to_string());
            }
            for deployment in deployments {
                let build = snapshot.build(&deployment);
                site.deployments.push(Built { deployment, build });
            }
        }
        site
    }

    /// Returns the objects of all builds. A folder that cannot be built gives the owners in its
    /// files, so that those are still followed.
    fn applied_objects<'a>(&'a self, snapshot: &'a Snapshot<'_>) -> Vec<&'a Value> {
        let mut objects = Vec::new();
        for Built { deployment, build } in &self.deployments {
            let is_template = matches!(deployment.recipe, Recipe::Manifests);
            match &build.objects {
                _ if !deployment.is_certain => {}
                Ok(built) => objects.extend(built),
                Err(_) if is_template && deployment.inputs.missing.is_some() => {}
                Err(_) => {
                    let files = deployment.inputs.origins();
                    let written = files.filter_map(|path| snapshot.written.get(path));
                    objects.extend(written.flat_map(|documents| documents.iter()));
                }
            }
        }
        objects
    }
}
