//! Tests of the manual.

mod manual;
