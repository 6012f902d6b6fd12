//! A proxy and an address map. Java's clients have no keys for them, so these are Strait's own.

use serde_json::{Map, Value};

use super::super::settings::Reader;
use super::secret;

const ADDRESS_MAP: &str = "address.map";

pub(super) fn translate(reader: &mut Reader<'_>, cluster: &mut Map<String, Value>) {
    for (name, key) in [("proxy.url", "proxy"), ("proxy.username", "proxy_username")] {
        if let Some(text) = reader.text(name).filter(|text| !text.is_empty()) {
            cluster.insert(key.to_owned(), text.into());
        }
    }
    secret::put(reader, "proxy.password", cluster, "proxy_password");
    let Some(entries) = reader.list(ADDRESS_MAP).filter(|entries| !entries.is_empty()) else { return };
    let pair =
        |entry: &String| entry.split_once('=').map(|(from, to)| (from.trim().to_owned(), to.trim().into()));
    match entries.iter().map(pair).collect::<Option<Map<String, Value>>>() {
        Some(map) => drop(cluster.insert("address_map".to_owned(), map.into())),
        None => reader.refuse(ADDRESS_MAP, "expected ADVERTISED=DIALLED pairs, separated by commas"),
    }
}
