//! The commands that store a new S3 key in a Secret, under their released path.

#[doc(inline)]
pub use crate::keys::delivery::{
    Delivery, DeliveryRequest, Encryption, KEY_FIELDS, KubeContext, SecretManagement, SopsValue,
    source_id,
};
