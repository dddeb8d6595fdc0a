//! Runs the oracle of the fuzzer: a small Go program that builds many folders with kustomize's
//! libraries in one process.
//!
//! It reads one folder per line from stdin, and answers each with one line of JSON.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use serde_json::Value;

use crate::support::repo::Run;

pub(crate) struct Oracle {
    program: String,
    child: Child,
    responses: BufReader<ChildStdout>,
}

impl Oracle {
    /// Starts the oracle `name`. Compiles it first unless it is cached.
    pub(crate) fn compile_and_start(name: &str) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/real/tools/build.sh");
        let run = Run::from_command(Command::new(script).arg(name));
        assert_eq!(
            run.code, 0,
            "this test needs Go to compile `{name}`: {}",
            run.stderr
        );

        Self::start(run.stdout.trim())
    }

    fn start(program: &str) -> Self {
        let mut child = Command::new(program)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let responses = BufReader::new(child.stdout.take().unwrap());

        Self {
            program: program.to_owned(),
            child,
            responses,
        }
    }

    /// Returns the output of kustomize or its error. If the input crashes kustomize, the process is
    /// restarted.
    pub(crate) fn build(&mut self, folder: &Path) -> Result<String, String> {
        let Some(response) = self.request(folder) else {
            *self = Self::start(&self.program);
            return Err("the process died".to_owned());
        };

        let text = response["text"].as_str().unwrap_or_default().to_owned();
        if response["ok"] == true {
            Ok(text)
        } else {
            Err(text)
        }
    }

    /// Sends one folder and reads the response. Returns `None` if the oracle has died.
    fn request(&mut self, folder: &Path) -> Option<Value> {
        writeln!(
            self.child.stdin.as_mut().unwrap(),
            "root {}",
            folder.display()
        )
        .ok()?;

        let mut line = String::new();
        self.responses.read_line(&mut line).ok()?;
        serde_json::from_str(&line).ok()
    }
}

impl Drop for Oracle {
    fn drop(&mut self) {
        // The oracle exits when its input ends.
        drop(self.child.stdin.take());
        drop(self.child.wait());
    }
}
