//! A model of everything around the controller of `advance`: Git and a forge, Flux, the operator, three
//! storage servers, a buffer, the clusters of two sites, and the people who merge.
//!
//! `observe` and `answers` show the model's state to the real decision function, and `act` applies its
//! decisions. `truth` shows the results to the judge.

mod act;
mod answers;
mod cluster;
mod deletion;
mod events;
mod observe;
mod people;
mod truth;
mod world;

pub(crate) use events::Event;
pub(crate) use world::{Place, Setup, World};
