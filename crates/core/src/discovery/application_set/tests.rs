//! Expands whole sets against small trees in memory.

use leeward_kustomize::files::{Entry, Memory};
use serde_json::json;

use super::*;
use crate::model::yaml;

const THIS_REPOSITORY: &str = "here";
const LIVE: &str = "its generator `clusters` reads the live cluster";

/// A set and the tree in which it is expanded.
struct Case {
    set: Value,
    files: Memory,
    submodules: Vec<String>,
}

impl Case {
    /// Creates a set with one generator, given as YAML, and the template of its Applications' name.
    fn new(generator: &str, name: &str) -> Self {
        let set = json!({
            "apiVersion": "argoproj.io/v1alpha1",
            "kind": "ApplicationSet",
            "metadata": {"name": "all", "namespace": "argocd"},
            "spec": {
                "generators": yaml::parse_documents(generator).unwrap(),
                "template": {"metadata": {"name": name}, "spec": {}},
            },
        });
        Self {
            set,
            files: Memory::default(),
            submodules: Vec::new(),
        }
    }

    fn go(generator: &str, name: &str) -> Self {
        Self::new(generator, name).with("goTemplate", json!(true))
    }

    /// Sets a field of the set's `spec`.
    fn with(mut self, field: &str, value: Value) -> Self {
        self.set["spec"][field] = value;
        self
    }

    fn file(mut self, path: &str, text: &str) -> Self {
        self.files.0.insert(path.to_owned(), text.into());
        self
    }

    fn folders(self, folders: &[&str]) -> Self {
        let add = |case: Self, folder| case.file(&format!("{folder}/a.yaml"), "");
        folders.iter().fold(self, add)
    }

    /// Declares a cluster with the label `env`. `data` is the YAML for the values of its Secret.
    fn cluster(self, env: &str, data: &str) -> Self {
        let path = format!("clusters/{}.yaml", self.files.0.len());
        let text = format!(
            "apiVersion: v1\nkind: Secret\nmetadata:\n  name: secret\n  labels:\n    \
             argocd.argoproj.io/secret-type: cluster\n    env: {env}\n{data}\n"
        );
        self.file(&path, &text)
    }

    fn two_clusters(self) -> Self {
        self.cluster("prod", "stringData: {name: East_1, server: e}")
            .cluster("dev", "data: {name: d2VzdA==, server: dw==}")
    }

    fn expand(&self) -> Vec<GeneratedApplication> {
        let files = self.files.0.keys();
        let submodules = self.submodules.iter();
        let paths: Vec<(String, Entry)> = files
            .map(|path| (path.clone(), Entry::File { id: None }))
            .chain(submodules.map(|path| (path.clone(), Entry::Submodule)))
            .collect();

        let scan = TreeScan::read(&self.files, &paths).unwrap();
        let set = Object::new(self.set.clone());
        expand(&set, &scan, &|url| url == THIS_REPOSITORY).unwrap()
    }

    /// Returns the names, each with ` ?` if it is doubtful, or ` *` if it is also open-ended.
    fn names(&self) -> Vec<String> {
        let describe = |application: &GeneratedApplication| {
            let mark = match (&application.doubt, application.is_open_ended) {
                (None, false) => "",
                (Some(_), false) => " ?",
                (Some(_), true) => " *",
                (None, true) => " is open-ended without a doubt",
            };
            format!("{}{mark}", application.object.id.name)
        };
        self.expand().iter().map(describe).collect()
    }

    /// Returns the doubt of the last Application.
    fn doubt(&self) -> String {
        self.expand().pop().unwrap().doubt.unwrap()
    }
}

#[test]
fn folders_give_path_parameters_and_values() {
    let generator = |reference: &str| {
        format!(
            "git: {{repoURL: here, pathParamPrefix: p, values: {{v: 'v-{reference}'}}, directories: \
             [{{path: apps/old, exclude: true}}, {{path: 'apps/*'}}]}}"
        )
    };
    let fast = Case::new(
        &generator("{{p.path.basename}}"),
        "{{p.path}} {{ p.path[0] }} {{p.path.basenameNormalized}} {{values.v}}",
    );
    let go = Case::go(
        &generator("{{.p.path.basename}}"),
        "{{.p.path.path}} {{index .p.path.segments 0}} {{.p.path.basenameNormalized}} {{.values.v}}",
    );

    for case in [fast, go] {
        let case = case.folders(&["apps/My_DB/eu", "apps/old", "apps/.git"]);
        assert_eq!(case.names(), ["apps/My_DB apps my-db v-My_DB"]);
    }
}

