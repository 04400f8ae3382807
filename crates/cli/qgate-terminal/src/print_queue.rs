//! Queues what a node prints, so that a pipe that nobody reads cannot block it.
//!
//! Promise: each line is written in order, or counted as dropped. An exit or a panic waits for the
//! queued lines, but only for a limited time.
//!
//! `tracing-appender` cannot be flushed after a panic, and prints to stdout when it shuts down with
//! a full queue, which blocks if both streams share the pipe.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

use parking_lot::{Condvar, Mutex, MutexGuard};

/// Log lines are dropped while this many bytes wait.
const LOG_BYTES_MAX: usize = 1024 * 1024;
/// Other lines, such as the reason for an exit, have more room.
const BYTES_MAX: usize = 2 * LOG_BYTES_MAX;
const FLUSH_WITHIN: Duration = Duration::from_secs(2);

static STDOUT: OnceLock<Arc<Queue>> = OnceLock::new();
static STDERR: OnceLock<Arc<Queue>> = OnceLock::new();

/// From now on, log lines, printed lines and panic messages go through queues.
///
/// # Errors
/// If a thread cannot be started.
pub fn start() -> io::Result<()> {
    _ = STDOUT.set(Queue::start(io::stdout())?);
    _ = STDERR.set(Queue::start(io::stderr())?);
    std::panic::set_hook(Box::new(report_panic));
    Ok(())
}

/// Waits a limited time for the queued lines. Call it before the process exits.
pub fn flush() {
    queues().for_each(|queue| queue.flush(FLUSH_WITHIN));
}

/// How many lines found their queue full, or could not be written.
pub fn dropped_lines() -> u64 {
    queues().map(|queue| queue.state.lock().dropped).sum()
}

pub(crate) fn stdout_line(text: &str) {
    match STDOUT.get() {
        Some(queue) => queue.push(format!("{text}\n").as_bytes(), BYTES_MAX),
        None => _ = writeln!(io::stdout().lock(), "{text}"),
    }
}

pub(crate) fn stderr_line(text: &str) {
    match STDERR.get() {
        Some(queue) => queue.push(format!("{text}\n").as_bytes(), BYTES_MAX),
        None => _ = writeln!(io::stderr().lock(), "{text}"),
    }
}

/// Stderr for the logger, which writes each line in one call.
pub(crate) struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match STDERR.get() {
            Some(queue) => queue.push(line, LOG_BYTES_MAX),
            None => io::stderr().write_all(line)?,
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn queues() -> impl Iterator<Item = &'static Arc<Queue>> {
    STDOUT.get().into_iter().chain(STDERR.get())
}

fn report_panic(panic: &PanicHookInfo<'_>) {
    stderr_line(&format!("thread '{}' {panic}", thread::current().name().unwrap_or("<unnamed>")));
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        stderr_line(&format!("stack backtrace:\n{backtrace}"));
    }
    // The process may abort next.
    flush();
}

#[derive(Default)]
struct Queue {
    state: Mutex<State>,
    filled: Condvar,
    emptied: Condvar,
}

#[derive(Default)]
struct State {
    lines: VecDeque<Vec<u8>>,
    /// Includes the line that is being written.
    bytes: usize,
    dropped: u64,
    /// Nothing was written since a flush timed out, so the next flush does not wait.
    is_stuck: bool,
}

impl Queue {
    /// Its thread ends with the process: a blocked write cannot be interrupted.
    fn start(stream: impl Write + Send + 'static) -> io::Result<Arc<Self>> {
        let queue = Arc::new(Self::default());
        let drained = queue.clone();
        thread::Builder::new().name("print".into()).spawn(move || drained.drain(stream))?;
        Ok(queue)
    }

    fn push(&self, line: &[u8], bytes_max: usize) {
        let mut state = self.state.lock();
        if state.bytes >= bytes_max {
            state.dropped += 1;
            return;
        }
        state.bytes += line.len();
        state.lines.push_back(line.to_vec());
        self.filled.notify_one();
    }

    fn flush(&self, within: Duration) {
        let mut state = self.state.lock();
        self.emptied.wait_while_for(&mut state, |state| state.bytes > 0 && !state.is_stuck, within);
        state.is_stuck = state.bytes > 0;
    }

    fn drain(&self, mut stream: impl Write) {
        let mut state = self.state.lock();
        loop {
            while let Some(line) = state.lines.pop_front() {
                let written = MutexGuard::unlocked(&mut state, || stream.write_all(&line));
                state.bytes -= line.len();
                state.dropped += u64::from(written.is_err());
                state.is_stuck = false;
            }
            self.emptied.notify_all();
            self.filled.wait(&mut state);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn a_blocked_pipe_drops_log_lines_and_keeps_the_last_words() {
        let (mut reader, writer) = io::pipe().unwrap();
        let queue = Queue::start(writer).unwrap();
        let mut long = vec![b'x'; LOG_BYTES_MAX + 1];
        queue.push(&long, LOG_BYTES_MAX);
        queue.push(b"dropped", LOG_BYTES_MAX);
        queue.push(b"last", BYTES_MAX);
        queue.flush(Duration::ZERO);
        assert_eq!(queue.state.lock().dropped, 1);

        let mut last = [0; 4];
        reader.read_exact(&mut long).unwrap();
        reader.read_exact(&mut last).unwrap();
        assert_eq!(&last, b"last");
    }

    #[test]
    fn a_panic_is_printed_before_the_process_ends() {
        const IS_CHILD: &str = "QGATE_TEST_PANICS";
        if std::env::var_os(IS_CHILD).is_some() {
            start().unwrap();
            (0..10_000).for_each(|_| stderr_line("an earlier line"));
            _ = std::panic::catch_unwind(|| panic!("the last words"));
            std::process::exit(101);
        }
        let mut child = std::process::Command::new(std::env::current_exe().unwrap());
        let output = child.arg("a_panic_is_printed").env(IS_CHILD, "1").output().unwrap();
        assert!(String::from_utf8_lossy(&output.stderr).contains("the last words"));
    }
}
