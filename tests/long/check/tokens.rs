//! `check` warns before the token for a site expires, unless that token renews itself.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::support::check::healthy_sites;
use crate::support::exit_code::{FOUND, SUCCESS};
use crate::support::repo::NOW;

fn token(lifetime_hours: i64, hours_left: i64, bound_to: &str) -> String {
    let expiry = NOW.parse::<Timestamp>().unwrap().as_second() + hours_left * 3600;
    let claims = json!({"iat": expiry - lifetime_hours * 3600, "exp": expiry, "kubernetes.io": {bound_to: {}}});
    format!("e30.{}.sesame", URL_SAFE_NO_PAD.encode(claims.to_string()))
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn only_a_stored_token_that_expires_soon_fails_the_check() {
    let stored = healthy_sites();
    let repo = &stored.sites.repo;
    let expiring = token(90 * 24, 14 * 24, "secret");
    repo.write("../token", &expiring);
    let version = "client.authentication.k8s.io/v1";
    let credential =
        json!({"apiVersion": version, "kind": "ExecCredential", "status": {"token": expiring}});
    let plugin =
        json!({"apiVersion": version, "command": "echo", "args": [credential.to_string()]});

    for (user, is_due) in [
        (json!({"token": expiring}), true),
        (json!({"token": token(90 * 24, 15 * 24, "secret")}), false),
        (json!({"token": token(90 * 24, 1, "pod")}), false),
        (json!({"tokenFile": repo.temp_dir().join("token")}), false),
        (json!({"exec": plugin}), false),
    ] {
        let mut kubeconfig: Value = serde_json::from_str(&repo.read("../kubeconfig")).unwrap();
        kubeconfig["users"][1]["user"] = user.clone();
        repo.write("../kubeconfig", &kubeconfig.to_string());

        let report = stored.leeward(&["check"]);
        assert_eq!(
            report.code,
            if is_due { FOUND } else { SUCCESS },
            "{user} {report:?}"
        );
        if is_due {
            assert!(
                report.stdout.contains("leeward rbac --script | sh"),
                "{report:?}"
            );
            let metrics = stored.leeward(&["check", "--format", "prometheus"]).stdout;
            let samples: Vec<&str> = metrics
                .lines()
                .filter(|line| line.contains("key-expires"))
                .collect();
            assert!(
                matches!(samples[..], [only] if only.starts_with("leeward_check_result") && only.contains("us:shop/db")),
                "{metrics}"
            );
        }
    }
}
