//! Snapshots and tests of the text, Markdown and JSON forms of a preview.

use serde_json::{Value, json};

use super::*;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::object::ObjectId;
use crate::model::path::RepoPath;
use crate::preview::{ApplyMethod, Basis, FieldChange, UnsureField};
use crate::report::{Report as _, Style};
use crate::suggestion::{Subcommand, SuggestedCommand};

/// The exit code if merging changes something.
const EXIT_DIFFERS: u8 = 1;
/// The exit code if a needed read failed.
const EXIT_READ_FAILED: u8 = 4;

fn id(api: &str, kind: &str, name: &str) -> ObjectId {
    let (group, version) = api.split_once('/').unwrap_or(("", api));
    let [group, version, kind, name] = [group, version, kind, name].map(str::to_owned);
    ObjectId {
        group,
        version,
        kind,
        namespace: Some("pxc".to_owned()),
        name,
    }
}

/// Returns an object preview without diffs.
fn object(id: ObjectId, action: ObjectAction) -> ObjectPreview {
    ObjectPreview {
        id,
        action,
        error: None,
        basis: if action == ObjectAction::CannotTell {
            Basis::NoPrediction
        } else {
            Basis::Predicted
        },
        intended_changes: Vec::new(),
        drift: Vec::new(),
        effective_changes: Vec::new(),
        unsure_fields: Vec::new(),
        findings: Vec::new(),
    }
}

/// Returns a change, in which null stands for an absent field. An empty `path` is the whole object.
fn change(path: &str, before: Value, after: Value) -> FieldChange {
    let pointer = if path.is_empty() {
        String::new()
    } else {
        format!("/{}", path.replace('.', "/"))
    };
    let side = |value: Value| Some(value).filter(|value| !value.is_null());

    FieldChange {
        pointer,
        path: path.to_owned(),
        before: side(before),
        after: side(after),
        changed_by: None,
    }
}

/// Returns a root under Flux.
fn root(path: &str, objects: Vec<ObjectPreview>) -> RootPreview {
    RootPreview {
        path: RepoPath::parse(path).unwrap(),
        context: Some("prod-a".to_owned()),
        is_git_only: false,
        method: ApplyMethod::Flux,
        detection_reason: "kustomize.toolkit.fluxcd.io labels".to_owned(),
        owner: Some("Kustomization flux-system/pxc".to_owned()),
        read_error: None,
        findings: Vec::new(),
        objects,
    }
}

fn report(roots: Vec<RootPreview>) -> PreviewReport {
    let revision = |name: &str, commit: &str| NamedCommit {
        name: name.to_owned(),
        commit: commit.repeat(5),
    };
    PreviewReport {
        base: revision("main", "9d02f11a"),
        head: revision("leeward/minio-a-1122/protect", "4be1c70b"),
        live_source: "context prod-a (https://10.0.0.1:6443)".to_owned(),
        request_count: Some(9),
        builder: "leeward".to_owned(),
        roots,
        findings: Vec::new(),
        next: Some(
            SuggestedCommand::leeward(Subcommand::Verify)
                .flag("--incident", "minio-a-1122")
                .flag("--context", "prod-a")
                .switch("--test-backup")
                .into(),
        ),
        is_partial: false,
        broken_root_count: 0,
    }
}

fn storage(bucket: &str) -> Value {
    json!({"type": "s3", "verifyTLS": true, "s3": {"bucket": bucket, "endpointUrl": "https://minio.b.example:9000",
        "credentialsSecret": "minio-b-credentials"}})
}

