//! What the clients of a gateway depend on, and would not find at the standby.

use std::collections::BTreeSet;

use super::access::{mechanism_name, missing_login};
use super::{Difference, Kind, PRESENT, State};
use crate::gateways::{Certificate, Login, Trial};
use crate::readiness::facts::{Facts, GatewayFacts};
use crate::readiness::{Level, between, counted, expiry, some_of};

/// The name of the difference that a gateway without any instance is. Whoever accepts it says that no client needs the gateway any more.
pub const GATEWAY_DOWN: &str = "client/gateway";
pub(super) const PASSWORDS: &str = "unknown/client/passwords";
const SCRAM: [i8; 2] = [1, 2];
const ABSENT: Option<&str> = None;

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    let Some(Ok(gateway)) = &facts.gateway else { return };
    found.extend(without_instances(facts, gateway));
    names(facts, gateway, found);
    logins(facts, gateway, found);
    bypassing_members(facts, gateway, found);
    found.extend(gateway.clients.risks().map(|(risk, client_ids)| {
        let [name, what, consequence, fix] = risk.words();
        let text =
            format!("clients of the gateway use {what}, {consequence} (client ids: {})", some_of(client_ids));
        of_clients(&["risk", name], State::Warning, text).with_fix(fix).with_values(Some(PRESENT), ABSENT)
    }));
    found.extend(registry(facts, gateway));
    found.extend(gateway.certificates.iter().flat_map(|one| certificate(one, facts.now_ms)).flatten());
}

fn of_clients(parts: &[&str], state: State, found: String) -> Difference {
    Difference::new(Kind::Client, parts, state, found)
}

fn without_instances(facts: &Facts, gateway: &GatewayFacts) -> Option<Difference> {
    (gateway.instances == gateway.silent_instances.len()).then(|| {
        let ago = between(gateway.seen_at_ms, facts.now_ms);
        let text = format!("all instances of the gateway have been stopped or silent for {ago}, so its clients cannot reach Kafka");
        of_clients(&["gateway"], State::Blocking, text)
            .with_fix("start `strait gateway`, unless no client uses it any more")
            .with_values(Some(format!("last seen at {}", gateway.seen_at_ms)), ABSENT)
    })
}

fn names(facts: &Facts, gateway: &GatewayFacts, found: &mut Vec<Difference>) {
    let flow = &facts.flow;
    found.extend(gateway.unfit_topics.iter().map(|(topic, reason)| {
        of_clients(&["topic", topic], State::Blocking, format!("the gateway's clients use {topic}, which {reason}")).with_fix(format!(
            "let {flow} copy the topic with rename = \"identity\" and offsets = \"same\", and recopy it if its offsets differ"
        ))
    }));
    found.extend(gateway.unsynced_groups.iter().map(|group| {
        let text = format!("the gateway's clients use the group {group}, which {flow} does not sync");
        of_clients(&["group", group], State::Blocking, text)
            .with_fix("change `groups` or `groups_exclude` of the flow")
    }));
}

fn logins(facts: &Facts, gateway: &GatewayFacts, found: &mut Vec<Difference>) {
    let (standby, mut unseen_passwords) = (&facts.target.alias, Vec::new());
    let at_standby = gateway.scram_users.as_ref().map(|users| {
        BTreeSet::from_iter(users.iter().map(|(user, code)| Login::new(mechanism_name(*code), user)))
    });
    let unknown = |parts: &[&str], what: String, reason: &str| {
        Difference::unknown(Kind::Client, parts, &format!("whether {standby} accepts {what} is"), reason)
    };
    for (login, used) in gateway.clients.logins() {
        let parts = ["login", login.mechanism(), login.user()];
        let parts = &parts[..if login.user().is_empty() { 2 } else { 3 }];
        match (used.trial_at(standby), scram_code(login)) {
            (Some(Trial::Accepted), _) => {}
            (Some(Trial::Refused(reason)), _) => found.push(
                of_clients(
                    parts,
                    State::Blocking,
                    format!("{standby} refuses {login} ({reason}), so clients would be locked out"),
                )
                .with_fix(format!(
                    "let {standby} accept these credentials; the gateway tries them again every 15 s"
                ))
                .with_values(Some("accepted"), Some("refused")),
            ),
            (Some(Trial::Unknown(reason)), _) => found.push(unknown(parts, login.to_string(), reason)),
            (None, None) => found.push(unknown(parts, login.to_string(), "no instance has tried it yet")),
            (None, Some(code)) => match &at_standby {
                Ok(logins) if logins.contains(login) => unseen_passwords.push(login.user()),
                Ok(_) => found.push(missing_login(facts, &(login.user().to_owned(), code))),
                Err(reason) => found.push(unknown(parts, login.to_string(), reason)),
            },
        }
    }
    if !unseen_passwords.is_empty() {
        let what = format!("the SCRAM passwords of {}", some_of(unseen_passwords));
        found.push(unknown(&["passwords"], what, "SCRAM does not reveal them to the gateway").with_fix(format!(
            "log in at {standby} with each password; if one differs, a move locks its clients out, and ends as incomplete"
        )));
    }
    if gateway.clients.is_incomplete() {
        found.push(unknown(&["logins"], "all logins".to_owned(), "clients use more than the gateway tracks"));
    }
}

