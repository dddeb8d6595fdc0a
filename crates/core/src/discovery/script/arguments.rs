//! Separates the flags of a `helm`, `kubectl` or `argocd` command from its operands.

/// The flags that take no value. Any other flag takes the next word, unless that is a flag too.
const SWITCHES: &str = "-i -g -R --install --atomic --wait --wait-for-jobs --create-namespace \
    --debug --devel --dry-run --force --force-conflicts --force-replace --cleanup-on-fail \
    --dependency-update --generate-name --no-hooks --skip-crds --replace --reset-values \
    --reuse-values --reset-then-reuse-values --rollback-on-failure --take-ownership --verify \
    --insecure-skip-tls-verify --kube-insecure-skip-tls-verify --disable-openapi-validation \
    --skip-schema-validation --render-subchart-notes --hide-notes --plain-http --pass-credentials \
    --recursive --server-side --directory-recurse";
/// The commands whose arguments are only text.
const PRINTERS: [&str; 4] = ["echo", "printf", "log", "info"];

#[derive(Default)]
pub(super) struct Arguments<'a> {
    pub(super) operands: Vec<&'a str>,
    /// A switch has an empty value.
    flags: Vec<(&'a str, &'a str)>,
}

impl<'a> Arguments<'a> {
    /// Returns `None` unless the command runs one of `programs`, perhaps through `sudo` or the like.
    pub(super) fn parse(command: &'a [String], programs: &[&str]) -> Option<Self> {
        let mut words = command.iter().map(String::as_str).peekable();
        loop {
            let name = program_name(words.next()?);
            if PRINTERS.contains(&name.as_str()) {
                return None;
            }
            if programs.contains(&name.as_str()) {
                break;
            }
        }

        let mut arguments = Self::default();
        while let Some(word) = words.next() {
            if word.contains('>') && !word.starts_with('-') {
                break;
            } else if !word.starts_with('-') {
                arguments.operands.push(word);
            } else if let Some(flag) = word.split_once('=') {
                arguments.flags.push(flag);
            } else if word == "-Rf" {
                let path = words.next()?;
                arguments.flags.extend([("-R", ""), ("-f", path)]);
            } else if word == "--" || SWITCHES.split(' ').any(|switch| switch == word) {
                arguments.flags.push((word, ""));
            } else {
                let value = words.next_if(|next| *next == "-" || !next.starts_with('-'));
                arguments.flags.push((word, value.unwrap_or_default()));
            }
        }
        Some(arguments)
    }

    /// Returns the comma-separated values of all flags with one of `names`, in order.
    pub(super) fn values(&self, names: &[&str]) -> Vec<&'a str> {
        let flags = self.flags.iter().filter(|(name, _)| names.contains(name));
        flags.flat_map(|(_, value)| value.split(',')).collect()
    }

    pub(super) fn last(&self, names: &[&str]) -> Option<&'a str> {
        self.values(names).pop()
    }

    pub(super) fn is_set(&self, names: &[&str]) -> bool {
        !matches!(self.last(names), None | Some("false" | "none"))
    }
}

/// Returns `helm` for `/usr/bin/helm`, `microk8s.helm3`, `${HELM}` and Make's `@helm`.
pub(super) fn program_name(word: &str) -> String {
    let name = word.rsplit(['/', '.']).next().unwrap_or(word);
    name.trim_matches(|character: char| !character.is_ascii_alphabetic())
        .to_ascii_lowercase()
}
