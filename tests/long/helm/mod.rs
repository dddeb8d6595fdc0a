//! Compares leeward's model of the chart `pxc-db` and of Helm's merge rules with real Helm.
//!
//! | Variable | Effect |
//! | --- | --- |
//! | `LEEWARD_HELM_CASES` | generated sets of values in `values` |
//! | `LEEWARD_HELM_SEED` | the first seed of these |

mod chart;
mod values;
