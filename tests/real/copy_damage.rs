//! The script of `leeward backups --copy-to` calls a copy complete only if it matches the backup's
//! `.md5` manifests.

use serde_json::Value;

use crate::copy_site::{CLUSTER, CopySite, backup_with, upload};
use crate::support::stored_backup::{Objects, payload_chunk, write_manifest};
use crate::testbed::Testbed;

const FIRST_CHUNK: &str = "ibdata1.00000000000000000000";
const TABLE_CHUNK: &str = "shop/orders.ibd.00000000000000000000";
const SST_INFO_CHUNK: &str = "sst_info.00000000000000000000";

/// Each backup is named after its condition.
const INTACT: [&str; 3] = ["with-sst-info", "with-meta-json", "with-neither"];
const DAMAGED: [&str; 6] = [
    "lacks-last-file",
    "lacks-chunk",
    "changed-chunk",
    "lacks-sst-info",
    "lacks-manifest",
    "lacks-all-data",
];

/// Returns the objects of a backup in the condition that its name describes.
fn backup_objects(name: &str) -> Objects {
    let mut objects = backup_with(name, &[("ibdata1", "pages"), ("shop/orders.ibd", "rows")]);
    if ["with-meta-json", "with-neither"].contains(&name) {
        objects.retain(|key, _| !key.contains(".sst_info"));
    }

    match name {
        "with-meta-json" => objects.extend([(format!("{name}.meta.json"), b"{}".to_vec())]),
        "lacks-chunk" => objects.retain(|key, _| !key.ends_with(TABLE_CHUNK)),
        "changed-chunk" => objects.extend([(
            format!("{name}/{FIRST_CHUNK}"),
            payload_chunk("ibdata1", 0, b"paces"),
        )]),
        "lacks-sst-info" => objects.retain(|key, _| !key.ends_with(SST_INFO_CHUNK)),
        // The manifest matches, but a backup of MySQL 8 has to end with `xtrabackup_tablespaces`.
        "lacks-last-file" => {
            objects.retain(|key, _| !key.contains("xtrabackup_tablespaces"));
            write_manifest(&mut objects, name);
        }
        "lacks-manifest" => objects.retain(|key, _| *key != format!("{name}.md5")),
        "lacks-all-data" => objects.retain(|key, _| !key.contains('/')),
        _ => {}
    }
    objects
}

fn assert_only_intact_backups_are_complete(site: &CopySite) {
    let names = [&INTACT[..], &DAMAGED].concat();
    upload(
        &site.old,
        "old/db",
        names.iter().flat_map(|name| backup_objects(name)),
    );
    for name in &names {
        site.create_backup(name, &format!("db/{name}"), &Value::Null);
    }

    site.write_script(&[]);
    let output = site.run_script(1);
    let copies = site.new.objects("new", &site.copy_path()).unwrap();

    for name in names {
        let is_intact = INTACT.contains(&name);
        let manifest = format!("{}/{name}.md5", site.copy_path());
        let verdict = if is_intact { "complete" } else { "damaged" };

        assert!(output.contains(&format!("{name}: {verdict}")), "{output}");
        assert_eq!(site.manifest_file(name).exists(), is_intact, "{output}");
        assert_eq!(
            copies.iter().any(|(key, _)| *key == manifest),
            is_intact,
            "{name}"
        );
    }
    assert!(output.contains("6 damaged at the source"), "{output}");
    assert!(
        !output.contains("ERROR") && !output.contains("run this again"),
        "{output}"
    );
}

pub(crate) fn a_damaged_source_gets_no_restore_manifest(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-damage", ["damage-old", "damage-new"], |_| {});
    assert_only_intact_backups_are_complete(&site);
}

pub(crate) fn etags_of_encrypted_buckets_raise_no_alarm(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-kms", ["kms-old", "kms-new"], |_| {});
    for (server, bucket) in [(&site.old, "it/old"), (&site.new, "it/new")] {
        server
            .mc(&["encrypt", "set", "sse-kms", "test", bucket])
            .unwrap();
    }

    assert_only_intact_backups_are_complete(&site);

    // The ETag has the length of an MD5 sum, and is not the one in the manifest.
    let chunk = format!("it/old/db/with-neither/{FIRST_CHUNK}");
    let stat: Value =
        serde_json::from_str(&site.old.mc(&["stat", "--json", &chunk]).unwrap()).unwrap();
    let etag = stat["etag"].as_str().unwrap();
    let manifest = site.old.mc(&["cat", "it/old/db/with-neither.md5"]).unwrap();
    assert!(etag.len() == 32 && !manifest.contains(etag), "{etag}");
}

pub(crate) fn a_rerun_checks_and_repairs_earlier_copies(testbed: &Testbed) {
    let site = CopySite::start(testbed, "copy-repair", ["repair-old", "repair-new"], |_| {});
    for name in ["with-sst-info", "lacks-chunk"] {
        upload(&site.old, "old/db", backup_objects(name));
        site.create_backup(name, &format!("db/{name}"), &Value::Null);
    }

    // An earlier release has copied the damaged backup, with its `.md5`.
    let legacy_folder = format!("new/db/copies/copy-repair/{CLUSTER}/old");
    upload(&site.new, &legacy_folder, backup_objects("lacks-chunk"));
    site.write_script(&[]);
    let output = site.run_script(1);
    assert!(!site.manifest_file("lacks-chunk").exists(), "{output}");

    // A chunk of the finished copy changes, and keeps its size.
    let chunk = format!("{}/with-sst-info/{TABLE_CHUNK}", site.copy_path());
    let changed = payload_chunk("shop/orders.ibd", 0, b"cows");
    site.new.put("new", &chunk, &changed).unwrap();
    let output = site.run_script(1);
    assert!(output.contains("with-sst-info: complete"), "{output}");
    let repaired = site.new.mc(&["cat", &format!("it/new/{chunk}")]).unwrap();
    assert!(repaired.ends_with("rows"), "{repaired:?}");

    // An intact copy stays complete when its source is lost.
    site.old
        .remove("old", &format!("db/with-sst-info/{TABLE_CHUNK}"))
        .unwrap();
    let output = site.run_script(1);
    assert!(output.contains("with-sst-info: complete"), "{output}");

    // When both are lost, the restore manifest goes too.
    site.new.remove("new", &chunk).unwrap();
    let output = site.run_script(1);
    assert!(!site.manifest_file("with-sst-info").exists(), "{output}");
}
