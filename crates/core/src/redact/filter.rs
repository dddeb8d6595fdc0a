//! Keeps the values that a cluster gets from Secrets out of all output.
//!
//! leeward needs some of them, such as the endpoint that it probes, and they return in Backups, logs
//! and error messages. The filter learns them from each live cluster and its declaration in Git, in
//! whichever order those are read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::declaration::Declaration;
use super::known_fields::{is_known_field, scalar_text, visit_scalars};
use super::{MIN_SECRET_LENGTH, REDACTED, Redactor};
use crate::model::cluster::Cluster;
use crate::model::helm::UnreadValues;
use crate::model::object::{BACKUP_KIND, PXC_KIND};
use crate::model::substitution::Substitution;

/// A word of this length does not occur in leeward's own text.
const MIN_DISTINCTIVE_LETTERS: usize = 16;
/// A slash in text and in HTML.
const SLASHES: [&str; 2] = ["/", "&#x2f;"];

/// Collects the values from Secrets, and redacts them.
#[derive(Default)]
pub struct SecretFilter {
    /// The clusters with values from Secrets, by name. Git may not have the namespace.
    declarations: BTreeMap<String, Vec<Declaration>>,
    /// The settings of the live clusters as JSON, by name.
    observations: BTreeMap<String, BTreeSet<String>>,
    secret_words: BTreeSet<String>,
    /// The words that Git has in clear text. Redacting one would only show that a Secret has it too.
    public_words: BTreeSet<String>,
    /// Built when it is first needed after a change.
    redactor: Option<Redactor>,
}

impl SecretFilter {
    /// Adds a cluster from Git. `substitution` is that of its Flux Kustomization.
    pub fn declare(&mut self, cluster: &Cluster, substitution: Option<&Substitution>) {
        let mut manifest = json!({"spec": {
            "backup": cluster.backup.value,
            "pxc": {"image": cluster.server.image},
        }});
        self.public_words.extend(words(&cluster.id.to_string()));
        visit_scalars(&mut manifest, "", &mut |_, scalar| {
            self.public_words.extend(words(&scalar_text(scalar)));
        });
        self.redactor = None;

        // If Git shows no substitution, a variable may come from anywhere.
        let secret_variables = match substitution {
            Some(known) => Some(known.clone()).filter(Substitution::may_have_secrets),
            None => Some(Substitution::default()),
        };
        let source = &cluster.backup_source;
        let unread_values = (source.release().zip(source.document()))
            .map(|(release, document)| UnreadValues::from_release(release, document));
        let declaration = Declaration::new(
            manifest,
            secret_variables,
            unread_values.unwrap_or_default(),
        );
        if !declaration.has_secret_fields() {
            return;
        }

        let name = &cluster.id.name;
        let declarations = self.declarations.entry(name.clone()).or_default();
        if !declarations.contains(&declaration) {
            for settings in self.observations.get(name).into_iter().flatten() {
                self.secret_words.extend(find_words(&declaration, settings));
            }
            declarations.push(declaration);
        }
    }

    /// Adds a live object of this `kind`. A Backup counts too, because it keeps the location that
    /// its storage had.
    pub fn observe(&mut self, kind: &str, object: &Value) {
        let spec = &object["spec"];
        let (name, settings) = match kind {
            PXC_KIND => (
                &object["metadata"]["name"],
                json!({"backup": spec["backup"], "pxc": {"image": spec["pxc"]["image"]}}),
            ),
            BACKUP_KIND => {
                let storage = spec["storageName"].as_str().unwrap_or_default();
                let storages = json!({storage: {"s3": object["status"]["s3"]}});
                (
                    &spec["pxcCluster"],
                    json!({"backup": {"storages": storages}}),
                )
            }
            _ => return,
        };

        let name = name.as_str().unwrap_or_default();
        let settings = json!({"spec": settings}).to_string();
        let observations = self.observations.entry(name.to_owned()).or_default();
        if !observations.contains(&settings) {
            for declaration in self.declarations.get(name).into_iter().flatten() {
                self.secret_words.extend(find_words(declaration, &settings));
                self.redactor = None;
            }
            observations.insert(settings);
        }
    }

    /// Redacts a text in any format.
    ///
    /// A bucket can be called `backups`, which is also a command and a key of leeward's JSON. So an
    /// ordinary word or a number is redacted only as a part of an address, or between backticks.
    pub fn redact(&mut self, text: &str) -> String {
        let secrets = self.secret_words.difference(&self.public_words);
        let (ordinary, distinctive): (Vec<&String>, Vec<&String>) =
            secrets.partition(|word| is_ordinary(word));
        let redactor = (self.redactor).get_or_insert_with(|| Redactor::new(distinctive));

        let text = redactor.replace_known(text, &[]);
        (ordinary.iter()).fold(text, |text, word| redact_in_addresses(&text, word))
    }
}

/// Returns the words of the live `settings` that come from Secrets.
fn find_words(declaration: &Declaration, settings: &str) -> Vec<String> {
    let mut live: Value = serde_json::from_str(settings).unwrap_or_default();
    let mut values = declaration.restore_references(&mut live);

    // Only the known fields reach a report, and there a name is needed to act on it.
    visit_scalars(&mut live, "", &mut |pointer, scalar| {
        let is_name = pointer.ends_with("/name") || pointer.ends_with("/storageName");
        let is_reported = is_known_field(pointer) && !is_name && !pointer.contains("/leeward~1");
        if is_reported && declaration.is_secret_field(pointer) {
            values.extend(scalar.as_str().map(str::to_owned));
        }
    });
    values.iter().flat_map(|value| words(value)).collect()
}

