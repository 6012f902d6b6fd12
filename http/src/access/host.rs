//! Which names a server answers to, and from which pages a browser may change something. A web page whose own name was
//! pointed to this machine after it was loaded (DNS rebinding) sends that name as `Host`.

use std::net::IpAddr;

use axum::http::{HeaderMap, Method, Uri, header};

/// Names by which a server is called besides addresses and loopback names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Hosts {
    /// The host of the address on which it listens.
    listen: String,
    /// Names, `*.example.com` for those below one, or `*`.
    allowed: Vec<String>,
}

impl Hosts {
    pub(super) fn new(listen: &str, allowed: &[String]) -> Self {
        Self { listen: name_of(listen), allowed: allowed.iter().map(|host| name_of(host)).collect() }
    }

    /// The first host of a request that is not one of ours. A request without `Host` is of a simple probe: browsers
    /// always send it. Probes and scrapes that may come from other machines use the names of services and containers, which
    /// the server does not know, so they may use any name unless there is a list.
    pub(super) fn foreign(
        &self,
        uri: &Uri,
        headers: &HeaderMap,
        is_remote_monitoring: bool,
    ) -> Option<String> {
        if is_remote_monitoring && self.allowed.is_empty() {
            return None;
        }
        let given = headers.get_all(header::HOST).iter().map(|host| String::from_utf8_lossy(host.as_bytes()));
        let of_uri = uri.authority().map(|authority| authority.as_str().into());
        given.chain(of_uri).find(|host| !self.is_ours(host)).map(Into::into)
    }

    /// An IP address is never rebound, and may be one that somebody translates to ours.
    fn is_ours(&self, host: &str) -> bool {
        let name = name_of(host);
        name.parse::<IpAddr>().is_ok()
            || name == "localhost"
            || name.ends_with(".localhost")
            || name == self.listen
            || self.is_allowed(&name)
    }

    fn is_allowed(&self, name: &str) -> bool {
        self.allowed.iter().any(|allowed| match allowed.strip_prefix('*') {
            Some(end) => name.ends_with(end),
            None => name == allowed,
        })
    }

    /// The page of another server that asks a browser to change something here.
    pub(super) fn foreign_origin(&self, method: &Method, headers: &HeaderMap) -> Option<String> {
        if method.is_safe() {
            return None;
        }
        let text = |name: header::HeaderName| {
            headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()))
        };
        let origin = text(header::ORIGIN);
        let site = text(header::HeaderName::from_static("sec-fetch-site"));
        // Others than browsers send neither.
        let is_ours = match (site.as_deref(), origin.as_deref()) {
            (Some("same-origin" | "none"), _) | (None, None) => true,
            (_, Some(origin)) => {
                let page = origin.split_once("://").map_or("", |(_, host)| host);
                let is_same = text(header::HOST).is_some_and(|host| host.eq_ignore_ascii_case(page));
                // Behind a proxy the server has another name than the page.
                is_same && site.is_none() || !page.is_empty() && self.is_allowed(&name_of(page))
            }
            (Some(_), None) => false,
        };
        let shown = || origin.or(site).unwrap_or_default().into_owned();
        (!is_ours).then(shown)
    }
}

