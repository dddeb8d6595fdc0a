//! Checks the source code against the rules in `docs/internals/architecture.md`.

use regex::Regex;

use super::cycles::assert_no_cycles;
use super::sources::{SourceFile, searchable_lines, source_files};

/// The modules that most others build on. Each may import only those before it.
const FOUNDATION: [&str; 5] = ["suggestion", "failure", "model", "redact", "lifecycle"];

/// Returns whether the top-level module `importer` may import `imported`.
#[expect(clippy::too_many_lines, reason = "it is one table")]
fn may_import(importer: &str, imported: &str) -> bool {
    // Flux substitutes variables in the YAML that kustomize writes. That crate imports no other part.
    if importer == "model" && imported == "kustomize" {
        return true;
    }
    if let Some(position) = FOUNDATION.iter().position(|module| *module == importer) {
        return FOUNDATION[..position].contains(&imported);
    }

    let allowed: &[&str] = match importer {
        "lib" | "main" | "commands" | "kustomize" => return true,
        "workflow" => return !["cli", "commands", "console", "stand_ins"].contains(&imported),
        "compat" => &[
            "builder",
            "discovery",
            "errors",
            "fleet",
            "git",
            "integrity",
            "kubernetes",
            "kustomize",
            "plan",
            "state",
            "workflow",
        ],
        "state" => {
            return ![
                "cli",
                "commands",
                "compat",
                "console",
                "stand_ins",
                "workflow",
            ]
            .contains(&imported);
        }
        "files" => &["kustomize", "s3"],
        "atomic_file" | "backoff" | "errors" | "memo" | "parallel" | "process" | "http_client"
        | "stand_ins" | "verbose" | "integrity" => &[],
        "advance" => &[
            "diagnose",
            "integrity",
            "next",
            "plan",
            "readiness",
            "report",
            "verify",
        ],
        "readiness" => &[
            "compatibility",
            "diagnose",
            "integrity",
            "plan",
            "preview",
            "provenance",
            "render",
        ],
        "backup_review" => &["compatibility", "discovery", "plan", "preview", "readiness"],
        "backups" | "compatibility" => &["integrity"],
        "drill" => &["diagnose", "integrity", "preview", "readiness", "render"],
        "diagnose" => &["compatibility", "integrity"],
        "verify" => &[
            "diagnose",
            "discovery",
            "integrity",
            "plan",
            "preview",
            "render",
        ],
        "discovery" => &["kustomize"],
        "plan" => &["backups", "discovery", "integrity", "provenance"],
        "provenance" => &["discovery", "kustomize"],
        "preview" => &["compatibility", "discovery", "integrity"],
        "publish" => &["keys"],
        "setup" => &["discovery", "kustomize", "preview", "provenance"],
        "render" => &["backups", "kustomize", "plan", "provenance", "setup"],
        "fleet" => &["discovery", "preview"],
        "direct_script" => &["discovery", "fleet", "kustomize", "plan", "render"],
        "keys" => &["discovery", "fleet"],
        "next" => &["diagnose", "fleet", "integrity", "keys", "plan", "verify"],
        "report" => &[
            "backups",
            "diagnose",
            "integrity",
            "keys",
            "kustomize",
            "next",
            "plan",
            "preview",
            "provenance",
            "readiness",
            "render",
            "setup",
            "verify",
        ],
        "git" => &["atomic_file", "backoff", "kustomize", "process"],
        "kubernetes" => &["backoff", "errors", "http_client", "memo"],
        "forge" | "small_request" => &["backoff", "http_client"],
        "download" | "pushgateway" => &["backoff", "http_client", "small_request"],
        "s3" => &[
            "backoff",
            "http_client",
            "integrity",
            "kubernetes",
            "parallel",
            "small_request",
        ],
        "builder" => &["atomic_file", "discovery", "errors", "kustomize", "process"],
        "cli" => &[
            "builder",
            "forge",
            "kubernetes",
            "kustomize",
            "preview",
            "setup",
            "state",
        ],
        "console" => &["cli", "report"],
        other => panic!("add the module `{other}` to `may_import`"),
    };

    FOUNDATION.contains(&imported) || allowed.contains(&imported)
}