/// Returns the preview of a failover of a cluster that was scaled by hand.
fn failover() -> PreviewReport {
    let mut cluster = object(
        id("pxc.percona.com/v1", "PerconaXtraDBCluster", "cluster1"),
        ObjectAction::Change,
    );
    let schedule = |name: &str, storage: &str, cron: &str| json!({"name": name, "schedule": cron, "storageName": storage});
    cluster.intended_changes = vec![
        change("spec.backup.pitr.enabled", json!(true), json!(false)),
        change(
            "spec.backup.schedule",
            json!([
                schedule("daily", "minio-a", "7 3 * * *"),
                schedule("weekly", "minio-a", "7 3 * * 6"),
                schedule("local", "volume", "7 5 * * *"),
            ]),
            json!([
                schedule("daily-minio-a-1122", "minio-b-daily", "7 3 * * *"),
                schedule("weekly-minio-a-1122", "minio-b-weekly", "7 3 * * 6"),
                schedule("local", "volume", "7 5 * * *"),
            ]),
        ),
        change(
            "spec.backup.storages.minio-b-daily",
            Value::Null,
            storage("pxc-dr/clusters/prod-a/pxc/cluster1/daily"),
        ),
    ];

    let mut size = change("spec.pxc.size", json!(3), json!(5));
    size.changed_by = Some("kubectl-edit, 2026-11-20".to_owned());
    cluster.drift = vec![size];
    cluster.effective_changes = cluster.intended_changes.clone();
    cluster
        .effective_changes
        .push(change("spec.pxc.size", json!(5), json!(3)));
    cluster.findings = vec![
        Finding::warn(
            "reverts-drift",
            "merging this also reverts a manual change: `spec.pxc.size` 5 → 3",
        )
        .hint("commit the size first if five nodes are meant to stay"),
    ];

    let mut secret = object(
        id("v1", "Secret", "minio-b-credentials"),
        ObjectAction::CannotTell,
    );
    secret.error = Some(
        RequestError::new(
            ErrorReason::NotRequested,
            "Secrets are read only where asked for",
        )
        .hint("--secrets metadata"),
    );

    let unchanged = |kind: &str, name: &str| object(id("v1", kind, name), ObjectAction::Unchanged);
    report(vec![root(
        "clusters/prod-a/pxc",
        vec![
            unchanged("ConfigMap", "haproxy"),
            cluster,
            unchanged("Namespace", "pxc"),
            secret,
        ],
    )])
}

/// Returns a preview with every action, a failed read, and Markdown and terminal escapes in its
/// values.
fn mixed() -> PreviewReport {
    let mut created = object(id("v1", "ConfigMap", "tuning"), ObjectAction::Create);
    created.intended_changes = vec![change(
        "",
        Value::Null,
        json!({"apiVersion": "v1", "data": {"my.cnf": "[mysqld]\nmax_connections=250\n", "on": "true"}}),
    )];
    created.effective_changes = created.intended_changes.clone();
    let mut deleted = object(
        id("v1", "Secret", "minio-a-credentials"),
        ObjectAction::Delete,
    );
    deleted.intended_changes = vec![change(
        "",
        json!({"data": {"AWS_SECRET_ACCESS_KEY": "***"}}),
        Value::Null,
    )];
    deleted.effective_changes = deleted.intended_changes.clone();
    deleted.findings = vec![Finding::warn(
        "prunes-secret",
        "3 backups name Secret `minio-a-credentials`, which is pruned",
    )];
    let mut forbidden = object(
        id("pxc.percona.com/v1", "PerconaXtraDBCluster", "cluster2"),
        ObjectAction::CannotTell,
    );
    forbidden.intended_changes = vec![change("spec.pause", Value::Null, json!(true))];
    forbidden.error = Some(
        RequestError::new(
            ErrorReason::Forbidden,
            "role of `ci` may not `get` `perconaxtradbclusters` in namespace `pxc`",
        )
        .hint("kubectl apply -f overlays/rbac/preview.yaml"),
    );

    let mut hostile = object(
        id("apps/v1", "Deployment", "a`b|c</details>@all"),
        ObjectAction::Change,
    );
    hostile.basis = Basis::ServerVerified;
    hostile.intended_changes = vec![
        change(
            "spec.note",
            json!("```\n</details>\n@everyone"),
            json!("a\u{1b}[2J\n````\nb"),
        ),
        change("spec.token", json!("***"), json!("***")),
        change(
            "spec.url",
            json!("https://u:pw@minio:9000"),
            json!("https://minio:9000"),
        ),
        change(
            "spec.args",
            json!(["--a", "--b", "--c"]),
            json!(["--a", "--c", "--d=".to_owned() + &"long ".repeat(30)]),
        ),
    ];

    hostile.effective_changes = hostile.intended_changes[..1].to_vec();
    hostile.drift = vec![change(
        "spec.url",
        json!("https://u:pw@minio:9000"),
        json!("https://minio:9000"),
    )];
    hostile.unsure_fields = vec![UnsureField {
        pointer: "/spec/x".to_owned(),
        path: "spec.x".to_owned(),
        reason: "the kind has no schema, so a default cannot be told <script> from drift"
            .to_owned(),
    }];
    let mut preview = report(vec![root(
        "apps",
        vec![forbidden, created, hostile, deleted],
    )]);
    preview.roots[0].findings = vec![
        Finding::note("suspended", "Kustomization `flux-system/pxc` is suspended")
            .hint("flux resume kustomization pxc"),
    ];
    preview.findings = vec![Finding::note(
        "base-guessed",
        "the base is the merge base of `main` and the head",
    )];

    preview
}

