//! Logins and routes for the Kafka client: OAuth, Amazon MSK IAM, Kerberos, delegation tokens, proxies and address maps.
//!
//! Each login is a plain description, and a [`Route`] carries it to the client. Equal descriptions share one cache in
//! the process, so all connections to a cluster use the same token, which one thread renews ahead of time.

// Variables of the process.
mod environment;
// Requests to token endpoints and metadata services.
mod http;
// Credentials that expire: their cache and their renewal.
mod renewal;
// The logins.
mod aws;
mod delegation;
mod kerberos;
mod oauth;
// The way to a broker.
mod route;
// An HTTP server for tests.
#[cfg(test)]
mod mock;

pub use aws::{AwsAccessKey, AwsIam, AwsRole, region_of_host};
pub use delegation::DelegationToken;
pub use http::endpoint_problem;
pub use kerberos::Kerberos;
pub use oauth::{Assertion, BearerLogin, SigningKey, TokenEndpoint, TokenIssuer, TokenSource};
pub use route::{Proxy, Route};
pub use strait_gssapi::LIBRARY as KERBEROS_LIBRARY;