#[test]
fn files_give_their_content_and_their_name() {
    let generator =
        "git: {repoURL: here, files: [{path: '*.json'}, {path: 'old/*', exclude: true}]}";
    let fast = Case::new(
        generator,
        "{{db.ports.0}} {{path}} {{path.filenameNormalized}}",
    );
    let go = Case::go(
        generator,
        "{{index .db.ports 0}} {{.path.path}} {{.path.filenameNormalized}}",
    );

    for case in [fast, go] {
        let case = case
            .file("A_1.json", "db: {ports: [1]}\n---\nignored: true")
            .file("a/b/c.json", "[db: {ports: [2]}, db: {ports: [3]}]")
            .file("old/c.json", "db: {ports: [4]}");
        assert_eq!(
            case.names(),
            ["1 . a-1.json", "2 a/b c.json", "3 a/b c.json"]
        );
    }
}

#[test]
fn a_git_generator_is_open_ended_only_for_what_it_cannot_read() {
    let folders = |url: &str| {
        let generator =
            format!("git: {{repoURL: {url}, directories: [path: '*/*'], values: {{a: b}}}}");
        Case::new(&generator, "{{path}}-{{values.a}}")
    };
    assert!(folders("here").names().is_empty());
    assert_eq!(folders("other").folders(&["a/b"]).names(), ["{{path}}-b *"]);

    let mut case = folders("here");
    case.submodules.push("vendor".to_owned());
    assert_eq!(
        case.doubt(),
        "its generator `git` reads the submodule `vendor`"
    );

    let case = Case::new("git: {repoURL: here, files: [path: '*']}", "{{path}}")
        .file("a/empty.yaml", "")
        .file("b/broken.yaml", "[");
    assert_eq!(case.names(), ["a", "{{path}} *"]);
    assert!(case.doubt().starts_with("`b/broken.yaml` cannot be read"));
}

#[test]
fn a_list_has_elements_and_elements_in_yaml() {
    let case = Case::new(
        "list: {elements: [{a: x, values: {b: z}}], elementsYaml: '[{a: w, values.b: v}]'}",
        "{{a}}{{values.b}}",
    );
    assert_eq!(case.names(), ["xz", "wv"]);
    assert!(Case::new("list: {elements: []}", "a").names().is_empty());
}

#[test]
fn selectors_filter_outputs() {
    for (selector, expected) in [
        ("matchLabels: {site.env: prod}", "a"),
        (
            "matchExpressions: [{key: site.env, operator: In, values: [prod, dev]}]",
            "a b",
        ),
        (
            "matchExpressions: [{key: site.env, operator: NotIn, values: [prod]}]",
            "b c",
        ),
        (
            "matchExpressions: [{key: site.env, operator: Exists}]",
            "a b",
        ),
        (
            "matchExpressions: [{key: site.env, operator: DoesNotExist}]",
            "c",
        ),
    ] {
        let generator = format!(
            "list: {{elements: [{{id: a, site: {{env: prod}}}}, {{id: b, site: {{env: dev}}}}, \
             {{id: c}}]}}\nselector: {{{selector}}}"
        );
        let names = Case::go(&generator, "{{.id}}").names();
        assert_eq!(names.join(" "), expected, "{selector}");
    }

    let case = Case::new("clusters: {}\nselector: {matchLabels: {name: a}}", "x");
    assert_eq!(case.names(), ["x *"]);
}

