//! Tests the spellings that the filter learns from Git and from live objects.

use proptest::prelude::*;

use super::*;
use crate::model::object::Object;
use crate::model::object::{BACKUP_KIND, PXC_KIND};
use crate::model::path::RepoPath;
use crate::redact::template;

const CONFIG: &str = "version: 1\ntargets:\n  spare: {type: s3, endpoint: 'https://s3-dr.corp.example', \
    bucket: backups, region: us-east-1, credentialsSecret: spare}\n";

fn manifest(s3: &Value) -> Value {
    json!({"apiVersion": "pxc.percona.com/v1", "kind": PXC_KIND,
        "metadata": {"name": "db", "namespace": "shop"},
        "spec": {"backup": {"storages": {"main": {"type": "s3", "s3": s3}}}}})
}

fn at(endpoint: &str, bucket: &str) -> Value {
    json!({"endpointUrl": endpoint, "bucket": bucket})
}

fn declare(filter: &mut SecretFilter, s3: &Value, source_kind: &str) {
    let root = RepoPath::parse("site").unwrap();
    let cluster = Cluster::from_object(&root, &Object::new(manifest(s3)), None);
    let post_build = json!({"substituteFrom": [{"kind": source_kind, "name": "vars"}]});
    let substitution = Substitution::from_post_build(&post_build);
    filter.declare(&cluster.unwrap().unwrap(), substitution.as_ref());
}

/// Returns a filter for a storage that Flux fills in from a Secret, and the target of [`CONFIG`].
fn filter_for(declared: &Value, live: &Value) -> SecretFilter {
    let mut filter = SecretFilter::default();
    filter.declare_targets(&Config::parse(CONFIG).unwrap());
    declare(&mut filter, declared, "Secret");
    filter.observe(PXC_KIND, &manifest(live));
    filter
}

fn observe_backup(filter: &mut SecretFilter, storage: &str, status: &Value) {
    let backup = json!({"metadata": {"namespace": "shop"},
        "spec": {"pxcCluster": "db", "storageName": storage}, "status": status});
    filter.observe(BACKUP_KIND, &backup);
}

fn show(filter: &mut SecretFilter, endpoint: Option<&str>, text: &str) -> String {
    let template = filter.find_template(endpoint, text);
    template.map_or_else(|| text.to_owned(), |text| template::display(&text))
}

#[track_caller]
fn assert_shown(filter: &mut SecretFilter, cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(show(filter, None, text), *expected);
    }
}

#[test]
fn learns_the_values_in_either_order() {
    let declared = at("https://${HOST}:9000", "${BUCKET}/db");
    let live = at("https://S3.example:9000", "dumps-7/db");

    let mut live_first = SecretFilter::default();
    live_first.observe(PXC_KIND, &manifest(&live));
    declare(&mut live_first, &declared, "Secret");

    for mut filter in [filter_for(&declared, &live), live_first] {
        let shown = show(&mut filter, None, "s3.example:9000/dumps-7/db");
        assert_eq!(shown, "${HOST}:9000/${BUCKET}/db");
    }
}

#[test]
fn a_lookup_between_two_reads_changes_no_later_result() {
    let backup = json!({"s3": at("https://s3", "dumps/prod-eu")});
    let steps: [&dyn Fn(&mut SecretFilter); 3] = [
        &|filter| declare(filter, &at("https://s3", "dumps/${SITE}"), "Secret"),
        &|filter| filter.observe(PXC_KIND, &manifest(&at("https://s3", "dumps/prod-eu"))),
        &|filter| observe_backup(filter, "main", &backup),
    ];

    for order in [
        [0, 1, 2],
        [0, 2, 1],
        [1, 0, 2],
        [1, 2, 0],
        [2, 0, 1],
        [2, 1, 0],
    ] {
        let mut filter = SecretFilter::default();
        filter.declare_unread_root();
        for index in order {
            steps[index](&mut filter);
            filter.redact("dumps/prod-eu");
        }

        assert_eq!(
            filter.redact("no dumps/prod-eu"),
            "no dumps/${SITE}",
            "{order:?}"
        );
        assert_shown(&mut filter, &[("dumps/prod-eu", "dumps/${SITE}")]);
    }
}

