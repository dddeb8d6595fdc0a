//! `verify` as a whole process on a repository and an API server that plays the controller, the operator and what goes
//! wrong. What the real ones do is in `tests/real`.

pub(crate) mod api;
mod applied;
mod backup;
mod bytes;
mod clocks;
mod faults;
mod fetched;
mod held;
mod kept;
mod lock;
mod merged;
mod operator;
mod refusal;
mod resumed;
mod rights;
mod saved;
mod scene;