#[test]
fn declared_clusters_are_exact() {
    let all = Case::new("clusters: {}", "{{nameNormalized}} {{server}}");
    assert_eq!(
        all.two_clusters().two_clusters().names(),
        [
            "east-1 e",
            "west w",
            "in-cluster https://kubernetes.default.svc"
        ]
    );

    let selected = Case::go(
        "clusters: {selector: {matchLabels: {env: dev}}, values: {a: '{{.name}}'}}",
        "{{.values.a}}-{{.metadata.labels.env}}",
    );
    assert_eq!(selected.two_clusters().names(), ["west-dev"]);

    let renamed = Case::new("clusters: {}", "{{name}}").cluster(
        "prod",
        "stringData: {name: hub, server: 'https://kubernetes.default.svc'}",
    );
    assert_eq!(renamed.names(), ["hub"]);

    let list = Case::go("clusters: {flatList: true}", "{{(index .clusters 1).name}}");
    assert_eq!(list.two_clusters().names(), ["west"]);
}

#[test]
fn clusters_that_git_does_not_show_are_doubtful() {
    let production = || {
        Case::new(
            "clusters: {selector: {matchLabels: {env: prod}}}",
            "{{name}}-{{metadata.labels.env}}",
        )
    };
    let undeclared = production().cluster("dev", "stringData: {name: a, server: a}");
    assert_eq!(undeclared.names(), ["{{name}}-prod *"]);
    assert_eq!(undeclared.doubt(), LIVE);

    let encrypted = production().cluster("prod", "stringData: {name: 'ENC[AES256_GCM,data:]'}");
    assert_eq!(encrypted.names(), ["{{name}}-prod ?"]);

    let sealed = production().file(
        "sealed.yaml",
        "kind: SealedSecret\nspec: {template: {metadata: {labels: {env: prod, \
         argocd.argoproj.io/secret-type: cluster}}}}",
    );
    assert_eq!(sealed.names(), ["{{name}}-prod ?"]);

    let templated = production().two_clusters().cluster("prod", "{{- end }}");
    assert_eq!(templated.names(), ["East_1-prod", "{{name}}-prod *"]);

    let conflicting = production()
        .two_clusters()
        .cluster("prod", "stringData: {name: East_1, server: other}");
    assert_eq!(conflicting.names(), ["East_1-prod ?", "East_1-prod ?"]);
}

#[test]
fn the_second_generator_of_a_matrix_uses_the_parameters_of_the_first() {
    let case = Case::go(
        "matrix: {generators: [list: {elements: [env: dev, env: prod, env: none]}, git: {repoURL: \
         here, directories: [path: '{{.env}}/*'], values: {id: '{{.path.basename}}'}}]}",
        "{{.env}}-{{.values.id}}",
    );
    assert_eq!(
        case.folders(&["dev/a", "prod/b", "prod/c"]).names(),
        ["dev-a", "prod-b", "prod-c"]
    );
}

#[test]
fn a_matrix_keeps_what_it_knows_beside_live_clusters() {
    let generator = "matrix: {generators: [clusters: {}, list: {elements: [app: a, app: b]}]}";
    let case = Case::go(generator, "{{.name}}-{{.app}}");
    assert_eq!(case.names(), ["{{.name}}-a *", "{{.name}}-b *"]);
    assert_eq!(case.doubt(), LIVE);

    let case = Case::new(
        "matrix: {generators: [clusters: {}, git: {repoURL: here, directories: [path: '{{name}}']}]}",
        "{{path}}",
    );
    assert_eq!(case.names(), ["{{path}} *"]);
    assert_eq!(case.doubt(), LIVE);
}

#[test]
fn only_go_templates_let_the_first_generator_of_a_matrix_win() {
    let generator = "matrix: {generators: [list: {elements: [a: x]}, list: {elements: [a: z]}]}";
    assert_eq!(Case::go(generator, "{{.a}}").names(), ["x"]);
    assert_eq!(Case::new(generator, "{{a}}").names(), ["x ?"]);
}

#[test]
fn a_merge_overrides_outputs_with_the_same_key() {
    let generator = "merge: {mergeKeys: [name], generators: [clusters: {values: {dir: default}}, \
                     list: {elements: [{name: west, values.dir: w}, {name: north, values.dir: n}]}]}";
    let case = || Case::new(generator, "{{name}}-{{values.dir}}");

    assert_eq!(
        case().two_clusters().names(),
        ["East_1-default", "west-w", "in-cluster-default"]
    );
    assert_eq!(
        case().names(),
        ["{{name}}-default *", "west-w ?", "north-n ?"]
    );
}

