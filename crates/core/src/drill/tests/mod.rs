//! Tests the decisions of a drill on values.
