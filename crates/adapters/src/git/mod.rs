//! The Git adapter: reads the files of commits, and creates and publishes proposal branches.
//!
//! Local work uses libgit2 on the object database. Except in the demo, the work tree and the index
//! stay unchanged, and no hook or filter runs. A write creates blobs, trees and the commit, and
//! moves the branch last, by compare-and-swap. A crash leaves only unreachable objects and at most
//! the lock file of that branch.
//!
//! Fetching, pushing and signing run the user's `git` program, so that their credentials and keys
//! work.
//!
//! Start reading at [`Repository::open`], [`Repository::prepare`], [`Repository::commit`] and
//! [`Remote::publish`].

mod base_branch;
mod blob_cache;
mod branch;
mod branch_name;
mod change_search;
mod change_status;
mod commit;
mod commit_info;
mod config;
mod demo;
mod diff;
mod error;
mod fetch;
mod folder;
mod hints;
mod history;
mod history_cache;
mod identity;
mod merge;
mod merged_branch;
mod open;
mod porcelain;
mod prepare;
mod probe;
mod program;
mod publish;
mod published_branch;
mod push;
mod record_search;
mod rejection;
mod remote;
mod remote_base;
mod remote_urls;
mod revision;
mod sign;
mod three_way;
mod tracking;
mod trailers;
mod tree;
mod tree_item;
mod user_changes;
mod withdraw;
mod write;

pub use base_branch::BaseBranch;
pub use blob_cache::BlobCache;
pub use branch_name::PROBE_BRANCH;
pub use change_status::{ChangeStatus, DeletedFile};
pub use commit_info::Commit;
pub use merge::MergeResult;
pub use open::Repository;
pub use prepare::{BranchUpdate, CommitRequest, PreparedCommit};
pub use probe::PushProbe;
pub use publish::{PUSH_ATTEMPTS, Publication, PushCandidate, PushDestination};
pub use published_branch::{BranchMerge, ProposalTrailer};
pub use push::PushOutcome;
pub use rejection::PushRejection;
pub use remote::Remote;
pub use remote_base::FetchedCommit;
pub use remote_urls::RemoteUrlCache;
pub use revision::Base;
pub use sign::Signing;
pub use tree::Tree;
pub use withdraw::BranchDeletion;