#[test]
fn a_merge_with_live_overrides_yields_both_variants() {
    let case = Case::go(
        "merge: {mergeKeys: [name], generators: [list: {elements: [{name: a, values: {x: p, z: q}}]}, \
         clusters: {values: {x: r}}]}",
        "{{.name}}-{{.values.x}}{{.values.z}}",
    );
    assert_eq!(case.names(), ["a-pq ?", "a-rq ?"]);
}

#[test]
fn the_application_gets_the_generators_template_and_the_sets_namespace() {
    let template = json!({
        "metadata": {"name": "{{a}}", "namespace": "other", "labels": {"{{a}}": "1"}},
        "spec": {"project": "p", "source": {"path": "set", "helm": {"values": "{{ $labels.job }}"}}},
    });
    let case = Case::new(
        "list: {elements: [a: x], template: {metadata: {}, spec: {project: '', source: {path: own}}}}",
        "",
    )
    .with("template", template);
    let expected = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {
            "name": "x",
            "namespace": "argocd",
            "labels": {"x": "1"},
            "finalizers": ["resources-finalizer.argocd.argoproj.io"],
        },
        "spec": {"project": "p", "source": {"path": "own", "helm": {"values": "{{ $labels.job }}"}}},
    });
    assert_eq!(case.names(), ["x"]);
    assert_eq!(case.expand()[0].object.value, expected);

    let case = case.with("syncPolicy", json!({"preserveResourcesOnDeletion": true}));
    assert!(case.expand()[0].object.value["metadata"]["finalizers"].is_null());
}

#[test]
fn doubts_name_their_cause() {
    let list = "list: {elements: [a: x]}";
    for (case, expected) in [
        (
            Case::go(list, "{{.a | lower}}"),
            "its template calls the function `lower`",
        ),
        (
            Case::new(list, "a").with("templatePatch", json!("spec: {}")),
            "it has a `templatePatch`",
        ),
        (
            Case::go(list, "{{.b}}").with("goTemplateOptions", json!(["missingkey=error"])),
            "its template uses the parameter `b`, which no generator sets",
        ),
        (
            Case::new(list, "{{.a}}"),
            "no generator sets the parameter in `{{.a}}`",
        ),
        (
            Case::new("pullRequest: {}", "a"),
            "its generator `pullRequest` reads a service outside Git",
        ),
        (
            Case::go(
                &format!(
                    "matrix: {{generators: [{list}, list: {{elementsYaml: '{{{{toJson .a}}}}'}}]}}"
                ),
                "a",
            ),
            "its generator calls the function `toJson`",
        ),
        (
            Case::new("list: {elements: [a: x, a: z]}", "a"),
            "Argo CD rejects it because several Applications are named `a`",
        ),
        (
            Case::new("list: {elements: [a: 1]}", "a"),
            "Argo CD rejects it because `a` in its list is not a string",
        ),
        (
            Case::new(
                &format!(
                    "merge: {{mergeKeys: [b], generators: [{list}, list: {{elements: [a: x, a: z]}}]}}"
                ),
                "a",
            ),
            "Argo CD rejects it because its `mergeKeys` do not tell all results apart",
        ),
        (
            Case::new(&format!("matrix: {{generators: [{list}]}}"), "a"),
            "Argo CD rejects it because its matrix does not have two generators",
        ),
    ] {
        assert_eq!(case.doubt(), expected);
    }
}

#[test]
fn applications_beyond_the_limit_become_one_open_ended_application() {
    let list = |name: &str| {
        let elements: Vec<Value> = (0..101).map(|id| json!({name: id.to_string()})).collect();
        json!({"list": {"elements": elements}})
    };
    let matrix = json!({"matrix": {"generators": [list("a"), list("b")]}});
    let names = Case::new(&matrix.to_string(), "{{a}}-{{b}}").names();

    assert_eq!(names.len(), MAX_APPLICATIONS + 1);
    assert_eq!(names[MAX_APPLICATIONS - 1..], ["99-0", "{{a}}-{{b}} *"]);
}
