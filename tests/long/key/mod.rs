//! Further tests of `leeward key`.

mod external_secrets;
mod secret_commands;
mod sites;
