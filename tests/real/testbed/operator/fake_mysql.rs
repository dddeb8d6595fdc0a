//! A fake MySQL server that responds just well enough for the operator to report a cluster as
//! `ready`.
//!
//! It accepts every login and statement, and stores no data. It implements the text part of
//! protocol 4.1, without TLS or prepared statements. See "Client/Server Protocol" in the MySQL
//! documentation.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

/// The administrative port and the regular port. The operator uses both.
pub(super) const PORTS: [u16; 2] = [33062, 3306];
/// The version of the image in `cluster.yaml`.
const VERSION: &str = "8.0.42-33.1";
/// `CLIENT_` flags: `LONG_PASSWORD`, `CONNECT_WITH_DB`, `PROTOCOL_41`, `TRANSACTIONS`,
/// `SECURE_CONNECTION`, `PLUGIN_AUTH`.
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

        // Even a result without rows needs one column.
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
        // The header is a three-byte little-endian length and the sequence id.
        let [low, middle, high, sequence_id] = head;
        let length = u32::from_le_bytes([low, middle, high, 0]);
        let mut body = vec![0; usize::try_from(length).unwrap()];
        self.stream.read_exact(&mut body)?;
        self.sequence_id = sequence_id.wrapping_add(1);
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

/// Returns the only row of a query's result. It is empty if there are no rows, and `None` if there
/// is no result set.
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
    let mut packet: Vec<u8> = vec![10]; // Protocol version
    packet.extend(VERSION.bytes());
    packet.push(0); // End of the server version
    packet.extend(1_u32.to_le_bytes()); // Connection id
    packet.extend(b"01234567\0"); // First part of the salt
    packet.extend(&flags[..2]);
    packet.push(33); // Character set: UTF-8
    packet.extend([2, 0]); // Status: autocommit
    packet.extend(&flags[2..]);
    packet.push(21); // Length of the salt
    packet.extend([0; 10]); // Reserved
    packet.extend(b"890123456789\0"); // Rest of the salt
    packet.extend(b"mysql_native_password\0");
    packet
}

/// Returns the definition of a string column named `c`.
fn column_definition() -> Vec<u8> {
    let mut packet = encode_string("def"); // Catalog
    packet.extend([0; 3]); // No schema, table or original table
    packet.extend(encode_string("c"));
    packet.push(0); // No original name
    packet.push(12); // Length of the remaining fields
    packet.extend([33, 0]); // Character set: UTF-8
    packet.extend(256_u32.to_le_bytes()); // Maximum length of a value
    packet.push(0xfd); // Type: VAR_STRING
    packet.extend([0; 5]); // Flags, decimals and padding
    packet
}

/// Encodes a short string with a one-byte length prefix.
fn encode_string(value: &str) -> Vec<u8> {
    let mut packet = vec![u8::try_from(value.len()).unwrap()];
    packet.extend(value.bytes());
    packet
}