#[test]
fn every_form_of_an_address_has_the_spelling_of_git() {
    let mut filter = filter_for(
        &at("https://s3.${DOMAIN}", "dumps-${ACCOUNT}/db"),
        &at("https://s3.corp.example", "dumps-4815/db"),
    );

    assert_shown(
        &mut filter,
        &[
            ("https://s3.corp.example", "https://s3.${DOMAIN}"),
            ("http://s3.corp.example/", "http://s3.${DOMAIN}/"),
            (
                "s3.corp.example:443/dumps-4815/db",
                "s3.${DOMAIN}:443/dumps-${ACCOUNT}/db",
            ),
            (
                "https://dumps-4815.s3.corp.example/db",
                "https://dumps-${ACCOUNT}.s3.${DOMAIN}/db",
            ),
            (
                "s3://dumps-4815/db/db-1-full",
                "s3://dumps-${ACCOUNT}/db/db-1-full",
            ),
            ("dumps-4815", "dumps-${ACCOUNT}"),
            (
                "https://s3-dr.corp.example/backups",
                "https://s3-dr.corp.example/backups",
            ),
            (
                "http://git.corp.example:3000/4815",
                "http://git.corp.example:3000/4815",
            ),
        ],
    );
}

#[test]
fn a_service_is_hidden_under_each_of_its_names() {
    let mut filter = filter_for(
        &at("http://${HOST}:9000", "dumps"),
        &at("http://store-7.team-42.svc.cluster.local:9000", "dumps"),
    );
    assert_shown(
        &mut filter,
        &[
            ("store-7.team-42.svc:9000/dumps", "${HOST}:9000/dumps"),
            ("store-7", "***"),
            ("team-42", "***"),
        ],
    );

    let mut filter = filter_for(&at("${URL}", "dumps"), &at("http://s7:9000", "dumps"));
    assert_shown(
        &mut filter,
        &[
            ("http://s7:9000/dumps", "${URL}/dumps"),
            ("s7.shop.svc:9000", "${URL}.shop.svc:9000"),
        ],
    );
}

#[test]
fn the_endpoint_of_amazon_s3_hides_its_region() {
    let storage = |region: &str| json!({"bucket": "dumps", "region": region});
    let mut filter = filter_for(&storage("${REGION}"), &storage("eu-north-1"));

    let shown = show(&mut filter, None, "s3.eu-north-1.amazonaws.com:443/dumps");

    assert_eq!(shown, "s3.${REGION}.amazonaws.com:443/dumps");
}

#[test]
fn a_variable_with_several_folders_hides_each_part() {
    let mut filter = filter_for(&at("https://s3", "${PATH_1}"), &at("https://s3", "a/b/c"));

    assert_shown(
        &mut filter,
        &[
            ("s3://a/b/c/full", "s3://${PATH_1}/full"),
            ("a", "***"),
            ("b/c/full", "***/full"),
        ],
    );
}

#[test]
fn the_storage_decides_about_a_value_that_the_target_has_too() {
    let storage = |bucket: &str, region: &str| json!({"endpointUrl": "https://s3.example", "bucket": bucket, "region": region});
    let mut filter = filter_for(
        &storage("${BUCKET}", "${REGION}"),
        &storage("backups", "us-east-1"),
    );

    for (endpoint, expected) in [
        ("s3.example:443", ["s3://${BUCKET}/full", "${REGION}"]),
        ("s3-dr.corp.example:443", ["s3://backups/full", "us-east-1"]),
    ] {
        let shown =
            ["s3://backups/full", "us-east-1"].map(|text| show(&mut filter, Some(endpoint), text));
        assert_eq!(shown, expected);
    }
}

#[test]
fn shows_values_from_a_config_map() {
    let mut filter = SecretFilter::default();
    filter.observe(PXC_KIND, &manifest(&at("https://s3.example", "dumps")));
    declare(&mut filter, &at("${URL}", "dumps"), "ConfigMap");

    assert_shown(&mut filter, &[("https://s3.example", "https://s3.example")]);
}

#[test]
fn each_site_gets_the_declaration_that_explains_it() {
    let literal = at("https://s3.us.example", "dumps");
    let mut filter = filter_for(
        &at("https://s3.${DOMAIN}", "dumps"),
        &at("https://s3.eu.example", "dumps"),
    );
    declare(&mut filter, &literal, "Secret");
    filter.observe(PXC_KIND, &manifest(&literal));

    assert_shown(
        &mut filter,
        &[
            ("s3.eu.example:443", "s3.${DOMAIN}:443"),
            ("s3.us.example:443", "s3.us.example:443"),
        ],
    );
}

