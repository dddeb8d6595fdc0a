//! Further tests of the commands that use a forge, against fake servers.

mod ci_jobs;
mod comment_flag;
mod description;
mod follow_up;
mod known_pitfalls;
mod propose;
mod proxies;
mod races;
mod settings;
mod verbose;
mod withdraw;
