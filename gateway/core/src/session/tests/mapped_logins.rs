//! Plays a client whose login the gateway checks itself. The tests with real processes cover the proofs of SCRAM.

use std::sync::LazyLock;

use proptest::prelude::*;

use super::*;
use crate::{Denial, LoginStep};

const HOUR: Duration = Duration::from_secs(3_600);
const SHOP: &str = "\0shop\0canary";

static USERS: LazyLock<Users> =
    LazyLock::new(|| Users::new([7; 32]).replaced_by([("shop", "canary"), ("audit", "other")]));

fn mapping_session() -> Session {
    let Session { brokers, own_topics, route, .. } = session();
    Session::new(SessionSettings { maps_logins: true, ..SessionSettings::new(brokers, own_topics, route) })
}

fn handshake(mechanism: &str, version: i16) -> Bytes {
    frame_of(&SaslHandshakeRequest { mechanism: mechanism.to_owned() }, version)
}

fn token(text: &str) -> Bytes {
    frame_of(&SaslAuthenticateRequest { auth_bytes: Bytes::copy_from_slice(text.as_bytes()) }, 1)
}

fn response(answer: &[Bytes]) -> SaslAuthenticateResponse {
    response_body::<SaslAuthenticateRequest>(without_length(answer), 1).expect("a response").1
}

/// The last step of an exchange with these frames. `None` if the first one begins no login, or one of them is a violation.
fn play(session: &mut Session, users: &Users, frames: &[Bytes], now_ms: i64) -> Option<LoginStep> {
    let first = session.read(frames[0].clone()).ok()?;
    session.on_arrival(&first, now_ms).ok()?;
    if !matches!(session.on_request(&first), Ok(Action::CheckLogin)) {
        assert!(![ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE].contains(&first.key()));
        return None;
    }
    let mut check = session.check_login(users, "nonce").ok()?;
    let mut step = check.on_request(first).ok()?;
    for frame in &frames[1..] {
        let LoginStep::Challenge(_) = step else { break };
        step = check.on_request(check.read(frame.clone()).ok()?).ok()?;
    }
    Some(step)
}

fn verified(session: &mut Session, frames: &[Bytes], now_ms: i64) -> Option<Verified> {
    let LoginStep::Verified(verified) = play(session, &USERS, frames, now_ms)? else { return None };
    Some(verified)
}

fn denial(frames: &[Bytes]) -> Denial {
    let Some(LoginStep::Denied(denial)) = play(&mut mapping_session(), &USERS, frames, 0) else {
        panic!("not denied")
    };
    denial
}

fn may_read(session: &Session) -> bool {
    session.read(frame_of(&MetadataRequest::default(), 12)).is_ok()
}

#[test]
fn a_client_is_logged_in_only_when_the_broker_has_accepted_the_mapped_credentials() {
    let mut session = mapping_session();
    let shop = verified(&mut session, &[handshake("PLAIN", 1), token(SHOP)], 0).expect("the right password");
    assert_eq!((shop.user(), may_read(&session)), ("shop", false));
    let answer = response(&session.on_mapped_login(shop, HOUR).expect("an answer"));
    assert_eq!((answer.error_code, answer.session_lifetime_ms, may_read(&session)), (0, 3_600_000, true));
}

#[test]
fn tokens_without_headers_get_answers_without_headers() {
    let mut session = mapping_session();
    let shop = verified(&mut session, &[handshake("PLAIN", 0), SHOP.into()], 0).expect("the right password");
    assert_eq!(session.on_mapped_login(shop, HOUR).expect("an answer").concat(), [0; 4]);
    assert!(denial(&[handshake("PLAIN", 0), "\0shop\0wrong".into()]).answer.is_empty());
}

#[test]
fn only_the_operator_learns_whether_a_user_exists() {
    let [wrong, unknown] =
        ["\0shop\0canar", "\0canary\0shop"].map(|text| denial(&[handshake("PLAIN", 1), token(text)]));
    assert_eq!(wrong.answer, unknown.answer);
    assert_eq!(response(&wrong.answer).error_code, ErrorCode::SASL_AUTHENTICATION_FAILED.0);
    assert!(
        wrong.reason.contains("shop") && !format!("{}{}", wrong.reason, unknown.reason).contains("canar")
    );

    let challenges = [&*USERS, &USERS.replaced_by([])].map(|users| {
        match play(&mut mapping_session(), users, &[handshake("SCRAM-SHA-512", 1), token("n,,n=shop,r=a")], 0)
        {
            Some(LoginStep::Challenge(challenge)) => challenge,
            _ => panic!("no challenge"),
        }
    });
    assert_eq!(challenges[0], challenges[1]);
}