#[test]
fn a_cluster_outside_git_does_not_reveal_a_shared_server() {
    let live = at("https://s3.hidden.example", "dumps");
    let mut filter = filter_for(&at("https://s3.${DOMAIN}", "dumps"), &live);
    let mut other = manifest(&live);
    other["metadata"]["name"] = "another".into();
    filter.observe(PXC_KIND, &other);
    observe_backup(&mut filter, "earlier", &json!({"s3": live}));

    assert_shown(
        &mut filter,
        &[("s3.hidden.example:443", "s3.${DOMAIN}:443")],
    );
}

#[test]
fn an_address_that_git_lacks_is_secret_if_a_secret_may_have_supplied_it() {
    let live = at("https://patched.example", "dumps");
    let patched = filter_for(&at("https://s3.example", "dumps"), &live);

    let mut unread = SecretFilter::default();
    unread.declare_all_roots();
    unread.observe(PXC_KIND, &manifest(&live));
    assert_eq!(unread.find_template(None, "patched.example:443"), None);
    unread.declare_unread_root();

    for mut filter in [patched, unread] {
        let template = filter.find_template(None, "https://patched.example");
        assert_eq!(template.unwrap(), "${HIDDEN_MAIN_ENDPOINTURL}");
        assert_shown(&mut filter, &[("patched.example:443", "***:443")]);
    }
}

#[test]
fn a_folder_on_the_target_keeps_the_variables_that_leeward_has_copied() {
    let mut filter = filter_for(
        &at("http://s3.${DOMAIN}:9000", "${BUCKET}"),
        &at("http://s3.hidden.example:9000", "dumps/prod-eu"),
    );
    for folder in ["backups/db/s3.hidden.example", "backups/db/prod-eu"] {
        let status = json!({"s3": at("https://s3-dr.corp.example", folder)});
        observe_backup(&mut filter, "spare", &status);
    }

    assert_shown(
        &mut filter,
        &[
            (
                "s3://backups/db/s3.hidden.example/full",
                "s3://backups/db/s3.${DOMAIN}/full",
            ),
            ("s3://backups/db/prod-eu/full", "s3://backups/db/***/full"),
            ("s3://backups/db/other/full", "s3://backups/db/other/full"),
        ],
    );
}

#[test]
fn a_folder_on_the_target_keeps_the_names_from_git() {
    // The target's bucket, the root and the cluster have these names too.
    let mut filter = filter_for(
        &at("https://s3", "${A}/${B}/${C}"),
        &at("https://s3", "backups/site/db"),
    );
    let s3 = at(
        "https://s3-dr.corp.example",
        "backups/site/db/backups/site/db",
    );
    observe_backup(&mut filter, "spare", &json!({"s3": s3}));

    assert_shown(
        &mut filter,
        &[(
            "s3-dr.corp.example:443/backups/site/db/backups/site/db",
            "s3-dr.corp.example:443/backups/site/db/${A}/${B}/${C}",
        )],
    );
}

#[test]
fn an_earlier_value_gets_a_variable_of_its_own() {
    let mut filter = filter_for(
        &at("https://s3", "dumps/${SITE}"),
        &at("https://s3", "dumps/east"),
    );
    let mut s3 = at("https://s3", "dumps/west");
    s3["credentialsSecret"] = "west-keys".into();
    observe_backup(&mut filter, "main", &json!({"s3": s3}));

    let templates = ["dumps/east", "dumps/west", "west-keys"]
        .map(|text| filter.find_template(None, text).unwrap());

    assert_eq!(
        templates,
        [
            "dumps/${SITE}",
            "${HIDDEN_MAIN_BUCKET}",
            "${HIDDEN_MAIN_CREDENTIALSSECRET}"
        ]
    );
}

#[test]
fn backups_reveal_earlier_locations() {
    let mut filter = filter_for(
        &at("https://s3", "dumps/${SITE}"),
        &at("https://s3", "dumps/prod-eu"),
    );
    observe_backup(
        &mut filter,
        "old",
        &json!({"s3": at("https://s3", "dumps-5")}),
    );
    observe_backup(
        &mut filter,
        "old",
        &json!({"s3": at("https://s3", "dumps-6")}),
    );
    let on_target = at("https://s3-dr.corp.example", "backups/prod-eu/shop/db");
    observe_backup(&mut filter, "spare", &json!({"s3": on_target}));

    assert_shown(
        &mut filter,
        &[
            ("s3://dumps-6/db-1-full", "s3://***/db-1-full"),
            (
                "s3://backups/prod-eu/shop/db/full",
                "s3://backups/${SITE}/shop/db/full",
            ),
        ],
    );
    let templates = ["dumps-5", "dumps-6"].map(|bucket| filter.find_template(None, bucket));
    assert!(
        templates[0].is_some() && templates[0] != templates[1],
        "{templates:?}"
    );
}

