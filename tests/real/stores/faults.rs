//! Diagnoses a read-only key and a full disk on the servers that teams choose instead of MinIO. `probe`
//! covers wrong keys and a missing bucket.

use std::time::Duration;

use super::probe::{
    BUCKET, UNKNOWN_ACCESS_KEY, WRONG_SECRET_KEY, assert_refused, diagnose_target, run_with_key,
};
use crate::testbed::Testbed;
use crate::testbed::s3_server::{Drives, S3Options, S3Server};
use crate::testbed::s3_software::{READER_KEY, S3Software};
use crate::testbed::wait::wait_until;

pub(crate) fn seaweedfs_gets_the_right_causes(testbed: &Testbed) {
    check_faults(testbed, "faulty SeaweedFS", S3Software::Seaweed);
}

pub(crate) fn garage_gets_the_right_causes(testbed: &Testbed) {
    check_faults(testbed, "faulty Garage", S3Software::Garage);
}

pub(crate) fn ceph_gets_the_right_causes(testbed: &Testbed) {
    check_faults(testbed, "faulty Ceph", S3Software::Ceph);
}

fn check_faults(testbed: &Testbed, name: &'static str, software: S3Software) {
    let options = S3Options {
        software,
        drives: Drives::Small,
        ..S3Options::default()
    };
    let server = testbed.start_s3(name, options);
    server.create_bucket(BUCKET).unwrap();
    assert!(can_store_object(testbed, &server), "{name}");
    let url = format!("{}/{BUCKET}", server.endpoint());
    let [key, secret] = server.root_key();

    // A server that stores equal blocks once now has those of an earlier test object.
    let report = diagnose_target(testbed, &url, [key, secret], None);
    assert_eq!(report["target"]["works"], true, "{name}: {report:#}");

    assert_refused(
        name,
        &diagnose_target(testbed, &url, READER_KEY, None),
        "AccessDenied",
    );

    for wrong_key in [[UNKNOWN_ACCESS_KEY, secret], [key, WRONG_SECRET_KEY]] {
        let report = run_with_key(testbed, &["backups", "--verify", "--url", &url], wrong_key);
        let text = report.to_string();
        assert!(
            text.contains("use a key that this storage accepts"),
            "{name}: {report:#}"
        );
    }

    server.fill();
    wait_until(Duration::from_mins(2), || {
        let is_full = !can_store_object(testbed, &server);
        is_full
            .then_some(())
            .ok_or("it still stores objects".to_owned())
    })
    .unwrap();

    // None of these servers says that it is full, so leeward can only suggest that.
    let report = diagnose_target(testbed, &url, [key, secret], None);
    assert_refused(name, &report, "ServerError");
    assert_eq!(report["confidence"], "likely", "{name}: {report:#}");
    assert!(
        report["advice"].as_str().unwrap().contains("full"),
        "{name}: {report:#}"
    );
}

/// Returns whether `mc` can upload new content and download it again. A full Ceph never answers.
fn can_store_object(testbed: &Testbed, server: &S3Server) -> bool {
    let mut content = vec![0; 1 << 20];
    getrandom::fill(&mut content).unwrap();
    let file = server.folder("uploads").join("object");
    std::fs::write(&file, &content).unwrap();

    let [key, secret] = server.root_key();
    let mc = server.client(key, secret).unwrap();
    let run = |arguments: &[&str]| {
        let mut limited = testbed.command("timeout");
        limited
            .arg("40")
            .arg(mc.get_program())
            .args(mc.get_args())
            .args(arguments);
        limited.envs(
            mc.get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        limited.output().unwrap()
    };

    let object = format!("it/{BUCKET}/object");
    run(&["cp", file.to_str().unwrap(), &object])
        .status
        .success()
        && run(&["cat", &object]).stdout == content
}
