//! An HTTP server on loopback that gives prepared responses and records the requests.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc;

use percent_encoding::percent_decode_str;

pub(crate) struct Server {
    pub(crate) address: String,
    seen: mpsc::Receiver<Seen>,
}

#[derive(Debug)]
pub(crate) struct Seen {
    /// The method and the path with its query.
    pub(crate) line: String,
    headers: BTreeMap<String, String>,
    pub(crate) body: String,
}

impl Server {
    /// Answers one request with each status and body. The status 0 closes the connection without a response.
    pub(crate) fn answering(responses: &[(u16, &str)]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("an address").to_string();
        let responses: Vec<(u16, String)> =
            responses.iter().map(|(status, body)| (*status, (*body).to_owned())).collect();
        let (sender, seen) = mpsc::channel();
        std::thread::spawn(move || {
            for (status, body) in responses {
                let (mut stream, _) = listener.accept().expect("a connection");
                sender.send(Seen::read(&stream)).expect("the test runs");
                if status != 0 {
                    let head =
                        format!("HTTP/1.1 {status} X\r\nlocation: /other\r\ncontent-length: {}", body.len());
                    stream
                        .write_all(format!("{head}\r\nconnection: close\r\n\r\n{body}").as_bytes())
                        .expect("written");
                }
            }
        });
        Self { address, seen }
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    /// The requests so far, of which there must be exactly `N`.
    pub(crate) fn seen<const N: usize>(&self) -> [Seen; N] {
        self.seen.try_iter().collect::<Vec<_>>().try_into().expect("the number of requests")
    }
}

impl Seen {
    fn read(stream: &TcpStream) -> Self {
        let mut reader = BufReader::new(stream);
        let mut lines =
            reader.by_ref().lines().map(|line| line.expect("a line")).take_while(|line| !line.is_empty());
        let line = lines.next().expect("a request").trim_end_matches(" HTTP/1.1").to_owned();
        let header =
            |line: String| line.split_once(": ").map(|(name, value)| (name.to_lowercase(), value.to_owned()));
        let headers: BTreeMap<String, String> = lines.filter_map(header).collect();
        let mut body =
            vec![0; headers.get("content-length").map_or(0, |length| length.parse().expect("a length"))];
        reader.read_exact(&mut body).expect("the body");
        Self { line, headers, body: String::from_utf8(body).expect("UTF-8") }
    }

    /// Empty if it was not sent.
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    /// A field of the form; empty if it was not sent.
    pub(crate) fn field(&self, name: &str) -> String {
        let value = self.body.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        percent_decode_str(value.unwrap_or_default()).decode_utf8_lossy().into_owned()
    }
}