#[test]
fn quoted_text_loses_the_values_and_keeps_the_names_of_git() {
    let mut filter = filter_for(
        &at("https://s3.${DOMAIN}", "dumps-${ACCOUNT}/${FOLDER}"),
        &at("https://s3.corp.example", "dumps-481516/shop"),
    );

    for (text, expected) in [
        (
            "Head \"https://S3.corp.example/dumps-481516/\"",
            "Head \"https://s3.${DOMAIN}/dumps-${ACCOUNT}/\"",
        ),
        (
            "prefix=x%2F481516%2F, arn:aws:iam::481516:user",
            "prefix=x%2F***%2F, arn:aws:iam::***:user",
        ),
        (
            "s3://dumps-481516/shop/full",
            "s3://dumps-${ACCOUNT}/${FOLDER}/full",
        ),
        ("lookup vault.corp.example", "lookup vault.***"),
        ("lookup s3-dr.corp.example", "lookup s3-dr.corp.example"),
        ("pod shop/db, 94815162 bytes", "pod shop/db, 94815162 bytes"),
    ] {
        assert_eq!(filter.redact(text), expected);
    }
}

const ADDRESS: &str = "s3.live.example:443/dumps-7";
const HIDDEN_ADDRESS: &str = "***:443/***";

fn live_storage() -> Value {
    at("https://s3.live.example", "dumps-7")
}

/// Returns a cluster at [`ADDRESS`] that the Kustomization `owner` has applied.
fn applied_by(owner: &str) -> Value {
    let mut cluster = manifest(&live_storage());
    cluster["metadata"]["labels"] = json!({"kustomize.toolkit.fluxcd.io/name": owner,
        "kustomize.toolkit.fluxcd.io/namespace": "flux-system"});
    cluster
}

/// Returns a filter that has read all of Git, where the cluster has another address.
fn filter_with_owner(owner: Option<&str>) -> SecretFilter {
    let object = Object::new(manifest(&at("https://s3.git.example", "dumps")));
    let cluster = Cluster::from_object(&RepoPath::parse("site").unwrap(), &object, None);
    let cluster = cluster.unwrap().unwrap();

    let mut filter = SecretFilter::default();
    match owner {
        Some(name) => {
            let owner = json!({"kind": "Kustomization", "metadata": {"name": name}, "spec": {}});
            filter.declare_owned(&cluster, &owner, None);
        }
        None => filter.declare(&cluster, None),
    }
    filter.declare_all_roots();
    filter
}

#[test]
fn nothing_is_shown_before_git_is_read() {
    let mut filter = SecretFilter::default();
    filter.observe(PXC_KIND, &manifest(&live_storage()));
    assert_shown(&mut filter, &[(ADDRESS, HIDDEN_ADDRESS)]);
    assert_eq!(filter.redact("no bucket dumps-7"), "no bucket ***");

    filter.declare_all_roots();
    assert_shown(&mut filter, &[(ADDRESS, ADDRESS)]);
}

#[test]
fn an_owner_in_git_vouches_only_for_the_object_that_it_applies() {
    for (owner, expected) in [
        (Some("site"), ADDRESS),
        (Some("other"), HIDDEN_ADDRESS),
        (None, HIDDEN_ADDRESS),
    ] {
        let mut filter = filter_with_owner(owner);
        filter.observe(PXC_KIND, &applied_by("site"));

        assert_shown(&mut filter, &[(ADDRESS, expected)]);
        let is_hidden = expected != ADDRESS;
        assert_eq!(filter.needs_owners(&applied_by("site")), is_hidden);
        assert_eq!(filter.list_unknown_sources().contains("shop/db"), is_hidden);
    }
}