/// The name in `host:port`, as names are compared: without brackets, a last dot and upper case.
fn name_of(address: &str) -> String {
    let address = address.trim();
    let host = match address.parse::<IpAddr>() {
        Ok(_) => address,
        Err(_) => match address.strip_prefix('[') {
            Some(rest) => rest.split(']').next().unwrap_or_default(),
            None => address.rsplit_once(':').map_or(address, |(host, _)| host),
        },
    };
    host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    type Given<'a> = &'a [(&'static str, &'a str)];

    fn headers(given: Given<'_>) -> HeaderMap {
        let header = |(name, value): &(&'static str, &str)| {
            (header::HeaderName::from_static(name), HeaderValue::from_str(value).expect("a header"))
        };
        given.iter().map(header).collect()
    }

    #[test]
    fn a_server_answers_to_its_names() {
        let none: &[&str] = &[];
        let table: &[(&str, bool, &[&str], &str, bool)] = &[
            // Addresses, loopback names, and what is configured.
            ("127.0.0.1:8080", false, none, "127.0.0.1:8080", true),
            ("127.0.0.1:8080", false, none, "localhost:8080", true),
            ("127.0.0.1:8080", false, none, "LOCALHOST.", true),
            ("127.0.0.1:8080", false, none, "strait.localhost", true),
            ("127.0.0.1:8080", false, none, "[::1]:8080", true),
            ("127.0.0.1:8080", false, none, "10.1.2.3", true),
            ("127.0.0.1:8080", false, none, "evil.example", false),
            ("127.0.0.1:8080", false, none, "localhost.evil.example:8080", false),
            ("127.0.0.1:8080", false, none, "127.0.0.1.evil.example", false),
            ("127.0.0.1:8080", false, none, "", false),
            ("kafka-1:8080", false, none, "kafka-1:8080", true),
            ("127.0.0.1:8080", false, &["strait.example"], "Strait.Example:443", true),
            ("127.0.0.1:8080", false, &["strait.example:443"], "strait.example", true),
            ("127.0.0.1:8080", false, &["*.example"], "strait.example", true),
            ("127.0.0.1:8080", false, &["*.example"], "example", false),
            ("127.0.0.1:8080", false, &["*"], "evil.example", true),
            ("0.0.0.0:8080", false, none, "evil.example", false),
            ("0.0.0.0:8080", false, none, "localhost:8080", true),
            // Probes and scrapes from elsewhere may use any name, unless there is a list.
            ("0.0.0.0:8080", true, none, "strait.kafka.svc.cluster.local:8080", true),
            ("0.0.0.0:8080", true, &["strait"], "strait:8080", true),
            ("0.0.0.0:8080", true, &["strait"], "other:8080", false),
            ("0.0.0.0:8080", true, &["strait"], "10.244.0.7:8080", true),
        ];
        for (listen, is_remote_monitoring, allowed, host, is_answered) in table {
            let allowed: Vec<String> = allowed.iter().map(|host| (*host).to_owned()).collect();
            let hosts = Hosts::new(listen, &allowed);
            let foreign =
                hosts.foreign(&Uri::from_static("/"), &headers(&[("host", host)]), *is_remote_monitoring);
            assert_eq!(foreign.is_none(), *is_answered, "{host} at {listen}, allowed {allowed:?}");
        }
        let hosts = Hosts::new("127.0.0.1:8080", &[]);
        let twice = headers(&[("host", "localhost"), ("host", "evil.example")]);
        for (uri, headers, foreign) in [
            ("/", headers(&[]), None),
            ("/", twice, Some("evil.example")),
            ("http://evil.example/", headers(&[("host", "localhost")]), Some("evil.example")),
        ] {
            assert_eq!(hosts.foreign(&Uri::from_static(uri), &headers, false).as_deref(), foreign);
        }
    }

    #[test]
    fn only_pages_of_this_server_change_something() {
        let table: &[(&str, Given<'_>, bool)] = &[
            ("POST", &[("host", "localhost:8080")], true),
            ("POST", &[("host", "localhost:8080"), ("origin", "http://localhost:8080")], true),
            ("POST", &[("host", "localhost:8080"), ("origin", "http://localhost:9090")], false),
            ("POST", &[("host", "localhost:8080"), ("origin", "https://evil.example")], false),
            ("POST", &[("host", "localhost:8080"), ("origin", "null")], false),
            (
                "POST",
                &[("host", "evil.example"), ("origin", "null"), ("sec-fetch-site", "cross-site")],
                false,
            ),
            ("POST", &[("origin", "https://strait.example"), ("sec-fetch-site", "same-origin")], true),
            ("POST", &[("host", "127.0.0.1:8080"), ("origin", "https://strait.example")], true),
            ("POST", &[("sec-fetch-site", "none")], true),
            ("POST", &[("sec-fetch-site", "same-site")], false),
            ("DELETE", &[("host", "a"), ("origin", "http://a"), ("sec-fetch-site", "cross-site")], false),
            ("PATCH", &[("host", "a"), ("origin", "http://b")], false),
            ("GET", &[("host", "a"), ("origin", "http://b"), ("sec-fetch-site", "cross-site")], true),
        ];
        let hosts = Hosts::new("127.0.0.1:8080", &["strait.example".to_owned()]);
        for (method, given, is_answered) in table {
            let method = Method::from_bytes(method.as_bytes()).expect("a method");
            let foreign = hosts.foreign_origin(&method, &headers(given));
            assert_eq!(foreign.is_none(), *is_answered, "{method} {given:?}");
        }
    }
}
