//! Scores a preview against what its commit really changes.

use super::commits::Commit;
use super::fields::{false_claim, has_same_id, has_same_name, omitted_field};
use super::preview::{Finding, Preview, Report, Root, ShownObject};
use super::truth::Truth;
use super::truth::expectation::{Change, Detail, Expectation, Place};

/// The verdicts, from the best to the worst. A commit gets the worst of its remarks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Verdict {
    Right,
    NotScored,
    NotKnown,
    FalseChange,
    SilentMiss,
}

impl Verdict {
    pub(super) const ALL: [Self; 5] = [
        Self::Right,
        Self::NotKnown,
        Self::SilentMiss,
        Self::FalseChange,
        Self::NotScored,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Right => "right",
            Self::NotScored => "not scored",
            Self::NotKnown => "not known",
            Self::FalseChange => "false change",
            Self::SilentMiss => "silent miss",
        }
    }
}

pub(super) struct Remark {
    pub(super) verdict: Verdict,
    pub(super) text: String,
}

pub(super) fn verdict(remarks: &[Remark]) -> Verdict {
    let verdicts = remarks.iter().map(|remark| remark.verdict);
    verdicts.max().unwrap_or(Verdict::Right)
}

pub(super) struct Judge<'a> {
    pub(super) truth: &'a Truth<'a>,
    pub(super) commit: &'a Commit,
    pub(super) expectation: &'a Expectation,
    pub(super) preview: &'a Preview,
}

