//! Checks the source code against the rules in `docs/internals/architecture.md`.

use regex::Regex;

use super::sources::{SourceFile, searchable_lines, source_files};

/// The modules that most others build on. Each may import only those before it.
const FOUNDATION: [&str; 5] = ["suggestion", "failure", "model", "redact", "lifecycle"];

/// Returns whether the top-level module `importer` may import `imported`.
fn may_import(importer: &str, imported: &str) -> bool {
    // Flux substitutes variables in the YAML that kustomize writes. That crate imports no other part.
    if importer == "model" && imported == "kustomize" {
        return true;
    }
    if let Some(position) = FOUNDATION.iter().position(|module| *module == importer) {
        return FOUNDATION[..position].contains(&imported);
    }

    let allowed: &[&str] = match importer {
        "lib" | "main" | "program" | "commands" | "kustomize" => return true,
        "workflow" => return !["cli", "commands", "console", "stand_ins"].contains(&imported),
        "state" => {
            return !["cli", "commands", "console", "stand_ins", "workflow"].contains(&imported);
        }
        "errors" | "integrity" | "net" | "stand_ins" | "system" | "threads" | "verbose" => &[],
        "advance" => &[
            "diagnose",
            "integrity",
            "next_step",
            "plan",
            "readiness",
            "report",
            "verify",
        ],
        "readiness" => &[
            "diagnose",
            "integrity",
            "plan",
            "preview",
            "render",
            "source_proof",
            "version_check",
        ],
        "backup_review" => &["discovery", "plan", "preview", "readiness", "version_check"],
        "backups" | "version_check" => &["integrity"],
        "drill" => &["diagnose", "integrity", "preview", "readiness", "render"],
        "diagnose" => &["integrity", "version_check"],
        "verify" => &[
            "diagnose",
            "discovery",
            "integrity",
            "plan",
            "preview",
            "render",
        ],
        "discovery" => &["kustomize"],
        "plan" => &["backups", "discovery", "integrity", "source_proof"],
        "source_proof" => &["discovery", "kustomize"],
        "preview" => &["discovery", "integrity", "version_check"],
        "setup" => &["discovery", "kustomize", "preview", "source_proof"],
        "render" => &["backups", "kustomize", "plan", "setup", "source_proof"],
        "fleet" => &["discovery", "preview"],
        "direct_script" => &["discovery", "fleet", "kustomize", "plan", "render"],
        "keys" => &["discovery", "fleet"],
        "next_step" => &["diagnose", "fleet", "integrity", "keys", "plan", "verify"],
        "report" => &[
            "backups",
            "diagnose",
            "integrity",
            "keys",
            "kustomize",
            "next_step",
            "plan",
            "preview",
            "readiness",
            "render",
            "setup",
            "source_proof",
            "verify",
        ],
        "git" => &["kustomize", "net", "system"],
        "kubernetes" => &["errors", "net", "threads"],
        "forge" => &["impl_as_str", "net"],
        "s3" => &["integrity", "kubernetes", "net", "threads"],
        "builder" => &["discovery", "errors", "kustomize", "system"],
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

fn is_pure(file: &SourceFile) -> bool {
    file.path.starts_with("crates/core") || file.path.starts_with("crates/kustomize")
}

fn outside_of(modules: &[&str]) -> impl Fn(&SourceFile) -> bool {
    |file| !modules.contains(&file.module.as_str())
}

#[test]
fn modules_import_only_from_lower_layers() {
    let import =
        Regex::new(r"\b(?:crate|leeward_adapters|leeward_core)::(\w+)|\bleeward_(kustomize)\b")
            .unwrap();

    let mut violations = Vec::new();
    for file in source_files() {
        for captures in import.captures_iter(&searchable_lines(&file.text).join("\n")) {
            let (_, [imported]) = captures.extract();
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
        |file| file.module == "commands" && !file.path.ends_with("dispatch.rs"),
    );
}

#[test]
fn only_state_opens_repositories_creates_builders_and_connects() {
    assert_absent(r"Repository::open\(", outside_of(&["git", "state"]));
    assert_absent(r"create_builder|[^:\w]Builder::new\(", |file| {
        !is_pure(file) && outside_of(&["builder", "state"])(file)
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
fn the_core_and_the_builder_do_no_io() {
    assert_absent(r"std::(env|fs|net|process)\b|Timestamp::now", is_pure);
    // Decompressors take their input through `std::io::Read`, also from memory.
    assert_absent(r"std::io\b", |file| {
        is_pure(file) && !file.path.ends_with("integrity/compression.rs")
    });
}

/// The mutable state of the whole process. Any other state belongs to a value, such as `Workspace`.
const MUTABLE_GLOBALS: [&str; 4] = [
    // A process has one `git` program, whose version is checked once.
    "crates/adapters/src/git/program.rs ACCEPTED",
    // It has one cloud identity.
    "crates/adapters/src/s3/cloud_credentials/mod.rs LAST_LOOKUP",
    // Settings are plain strings, which do not know their origin.
    "crates/core/src/redact/resolved.rs FILTER",
    // A process has one terminal.
    "src/console/progress.rs STATE",
];

/// Returns the names of the statics whose type allows a change after their first use.
fn find_mutable_statics(code: &str) -> Vec<&str> {
    let definition = Regex::new(r"\bstatic (?:mut )?([A-Z_0-9]+):([^=]+)=").unwrap();
    // A `OnceLock` inside a `LazyLock` only delays the computation of a constant.
    let mutable = Regex::new(r"Mutex|RwLock|Atomic|Cell|Memo|^\s*OnceLock").unwrap();

    let definitions = definition.captures_iter(code);
    definitions
        .filter(|found| mutable.is_match(&found[2]))
        .map(|found| found.get(1).unwrap().as_str())
        .collect()
}

#[test]
fn there_are_no_other_mutable_globals() {
    let mut found = Vec::new();
    for file in source_files() {
        for name in find_mutable_statics(&file.text) {
            found.push(format!("{} {name}", file.path.display()));
        }
    }

    found.sort();
    assert_eq!(found, MUTABLE_GLOBALS);
}

#[test]
fn a_lazy_constant_is_no_mutable_global() {
    let code = "static A: LazyLock<Regex> = a();
        static B: LazyLock<Mutex<u8>> = b();
        thread_local!(static C: RefCell<u8> = c());
        pub static D:
            AtomicU64 = d();";
    assert_eq!(find_mutable_statics(code), ["B", "C", "D"]);
}

#[test]
fn only_one_module_writes_files() {
    assert_absent(
        r"\bfs::(write|copy|rename|hard_link)\b|\bFile::(create|options)|\bOpenOptions\b|NamedTempFile|\.persist(_noclobber)?\(",
        |file| !file.path.ends_with("system/atomic_file.rs"),
    );
}

#[test]
fn only_adapters_use_network_libraries() {
    assert_absent(r"\bkube::", outside_of(&["kubernetes"]));
    assert_absent("reqwest", outside_of(&["forge", "net", "s3"]));
    assert_absent(
        "tokio|async |block_on",
        outside_of(&["forge", "kubernetes", "net", "s3", "stand_ins"]),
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
