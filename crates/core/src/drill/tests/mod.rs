//! Tests the decisions of a drill on values.

mod fixture;
mod planning;
mod results;
mod settings;
mod steps;