/// Splits a value where leeward splits addresses and wraps lines. It prints hosts in lower case.
/// A port is left out, because other servers have it too.
fn words(value: &str) -> Vec<String> {
    let without_scheme = value.split_once("://").map_or(value, |(_, rest)| rest);
    without_scheme
        .split(|c: char| c.is_whitespace() || matches!(c, '/' | ':' | '@'))
        .filter(|word| word.len() >= MIN_SECRET_LENGTH && word.parse::<u16>().is_err())
        .flat_map(|word| [word.to_owned(), word.to_lowercase()])
        .collect()
}

fn is_ordinary(word: &str) -> bool {
    let is_uniform = word.bytes().all(|byte| byte.is_ascii_lowercase())
        || word.bytes().all(|byte| byte.is_ascii_digit());
    is_uniform && word.len() < MIN_DISTINCTIVE_LETTERS
}

/// Redacts `word` where it is a folder, a host with a port, or a name between backticks.
fn redact_in_addresses(text: &str, word: &str) -> String {
    let is_word_character = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_');
    let mut output = String::new();
    let mut copied_to = 0;
    for (start, _) in text.match_indices(word) {
        let (before, after) = (&text[..start], &text[start + word.len()..]);
        let is_whole =
            !before.ends_with(is_word_character) && !after.starts_with(is_word_character);
        let has_port = (after.strip_prefix(':'))
            .is_some_and(|port| port.starts_with(|c: char| c.is_ascii_digit()));
        let is_quoted = before.ends_with('`') && after.starts_with('`');
        let is_folder = SLASHES
            .iter()
            .any(|slash| before.ends_with(slash) || after.starts_with(slash));

        if is_whole && (is_folder || has_port || is_quoted) {
            output.extend([&text[copied_to..start], REDACTED]);
            copied_to = start + word.len();
        }
    }
    output + &text[copied_to..]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::object::Object;
    use crate::model::path::RepoPath;

    fn manifest(endpoint: &str, bucket: &str) -> Value {
        let storage = json!({"type": "s3", "s3": {"endpointUrl": endpoint, "bucket": bucket}});
        json!({"apiVersion": "pxc.percona.com/v1", "kind": PXC_KIND,
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {"backup": {"storages": {"main": storage}}}})
    }

    fn declare(filter: &mut SecretFilter, manifest: Value, source_kind: &str) {
        let root = RepoPath::parse("site").unwrap();
        let cluster = Cluster::from_object(&root, &Object::new(manifest), None);
        let post_build = json!({"substituteFrom": [{"kind": source_kind, "name": "vars"}]});
        let substitution = Substitution::from_post_build(&post_build);
        filter.declare(&cluster.unwrap().unwrap(), substitution.as_ref());
    }

    #[test]
    fn learns_the_values_in_either_order() {
        let declared = manifest("https://${HOST}:9000", "${BUCKET}/db");
        let live = manifest("https://S3.example:9000", "dumps-7/db");

        let mut git_first = SecretFilter::default();
        declare(&mut git_first, declared.clone(), "Secret");
        git_first.observe(PXC_KIND, &live);
        let mut live_first = SecretFilter::default();
        live_first.observe(PXC_KIND, &live);
        declare(&mut live_first, declared, "Secret");

        for mut filter in [git_first, live_first] {
            let text = filter.redact("`s3.example:9000/dumps-7/db` is down");
            assert_eq!(text, "`***:9000/***/db` is down");
        }
    }

    #[test]
    fn shows_values_from_a_config_map_and_those_that_another_site_has_in_git() {
        let live = manifest("https://s3.example", "dumps");
        let mut filter = SecretFilter::default();
        filter.observe(PXC_KIND, &live);

        declare(&mut filter, manifest("${URL}", "dumps"), "ConfigMap");
        assert_eq!(filter.redact("s3.example"), "s3.example");

        declare(&mut filter, manifest("${URL}", "dumps"), "Secret");
        assert_eq!(filter.redact("s3.example"), "***");

        declare(&mut filter, live, "Secret");
        assert_eq!(filter.redact("s3.example"), "s3.example");
    }

    #[test]
    fn a_backup_reveals_an_earlier_location() {
        let mut filter = SecretFilter::default();
        declare(&mut filter, manifest("https://s3", "${BUCKET}"), "Secret");
        let backup = json!({"spec": {"pxcCluster": "db", "storageName": "main"},
            "status": {"s3": {"bucket": "dumps-6"}}});

        filter.observe(BACKUP_KIND, &backup);

        assert_eq!(filter.redact("s3://dumps-6/full"), "s3://***/full");
    }

    #[test]
    fn an_ordinary_word_is_redacted_only_in_an_address() {
        let mut filter = SecretFilter::default();
        declare(&mut filter, manifest("${URL}", "${BUCKET}"), "Secret");
        filter.observe(PXC_KIND, &manifest("http://minio:9000", "backups"));

        for (text, expected) in [
            ("minio:9000/backups/db", "***:9000/***/db"),
            ("s3&#x2f;backups)", "s3&#x2f;***)"),
            ("bucket `backups`", "bucket `***`"),
            ("leeward backups", "leeward backups"),
            (r#"{"backups": 9000}"#, r#"{"backups": 9000}"#),
            ("old/backups.txt", "old/backups.txt"),
        ] {
            assert_eq!(filter.redact(text), expected);
        }
    }
}