impl Judge<'_> {
    /// Returns all that keeps the preview from being right.
    pub(super) fn remarks(&self) -> Vec<Remark> {
        let mut remarks = Vec::new();
        let mut remark = |verdict, text| remarks.push(Remark { verdict, text });

        let report = match &self.preview.report {
            Ok(report) => report,
            Err(error) => {
                // Only a refusal or an outside failure is an answer. A crash is not.
                let verdict = match self.preview.code {
                    Some(3 | 4) => Verdict::NotKnown,
                    _ => Verdict::SilentMiss,
                };
                remark(verdict, format!("there is no report: {error}"));
                return remarks;
            }
        };

        for unbuilt in &self.expectation.unbuilt {
            let place = describe(&unbuilt.place);
            remark(Verdict::NotScored, format!("{place} {}", unbuilt.reason));
        }

        for root in &report.roots {
            for text in self.false_changes(root) {
                remark(Verdict::FalseChange, text);
            }
        }

        let changes = self.expectation.changes.iter();
        for change in changes.filter(|change| change.is_required) {
            let Some(omission) = self.omission(report, change) else {
                continue;
            };
            let text = format!("{omission}, in {}", describe(&change.place));
            match self.covering_warning(report, change) {
                Some(warning) => remark(Verdict::NotKnown, format!("{text} [{}]", warning.id)),
                None => remark(Verdict::SilentMiss, text),
            }
        }

        remarks
    }

    /// Describes the objects of a root that do not change as shown.
    fn false_changes(&self, root: &Root) -> Vec<String> {
        let expectation = self.expectation;
        let shows_values = expectation
            .changes
            .iter()
            .any(|change| change.detail == Detail::Values && is_about(root, &change.place));
        let mut unbuilt = expectation.unbuilt.iter();
        if shows_values || unbuilt.any(|unbuilt| unbuilt.place.path == root.folder()) {
            return Vec::new();
        }

        // An object that leeward predicts from a chart has no truth here.
        let mut suspects: Vec<&ShownObject> = root.objects.iter().collect();
        suspects.retain(|shown| shown.is_shown_as_changed() && shown.basis != "chart-model");
        suspects.retain(|shown| !self.is_true(root, shown) && !self.is_admitted_guess(root, shown));

        let owner = root.owner.as_ref();
        let is_foreign = owner.is_some_and(|owner| expectation.foreign_owners.contains(owner));
        if !suspects.is_empty() && !is_foreign {
            let files = &expectation.undeployed_files;
            match self
                .truth
                .undeployed_changes(self.commit, root.folder(), files)
            {
                Some(changes) => suspects.retain(|shown| {
                    !changes
                        .iter()
                        .any(|change| has_same_name(&shown.id, &change.id))
                }),
                None => suspects.clear(),
            }
        }

        let describe_suspect = |shown: &ShownObject| {
            let claim = self
                .changes_of(root, shown)
                .find_map(|change| false_claim(shown, change));
            let claim = claim.unwrap_or_else(|| "it does not change".to_owned());
            format!("{} is shown in {}, but {claim}", shown.id, root.path)
        };
        suspects.into_iter().map(describe_suspect).collect()
    }

    fn is_true(&self, root: &Root, shown: &ShownObject) -> bool {
        self.changes_of(root, shown)
            .any(|change| false_claim(shown, change).is_none())
    }

    /// Returns whether an object does change, and leeward warns that it may have the details wrong.
    fn is_admitted_guess(&self, root: &Root, shown: &ShownObject) -> bool {
        let mut findings = root.findings.iter().chain(&shown.findings);
        let mut changes = self.expectation.changes.iter();
        self.needs_attention()
            && findings.any(Finding::is_warning)
            && changes
                .any(|change| has_same_name(&shown.id, &change.id) && self.may_show(root, change))
    }

    /// Returns the changes that a shown object can stand for. There is one for each site.
    fn changes_of(&self, root: &Root, shown: &ShownObject) -> impl Iterator<Item = &Change> {
        let changes = self.expectation.changes.iter();
        changes.filter(|change| has_same_id(&shown.id, &change.id) && self.may_show(root, change))
    }

    /// The folder of one owner does not stand for that of another, which may be on another site.
    fn may_show(&self, root: &Root, change: &Change) -> bool {
        root.folder() == change.place.path
            || change.detail == Detail::Object
            || !self.expectation.deployed_paths.contains(root.folder())
    }

    /// Describes what the report lacks of a change.
    fn omission(&self, report: &Report, change: &Change) -> Option<String> {
        let entries = report.roots.iter().flat_map(|root| {
            let objects = root.objects.iter();
            objects.map(move |shown| (root, shown))
        });
        let mut entries = entries.filter(|(_, shown)| shown.is_shown_as_changed());

        if change.detail == Detail::Values {
            let is_shown = entries.any(|(root, _)| is_about(root, &change.place));
            return (!is_shown).then(|| "the values are not shown".to_owned());
        }

        let mut omission = format!("{} is not shown", change.id);
        for (root, shown) in entries {
            if !has_same_id(&shown.id, &change.id) || !self.may_show(root, change) {
                continue;
            }
            if let Some(claim) = false_claim(shown, change) {
                // Such an entry is a false change, unless it is true elsewhere or only a guess.
                if !self.is_true(root, shown) && !self.is_admitted_guess(root, shown) {
                    return None;
                }
                omission = format!("{} is shown, but {claim}", change.id);
            } else {
                omission = format!("{} lacks {}", change.id, omitted_field(shown, change)?);
            }
        }
        Some(omission)
    }

    /// Finds a warning that tells the reader to distrust the report about this change.
    ///
    /// It is on the object or its root, or names the folder, the owner or a changed input. A
    /// warning about something else does not count.
    fn covering_warning<'r>(&self, report: &'r Report, change: &Change) -> Option<&'r Finding> {
        if !self.needs_attention() {
            return None;
        }
        let place = &change.place;
        let mut names = vec![place.path.as_str(), owner_name(&place.owner)];
        names.extend(place.changed_files.iter().map(String::as_str));
        let names_place = |finding: &&Finding| {
            let mut names = names.iter().filter(|name| !name.is_empty());
            names.any(|name| finding.fact.contains(name))
        };

        let mut findings: Vec<&Finding> = report.findings.iter().filter(names_place).collect();
        for root in &report.roots {
            let is_own = is_about(root, place) || self.is_nearest_folder(root, place);
            let of_root = root.findings.iter();
            findings.extend(of_root.filter(|finding| is_own || names_place(finding)));

            for shown in &root.objects {
                if has_same_name(&shown.id, &change.id) && self.may_show(root, change) {
                    findings.extend(&shown.findings);
                } else {
                    findings.extend(shown.findings.iter().filter(names_place));
                }
            }
        }
        findings.into_iter().find(|finding| finding.is_warning())
    }

    /// Returns whether a root is no owner's folder, and contains a changed input.
    fn is_nearest_folder(&self, root: &Root, place: &Place) -> bool {
        let prefix = format!("{}/", root.folder());
        let mut files = place.changed_files.iter();
        !self.expectation.deployed_paths.contains(root.folder())
            && files.any(|file| file.starts_with(&prefix))
    }

    fn needs_attention(&self) -> bool {
        self.preview.code != Some(0)
    }
}

/// Returns whether a root has the path of a deployment. For a values file, its owner will do.
fn is_about(root: &Root, place: &Place) -> bool {
    let is_values_file = place.changed_files.contains(&place.path);
    let short_name = |owner: &str| owner.rsplit(['/', ' ']).next().map(str::to_owned);
    let has_same_owner = root.owner.as_deref().and_then(short_name) == short_name(&place.owner);
    root.folder() == place.path || (is_values_file && has_same_owner)
}

/// Returns `NAMESPACE/NAME`, or the kind and name of an owner without a namespace.
fn owner_name(owner: &str) -> &str {
    match owner.split_once(' ') {
        Some((_, name)) if name.contains('/') => name,
        _ => owner,
    }
}

fn describe(place: &Place) -> String {
    format!("{} ({} on {})", place.path, place.owner, place.site)
}
