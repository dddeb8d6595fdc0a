//! Testing a new key, and revoking the old one.

use super::transcript::Format::{Json, Text};
use super::transcript::Transcript;
use crate::support::key_rotation::Rotation;
use crate::support::s3::ADMIN_VARIABLES;

#[test]
fn key_rotation() {
    let rotation = Rotation::ready();
    let mut transcript = Transcript::new(&rotation.repo);
    transcript.name_server("minio", &rotation.storage.server);
    transcript.name_server("api", &rotation.api.server);
    transcript
        .repo
        .write("../kubeconfig", &rotation.api.kubeconfig());

    let key = "key --storage minio-a --credentials ../new.env --kubeconfig ../kubeconfig";
    transcript.run_as(Json, key);
    transcript.run("key --storage unknown --credentials ../new.env");
    transcript.run(&format!("{key} --revoke"));

    transcript.event("the administrator's credentials are set");
    for (name, value) in ADMIN_VARIABLES {
        transcript.repo.set_env(name, value);
    }
    transcript.run_as(Text, &format!("{key} --revoke"));

    transcript.assert_recorded("key_rotation");
}
