//! The file that `gateway.logins_file` names. It is full of secrets, and one may stand at the wrong place, so no error quotes a value that
//! has the wrong type, or a line of the file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;

use serde_json::{Map, Value};

use super::Gateway;
use crate::configuration::cluster::{HIDDEN, Keys};
use crate::configuration::{Cluster, Configuration, Problem, Sasl, Secret, USABLE, problem};

/// The gateway takes a few milliseconds to hash each user's password.
const MOST_USERS: usize = 10_000;
const LARGEST_FILE: u64 = 16 << 20;
const LONGEST_NAME: usize = 255;
/// An error lists this many problems.
const MOST_SHOWN: usize = 10;

/// Both clusters of the gateway, by alias.
type Pair<'a> = [(&'a String, &'a Cluster); 2];

/// A user with which clients log in at the gateway.
#[derive(Clone, Debug, PartialEq)]
pub struct MappedUser {
    pub password: strait_client::Secret,
    /// Both clusters by alias, each with this user's credentials in place of Strait's. Their `tls` tables are unchanged, so connect with
    /// [`strait_client::Connection::open_for`], which leaves out Strait's certificate.
    pub clusters: BTreeMap<String, Cluster>,
}

impl Gateway {
    /// Reads the users of `logins_file`, but no file that they name. Without that key, there are none. Blocks.
    pub fn read_logins(&self, configuration: &Configuration) -> Result<BTreeMap<String, MappedUser>, String> {
        let Some(file) = &self.logins_file else { return Ok(BTreeMap::new()) };
        let wrong = |reason: String| format!("gateway.logins_file = {file:?}: {reason}");
        let cluster = |alias: &String| {
            configuration.clusters.get_key_value(alias).filter(|(_, one)| one.sasl.is_some())
        };
        let pair = self
            .flow_in(configuration)
            .and_then(|flow| Some([cluster(&flow.source)?, cluster(&flow.target)?]));
        let pair = pair.ok_or_else(|| {
            wrong("both clusters need a [sasl] table, because all clients would share one identity at a listener without SASL".to_owned())
        })?;
        let mut text = String::new();
        let read = File::open(file).and_then(|file| file.take(LARGEST_FILE + 1).read_to_string(&mut text));
        if read.map_err(|error| wrong(format!("failed to read the file: {error}")))? as u64 > LARGEST_FILE {
            return Err(wrong(format!("expected a file of at most {LARGEST_FILE} bytes")));
        }
        parse(&text, pair).map_err(wrong)
    }
}

fn parse(text: &str, pair: Pair<'_>) -> Result<BTreeMap<String, MappedUser>, String> {
    let file: Map<String, Value> = toml::from_str(text).map_err(|error| {
        let before = text.bytes().take(error.span().map_or(0, |span| span.start));
        format!(
            "line {} is not valid TOML, or repeats a key",
            before.filter(|byte| *byte == b'\n').count() + 1
        )
    })?;
    let mut problems = Vec::new();
    refuse_other_keys(&file, "", &["users"], &mut problems);
    // A file that is empty because it is being written must not remove all users.
    let entries = table(file.get("users"), "users", &mut problems);
    if entries.is_some_and(|entries| entries.len() > MOST_USERS) {
        return Err(format!("expected at most {MOST_USERS} users"));
    }
    let users = BTreeMap::from_iter(
        entries
            .into_iter()
            .flatten()
            .filter_map(|(name, entry)| Some((name.clone(), user(name, entry, pair, &mut problems)?))),
    );
    let shown = problems
        .iter()
        .take(MOST_SHOWN)
        .map(|one| format!("{} = {}: expected {}", one.key, one.value, one.allowed));
    if problems.is_empty() { Ok(users) } else { Err(Vec::from_iter(shown).join("; ")) }
}

/// Like the functions below, this returns `None` only after it has added a problem.
fn user(name: &str, entry: &Value, pair: Pair<'_>, problems: &mut Vec<Problem>) -> Option<MappedUser> {
    if !(1..=LONGEST_NAME).contains(&name.len()) || name.contains(char::is_control) {
        let allowed = format!("names of 1 to {LONGEST_NAME} bytes, without control characters");
        problems.push(problem("users", HIDDEN, &allowed));
        return None;
    }
    let key = format!("users.{name}");
    let entry = table(Some(entry), &key, problems)?;
    refuse_other_keys(entry, &format!("{key}."), &["password", "clusters"], problems);
    let password = password(entry.get("password"), &format!("{key}.password"), problems);
    // Other clusters are ignored, so that the file can be ready before a standby is replaced.
    let logins = table(entry.get("clusters"), &format!("{key}.clusters"), problems)?;
    let clusters = pair.map(|(alias, cluster)| {
        let key = format!("{key}.clusters.{alias}");
        let sasl = sasl(table(logins.get(alias), &key, problems)?, &key, problems)?;
        let mapped = Cluster { sasl: Some(sasl), principal: None, schema_registry: None, ..cluster.clone() };
        refuse_shared_identity(&mapped, cluster, &key, problems);
        Some((alias.clone(), mapped))
    });
    Some(MappedUser { password: password?, clusters: clusters.into_iter().collect::<Option<_>>()? })
}

