//! A fake MySQL server that responds just well enough for the operator to report a cluster as `ready`.
//!
//! It accepts every login and statement, and stores no data. It implements the text part of protocol 4.1, without TLS
//! or prepared statements. See "Client/Server Protocol" in the MySQL documentation.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

/// The administrative port and the regular port. The operator uses both.
pub(super) const PORTS: [u16; 2] = [33062, 3306];
/// The version of the image in `cluster.yaml`.
const VERSION: &str = "8.0.42-33.1";
/// `CLIENT_` flags: `LONG_PASSWORD`, `CONNECT_WITH_DB`, `PROTOCOL_41`, `TRANSACTIONS`, `SECURE_CONNECTION`, `PLUGIN_AUTH`.
const CAPABILITIES: u32 = 0x1 | 0x8 | 0x200 | 0x2000 | 0x8000 | 0x8_0000;
/// Ends the columns or the rows of a result set.
const EOF_PACKET: [u8; 5] = [0xfe, 0, 0, 2, 0];
/// Reports success: no affected rows, no warnings, autocommit on.
const OK_PACKET: [u8; 7] = [0, 0, 0, 2, 0, 0, 0];
const COM_QUIT: u8 = 0x01;
const COM_QUERY: u8 = 0x03;

struct MysqlConnection {
    stream: TcpStream,
    /// The sequence id of the next packet.
    sequence_id: u8,
}

/// Serves connections in the background until the test binary exits.
pub(super) fn serve_in_background(listener: TcpListener) {
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            std::thread::spawn(move || {
                drop(
                    MysqlConnection {
                        stream,
                        sequence_id: 0,
                    }
                    .serve(),
                );
            });
        }
    });
}

impl MysqlConnection {
    /// Performs the handshake, then responds to commands until the client disconnects.
    fn serve(&mut self) -> std::io::Result<()> {
        self.write_packet(&handshake_packet())?;
        let _login = self.read_packet()?;
        self.write_packet(&OK_PACKET)?;
        loop {
            let command = self.read_packet()?;
            match command.split_first() {
                Some((&COM_QUERY, query)) => {
                    self.respond_to_query(&String::from_utf8_lossy(query))?;
                }
                Some((&COM_QUIT, _)) | None => return Ok(()),
                Some(_) => self.write_packet(&OK_PACKET)?,
            }
        }
    }

    fn respond_to_query(&mut self, query: &str) -> std::io::Result<()> {
        let Some(row) = result_row(query) else {
            return self.write_packet(&OK_PACKET);
        };

        let columns = row.len().max(1);
        self.write_packet(&[u8::try_from(columns).unwrap()])?;
        for _ in 0..columns {
            self.write_packet(&column_definition())?;
        }

        self.write_packet(&EOF_PACKET)?;
        if !row.is_empty() {
            let row: Vec<u8> = row.iter().flat_map(|value| encode_string(value)).collect();
            self.write_packet(&row)?;
        }

        self.write_packet(&EOF_PACKET)
    }

    fn read_packet(&mut self) -> std::io::Result<Vec<u8>> {
        let mut head = [0; 4];
        self.stream.read_exact(&mut head)?;
        let mut body =
            vec![0; usize::from(head[0]) | usize::from(head[1]) << 8 | usize::from(head[2]) << 16];
        self.stream.read_exact(&mut body)?;
        self.sequence_id = head[3].wrapping_add(1);
        Ok(body)
    }

    fn write_packet(&mut self, body: &[u8]) -> std::io::Result<()> {
        let length = u32::try_from(body.len()).unwrap().to_le_bytes();
        self.stream
            .write_all(&[&length[..3], &[self.sequence_id], body].concat())?;
        self.sequence_id = self.sequence_id.wrapping_add(1);
        Ok(())
    }
}

/// Returns the only row of a query's result. It is empty if there are no rows, and `None` if there is no result set.
fn result_row(query: &str) -> Option<Vec<&str>> {
    let query = query.trim();
    let lower = query.to_ascii_lowercase();

    if lower.contains("@@version") {
        Some(vec![VERSION])
    } else if lower.contains("@@hostname") {
        Some(vec!["db-pxc-0"])
    } else if lower.contains("@@read_only") {
        Some(vec!["0"])
    } else if lower.contains("wsrep_local_state_comment") {
        Some(vec!["wsrep_local_state_comment", "Synced"])
    } else if lower.starts_with("show variables like") {
        Some(vec![query.split('\'').nth(1).unwrap_or_default(), "ON"])
    } else if lower.starts_with("select") || lower.starts_with("show") {
        Some(Vec::new())
    } else {
        None
    }
}

/// Returns a `HandshakeV10` packet with the server version and a fixed password salt.
fn handshake_packet() -> Vec<u8> {
    let flags = CAPABILITIES.to_le_bytes();
    let mut packet = vec![10];
    packet.extend(VERSION.bytes());
    packet.extend([0, 1, 0, 0, 0]);
    packet.extend(b"01234567\0");
    // The lower flags, the character set (UTF-8), the status (autocommit), the upper flags, and the salt's length.
    packet.extend([flags[0], flags[1], 33, 2, 0, flags[2], flags[3], 21]);
    packet.extend([0; 10]);
    packet.extend(b"890123456789\0mysql_native_password\0");
    packet
}

/// Returns the definition of a string column named `c`.
fn column_definition() -> Vec<u8> {
    let mut packet = encode_string("def");
    packet.extend([
        0, 0, 0, 1, b'c', 0, 0x0c, 33, 0, 0, 1, 0, 0, 0xfd, 0, 0, 0, 0, 0,
    ]);
    packet
}

/// Encodes a short string with a one-byte length prefix.
fn encode_string(value: &str) -> Vec<u8> {
    let mut packet = vec![u8::try_from(value.len()).unwrap()];
    packet.extend(value.bytes());
    packet
}
