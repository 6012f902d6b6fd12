//! A mock of Amazon MSK's IAM listener, in front of a broker without logins. It accepts every access key but `REFUSED_KEY`.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use serde_json::Value;
use strait_cluster_tests::kafka::{Kafka, OURS};
use strait_wire::api_key::ApiKey;
use strait_wire::codec::{Decoder, Message, decode_request_header, response_frame};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use strait_wire::message::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};

pub(super) const REFUSED_KEY: &str = "REFUSED";
/// Sessions of this key are so short that a test sees them renewed. The mock does not enforce that.
pub(super) const SHORT_KEY: &str = "SHORT";

/// The number of the connection and the access key, for each accepted login.
type Logins = Arc<Mutex<Vec<(usize, String)>>>;

pub(super) struct Msk {
    pub(super) kafka: Kafka,
    address: String,
    logins: Logins,
}

/// Static keys and a region, so that nothing looks for them elsewhere.
pub(super) fn iam_login(key: &str) -> String {
    format!(
        "{{ mechanism = 'AWS_MSK_IAM', aws_region = 'eu-west-1', aws_access_key_id = '{key}', aws_secret_access_key = 'canary' }}"
    )
}

impl Msk {
    pub(super) fn start() -> Result<Self> {
        let (kafka, listener, logins) =
            (Kafka::start(OURS)?, TcpListener::bind("127.0.0.1:0")?, Logins::default());
        let (address, broker, noted) = (listener.local_addr()?.to_string(), kafka.address(), logins.clone());
        thread::spawn(move || {
            for (number, client) in listener.incoming().map_while(Result::ok).enumerate() {
                let (broker, noted) = (broker.clone(), noted.clone());
                thread::spawn(move || {
                    serve(client, &broker, |key| noted.lock().expect("no panic").push((number, key)))
                });
            }
        });
        Ok(Self { kafka, address, logins })
    }

    /// The keys of a cluster's table with which Strait reaches the broker through this mock.
    pub(super) fn cluster_keys(&self) -> String {
        format!(
            "address_map = {{ '{}' = '{}' }}\nsasl = {}",
            self.kafka.address(),
            self.address,
            iam_login("STRAIT")
        )
    }

    /// The connection of each login with this key.
    pub(super) fn logins_of(&self, key: &str) -> Vec<usize> {
        self.logins
            .lock()
            .expect("no panic")
            .iter()
            .filter(|(_, one)| one == key)
            .map(|(number, _)| *number)
            .collect()
    }
}

fn serve(mut client: TcpStream, broker: &str, note: impl Fn(String)) -> Result<()> {
    let (mut broker, mut is_logged_in) = (TcpStream::connect(broker)?, false);
    loop {
        let frame = read_frame(&mut client)?;
        let mut body = Decoder::new(frame.slice(4..));
        let header = decode_request_header(&mut body, |key, version| {
            ApiKey(key) == ApiKey::SASL_AUTHENTICATE && version >= 2
        })?;
        let (version, id) = (header.api_version, header.correlation_id);
        let response = match ApiKey(header.api_key) {
            ApiKey::SASL_HANDSHAKE
                if SaslHandshakeRequest::decode(version, &mut body)?.mechanism == "AWS_MSK_IAM" =>
            {
                response_frame::<SaslHandshakeRequest>(&SaslHandshakeResponse::default(), version, id)?
            }
            ApiKey::SASL_AUTHENTICATE => {
                let payload: Value =
                    serde_json::from_slice(&SaslAuthenticateRequest::decode(version, &mut body)?.auth_bytes)?;
                let (key, _) = payload["x-amz-credential"]
                    .as_str()
                    .and_then(|text| text.split_once('/'))
                    .context("no key")?;
                let mut response = SaslAuthenticateResponse {
                    auth_bytes: r#"{"version":"2020_10_22"}"#.into(),
                    session_lifetime_ms: if key == SHORT_KEY { 2_000 } else { 0 },
                    ..Default::default()
                };
                is_logged_in = key != REFUSED_KEY;
                match is_logged_in {
                    true => note(key.to_owned()),
                    false => response.error_code = ErrorCode::SASL_AUTHENTICATION_FAILED.0,
                }
                response_frame::<SaslAuthenticateRequest>(&response, version, id)?
            }
            key if key == ApiKey::API_VERSIONS || (is_logged_in && key != ApiKey::SASL_HANDSHAKE) => {
                broker.write_all(&frame)?;
                vec![read_frame(&mut broker)?]
            }
            key => bail!("unexpected {key}"),
        };
        client.write_all(&response.concat())?;
    }
}

/// With its length.
fn read_frame(stream: &mut TcpStream) -> Result<Bytes> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut frame = length.to_vec();
    frame.resize(4 + u32::from_be_bytes(length) as usize, 0);
    stream.read_exact(&mut frame[4..])?;
    Ok(frame.into())
}
