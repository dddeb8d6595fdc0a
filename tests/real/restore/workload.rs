//! Writes to the database throughout a test, and computes which rows a restore has to return.
//!
//! Transaction `n` inserts order `n` and updates one account. So the number of orders is the number
//! of transactions, and the content of both tables is a function of that number.
//!
//! No transaction updates a row that was inserted during a gap, so a restore across a gap ends
//! without an error.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use jiff::Timestamp;

use super::mysql::MysqlServer;

/// There are enough accounts that a later update rarely hides a lost one.
const ACCOUNTS: u64 = 997;
const WRITE_INTERVAL: Duration = Duration::from_millis(100);

/// The content of both tables.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rows {
    /// The amount of each order, by id.
    orders: BTreeMap<u64, u64>,
    /// The balance of each account, by id.
    accounts: BTreeMap<u64, u64>,
}

/// A client that commits transactions until it is dropped.
pub(super) struct Writer {
    client: Child,
    stop: Sender<()>,
    thread: Option<JoinHandle<()>>,
}

pub(super) fn create_tables(database: &MysqlServer) {
    let accounts: Vec<String> = (0..ACCOUNTS).map(|id| format!("({id}, 0)")).collect();
    database.query(&format!(
        "CREATE DATABASE shop;
         CREATE TABLE shop.orders (id BIGINT PRIMARY KEY, amount BIGINT, created BIGINT);
         CREATE TABLE shop.accounts (id BIGINT PRIMARY KEY, balance BIGINT);
         INSERT INTO shop.accounts VALUES {}",
        accounts.join(", ")
    ));
}

/// Returns the number of committed transactions.
pub(super) fn count_transactions(database: &MysqlServer) -> u64 {
    let count = database.query("SELECT COUNT(*) FROM shop.orders");
    count.parse().unwrap()
}

/// Returns the number of transactions that a restore to `time` has to include.
pub(super) fn count_transactions_before(database: &MysqlServer, time: Timestamp) -> u64 {
    let count = database.query(&format!(
        "SELECT COUNT(*) FROM shop.orders WHERE created < {}",
        time.as_second()
    ));
    count.parse().unwrap()
}

fn amount_of(transaction: u64) -> u64 {
    transaction * 7919 % 10_007 + 1
}

impl Rows {
    pub(super) fn read(database: &MysqlServer) -> Result<Self, String> {
        let read_pairs = |sql: &str| -> Result<BTreeMap<u64, u64>, String> {
            let text = database.try_query(sql)?;
            let pairs = text.lines().map(|line| {
                let (id, value) = line.split_once('\t').unwrap();
                (id.parse().unwrap(), value.parse().unwrap())
            });
            Ok(pairs.collect())
        };

        Ok(Self {
            orders: read_pairs("SELECT id, amount FROM shop.orders")?,
            accounts: read_pairs("SELECT id, balance FROM shop.accounts")?,
        })
    }

    /// Returns the content after the first `transactions` transactions.
    fn after(transactions: u64) -> Self {
        let mut rows = Self {
            orders: BTreeMap::new(),
            accounts: (0..ACCOUNTS).map(|id| (id, 0)).collect(),
        };
        for transaction in 1..=transactions {
            let amount = amount_of(transaction);
            rows.orders.insert(transaction, amount);
            *rows.accounts.entry(transaction % ACCOUNTS).or_default() += amount;
        }
        rows
    }

    /// Returns the number of transactions that these rows include.
    pub(super) fn transactions(&self) -> u64 {
        self.orders.len() as u64
    }

    /// Returns the number of transactions that are missing before the newest one.
    pub(super) fn skipped_transactions(&self) -> u64 {
        self.orders.keys().last().unwrap_or(&0) - self.transactions()
    }

    /// Returns the number of transactions before the first missing one.
    pub(super) fn transactions_before_gap(&self) -> u64 {
        let ids = (1..).zip(self.orders.keys());
        ids.take_while(|(expected, id)| expected == *id).count() as u64
    }

    /// Asserts that every value is as the first `transactions` transactions left it.
    #[track_caller]
    pub(super) fn assert_state_after(&self, transactions: u64) {
        let expected = Self::after(transactions);
        assert!(
            *self == expected,
            "expected the state after {transactions} transactions, but found {} orders; {} orders \
             and {} accounts are missing or differ",
            self.transactions(),
            count_differences(&expected.orders, &self.orders),
            count_differences(&expected.accounts, &self.accounts),
        );
    }
}

fn count_differences(expected: &BTreeMap<u64, u64>, found: &BTreeMap<u64, u64>) -> usize {
    expected
        .iter()
        .filter(|(id, value)| found.get(id) != Some(value))
        .count()
}

impl Writer {
    /// Continues after the newest transaction of `database`.
    pub(super) fn start(database: &MysqlServer) -> Self {
        let mut transaction = count_transactions(database);
        let mut client = database.client().stdin(Stdio::piped()).spawn().unwrap();
        let mut stdin = client.stdin.take().unwrap();
        let (stop, stopped) = mpsc::channel();

        let thread = thread::spawn(move || {
            while stopped.recv_timeout(WRITE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                transaction += 1;
                stdin
                    .write_all(statements(transaction).as_bytes())
                    .expect("the client accepts statements");
            }
        });

        Self {
            client,
            stop,
            thread: Some(thread),
        }
    }
}

impl Drop for Writer {
    /// Waits until the last transaction is committed.
    fn drop(&mut self) {
        let _ignored = self.stop.send(());
        let has_written = self.thread.take().is_some_and(|it| it.join().is_ok());
        let has_succeeded = self.client.wait().is_ok_and(|status| status.success());
        assert!(
            (has_written && has_succeeded) || thread::panicking(),
            "the writer failed"
        );
    }
}

fn statements(transaction: u64) -> String {
    let amount = amount_of(transaction);
    let account = transaction % ACCOUNTS;

    // With a fixed timestamp, the binlog events of the transaction have the time in `created`.
    format!(
        "SET timestamp = DEFAULT; SET timestamp = UNIX_TIMESTAMP(); BEGIN; \
         INSERT INTO shop.orders VALUES ({transaction}, {amount}, UNIX_TIMESTAMP()); \
         UPDATE shop.accounts SET balance = balance + {amount} WHERE id = {account}; COMMIT;\n"
    )
}