#[test]
fn the_live_owner_decides_for_a_cluster_and_its_backups() {
    let earlier = json!({"s3": at("https://s3.live.example", "dumps-6")});
    let azure = json!({"azure": {"container": "blobs-5"}});

    for source in [Source::Public, Source::Unknown, Source::Secret] {
        let mut filter = filter_with_owner(None);
        observe_backup(&mut filter, "main", &earlier);
        observe_backup(&mut filter, "blobs", &azure);
        assert_shown(&mut filter, &[("dumps-6", "***")]);
        filter.observe(PXC_KIND, &applied_by("site"));
        assert_shown(&mut filter, &[(ADDRESS, HIDDEN_ADDRESS)]);

        filter.add_traced_source(&applied_by("site"), source);

        for text in [ADDRESS, "dumps-6", "blobs-5"] {
            let is_shown = show(&mut filter, None, text) == text;
            assert_eq!(is_shown, source.is_public(), "{text}: {source:?}");
        }
        assert!(!filter.needs_owners(&applied_by("site")));
    }
}

#[test]
fn a_backup_without_a_cluster_hides_only_its_own_values() {
    let mut filter = SecretFilter::default();
    filter.declare_all_roots();
    let status = json!({"s3": at("https://s3.live.example", "gone-3")});
    observe_backup(&mut filter, "main", &status);
    assert_shown(&mut filter, &[("s3.live.example:443", "***:443")]);

    let mut other = manifest(&live_storage());
    other["metadata"]["name"] = "another".into();
    filter.observe(PXC_KIND, &other);

    assert_shown(&mut filter, &[(ADDRESS, ADDRESS), ("gone-3", "***")]);
}

#[test]
fn settings_in_git_and_on_a_target_need_no_source() {
    let on_target = "s3-dr.corp.example:443/backups/shop/db";
    let mut cluster = applied_by("site");
    let mut filter = SecretFilter::default();
    filter.declare_targets(&Config::parse(CONFIG).unwrap());
    filter.declare_settings(&BackupSpec::from_value(&cluster["spec"]["backup"]).unwrap());
    filter.declare_all_roots();
    cluster["spec"]["backup"]["storages"]["spare"] =
        json!({"type": "s3", "s3": at("https://s3-dr.corp.example", "backups/shop/db")});

    filter.observe(PXC_KIND, &cluster);

    assert_shown(&mut filter, &[(ADDRESS, ADDRESS), (on_target, on_target)]);
    assert_eq!(filter.list_unknown_sources(), BTreeSet::new());
}

#[test]
fn a_folder_on_the_target_hides_what_an_unread_root_may_have_copied() {
    let mut filter = SecretFilter::default();
    filter.declare_targets(&Config::parse(CONFIG).unwrap());
    filter.declare_unread_root();
    filter.observe(PXC_KIND, &applied_by("site"));
    let s3 = at("https://s3-dr.corp.example", "backups/site/db/dumps-7");

    observe_backup(&mut filter, "spare", &json!({"s3": s3}));

    let folder = "s3://backups/site/db/dumps-7/full";
    assert_shown(&mut filter, &[(folder, "s3://backups/site/db/***/full")]);
}

proptest! {
    #[test]
    fn an_address_does_not_depend_on_the_value(value in "[a-z]{2,12}|[0-9]{2,12}") {
        let mut filter = filter_for(
            &at("https://s3.${V}.example:9000", "a-${V}/${V}.b"),
            &at(&format!("https://s3.{value}.example:9000"), &format!("a-{value}/{value}.b")),
        );

        for template in [
            "s3.${V}.example:9000/a-${V}/${V}.b/full",
            "https://s3.${V}.example:9000/a-${V}/",
            "s3://a-${V}/${V}.b/full",
        ] {
            let text = template.replace("${V}", &value);
            prop_assert_eq!(show(&mut filter, None, &text), template);
            let quoted = filter.redact(&text);
            prop_assert_eq!(quoted, template);
        }

        let link = format!("https://git.{value}.example/{value}/pulls/1");
        prop_assert_eq!(show(&mut filter, None, &link), link);
    }

    #[test]
    fn any_text_can_be_looked_up(text in "[a-c:/\\[\\]%@.${}é]{0,16}", live in "[a-c:/\\[\\].é]{0,12}") {
        let mut filter = filter_for(&at("${A}", "${B}"), &at(&live, &live));

        let is_changed = filter.find_template(None, &text).is_some() || filter.redact(&text) != text;

        prop_assert!(!is_changed || !live.is_empty());
    }
}
