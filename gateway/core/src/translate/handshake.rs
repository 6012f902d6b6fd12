//! ApiVersions and SASL.

use strait_wire::api_key::ApiKey;
use strait_wire::codec::Message;
use strait_wire::error_code::ErrorCode;
use strait_wire::message::api_versions::{ApiVersion, ApiVersionsRequest, ApiVersionsResponse};
use strait_wire::message::sasl_authenticate::SaslAuthenticateRequest;
use strait_wire::message::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

use super::{Call, Outcome, changed_by, reply};
use crate::apis::restrict;
use crate::library::Library;
use crate::login::MECHANISMS;
use crate::request::{Incoming, framed};
use crate::session::{Action, Expected, Session};

/// Where the error code of an ApiVersions response is, in every version.
const ERROR_CODE: std::ops::Range<usize> = 4..6;

pub(super) fn api_versions(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (call, (min_version, max_version)) =
        (Call::of(incoming), (ApiVersionsRequest::MIN_VERSION, ApiVersionsRequest::MAX_VERSION));
    // A refusal has the layout of version 0, so that every client can read it (KIP-511).
    let refusal = Call { version: 0, ..call };
    if !(min_version..=max_version).contains(&call.version) {
        let api_keys = vec![ApiVersion { api_key: ApiKey::API_VERSIONS.0, min_version, max_version }];
        let response = ApiVersionsResponse {
            error_code: ErrorCode::UNSUPPORTED_VERSION.0,
            api_keys,
            ..Default::default()
        };
        return Ok(Action::Refuse(refusal.reply::<ApiVersionsRequest>(&response)?.segments));
    }
    if let Ok(request) = incoming.body::<ApiVersionsRequest>() {
        session.library = Library::named(&request.client_software_name);
        session.on_software(&request);
    }
    let expected = Expected::new(move |frame, session| {
        let is_refused = frame.get(ERROR_CODE) == Some(&ErrorCode::UNSUPPORTED_VERSION.0.to_be_bytes());
        let call = if is_refused { refusal } else { call };
        let mut response = call.read::<ApiVersionsRequest>(frame)?;
        restrict(&mut response, session.offer.as_deref());
        call.reply::<ApiVersionsRequest>(&response)
    });
    Ok(Action::Forward(framed(vec![incoming.frame.clone()]), Some(expected)))
}

pub(super) fn sasl_handshake(incoming: &Incoming, session: &mut Session) -> Outcome {
    let (SaslHandshakeRequest { mechanism }, version) = (incoming.body()?, incoming.version());
    session.on_mechanism(&mechanism);
    if !MECHANISMS.contains(&mechanism.as_str()) {
        session.on_login_refused(format!("the gateway passes on only logins with {}", MECHANISMS.join(", ")));
        let response = SaslHandshakeResponse {
            error_code: ErrorCode::UNSUPPORTED_SASL_MECHANISM.0,
            mechanisms: MECHANISMS.map(str::to_owned).to_vec(),
        };
        return Ok(Action::Refuse(incoming.answer::<SaslHandshakeRequest>(&response)?));
    }
    let expected = changed_by::<SaslHandshakeRequest>(incoming, move |response, session| {
        response.mechanisms.retain(|mechanism| MECHANISMS.contains(&mechanism.as_str()));
        match ErrorCode(response.error_code) {
            ErrorCode::NONE => session.login.on_handshake(mechanism, version),
            code => session.on_login_refused(format!("the broker does not accept {mechanism}: {code}")),
        }
    });
    Ok(Action::Forward(framed(vec![incoming.frame.clone()]), Some(expected.awaited_if(true))))
}

pub(super) fn sasl_authenticate(incoming: &Incoming, session: &mut Session) -> Outcome {
    fn on_accepted(session: &mut Session, challenge: &[u8]) {
        if session.login.on_accepted(challenge) {
            session.on_login_accepted();
        }
    }
    let expected = if session.login.expects_bare_token() {
        // A broker that refuses such a token closes the connection.
        session.on_token(&incoming.frame);
        Expected::new(move |challenge, session| {
            on_accepted(session, &challenge);
            Ok(reply(framed(vec![challenge])))
        })
    } else {
        session.on_token(&incoming.body::<SaslAuthenticateRequest>()?.auth_bytes);
        changed_by::<SaslAuthenticateRequest>(incoming, move |response, session| {
            match ErrorCode(response.error_code) {
                ErrorCode::NONE => on_accepted(session, &response.auth_bytes),
                code => session
                    .on_login_refused(response.error_message.clone().unwrap_or_else(|| code.to_string())),
            }
        })
    };
    Ok(Action::Forward(framed(vec![incoming.frame.clone()]), Some(expected.awaited_if(true))))
}
