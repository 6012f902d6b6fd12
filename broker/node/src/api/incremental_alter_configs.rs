//! IncrementalAlterConfigs (44), versions 0 to 1.

use strait_wire::error_code::ErrorCode;
use strait_wire::message::incremental_alter_configs::{
    AlterConfigsResourceResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

use super::config_changes::{ResourceChange, SettingChange, accepted, change, take_results};
use crate::request::RequestContext;

pub(crate) async fn handle(
    context: &RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let forwarded = context.node.cluster.as_ref().map(|cluster| (cluster, request.clone()));
    let resources = request.resources.into_iter().map(|resource| ResourceChange {
        kind: resource.resource_type,
        name: resource.resource_name,
        settings: resource
            .configs
            .into_iter()
            .map(|config| SettingChange {
                name: config.name,
                operation: config.config_operation,
                value: config.value,
            })
            .collect(),
        replaces: false,
    });
    let resources: Vec<_> = resources.collect();
    let mut changed = change(context, &resources, request.validate_only);
    if let Some((cluster, mut request)) = forwarded {
        request.resources = accepted(request.resources, &changed);
        let response = cluster.forward(&context.sender(), &request, context.version).await;
        let result = |one: AlterConfigsResourceResponse| {
            ((one.resource_type, one.resource_name), (one.error_code, one.error_message))
        };
        take_results(
            &resources,
            &mut changed,
            response.map(|response| response.responses.into_iter().map(result)),
        );
    }
    let responses = resources.into_iter().zip(changed).map(|(resource, changed)| {
        let (resource_type, resource_name) = (resource.kind, resource.name);
        let (error_code, error_message) = match changed {
            Ok(()) => (ErrorCode::NONE.0, None),
            Err(error) => (error.code().0, Some(error.to_string())),
        };
        AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name }
    });
    IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses: responses.collect() }
}