fn password(value: Option<&Value>, key: &str, problems: &mut Vec<Problem>) -> Option<strait_client::Secret> {
    let secret = value.and_then(Value::as_str).map(|text| Secret::from(text.to_owned()));
    let allowed = match secret.filter(|secret| !secret.is_redacted()).map(|secret| secret.source_of().read())
    {
        Some(Ok(password)) if !password.expose().is_empty() => return Some(password),
        Some(Err(error)) => format!("{USABLE}: {error}"),
        _ => "a password that is not empty, or `${env:NAME}`".to_owned(),
    };
    problems.push(problem(key, shown(value), &allowed));
    None
}

fn sasl(values: &Map<String, Value>, key: &str, problems: &mut Vec<Problem>) -> Option<Sasl> {
    let before = problems.len();
    for name in values.keys().filter(|name| Sasl::KEYS.iter().all(|known| known.name() != *name)) {
        problems.push(problem(&format!("{key}.{name}"), HIDDEN, "only the keys of a cluster's [sasl] table"));
    }
    for known in Sasl::KEYS {
        let value = values.get(known.name());
        if value.map_or(known.is_required(), |value| !known.is_of_type(value) || !known.is_in_range(value)) {
            problems.push(problem(&format!("{key}.{}", known.name()), shown(value), &known.allowed()));
        }
    }
    let Ok(sasl) = serde_json::from_value::<Sasl>(Value::Object(values.clone())) else {
        problems.extend((problems.len() == before).then(|| problem(key, HIDDEN, "a [sasl] table")));
        return None;
    };
    sasl.validate(&mut Keys { table: key.to_owned(), problems });
    Some(sasl)
}

/// Strait's own login may write to a closed cluster and to the state topic, and the identity of the process is usually that login.
fn refuse_shared_identity(mapped: &Cluster, own: &Cluster, key: &str, problems: &mut Vec<Problem>) {
    let is_own_user = mapped.sasl.as_ref().zip(own.sasl.as_ref()).is_some_and(|(sasl, other)| {
        sasl.has_identity_of(other) || sasl.user().is_some() && mapped.own_principal() == own.own_principal()
    });
    if let Some(keys) = mapped.sasl.as_ref().and_then(Sasl::missing_identity) {
        problems.push(problem(
            key,
            "the identity of the gateway's process",
            &format!("the client's own, by {keys}"),
        ));
    } else if is_own_user {
        problems.push(problem(key, "Strait's own login", "a login of the client"));
    }
}

fn table<'a>(
    value: Option<&'a Value>,
    key: &str,
    problems: &mut Vec<Problem>,
) -> Option<&'a Map<String, Value>> {
    let table = value.and_then(Value::as_object);
    problems.extend(table.is_none().then(|| problem(key, shown(value), "a table")));
    table
}

fn refuse_other_keys(table: &Map<String, Value>, prefix: &str, known: &[&str], problems: &mut Vec<Problem>) {
    for name in table.keys().filter(|name| !known.contains(&name.as_str())) {
        problems.push(problem(
            &format!("{prefix}{name}"),
            HIDDEN,
            &format!("no key other than {}", known.join(" and ")),
        ));
    }
}

fn shown(value: Option<&Value>) -> &'static str {
    value.map_or("nothing", |_| HIDDEN)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Every secret contains `canary`.
    const FILE: &str = r#"
