//! Standard input and output as queues of lines. Each has a thread: both may be files or
//! terminals, which cannot be polled.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::thread;

use tokio::sync::{mpsc, oneshot};

use crate::limits::CLIENT_MESSAGE_BYTES_MAX;
use crate::wire::lines::{Line, Lines};

/// The lines of standard input, until its end.
pub(super) fn input() -> mpsc::Receiver<Line> {
    let (queue, lines) = mpsc::channel(1);
    thread::spawn(move || {
        let mut lines = Lines::new(CLIENT_MESSAGE_BYTES_MAX);
        let mut buffer = vec![0; 64 * 1024];
        loop {
            let (bytes, is_end) = match io::stdin().read(&mut buffer) {
                Ok(count @ 1..) => (&buffer[..count], false),
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                // The last line may lack its end.
                _ => (&b"\n"[..], true),
            };
            let mut lines = lines.push(bytes).into_iter();
            if lines.any(|line| queue.blocking_send(line).is_err()) || is_end {
                return;
            }
        }
    });
    lines
}

/// Writes a queue to standard output, and hands back each line that nobody can read. The result
/// completes when all senders are gone and all is written.
pub(super) fn output(
    mut lines: mpsc::Receiver<String>,
    lost: impl Fn(&str) + Send + 'static,
) -> oneshot::Receiver<()> {
    let (done, written) = oneshot::channel();
    thread::spawn(move || {
        let mut stdout = io::stdout();
        while let Some(mut line) = lines.blocking_recv() {
            line.push('\n');
            if stdout.write_all(line.as_bytes()).and_then(|()| stdout.flush()).is_err() {
                lost(&line);
            }
        }
        let _ = done.send(());
    });
    written
}