#[test]
fn failover_as_text() {
    insta::assert_snapshot!("story_short", failover().text(false));
    insta::assert_snapshot!("story_text", failover().text(true));
}

#[test]
fn failover_as_a_comment() {
    let parts = failover().comments("preview", usize::MAX);
    assert_eq!(parts.len(), 1);
    insta::assert_snapshot!("story_markdown", parts[0]);
}

#[test]
fn failover_as_json() {
    let failover = failover();
    let summary = failover.summary();
    assert_eq!(summary.exit_code(), EXIT_DIFFERS);
    assert_eq!(summary.change_count, 1);
    assert_eq!(summary.unchanged_count, 2);
    insta::assert_snapshot!("story_json", failover.json());
}

#[test]
fn shows_every_action_and_escapes_values() {
    let mixed = mixed();
    assert_eq!(mixed.summary().exit_code(), EXIT_READ_FAILED);
    insta::assert_snapshot!("mixed_short", mixed.text(false));
    insta::assert_snapshot!("mixed_text", mixed.text(true));
    assert!(!mixed.json().contains(":pw@"));
}

#[test]
fn styles_mark_diff_lines_and_labels_but_not_similar_values() {
    let mut report = failover();
    // This value reads like the label of the fixture's one warning, but must not get its style.
    report.live_source = "warning".to_owned();

    let text = report.styled_text(true);
    let styled_as = |wanted| -> Vec<&str> {
        text.spans()
            .filter(|(style, _)| *style == wanted)
            .map(|(_, span)| span.trim())
            .collect()
    };

    assert_eq!(styled_as(Style::Warning), ["warning"]);
    assert_eq!(styled_as(Style::Hint), ["hint", "hint", "Next"]);
    assert!(styled_as(Style::Removed).contains(&"- - name: daily"));
    assert!(styled_as(Style::Added).contains(&"+ type: s3"));
}

#[test]
fn redacts_url_credentials_in_errors() {
    let error = || {
        RequestError::new(
            ErrorReason::CannotTell,
            "Post \"https://bob:hunter2@hook.example\": refused",
        )
        .hint("curl https://bob:hunter2@hook.example")
    };
    let mut object = object(id("v1", "ConfigMap", "haproxy"), ObjectAction::CannotTell);
    object.error = Some(error());
    let mut report = report(vec![RootPreview {
        read_error: Some(error()),
        ..root("pxc", vec![object])
    }]);
    report.findings = vec![Finding::warn("unread", error().message)];
    let output = [
        report.json(),
        report.text(false),
        report.text(true),
        report.comments("preview", usize::MAX).concat(),
    ]
    .concat();

    assert!(
        output.contains("hook.example") && !output.contains("bob") && !output.contains("hunter2"),
        "{output}"
    );
}

#[test]
fn the_summary_keeps_the_spaces_in_a_value() {
    let mut changed = object(id("v1", "ConfigMap", "a"), ObjectAction::Change);
    changed.effective_changes = vec![change("data.a", json!("x  y"), json!("x y"))];
    let text = report(vec![root("apps", vec![changed])]).text(false);

    assert!(text.contains("data.a: x  y → x y"), "{text}");
}

#[test]
fn details_show_the_failed_read_of_a_root_once() {
    let message = "may not get `argocd-cm`";
    let quoting = Finding::warn("owner-not-read", format!("not read ({message})"));

    for findings in [Vec::new(), vec![quoting]] {
        let unread = RootPreview {
            read_error: Some(RequestError::new(ErrorReason::Forbidden, message)),
            findings,
            ..root("apps", Vec::new())
        };
        let text = report(vec![unread]).text(true);
        assert_eq!(text.matches(message).count(), 1, "{text}");
    }
}

#[test]
fn omits_the_builder_if_nothing_was_built() {
    let report = PreviewReport {
        builder: String::new(),
        is_partial: true,
        ..report(Vec::new())
    };
    let text = report.text(true);

    assert!(
        text.contains("main 9d02f11 → leeward/minio-a-1122/protect 4be1c70\n")
            && !text.contains("built by"),
        "{text}"
    );
}

