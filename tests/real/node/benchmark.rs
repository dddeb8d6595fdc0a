//! Times `backups --verify --deep` through its own forward, in turns with rclone behind `kubectl
//! port-forward`.

use super::environment::Node;
use crate::backups::benchmark::{TimedCommand, compare, large_backup};
use crate::preview::benchmark::release_binary;
use crate::testbed::Testbed;

const LOCAL_PORT: u16 = 19000;

pub(crate) fn times_a_forward_against_kubectl(_: &Testbed) {
    // A normal test run only checks that the benchmark works.
    let (leeward, chunks, runs) = match release_binary() {
        Some(program) => (program.display().to_string(), 200, 5),
        None => ("leeward".to_owned(), 1, 1),
    };

    let node = Node::start();
    for (key, content) in large_backup("upload", chunks) {
        node.write(&key, content);
    }
    node.run(
        "add-minio storage minio && mc mb minio/backups && mc mirror --quiet upload minio/backups",
    );
    node.run(&format!(
        "kubectl port-forward service/minio {LOCAL_PORT}:9000 -n storage >forward.log 2>&1 &"
    ));
    node.wait_for("grep Forwarding forward.log");

    let with_key = |program: &str| {
        let mut command = node.command(program);
        command
            .env("AWS_ACCESS_KEY_ID", "minio-root")
            .env("AWS_SECRET_ACCESS_KEY", "minio-sesame");
        command
    };
    let mut rclone = with_key("rclone");
    rclone
        .args(["md5sum", "--download", ":s3:backups"])
        .args(["--s3-provider", "Minio", "--s3-env-auth", "--s3-endpoint"])
        .arg(format!("http://127.0.0.1:{LOCAL_PORT}"));
    let mut verify = with_key(&leeward);
    verify
        .args([
            "backups",
            "--verify",
            "--deep",
            "--details",
            "--context",
            "prod",
        ])
        .args(["--url", "http://minio.storage.svc:9000/backups"]);

    compare(
        &format!("a backup of {chunks} chunks of 10 MiB behind a Service"),
        runs,
        TimedCommand::new(
            "rclone md5sum --download".to_owned(),
            rclone,
            "xtrabackup_tablespaces",
        ),
        TimedCommand::new(
            "leeward backups --verify --deep".to_owned(),
            verify,
            "all downloaded and verified",
        ),
    );
}
