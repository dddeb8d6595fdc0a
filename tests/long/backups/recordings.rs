//! Verifies the objects that xbcloud has uploaded to MinIO, whole and with known damage.

use std::process::Command;

use serde_json::Value;

use crate::support::data;
use crate::support::repo::{Run, files_below};
use crate::support::s3::FakeS3;
use crate::support::stored_backup::Objects;
use crate::support::url_backups::Fixture;

fn unpack(archive: &str) -> Objects {
    let folder = tempfile::tempdir().unwrap();
    let mut tar = Command::new("tar");
    tar.arg("-xzf")
        .arg(data::folder("recordings/backups").join(archive));
    Run::from_command(tar.current_dir(&folder)).success();

    let files = files_below(folder.path()).into_iter();
    files
        .map(|(path, content)| (path.to_str().unwrap().to_owned(), content))
        .collect()
}

fn serve(objects: Objects) -> Fixture {
    let fixture = Fixture::empty(FakeS3::start());
    fixture.put(objects);
    fixture
}

/// Returns the result for the only backup.
fn verify(fixture: &Fixture, flags: &[&str]) -> Value {
    let run = fixture.verify("pxc", &[flags, &["--format=json"]].concat());
    let mut report = run.json();
    let backup = report["clusters"][0]["backups"][0]["restorability"].take();
    assert_eq!(
        run.code == 0,
        backup["data"]["state"] == "complete",
        "{run:?}"
    );
    backup
}

fn is_whole_full_backup(archive: &str) -> bool {
    [
        "whole",
        "script-whole",
        "xtrabackup-2.4-plain",
        "xtrabackup-2.4-qpress",
    ]
    .iter()
    .any(|start| archive.starts_with(start))
}

#[test_with::path(../shared/data/recordings)]
#[test]
fn exactly_the_whole_full_backups_are_complete() {
    let rows = data::read_table(&data::folder("recordings/backups").join("index.tsv"));
    assert_eq!(rows.len(), 31);

    for row in rows {
        let archive = &row["file"];
        let is_whole = is_whole_full_backup(archive);
        assert!(
            !is_whole || row["download_and_extract"].contains("equal"),
            "{row:?}"
        );

        let fixture = serve(unpack(archive));
        // Without a manifest, an upload may still be running.
        let states = match &*row["leeward"] {
            _ if is_whole => &["complete"][..],
            "exit 4, uploading" => &["uploading", "damaged"],
            _ => &["damaged"],
        };
        for flags in [&[][..], &["--deep"]] {
            let backup = verify(&fixture, flags);

            let state = backup["data"]["state"].as_str().unwrap();
            assert!(states.contains(&state), "{archive}: {backup:#}");
        }
    }
}

#[test_with::path(../shared/data/recordings)]
#[test]
fn a_cut_upload_is_reported_as_a_loss_of_tables() {
    for archive in [
        "script-stream-cut.tar.gz",
        "cut-early-xbcloud-2.4.20.tar.gz",
    ] {
        let run = serve(unpack(archive)).verify("pxc", &[]);

        assert!(run.stdout.contains("tables may be missing"), "{run:?}");
    }
}

#[test_with::path(../shared/data/recordings)]
#[test]
fn the_sample_finds_a_halved_chunk_in_an_encrypted_bucket() {
    let fixture = serve(unpack("script-whole.tar.gz"));
    fixture.store.encrypt();
    assert_eq!(verify(&fixture, &[])["data"]["state"], "complete");

    fixture.store.change("pxc", |objects| {
        let chunk = objects
            .values_mut()
            .max_by_key(|content| content.len())
            .unwrap();
        chunk.truncate(chunk.len() / 2);
    });

    assert_eq!(verify(&fixture, &[])["data"]["state"], "damaged");
}