#[test]
fn a_long_preview_takes_several_comments_and_a_long_line_is_cut() {
    let mut preview = mixed();
    let long = json!("x".repeat(5_000));
    preview.roots[0].objects[1]
        .intended_changes
        .push(change("data.long", Value::Null, long));
    let parts = preview.comments("preview", 2_000);

    assert!(
        parts.len() > 1
            && parts
                .iter()
                .all(|part| part.len() <= 2_000 && part.ends_with("```\n\n</details>\n"))
    );
    assert!(
        parts[1].starts_with("<!-- leeward:preview part=2 of="),
        "{}",
        parts[1]
    );
    assert!(parts.concat().contains("xxx…\n"));
}

#[test]
fn says_no_difference_only_where_everything_was_read() {
    let preview_with = |action| {
        report(vec![root(
            "apps",
            vec![object(id("v1", "ConfigMap", "a"), action)],
        )])
    };
    let same = preview_with(ObjectAction::Unchanged);

    assert_eq!(same.summary().exit_code(), 0);
    assert!(
        same.text(true)
            .starts_with("Merging changes nothing, 1 unchanged; controller flux (")
    );

    let mut unread = preview_with(ObjectAction::CannotTell);
    unread.roots[0].objects[0].error = Some(RequestError::new(
        ErrorReason::TimedOut,
        "no answer in 10 s",
    ));
    assert_eq!(unread.summary().exit_code(), EXIT_READ_FAILED);

    for text in [
        unread.text(true),
        unread.comments("preview", usize::MAX).join(""),
    ] {
        assert!(
            !text.contains("changes nothing") && text.contains("1 not known"),
            "{text}"
        );
    }

    // The prediction succeeded, but the requested dry run failed.
    let mut unverified = preview_with(ObjectAction::Unchanged);
    unverified.roots[0].objects[0].error = Some(RequestError::new(
        ErrorReason::Unreachable,
        "the connection broke",
    ));
    assert_eq!(unverified.summary().exit_code(), EXIT_READ_FAILED);

    for text in [
        unverified.text(true),
        unverified.comments("preview", usize::MAX).join(""),
    ] {
        assert!(
            !text.contains("changes nothing") && text.contains("the connection broke"),
            "{text}"
        );
    }
}

#[test]
fn says_that_nothing_was_compared_if_no_root_changes() {
    assert!(
        report(Vec::new())
            .text(true)
            .starts_with("No deployed object changes\n")
    );
}

#[test]
fn summarizes_unchanged_roots() {
    let unchanged = || object(id("v1", "ConfigMap", "a"), ObjectAction::Unchanged);
    let mut roots: Vec<_> = (0..199)
        .map(|n| {
            root(
                &format!("clusters/c{n:03}/pxc"),
                vec![unchanged(), unchanged()],
            )
        })
        .collect();

    let mut changed = object(id("v1", "ConfigMap", "b"), ObjectAction::Change);
    changed.intended_changes = vec![change("data.a", json!("1"), json!("2"))];
    changed.effective_changes = changed.intended_changes.clone();
    roots.insert(7, root("clusters/other/pxc", vec![unchanged(), changed]));
    roots[0].method = ApplyMethod::ArgoCdSsa;
    let fleet = report(roots);

    insta::assert_snapshot!("fleet_short", fleet.text(false));
    insta::assert_snapshot!("fleet_text", fleet.text(true));
}

#[test]
fn formats_scalars_on_one_line_and_collections_as_a_diff() {
    let lines = |before: Value, after: Value| {
        let styled = difference::lines(&change("l", before, after), Some(" (x)"));
        styled
            .into_iter()
            .map(|(_, line)| line)
            .collect::<Vec<_>>()
            .join("\n")
    };

    assert_eq!(lines(json!(3), json!("5")), "l  3 → '5' (x)");
    assert_eq!(lines(Value::Null, json!(true)), "l  none → true (x)");
    assert_eq!(
        lines(
            json!([{"name": "a", "v": 1}, {"name": "b"}]),
            json!([{"name": "a", "v": 2}, {"name": "b"}])
        ),
        "l (x)\n    - name: a\n  -   v: 1\n  +   v: 2\n    - name: b"
    );
    assert_eq!(
        lines(Value::Null, json!({"a": 1, "b": 2})),
        "l (x)\n  + a: 1\n  + b: 2"
    );
}

