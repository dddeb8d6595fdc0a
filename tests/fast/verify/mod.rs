//! `verify` as a whole process on a repository and an API server that plays the controller, the operator and what goes
//! wrong. What the real ones do is in `tests/real`.

mod applied;
mod backup;
pub(crate) mod bytes;
mod clocks;
mod faults;
mod fetched;
mod kept;
mod lock;
mod merged;
pub(crate) mod operator;
mod refusal;
mod resumed;
mod rights;
mod saved;
