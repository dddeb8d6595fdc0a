//! Which S3 servers take the backups of this database, and with which region: each that is here is asked as a person asks before
//! a move. Prints the table of `docs/leaving-minio.md`, whose rows have to say the same.

mod asked;
mod release;

use asked::Asked;

use crate::bed::Bed;
use crate::minio::Setup;
use crate::program;
use crate::software::Software::{self, Garage, Minio, Seaweed, Versity};
use crate::support::skip::skip;

/// The region of a server that is told to have one of its own.
const REGION: &str = "eu-lab";
/// Variables of a server's environment.
type Variables = &'static [(&'static str, &'static str)];
/// The servers, as the table calls them.
const STORES: [(&str, Software, Variables); 6] = [
    ("SeaweedFS", Seaweed, &[]),
    ("Garage", Garage, &[]),
    ("VersityGW", Versity, &[("VGW_REGION", REGION)]),
    ("VersityGW with `--nometa`", Versity, &[("VGW_REGION", REGION), ("VGW_META_NONE", "true")]),
    ("MinIO", Minio, &[]),
    ("MinIO with `MINIO_SITE_REGION`", Minio, &[("MINIO_SITE_REGION", REGION)]),
];
/// The head of the table.
const HEAD: [&str; 2] = ["| Storage | Version | Takes | `region` to write |", "| --- | --- | --- | --- |"];

#[expect(clippy::print_stdout, reason = "the table is what the run is for")]
pub(crate) fn the_table_of_stores_says_what_was_measured(bed: &Bed) {
    let mut table: Vec<String> = HEAD.map(str::to_owned).to_vec();
    for (name, software, variables) in STORES {
        if program::path(software.program()).is_none() {
            // The others come from elsewhere.
            let need = matches!(software, Minio | Versity).then_some("testbed");
            skip(need, "the table of stores", &format!("{name}, no program `{}`", software.program()));
            continue;
        }
        let environment = variables.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        let store = bed.minio(name, Setup { environment, software, ..Setup::default() });
        let Asked { takes, region } = Asked::of(bed, name, &store);
        table.push(format!("| {name} | {} | {takes} | {region} |", release::of(bed, software)));
    }
    println!("{}", table.join("\n"));
    let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/leaving-minio.md")).unwrap();
    table.retain(|row| !page.lines().any(|line| line == row));
    assert!(table.is_empty(), "docs/leaving-minio.md does not have these rows:\n{}", table.join("\n"));
}
