//! Requests whose bodies arrive after the response.

#![allow(clippy::unwrap_used, reason = "a test that cannot continue has failed")]

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use fasti_test_node::TestNode;

const HEALTH: &[u8] = b"GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n";

/// Sends only the head of a request without credentials, and reads the 401.
fn rejected(node: &TestNode, length: usize, headers: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node.address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let head = format!(
        "POST /v1/publish HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n\
         {headers}content-length: {length}\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).unwrap();
    assert_eq!(read_response(&stream), "HTTP/1.1 401 Unauthorized");
    stream
}

/// Returns the status line.
fn read_response(stream: &TcpStream) -> String {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> =
        (&mut reader).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
    reader.read_exact(&mut vec![0; length.unwrap().parse().unwrap()]).unwrap();
    head[0].clone()
}

#[test]
fn a_client_can_finish_sending_and_reuse_the_connection() {
    let node = TestNode::start();
    for length in [2, 8 << 20] {
        let mut stream = rejected(&node, length, "");
        stream.write_all(&vec![b' '; length]).unwrap();
        stream.write_all(HEALTH).unwrap();
        assert_eq!(read_response(&stream), "HTTP/1.1 200 OK");
    }
}

#[test]
fn a_body_beyond_the_limit_is_cut_off() {
    let node = TestNode::start();
    let mut stream = rejected(&node, 1 << 30, "");
    let megabyte = vec![b' '; 1 << 20];
    let sent = (0..1024).take_while(|_| stream.write_all(&megabyte).is_ok()).count();
    assert!(sent < 100, "{sent} MB were accepted");
}

/// RFC 9110, section 10.1.1: after a final status, the client need not send the body.
#[test]
fn a_client_that_waits_for_permission_is_not_asked_for_the_body() {
    let node = TestNode::start();
    let mut stream = rejected(&node, 2, "expect: 100-continue\r\n");
    assert_eq!(stream.read(&mut [0]).unwrap(), 0);
}