#[test]
fn nothing_but_the_users_own_password_is_a_login() {
    for frames in [
        vec![token(SHOP)],
        vec![handshake("PLAIN", 1), token("\0shop\0other")],
        vec![handshake("PLAIN", 1), token("audit\0shop\0canary")],
        vec![handshake("PLAIN", 1), token("\0nobody\0")],
        vec![handshake("PLAIN", 1), handshake("PLAIN", 1), token(SHOP)],
        vec![handshake("SCRAM-SHA-256", 1), token(SHOP)],
        vec![handshake("SCRAM-SHA-256", 1), token("n,,n=shop,r=a"), token("c=biws,r=anonce,p=")],
        vec![handshake("OAUTHBEARER", 1), token("n,,\x01auth=Bearer a\x01\x01")],
    ] {
        assert!(verified(&mut mapping_session(), &frames, 0).is_none(), "{frames:?}");
    }
    let offer = without_length(&denial(&[handshake("GSSAPI", 1)]).answer);
    let (_, offer) = response_body::<SaslHandshakeRequest>(offer, 1).expect("a response");
    assert_eq!(offer.mechanisms, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
}

#[test]
fn a_huge_nonce_gets_no_challenge() {
    for (length, is_challenged) in [(100, true), (9_000, false)] {
        let frames = [handshake("SCRAM-SHA-256", 1), token(&format!("n,,n=shop,r={}", "a".repeat(length)))];
        let step = play(&mut mapping_session(), &USERS, &frames, 0);
        assert_eq!(matches!(step, Some(LoginStep::Challenge(_))), is_challenged, "{length}");
    }
}

#[test]
fn a_new_password_replaces_the_old_one() {
    let users = USERS.replaced_by([("shop", "new")]);
    for (text, expected) in [("\0shop\0new", true), (SHOP, false), ("\0audit\0other", false)] {
        let step = play(&mut mapping_session(), &users, &[handshake("PLAIN", 1), token(text)], 0);
        assert_eq!(matches!(step, Some(LoginStep::Verified(_))), expected, "{text:?}");
    }
    let keys = |users: &Users| users.account("shop").expect("a user").scram.clone();
    assert_ne!(keys(&users), keys(&USERS));
}

#[test]
fn only_the_same_user_renews_a_session_that_expires() {
    let logged_in = |lifetime| {
        let mut session = mapping_session();
        let shop =
            verified(&mut session, &[handshake("PLAIN", 1), token(SHOP)], 0).expect("the right password");
        session.on_mapped_login(shop, lifetime).expect("an answer");
        session
    };
    for (lifetime, text, expected) in [
        (HOUR, SHOP, true),
        (HOUR, "\0audit\0other", false),
        (HOUR, "\0shop\0x", false),
        (Duration::ZERO, SHOP, false),
    ] {
        let again = verified(&mut logged_in(lifetime), &[handshake("PLAIN", 1), token(text)], 5_000);
        assert_eq!(again.is_some(), expected, "{lifetime:?} {text:?}");
    }
    let denied = |mut session| {
        let shop =
            verified(&mut session, &[handshake("PLAIN", 1), token(SHOP)], 5_000).expect("the right password");
        shop.denied("west", "User:inner is locked").expect("a denial").answer
    };
    assert!(
        response(&denied(mapping_session())).error_message.is_some_and(|message| !message.contains("inner"))
    );
    assert!(denied(logged_in(HOUR)).is_empty());
}

proptest! {
    #[test]
    fn a_damaged_exchange_verifies_only_a_client_that_has_sent_the_password(
        changes in prop::collection::vec((any::<usize>(), any::<usize>(), prop_oneof![any::<u8>(), Just(0), Just(b','), Just(b'=')]), 1..4)
    ) {
        for frames in [
            vec![handshake("PLAIN", 1), token(SHOP)],
            vec![handshake("PLAIN", 0), SHOP.into()],
            vec![handshake("SCRAM-SHA-512", 1), token("n,a=shop,n=shop,r=a,x=y"), token("c=biws,r=anonce,p=AAAA")],
            vec![handshake("SCRAM-SHA-256", 0), "n,,n=shop,r=a".into(), "c=biws,r=aanonce,p=AAAA".into()],
        ] {
            let mut damaged = Vec::from_iter(frames.iter().map(|frame| frame.to_vec()));
            for (frame, at, byte) in &changes {
                damaged[frame % frames.len()][at % frames[frame % frames.len()].len()] = *byte;
            }
            let has_password = damaged[1].ends_with(SHOP.as_bytes());
            let mut session = mapping_session();
            match play(&mut session, &USERS, &Vec::from_iter(damaged.into_iter().map(Bytes::from)), 0) {
                Some(LoginStep::Verified(verified)) => prop_assert!(has_password && verified.user() == "shop"),
                Some(LoginStep::Denied(denial)) => prop_assert!(!denial.reason.contains("canary")),
                Some(LoginStep::Challenge(_)) | None => {}
            }
            prop_assert!(!may_read(&session));
        }
    }
}
