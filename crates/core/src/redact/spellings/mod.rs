//! The forms in which leeward writes a setting, each with the [template](super::template) that may
//! be shown in its place.
//!
//! A setting is looked up as a whole, so a value that is only a part of another text leaves that
//! text alone. Only [`Spellings::redact_quoted`] searches for words.

mod builder;
mod forms;
mod quoted;

use std::collections::BTreeMap;

pub(super) use builder::SpellingsBuilder;
use quoted::Finder;

use super::REDACTED;
use crate::model::location::canonical_endpoint;
use crate::model::location_template::segments;
use crate::model::raw_url::RawUrl;

#[derive(Default)]
pub(super) struct Spellings {
    /// By the text of the form.
    forms: BTreeMap<String, Vec<Spelling>>,
    finder: Finder,
    /// Without a secret form, no text has to be searched.
    has_secret_form: bool,
}

#[derive(PartialEq)]
struct Spelling {
    /// The endpoint of the storage. Two storages can have the same bucket name or region, and only
    /// one of them from a Secret.
    endpoint: Option<String>,
    /// `None` if the form may be shown.
    template: Option<String>,
    /// Whether the form is a single word that only `redact_quoted` uses. The lookup of a whole
    /// setting ignores it.
    is_only_for_quotes: bool,
}

impl Spellings {
    /// Adds a setting of the storage at `endpoint`. It is public if it equals its `template`.
    fn add(&mut self, endpoint: Option<&str>, value: &str, template: &str) {
        self.insert(
            value,
            Spelling {
                endpoint: endpoint.map(str::to_owned),
                template: (template != value).then(|| template.to_owned()),
                is_only_for_quotes: false,
            },
        );
    }

    /// Adds a name that quoted text keeps, even if a secret value is a part of it.
    fn add_public_name(&mut self, name: &str) {
        self.add_word(name, None);
    }

    /// Adds the parts of a secret value, which quoted text can have separately or encoded.
    fn add_secret_words(&mut self, value: &str) {
        let without_scheme = RawUrl::new(value).without_scheme();
        // Do not treat a port number as secret, because other servers have the same port.
        let words = without_scheme
            .split(|c: char| c.is_whitespace() || matches!(c, '/' | ':' | '@'))
            .filter(|word| word.parse::<u16>().is_err());
        for word in words {
            self.add_word(word, Some(REDACTED));
        }
    }

    fn add_word(&mut self, word: &str, template: Option<&str>) {
        self.insert(
            word,
            Spelling {
                endpoint: None,
                template: template.map(str::to_owned),
                is_only_for_quotes: true,
            },
        );
    }

    fn insert(&mut self, form: &str, spelling: Spelling) {
        let spellings = self.forms.entry(form.to_owned()).or_default();
        if !form.is_empty() && !spellings.contains(&spelling) {
            if spellings.is_empty() {
                self.finder.add(form);
            }
            self.has_secret_form |= spelling.template.is_some();
            spellings.push(spelling);
        }
    }

    /// Returns the template of a setting, a URL, an endpoint, a location or a path in a bucket, or
    /// `None` if it may be shown. `endpoint` is that of its storage, if the caller knows it.
    pub(super) fn find_template(&self, endpoint: Option<&str>, text: &str) -> Option<String> {
        let (server, path) = split_server(text);
        let has_host = !server.is_empty() && !server.ends_with(":/");
        let own_endpoint = has_host.then(|| canonical_endpoint(server));
        let endpoint = endpoint.or(own_endpoint.as_deref());

        let template = match self.find(endpoint, text) {
            Some(spelling) => spelling.template.clone()?,
            None => self.spell_server(endpoint, server) + &self.spell_path(endpoint, path),
        };
        (template != text).then_some(template)
    }

    /// `server` is `[SCHEME://]HOST[:PORT]`, where the host can begin with a bucket or be a short
    /// Service name with its namespace.
    fn spell_server(&self, endpoint: Option<&str>, server: &str) -> String {
        let spell = |form: &str| {
            let template = self.find(endpoint, form)?.template.as_deref();
            Some(template.unwrap_or(form).to_owned())
        };
        let spell_labels = |host: &str| {
            let (label, domain) = host.split_once('.')?;
            let is_bucket_or_service =
                spell(domain).is_some() || domain.rsplit('.').next() == Some("svc");
            let [label, domain] =
                [label, domain].map(|part| spell(part).unwrap_or(part.to_owned()));
            is_bucket_or_service.then(|| format!("{label}.{domain}"))
        };

        let (authority, host) = (RawUrl::new(server).authority(), host_of(server));
        let replace = |part: &str, template: String| server.replacen(part, &template, 1);
        spell(server)
            .or_else(|| Some(replace(authority, spell(authority)?)))
            .or_else(|| Some(replace(host, spell(host).or_else(|| spell_labels(host))?)))
            .unwrap_or_else(|| server.to_owned())
    }

    /// Replaces the longest known folder at the start of `path`.
    fn spell_path(&self, endpoint: Option<&str>, path: &str) -> String {
        let relative = path.trim_start_matches('/');
        let folders = || {
            let parents = relative
                .rmatch_indices('/')
                .map(|(end, _)| &relative[..end]);
            std::iter::once(relative).chain(parents)
        };
        let find = |folder| Some((folder, self.find(endpoint, folder)?));

        let on_endpoint = folders()
            .filter_map(find)
            .find(|(_, spelling)| endpoint.is_some() && spelling.endpoint.as_deref() == endpoint);
        match on_endpoint.or_else(|| folders().find_map(find)) {
            Some((
                folder,
                Spelling {
                    template: Some(template),
                    ..
                },
            )) => path.replacen(folder, template, 1),
            _ => path.to_owned(),
        }
    }

    /// Prefers the spelling of the storage at `endpoint`, and then a public one: hiding a text that
    /// Git shows would only reveal that a Secret has it too.
    fn find(&self, endpoint: Option<&str>, form: &str) -> Option<&Spelling> {
        let spellings = self.forms.get(form)?.iter();
        spellings
            .filter(|spelling| !spelling.is_only_for_quotes)
            .min_by_key(|spelling| {
                let is_elsewhere = endpoint.is_some() && spelling.endpoint.as_deref() != endpoint;
                (is_elsewhere, spelling.template.is_some())
            })
    }
}

/// Splits an address before its path. The server of `s3://BUCKET` is `s3:/`, and a path has none.
fn split_server(address: &str) -> (&str, &str) {
    let url = RawUrl::new(address);
    let host_and_port = url.authority().rsplit_once(':');
    let has_port = host_and_port.is_some_and(|(_, port)| port.parse::<u16>().is_ok());

    match url.scheme() {
        Some(scheme @ ("s3" | "azure")) => address.split_at(scheme.len() + ":/".len()),
        None if !has_port => ("", address),
        _ => (url.without_path(), url.path()),
    }
}

fn host_of(url: &str) -> &str {
    let authority = RawUrl::new(url).authority();
    match authority.split_inclusive(']').next() {
        Some(ipv6_address) if authority.starts_with('[') => ipv6_address,
        _ => segments(authority).next().unwrap_or_default(),
    }
}