[users.shop]
password = "canary-1"
clusters.east = { mechanism = "PLAIN", username = "shop", password = "canary-2" }
clusters.west = { mechanism = "AWS_MSK_IAM", aws_access_key_id = "canary-3", aws_secret_access_key = "canary-4" }
"#;

    fn parsed(text: &str) -> Result<BTreeMap<String, MappedUser>, String> {
        let sasl = json!({ "mechanism": "SCRAM-SHA-512", "username": "strait", "password": "own" });
        let cluster: Cluster =
            serde_json::from_value(json!({ "bootstrap": "a:1", "sasl": sasl })).expect("a cluster");
        parse(text, [(&"east".to_owned(), &cluster), (&"west".to_owned(), &cluster)])
    }

    #[test]
    fn a_user_gets_its_own_credentials_at_each_cluster() {
        let users = parsed(FILE).expect("a valid file");
        let shop = &users["shop"];
        assert_eq!(shop.password.expose(), "canary-1");
        assert_eq!(shop.clusters["east"].own_principal().as_deref(), Some("User:shop"));
        assert!(shop.clusters["west"].sasl.as_ref().is_some_and(Sasl::is_aws_iam));
        assert!(!format!("{users:?}").contains("canary"));
        assert_eq!(parsed("[users]"), Ok(BTreeMap::new()));
    }

    #[test]
    fn each_mistake_names_its_key_and_no_secret() {
        let keys = r#", aws_access_key_id = "canary-3", aws_secret_access_key = "canary-4""#;
        for (right, wrong, expected) in [
            (FILE, "", "users = nothing"),
            (FILE, "users.shop = 'canary'", "users.shop = (not shown)"),
            ("users.shop", "user.shop", "user = (not shown)"),
            ("users.shop", "users.''", "users = (not shown): expected names"),
            (r#""canary-1""#, "canary-1", "line 3 "),
            (r#""canary-1""#, "['canary']", "users.shop.password = (not shown)"),
            ("canary-1", "", "users.shop.password ="),
            ("canary-1", "***", "users.shop.password ="),
            ("canary-1", "${env:STRAIT_NO_SUCH}", "users.shop.password ="),
            ("\npassword", "\npasword", "users.shop.pasword ="),
            ("clusters.west", "clusters.north", "users.shop.clusters.west = nothing"),
            ("PLAIN", "canary", "users.shop.clusters.east.mechanism = (not shown): expected PLAIN"),
            (r#""canary-2""#, "{ a = 'canary' }", "users.shop.clusters.east.password = (not shown)"),
            ("username", "user", "users.shop.clusters.east.user ="),
            (r#", password = "canary-2""#, "", "users.shop.clusters.east.password = nothing"),
            (r#""shop""#, "'strait'", "users.shop.clusters.east = Strait's own login"),
            (keys, "", "users.shop.clusters.west = the identity of the gateway's process"),
        ] {
            let error = parsed(&FILE.replace(right, wrong)).expect_err(wrong);
            assert!(error.starts_with(expected) && !error.contains("canary"), "{wrong}: {error}");
        }
    }

    #[test]
    fn other_keys_do_not_hide_the_identity_of_strait() {
        let (aws, endpoint) =
            ("mechanism = 'AWS_MSK_IAM'", "mechanism = 'OAUTHBEARER'\ntoken_endpoint = 'https://a'");
        let kerberos = "mechanism = 'GSSAPI'\nkerberos_keytab_file = 'a'";
        for (both, own, mapped, is_same) in [
            (aws, "aws_role_arn = 'a'", "aws_role_arn = 'a'\naws_region = 'b'", true),
            (aws, "aws_role_arn = 'a'", "aws_role_arn = 'b'", false),
            (aws, "", "aws_profile = 'default'", true),
            (aws, "aws_profile = 'a'", "aws_profile = 'a'\naws_role_arn = 'b'", false),
            (endpoint, "client_id = 'a'", "client_id = 'a'\nscope = 'b'", true),
            (endpoint, "client_id = 'a'", "client_id = 'b'", false),
            (kerberos, "", "kerberos_principal = 'a'", true),
            (kerberos, "kerberos_principal = 'a'", "kerberos_principal = 'b'", false),
        ] {
            let sasl = |keys| toml::from_str::<Sasl>(&format!("{both}\n{keys}")).expect("a table");
            assert_eq!(sasl(mapped).has_identity_of(&sasl(own)), is_same, "{mapped}");
        }
    }

    proptest! {
        #[test]
        fn a_damaged_file_gives_whole_users_or_an_error_without_secrets(
            (at, removed, inserted) in (0..FILE.len(), 0..12_usize, r#"[\[\]{}=,.#"'\n\\ a0é]{0,3}"#)
        ) {
            let mut text = FILE.to_owned();
            text.replace_range(at..FILE.len().min(at + removed), &inserted);
            match parsed(&text) {
                Ok(users) => prop_assert!(users.values().all(|user| user.clusters.len() == 2 && !user.password.expose().is_empty())),
                Err(error) => prop_assert!(!error.contains("canary"), "{error}"),
            }
        }
    }
}