/// Asserts that no code in the selected files matches `pattern`.
#[track_caller]
fn assert_absent(pattern: &str, is_selected: impl Fn(&SourceFile) -> bool) {
    let pattern = Regex::new(pattern).unwrap();

    let mut violations = Vec::new();
    for file in source_files().into_iter().filter(is_selected) {
        for line in searchable_lines(&file.text)
            .iter()
            .filter(|line| pattern.is_match(line))
        {
            violations.push(format!("{}: {}", file.path.display(), line.trim()));
        }
    }

    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

fn outside_of(modules: &[&str]) -> impl Fn(&SourceFile) -> bool {
    |file| !modules.contains(&file.module.as_str())
}

#[test]
fn modules_import_only_from_lower_layers() {
    let import = Regex::new(r"\bcrate::(\w+)").unwrap();

    let mut violations = Vec::new();
    for file in source_files() {
        for captures in import.captures_iter(&searchable_lines(&file.text).join("\n")) {
            let imported = &captures[1];
            if imported != file.module && !may_import(&file.module, imported) {
                violations.push(format!("{} imports `{imported}`", file.path.display()));
            }
        }
    }

    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn commands_do_not_import_each_other() {
    assert_absent(
        r"(commands|super)::(advance|backups|build|demo|diagnose|drill|init|key|plan|preview|propose|rbac|status|verify|withdraw)\b",
        |file| file.module == "commands",
    );
}

#[test]
fn only_state_opens_repositories_creates_builders_and_connects() {
    assert_absent(r"Repository::open\(", outside_of(&["git", "state"]));
    assert_absent(r"create_builder|[^:\w]Builder::new\(", |file| {
        file.path.starts_with("src") && outside_of(&["builder", "state"])(file)
    });
    assert_absent("KubeClient::connect", |file| {
        !file.path.ends_with("state/sites/connections.rs")
    });
}

#[test]
fn only_state_lists_the_files_of_a_commit() {
    // The search in the history reads many commits once each, and must not keep them.
    assert_absent(r"\.walk\(\)", |file| {
        ["commands", "workflow"].contains(&file.module.as_str())
            && !file.path.ends_with("diagnose/git_history.rs")
    });
}

#[test]
fn advance_passes_values_to_other_workflows() {
    assert_absent(
        r"(Status|Diagnose|Verify)Request|SavedDiagnosis::parse|\.json\(\)",
        |file| file.path.starts_with("src/workflow/advance"),
    );
}

#[test]
fn workflows_run_parallel_work_through_one_module() {
    assert_absent("thread::scope", |file| {
        ["commands", "state", "workflow"].contains(&file.module.as_str())
    });
}

#[test]
fn workflows_and_state_have_no_import_cycles() {
    assert_no_cycles("src/state");
    assert_no_cycles("src/workflow");
}

#[test]
fn only_the_planning_workflows_import_recovery() {
    let planners = ["advance", "check", "keys", "plan", "propose", "recovery"];
    assert_absent(r"\b(workflow|super)::recovery\b", |file| {
        file.path
            .strip_prefix("src/workflow")
            .is_ok_and(|path| !planners.iter().any(|name| path.starts_with(name)))
    });
}

#[test]
fn workflows_do_not_use_clap() {
    assert_absent(r"\bclap\b", |file| file.module == "workflow");
}

#[test]
fn the_library_crates_do_no_io() {
    assert_absent(r"std::(env|fs|net|process)\b|Timestamp::now", |file| {
        file.path.starts_with("crates")
    });
    // Decompressors take their input through `std::io::Read`, also from memory.
    assert_absent(r"std::io\b", |file| {
        file.path.starts_with("crates") && !file.path.ends_with("integrity/compression.rs")
    });
}

#[test]
fn only_one_module_writes_files() {
    assert_absent(
        r"\bfs::(write|copy|rename|hard_link)\b|\bFile::(create|options)|\bOpenOptions\b|NamedTempFile|\.persist(_noclobber)?\(",
        outside_of(&["atomic_file"]),
    );
}

#[test]
fn only_adapters_use_network_libraries() {
    assert_absent(r"\bkube::", outside_of(&["kubernetes"]));
    assert_absent(
        "reqwest",
        outside_of(&[
            "download",
            "forge",
            "http_client",
            "pushgateway",
            "s3",
            "small_request",
        ]),
    );
    assert_absent(
        "tokio|async |block_on",
        outside_of(&["forge", "kubernetes", "s3", "small_request", "stand_ins"]),
    );
}

#[test]
fn suggested_commands_and_flags_are_not_written_as_strings() {
    assert_absent(r#"hint\((format!\()?"(--|git |kubectl |leeward )"#, |_| {
        true
    });
    assert_absent(r#""flux (reconcile|resume|suspend) "#, |_| true);

    // The examples in `--help` and the commands of the demo are fixed text.
    let subcommand =
        "(advance|backups|build|diagnose|drill|key|plan|preview|propose|status|verify|withdraw)";
    assert_absent(&format!(r#""leeward {subcommand}\b"#), |file| {
        file.module != "cli" && !file.path.starts_with("src/commands/demo")
    });

    // A sentence may mention a command, but not build one from values.
    assert_absent(&format!(r"`leeward {subcommand} [^`]*\{{"), |_| true);
}

#[test]
fn the_overview_of_each_crate_names_all_its_modules() {
    let declaration = Regex::new(r"(?m)^(?:pub )?mod (\w+);").unwrap();
    for file in source_files()
        .iter()
        .filter(|file| file.path.ends_with("lib.rs"))
    {
        let modules = declaration
            .captures_iter(&file.text)
            .map(|found| format!("`{}`", &found[1]));
        let missing: Vec<String> = modules.filter(|name| !file.text.contains(name)).collect();
        assert!(missing.is_empty(), "{}: {missing:?}", file.path.display());
    }
}

#[test]
fn every_file_starts_with_a_module_comment() {
    for file in source_files() {
        assert!(file.text.starts_with("//! "), "{}", file.path.display());
    }
}