fn scram_code(login: &Login) -> Option<i8> {
    SCRAM.into_iter().find(|code| mechanism_name(*code) == login.mechanism())
}

fn bypassing_members(facts: &Facts, gateway: &GatewayFacts, found: &mut Vec<Difference>) {
    let active = &facts.source.alias;
    match &gateway.bypassing_members {
        Ok(groups) => found.extend(groups.iter().map(|(group, members)| {
            let text = format!(
                "group {group} uses the gateway, but has {} connected directly to {active} ({}), so after a move it would read at both clusters",
                counted(members.len(), "member"),
                some_of(members)
            );
            of_clients(&["bypass", group], State::Blocking, text)
                .with_fix("point these members at the gateway, or stop them")
                .with_values(Some(PRESENT), ABSENT)
        })),
        Err(reason) => {
            found.push(Difference::unknown(Kind::Client, &["bypass"], "whether members of groups bypass the gateway is", reason))
        }
    }
}

/// Strait cannot see the address at which clients look for their registry.
fn registry(facts: &Facts, gateway: &GatewayFacts) -> Option<Difference> {
    if let Some(obstacle) = &gateway.obstacle {
        let fix = "remove translate_schema_ids and recopy those topics, or do without the gateway";
        return Some(of_clients(&["registry"], State::BlocksMove, obstacle.clone()).with_fix(fix));
    }
    facts.schemas.as_ref().filter(|schemas| schemas.synced > 0)?;
    let (active, standby) = (&facts.source.alias, &facts.target.alias);
    let text = format!(
        "the gateway's clients keep the address of their Schema Registry, but after a move that of {active} is read-only or lost, and only that of {standby} takes new schemas"
    );
    let fix =
        "give the clients an address that you point at the active side's registry, for example with a hook";
    Some(
        of_clients(&["registry"], State::Warning, text)
            .with_fix(fix)
            .with_values(Some(active), Some(standby)),
    )
}

fn certificate(
    Certificate { key, ends_at_ms, lacks_name }: &Certificate,
    now_ms: i64,
) -> [Option<Difference>; 2] {
    let name = format!("the gateway's certificate in gateway.tls.{key}");
    let ending = expiry(&name, *ends_at_ms, now_ms).map(|(level, text)| {
        let ending = of_clients(&["certificate", key], State::Warning, text)
            .with_fix("renew it: files are read again without a restart");
        match level {
            // A certificate that is renewed every day always ends soon, so a person can accept that, until one has expired.
            Level::Failure if *ends_at_ms > now_ms => {
                ending.in_state(State::Blocking).with_values(Some("expiring"), ABSENT)
            }
            Level::Failure => ending.in_state(State::Blocking),
            Level::Ok | Level::Warning => ending,
        }
    });
    let misnamed = lacks_name.as_ref().map(|host| {
        of_clients(
            &["certificate", "name"],
            State::Warning,
            format!("{name} is not valid for {host}, which the gateway advertises"),
        )
        .with_fix("issue a certificate with that name, because clients that verify it cannot connect")
        .with_values(Some(host), ABSENT)
    });
    [ending, misnamed]
}
