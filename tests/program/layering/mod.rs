//! Which crate may use which; what is not listed here is not allowed. And modules within a crate.

mod modules;

use std::collections::{BTreeMap, BTreeSet};

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

/// Each crate of ours and those of ours that it may use.
const ARROWS: &[(&str, &[&str])] = &[
    (
        "strait",
        &[
            "strait-broker",
            "strait-replicator",
            "strait-client",
            "strait-failover",
            "strait-gateway",
            "strait-health",
            "strait-http",
        ],
    ),
    ("strait-wire-derive", &[]),
    ("strait-wire", &["strait-wire-derive"]),
    ("strait-client", &["strait-wire"]),
    ("strait-gssapi", &[]),
    ("strait-login", &["strait-client", "strait-gssapi", "strait-http"]),
    ("strait-sasl", &["strait-wire"]),
    ("strait-server", &["strait-wire"]),
    ("strait-http", &[]),
    ("strait-gateway-core", &["strait-failover", "strait-replicator-core", "strait-sasl", "strait-wire"]),
    (
        "strait-gateway",
        &[
            "strait-gateway-core",
            "strait-replicator-flow",
            "strait-replicator-core",
            "strait-failover",
            "strait-server",
            "strait-client",
            "strait-wire",
            "strait-http",
        ],
    ),
    ("strait-broker-core", &["strait-sasl", "strait-wire", "strait-wire-derive"]),
    ("strait-broker-log", &["strait-wire"]),
    (
        "strait-broker",
        &[
            "strait-broker-core",
            "strait-broker-log",
            "strait-client",
            "strait-sasl",
            "strait-server",
            "strait-wire",
            "strait-http",
        ],
    ),
    ("strait-replicator-core", &["strait-wire"]),
    ("strait-failover", &["strait-replicator-core", "strait-wire"]),
    ("strait-schemas", &["strait-replicator-core"]),
    ("strait-health", &[]),
    ("strait-console", &["strait-health"]),
    (
        "strait-replicator-flow",
        &[
            "strait-replicator-core",
            "strait-failover",
            "strait-schemas",
            "strait-client",
            "strait-login",
            "strait-wire",
            "strait-http",
        ],
    ),
    (
        "strait-replicator-operations",
        &[
            "strait-health",
            "strait-replicator-flow",
            "strait-replicator-core",
            "strait-failover",
            "strait-client",
            "strait-wire",
            "strait-http",
        ],
    ),
    (
        "strait-replicator",
        &[
            "strait-health",
            "strait-console",
            "strait-replicator-operations",
            "strait-replicator-flow",
            "strait-replicator-core",
            "strait-failover",
            "strait-client",
            "strait-wire",
            "strait-http",
        ],
    ),
    ("strait-bench", &["strait-client", "strait-replicator-core", "strait-wire"]),
    // For its delay line only: what judges a copy shares no code with it.
    ("strait-cluster-tests", &["strait-bench"]),
    ("strait-kernel", &[]),
    ("strait-test-registry", &[]),
    // It runs the broker and the daemon, and judges them as a client: it shares no code with their rules.
    (
        "strait-histories",
        &[
            "strait-kernel",
            "strait-test-registry",
            "strait-broker",
            "strait-broker-log",
            "strait-gateway",
            "strait-replicator",
            "strait-client",
            "strait-wire",
        ],
    ),
    ("strait-scale", &["strait-client", "strait-wire"]),
    ("strait-sim", &["strait-broker-core", "strait-replicator-core", "strait-wire"]),
];

/// Packages of others that only some of our crates may use.
const RESERVED: &[(&str, &[&str])] = &[
    ("axum", &["strait-http", "strait-replicator"]),
    ("prometheus", &["strait-http", "strait-replicator-flow", "strait-replicator", "strait-broker"]),
    ("maud", &["strait-console"]),
    ("sled", &["strait-replicator-flow"]),
    ("libloading", &["strait-gssapi"]),
    ("clap", &["strait", "strait-bench", "strait-histories", "strait-scale"]),
    ("corosensei", &["strait-kernel"]),
    ("config", &["strait"]),
];

/// What a crate without I/O must not use.
const IMPURE: &[&str] = &["tokio", "socket2", "rand", "getrandom", "futures-util", "tracing"];
const PURE_CRATES: &[&str] = &[
    "strait-wire",
    "strait-wire-derive",
    "strait-sasl",
    "strait-broker-core",
    "strait-replicator-core",
    "strait-failover",
    "strait-gateway-core",
    "strait-schemas",
    "strait-health",
    "strait-console",
    "strait-sim",
];

fn workspace() -> Vec<Package> {
    let metadata = MetadataCommand::new().no_deps().exec().expect("cargo metadata");
    metadata.packages
}

fn uses(package: &Package) -> BTreeSet<&str> {
    let dependencies = package.dependencies.iter();
    dependencies
        .filter(|used| used.kind != DependencyKind::Development)
        .map(|used| used.name.as_str())
        .collect()
}

#[test]
fn crates_use_only_what_they_may() {
    let arrows: BTreeMap<&str, &[&str]> = ARROWS.iter().copied().collect();
    for package in workspace() {
        let name = package.name.as_str();
        let allowed = arrows.get(name).unwrap_or_else(|| panic!("{name} is not on the map"));
        for used in uses(&package).into_iter().filter(|used| arrows.contains_key(used)) {
            assert!(allowed.contains(&used), "{name} must not use {used}");
        }
    }
}

#[test]
fn packages_stay_in_their_rooms() {
    for package in workspace() {
        let (name, used) = (package.name.as_str(), uses(&package));
        for (reserved, rooms) in RESERVED {
            assert!(!used.contains(reserved) || rooms.contains(&name), "{name} must not use {reserved}");
        }
    }
}

#[test]
fn pure_crates_perform_no_io() {
    for package in workspace().iter().filter(|package| PURE_CRATES.contains(&package.name.as_str())) {
        for used in uses(package) {
            assert!(!IMPURE.contains(&used), "{} must not use {used}", package.name);
        }
    }
}
