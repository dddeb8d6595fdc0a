//! Runs the async code of this adapter from its blocking functions.

use leeward_core::failure::{Failure, external};

pub(super) fn new_runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| external(format!("no runtime to ask a storage: {error}")))
}

/// Runs a future on a temporary runtime.
pub(super) fn block_on<T>(task: impl Future<Output = T>) -> Result<T, Failure> {
    let runtime = new_runtime()?;
    let output = runtime.block_on(task);
    // Dropping the runtime would wait for a DNS lookup that hangs.
    runtime.shutdown_background();
    Ok(output)
}
