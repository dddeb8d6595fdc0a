//! The forms that the address of a storage takes in messages: URLs, endpoints, hosts and paths.

use super::{Spellings, host_of};
use crate::model::backup::Storage;
use crate::model::placeholder::split_folders;
use crate::model::port_forward::ServicePort;
use crate::model::raw_url::RawUrl;
use crate::redact::REDACTED;

impl Spellings {
    /// Adds the forms of a storage's address. `shown` is the storage with templates for its settings.
    pub(super) fn add_storage(&mut self, live: &Storage, shown: &Storage) {
        let endpoint = live.endpoint();
        match (live.url_and_bucket().0, shown.url_and_bucket().0) {
            (Some(url), Some(shown_url)) if url != shown_url => {
                self.add_secret_server(&endpoint, url, shown_url);
            }
            (Some(url), _) => {
                self.add_host(&endpoint, host_of(url), host_of(url));
                for label in service_labels(&endpoint) {
                    self.add(None, &label, &label);
                }
            }
            (None, _) => {}
        }

        // The endpoint of Amazon S3 contains the region.
        if let (Some(region), Some(shown_region)) =
            (live.string_field("region"), shown.string_field("region"))
            && endpoint.starts_with(&format!("s3.{region}.amazonaws.com"))
            && !live
                .url_and_bucket()
                .0
                .is_some_and(|url| url.contains(region))
        {
            let host = host_of(&endpoint);
            self.add_host(&endpoint, host, &host.replacen(region, shown_region, 1));
        }

        for folder_of in [Storage::bucket_and_prefix, Storage::binlog_folder] {
            let [path, shown_path] = [live, shown].map(|storage| {
                let (bucket, folder) = folder_of(storage);
                format!("{bucket}/{folder}").trim_matches('/').to_owned()
            });
            self.add_path(&endpoint, &path, &shown_path);
        }
    }

    fn add_secret_server(&mut self, endpoint: &str, url: &str, shown_url: &str) {
        let (host, shown_host) = (host_of(url), host_of(shown_url));
        let shown_authority = RawUrl::new(shown_url).authority();
        self.add(
            Some(endpoint),
            url.trim_end_matches('/'),
            shown_url.trim_end_matches('/'),
        );
        self.add(
            Some(endpoint),
            RawUrl::new(url).authority(),
            shown_authority,
        );
        self.add_host(endpoint, host, shown_host);
        if host == shown_host {
            return;
        }

        // The canonical endpoint shortens the name of a Service, and that of Amazon S3.
        self.add_host(endpoint, host_of(endpoint), shown_host);
        if RawUrl::new(url).authority() != host {
            self.add(Some(endpoint), endpoint, shown_authority);
        }
        for label in service_labels(endpoint) {
            if !shown_host.split('.').any(|shown| shown == label) {
                self.add(None, &label, REDACTED);
            }
        }
    }

    fn add_host(&mut self, endpoint: &str, host: &str, shown_host: &str) {
        self.add(Some(endpoint), host, shown_host);
        if host != shown_host {
            self.add(Some(endpoint), &host.to_ascii_lowercase(), shown_host);
        }
    }

    /// Adds `BUCKET/FOLDER` and each of its parents, with and without the bucket.
    fn add_path(&mut self, endpoint: &str, path: &str, shown_path: &str) {
        let parts: Vec<&str> = path.split('/').collect();
        let shown_parts = split_folders(shown_path);
        let common_count = (parts.iter().zip(&shown_parts))
            .take_while(|(part, shown_part)| part == shown_part)
            .count();

        for start in [0, 1] {
            for end in start + 1..=parts.len() {
                let template = if parts.len() == shown_parts.len() || end <= common_count {
                    shown_parts[start..end].join("/")
                } else if start == 0 && end == parts.len() {
                    shown_path.to_owned()
                } else {
                    // A variable expands to several folders here, so no template matches only some
                    // of them. Keep the public folders, and redact the rest.
                    let common = &parts[start..common_count.max(start)];
                    [common, &[REDACTED]].concat().join("/")
                };
                self.add(Some(endpoint), &parts[start..end].join("/"), &template);
            }
        }
    }
}

/// Returns the name and the namespace of the Service at `endpoint`, which messages name separately.
fn service_labels(endpoint: &str) -> impl Iterator<Item = String> {
    let service = ServicePort::parse(endpoint, None);
    (service.into_iter()).flat_map(|service| [service.name, service.namespace])
}
