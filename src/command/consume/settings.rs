//! The consumer's settings: those of a client's properties, then what the command line says.

use std::collections::BTreeMap;

use strait_client::{Chosen, ConsumerConfig, GroupId, GroupProtocol, SettingError};

use super::Arguments;
use crate::command::kafka::setting_refused;
use crate::{Failure, output};

pub(super) fn config(
    arguments: &Arguments,
    file: &BTreeMap<String, String>,
) -> Result<ConsumerConfig, Failure> {
    if arguments.group.is_some() && arguments.from.is_some_and(|from| !from.is_policy()) {
        let message =
            "error: --from must be beginning or end with --group; `strait tools group reset` moves a group";
        return Err(Failure::WrongInput(message.to_owned()));
    }
    // Looking at records changes nothing for anybody.
    let mut config = ConsumerConfig { allow_auto_create_topics: false, ..ConsumerConfig::default() };
    let wrong = |error: SettingError| setting_refused(&error, ConsumerConfig::KEYS);
    for (key, value) in file {
        match config.set(key, value) {
            // A file of a client may be shared with producers and tools.
            Ok(()) | Err(SettingError::Unknown { .. }) => {}
            Err(error) => return Err(wrong(error)),
        }
    }
    use_group(&mut config, arguments.group.as_deref());
    if let Some(from) = arguments.from {
        config.auto_offset_reset = from.policy();
    }
    for (key, value) in &arguments.set {
        config.set(key, value).map_err(wrong)?;
    }
    config.check().map_err(wrong)?;
    Ok(config)
}

/// Only --group makes a member of a group: an application's own file must not take records away from it.
fn use_group(config: &mut ConsumerConfig, group: Option<&str>) {
    let of_file = std::mem::replace(&mut config.group_id, GroupId(group.map(str::to_owned)));
    match (group, of_file.0) {
        (None, Some(id)) => {
            output::tell(&format!(
                "group.id in the client's properties is ignored; to read as a member of that group, add --group {id}"
            ));
        }
        (Some(group), Some(id)) if group != id => {
            output::tell(&format!("--group {group} overrides group.id {id} of the client's properties"));
        }
        _ => {}
    }
    if group.is_none() {
        config.enable_auto_commit = Chosen::ByDefault(true);
    }
    if config.group_protocol == GroupProtocol::Consumer {
        config.group_protocol = GroupProtocol::Classic;
        if group.is_some() {
            output::tell(
                "group.protocol=consumer in the client's properties is not supported, so the classic protocol is used",
            );
        }
    }
}
