//! Reads from a service account token when it expires.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use leeward_core::model::probe::ValidityPeriod;
use serde_json::Value;

/// Returns `None` if the token does not expire, belongs to a pod, or is not that of a service
/// account. The signature is not verified: that is left to the API server.
pub(super) fn validity(token: &str) -> Option<ValidityPeriod> {
    let payload = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&payload).ok()?;
    if claims.get("kubernetes.io")?.get("pod").is_some() {
        return None;
    }

    let time = |claim: &str| Timestamp::from_second(claims[claim].as_i64()?).ok();
    Some(ValidityPeriod {
        from: time("iat")?,
        until: time("exp")?,
    })
}
