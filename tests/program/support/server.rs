//! A server that answers as a test says.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::thread;

/// A request: method and path with its query, all of its head, and its body.
pub(crate) type Asked = [String; 3];

/// Status with its text and further headers, and the body.
pub(crate) type Answered = (String, String);

/// Gives its address and what it is asked.
pub(crate) fn serve(
    mut answer: impl FnMut(&Asked) -> Answered + Send + 'static,
) -> (String, Receiver<Asked>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let (sender, asked) = channel();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let one = exchange(stream.expect("a connection"), &mut answer).expect("an answer");
            if sender.send(one).is_err() {
                return;
            }
        }
    });
    (address, asked)
}

fn exchange(mut stream: TcpStream, answer: &mut impl FnMut(&Asked) -> Answered) -> std::io::Result<Asked> {
    let mut reader = BufReader::new(stream.try_clone()?);
    let (mut head, mut length) = (String::new(), 0);
    while reader.read_line(&mut head)? > 2 {
        let line = head.lines().last().unwrap_or_default().to_ascii_lowercase();
        if let Some(value) = line.strip_prefix("content-length:") {
            length = value.trim().parse().expect("a length");
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    let line = head.split(" HTTP").next().expect("a line").to_owned();
    let asked = [line, head, String::from_utf8(body).expect("text")];
    let (status, body) = answer(&asked);
    let head = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
    stream.write_all(format!("{head}{body}").as_bytes())?;
    Ok(asked)
}

/// The address of a server that closes each connection at once.
pub(crate) fn hang_up() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    thread::spawn(move || listener.incoming().for_each(drop));
    address
}

/// A configuration that ends within its flow, between two clusters that do not answer.
pub(crate) fn unreachable_pair() -> String {
    let (east, west) = (hang_up(), hang_up());
    format!(
        "clusters.east.bootstrap = '{east}'\nclusters.west.bootstrap = '{west}'\n[[flows]]\nsource = 'east'\ntarget = 'west'\n"
    )
}
