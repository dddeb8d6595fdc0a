//! One row of the table of signatures: which texts a line must and must not have, what it then says, and who says so.
//! A row is data: a new form of a message is a new row or a new text in one, never a new code path.

use super::cause::{Cause, Confidence};

/// What a line that a row matches says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Says {
    /// A cause, with what the line alone is worth.
    Cause(Cause, Confidence),
    /// That something failed, and not what.
    Failed,
    /// That a connection broke, or whoever stands before the storage gave up waiting: the storage does not answer, unless it
    /// took parts of the same upload before.
    HungUp,
    /// That a backup or an upload succeeded: what was wrong before it is over.
    Succeeded,
    /// That one upload was given up: what uploaded after it does not make it good.
    GaveUp,
    /// That the name of the bucket's own host has no address, which xbcloud tries first and MinIO seldom has.
    BucketHost,
    /// That a probe saw something work.
    Proves(Proof),
    /// That a probe's keys are those of whoever ran it, and perhaps not the storage's.
    Borrowed,
    /// That nothing depends on what a probe looked at.
    Apart,
    /// What of a probe has to be known, and is no trouble.
    Noted,
    /// That a person typed a command that asks a storage.
    Typed,
    /// That the script of a backup runs such a command.
    Scripted,
    /// Nothing: the line looks like trouble and is not.
    Nothing,
}

/// What a probe saw work, each with all before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Proof {
    /// Name, connection, certificate: the endpoint answers.
    Reach,
    /// The key may look at the bucket and list it, in this region and at this time.
    Rights,
    /// The key may write, read and remove an object.
    Write,
}

/// One row. Texts are compared without regard to case; `|` stands between several.
#[derive(Debug, Clone, Copy)]
pub struct Signature {
    /// What reports and tests call it.
    pub id: &'static str,
    /// What it says.
    pub says: Says,
    /// The line has one of these; empty for what is known without a text: a finding of a probe, the state of an object.
    pub any: &'static [&'static str],
    /// The line has one of these too; empty: nothing more is asked.
    pub with: &'static [&'static str],
    /// The line has none of these.
    pub without: &'static [&'static str],
    /// Whether servers say it for much else: another cause in the same line outranks it.
    pub is_general: bool,
    /// Where to look when nothing tells the cause.
    pub look: Option<&'static str>,
    /// Where it is known from.
    pub source: &'static str,
}

impl Signature {
    /// A row that says nothing.
    pub(super) const EMPTY: Self = Self {
        id: "",
        says: Says::Nothing,
        any: &[],
        with: &[],
        without: &[],
        is_general: false,
        look: None,
        source: "",
    };
}

/// Returns the texts of a list; several can stand in one string, with `|` between them.
pub(super) fn texts(list: &'static [&'static str]) -> impl Iterator<Item = &'static str> {
    list.iter().flat_map(|texts| texts.split('|'))
}
