//! The options of `Krb5LoginModule`.

use super::draft::Draft;

const SERVICE: &str = "sasl.kerberos.service.name";

pub(super) fn translate(draft: &mut Draft<'_, '_>) {
    match (draft.key(SERVICE), draft.option("serviceName")) {
        (Some(key), Some(option)) if key != option => {
            draft.reader.refuse(SERVICE, format!("it differs from the option serviceName, `{option}`"));
        }
        (Some(name), _) | (None, Some(name)) => draft.put("kerberos_service_name", name),
        (None, None) => {
            draft.reader.refuse(SERVICE, "the brokers' service name must be given; it is usually kafka")
        }
    }
    draft.copy_option("principal", "kerberos_principal");
    let uses_cache = draft.is_option_true("useTicketCache");
    if draft.is_option_true("useKeyTab") {
        match draft.option("keyTab") {
            Some(file) => {
                let path = ["file://", "file:", "FILE:"].iter().find_map(|prefix| file.strip_prefix(prefix));
                draft.put("kerberos_keytab_file", path.unwrap_or(&file));
            }
            None => draft.refuse_login("useKeyTab needs the option keyTab"),
        }
    } else if uses_cache {
        draft.copy_option("ticketCache", "kerberos_ticket_cache");
    } else {
        draft.refuse_login(
            "Strait cannot ask for a password: set useKeyTab=true with keyTab, or useTicketCache=true",
        );
    }
    draft.drop_options(&["storeKey", "doNotPrompt", "debug", "refreshKrb5Config", "isInitiator"]);
}
