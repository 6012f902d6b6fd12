//! ACL bindings and their filters (CreateAcls, DescribeAcls, DeleteAcls).

use strait_wire::error_code::ErrorCode;

use super::host::{Subnet, WILDCARD};
use super::kinds::{Operation, PatternType, Permission, ResourceType};

/// The first `metadata.version` at which an ACL for a subnet can be created, 4.4-IV1.
const SUBNETS_FROM: i16 = 32;

/// A rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclBinding {
    pub resource_type: ResourceType,
    pub pattern_type: PatternType,
    pub resource_name: String,
    /// Type and name, as in `User:alice`; `User:*` is every user.
    pub principal: String,
    /// An address, a subnet, or `*`.
    pub host: String,
    pub operation: Operation,
    pub permission: Permission,
}

/// An ACL that can't be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AclError {
    #[error("Invalid empty resource name")]
    EmptyName,
    #[error("The only valid name for the CLUSTER resource is kafka-cluster, not {name}")]
    ClusterName { name: String },
    #[error("Principal {principal} is not of the form type:name")]
    Principal { principal: String },
    #[error("Host pattern cannot be null or empty")]
    EmptyHost,
    #[error(
        "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher. To use the host {host}, run `kafka-features \
         upgrade --release-version 4.4`"
    )]
    SubnetTooEarly { host: String },
    #[error("Invalid CIDR notation '{host}': expected a subnet such as 10.0.0.0/8 or 2001:db8::/32")]
    InvalidSubnet { host: String },
}

impl AclError {
    /// Kafka's code.
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::SubnetTooEarly { .. } => ErrorCode::UNSUPPORTED_VERSION,
            Self::EmptyName
            | Self::ClusterName { .. }
            | Self::Principal { .. }
            | Self::EmptyHost
            | Self::InvalidSubnet { .. } => ErrorCode::INVALID_REQUEST,
        }
    }
}

/// The only cluster resource.
pub const CLUSTER: &str = "kafka-cluster";

impl AclBinding {
    /// Checks whether the ACL can be created in a cluster with this `metadata.version` (`AclControlManager`).
    ///
    /// # Errors
    /// An empty name, a cluster of another name, a principal without type, or a host that is not allowed.
    pub fn check(&self, metadata_version: i16) -> Result<(), AclError> {
        if self.resource_name.is_empty() {
            return Err(AclError::EmptyName);
        }
        if self.resource_type == ResourceType::Cluster && self.resource_name != CLUSTER {
            return Err(AclError::ClusterName { name: self.resource_name.clone() });
        }
        if !self.principal.split_once(':').is_some_and(|(kind, name)| !kind.is_empty() && !name.is_empty()) {
            return Err(AclError::Principal { principal: self.principal.clone() });
        }
        if self.host.is_empty() {
            return Err(AclError::EmptyHost);
        }
        if self.host.contains('/') && metadata_version < SUBNETS_FROM {
            return Err(AclError::SubnetTooEarly { host: self.host.clone() });
        }
        match self.has_invalid_subnet() {
            true => Err(AclError::InvalidSubnet { host: self.host.clone() }),
            false => Ok(()),
        }
    }

    /// Whether the host is written like a subnet but is not one. Kafka before 4.4 stores such an ACL, which matches no client.
    pub fn has_invalid_subnet(&self) -> bool {
        self.host.contains('/') && Subnet::parse(&self.host).is_none()
    }

    /// Whether the ACL is about the named resource.
    fn covers(&self, name: &str) -> bool {
        match self.pattern_type {
            PatternType::Literal => self.resource_name == name || self.resource_name == WILDCARD,
            PatternType::Prefixed => name.starts_with(&self.resource_name),
        }
    }
}

/// How a filter looks at patterns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PatternFilter {
    #[default]
    Any,
    /// Every ACL about the named resource.
    Match,
    Only(PatternType),
}

/// A filter of ACLs. `None` matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AclFilter {
    pub resource_type: Option<ResourceType>,
    pub resource_name: Option<String>,
    pub pattern: PatternFilter,
    pub principal: Option<String>,
    pub host: Option<String>,
    pub operation: Option<Operation>,
    pub permission: Option<Permission>,
}

/// The number of any kind, and that of patterns that match.
const ANY: i8 = 1;
const MATCH: i8 = 2;

impl AclFilter {
    /// The filter of a request. `None` when one of the numbers is not known.
    pub fn of_ids(resource_type: i8, pattern_type: i8, operation: i8, permission: i8) -> Option<Self> {
        fn kind<T>(id: i8, of_id: impl Fn(i8) -> Option<T>) -> Option<Option<T>> {
            if id == ANY { Some(None) } else { of_id(id).map(Some) }
        }
        let pattern = match pattern_type {
            ANY => PatternFilter::Any,
            MATCH => PatternFilter::Match,
            id => PatternFilter::Only(PatternType::of_id(id)?),
        };
        Some(Self {
            resource_type: kind(resource_type, ResourceType::of_id)?,
            pattern,
            operation: kind(operation, Operation::of_id)?,
            permission: kind(permission, Permission::of_id)?,
            ..Self::default()
        })
    }

    pub fn matches(&self, binding: &AclBinding) -> bool {
        fn passes<T: PartialEq>(filter: &Option<T>, value: &T) -> bool {
            filter.as_ref().is_none_or(|wanted| wanted == value)
        }
        let names = match (self.pattern, &self.resource_name) {
            (PatternFilter::Match, Some(name)) => binding.covers(name),
            (PatternFilter::Only(kind), name) => {
                kind == binding.pattern_type && passes(name, &binding.resource_name)
            }
            (PatternFilter::Any | PatternFilter::Match, name) => passes(name, &binding.resource_name),
        };
        names
            && passes(&self.resource_type, &binding.resource_type)
            && passes(&self.principal, &binding.principal)
            && passes(&self.host, &binding.host)
            && passes(&self.operation, &binding.operation)
            && passes(&self.permission, &binding.permission)
    }
}