/// Returns a root whose cluster has the given changes in Git and in the cluster.
fn site(name: &str, changes: Vec<FieldChange>) -> RootPreview {
    let id = id("pxc.percona.com/v1", "PerconaXtraDBCluster", "db");
    let mut cluster = object(id, ObjectAction::Change);
    cluster.intended_changes.clone_from(&changes);
    cluster.effective_changes = changes;
    RootPreview {
        context: Some(name.to_owned()),
        ..root(name, vec![cluster])
    }
}

/// Returns the lines of the default text that show a change.
fn changed_lines(changes: Vec<FieldChange>) -> Vec<String> {
    let text = report(vec![site("eu", changes)]).text(false);
    let lines = text
        .lines()
        .filter(|line| line.starts_with(['+', '-', '~']));
    lines.map(str::to_owned).collect()
}

#[test]
fn adding_and_removing_a_storage_look_different() {
    let path = "spec.backup.storages.b";
    let storage = || json!({"s3": {"endpointUrl": "https://b"}});

    assert_eq!(
        changed_lines(vec![change(path, Value::Null, storage())]),
        ["+ spec.backup.storages.b:", "+   s3.endpointUrl: https://b"]
    );
    assert_eq!(
        changed_lines(vec![change(path, storage(), Value::Null)]),
        ["- spec.backup.storages.b:", "-   s3.endpointUrl: https://b"]
    );
}

#[test]
fn matches_list_items_by_name() {
    let item = |name: &str, keep: u32| json!({"name": name, "keep": keep});
    let lines = |before, after| changed_lines(vec![change("s", before, after)]);

    assert_eq!(
        lines(json!([item("a", 1), item("b", 2)]), json!([item("b", 3)])),
        [
            "- s[a]:",
            "-   keep: 1",
            "-   name: a",
            "~ s[b].keep: 2 → 3"
        ]
    );
    assert_eq!(
        lines(json!([item("a", 1)]), json!([item("b", 1)])),
        ["~ s[a].name: a → b"]
    );
    assert_eq!(
        lines(
            json!([item("a", 1), item("b", 2)]),
            json!([item("b", 2), item("a", 1)])
        ),
        ["~ s (order): a, b → b, a"]
    );
}

#[test]
fn shortens_other_fields_but_never_backup_settings() {
    let added = |prefix: &'static str| {
        (0..50).map(move |n| change(&format!("{prefix}.f{n}"), Value::Null, json!(n)))
    };
    let changes = added("spec.a").chain(added("spec.backup")).collect();
    let text = report(vec![site("eu", changes)]).text(false);

    assert_eq!(text.matches("+ spec.backup.").count(), 50);
    assert_eq!(text.matches("+ spec.a.").count(), 20);
    assert!(text.contains("… 30 more lines: --details"), "{text}");

    let fields: serde_json::Map<_, _> = (0..50).map(|n| (format!("f{n}"), json!(n))).collect();
    let spec = change("spec", Value::Null, json!({"backup": fields}));
    assert_eq!(changed_lines(vec![spec]).len(), 51);
}

#[test]
fn shows_a_change_that_clusters_share_once() {
    let failover = |name: &str| {
        let changes = vec![
            change("spec.backup.pitr.enabled", json!(true), json!(false)),
            change("spec.backup.storages.b", Value::Null, storage(name)),
        ];
        site(name, changes)
    };
    let two_sites = report(vec![failover("eu"), failover("us")]);
    insta::assert_snapshot!("two_sites_short", two_sites.text(false));

    let text = report((0..200).map(|n| failover(&format!("s{n}"))).collect()).text(false);
    assert!(text.contains("# each of 200 PerconaXtraDBCluster objects\n"));
    assert_eq!(text.matches("https://minio.b.example:9000").count(), 1);
    assert_eq!(text.matches("s3.bucket: ").count(), 200);
}

#[test]
fn an_unread_secret_counts_as_unknown_only_if_git_changes_it() {
    let mut report = failover();
    assert_eq!(
        report.heading(),
        "Merging changes 1 object, 2 unchanged; no harm to backups was found"
    );

    report.roots[0].objects[3].intended_changes = vec![change("data.a", Value::Null, json!("***"))];
    assert!(report.heading().contains("1 not known"));
    assert!(report.text(false).contains("hint: --secrets metadata"));
}
