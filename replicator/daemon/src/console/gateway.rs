//! The gateway as pages take it.

use strait_console::view;
use strait_replicator_operations::failover::operations::OperationError;
use strait_replicator_operations::failover::{Failover, GatewayInstance};

/// None if the flow's pair has no gateway.
pub(super) fn of_flow(failover: &Failover, flow: &str) -> Option<Result<view::Gateway, String>> {
    match failover.operations.gateway(flow).transpose()? {
        Ok(gateway) => Some(Ok(view::Gateway {
            cluster: gateway.cluster,
            phase: gateway.phase.into(),
            instances: gateway.instances.into_iter().map(instance).collect(),
        })),
        Err(OperationError::NoFlow(_)) => None,
        Err(error) => Some(Err(error.to_string())),
    }
}

fn instance(instance: GatewayInstance) -> view::GatewayInstance {
    let GatewayInstance {
        name, address, seen_at_ms, is_silent, cluster, reaches, connections, clients, ..
    } = instance;
    view::GatewayInstance { name, address, seen_at_ms, is_silent, cluster, reaches, connections, clients }
}
