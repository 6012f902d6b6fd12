//! States that the core names, as schemas: who reads the description of REST sees all that there can be.

use strait_replicator_core::copy::StateName;
use strait_replicator_core::group::{self, PartitionSync, Translated};
use strum::VariantNames;
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

macro_rules! schemas {
    ($($(#[doc = $description:literal])+ $schema:ident = $names:ty;)*) => {$(
        $(#[doc = $description])+
        #[derive(Debug)]
        pub enum $schema {}

        impl PartialSchema for $schema {
            fn schema() -> RefOr<Schema> {
                let names = <$names>::VARIANTS.iter().copied();
                let schema = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(names));
                schema.description(Some(concat!($($description),+).trim())).into()
            }
        }

        impl ToSchema for $schema {}
    )*};
}

schemas! {
    /// What a flow or a partition does.
    FlowState = StateName;
    /// How a group stands.
    GroupState = group::GroupState;
    /// Whether the offset at the other side is exact, or why it is not.
    GroupTranslation = Translated;
    /// What becomes of a group's offset at the target.
    GroupSync = PartitionSync;
}
