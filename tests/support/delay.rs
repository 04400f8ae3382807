//! A slow link: a TCP proxy that delivers every byte a fixed time after it has come, in both
//! directions, however many are on their way. It needs no `netem` in the kernel.
//!
//! Its threads end with the process.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// Reads that may be on their way in one direction.
const READS_MAX: usize = 1_024;
const CONNECT_WITHIN: Duration = Duration::from_secs(10);

/// Passes connections of a listener on to an address.
pub fn serve(listener: TcpListener, to: SocketAddr, delay: Duration) {
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            thread::spawn(move || connect(&near, to, delay));
        }
    });
}

fn connect(near: &TcpStream, to: SocketAddr, delay: Duration) -> io::Result<()> {
    // The round trip of TCP's own handshake.
    thread::sleep(2 * delay);
    let far = TcpStream::connect_timeout(&to, CONNECT_WITHIN)?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    thread::scope(|scope| {
        scope.spawn(|| carry(near, &far, delay));
        carry(&far, near, delay);
    });
    Ok(())
}

fn carry(mut from: &TcpStream, mut to: &TcpStream, delay: Duration) {
    let (sent, due) = mpsc::sync_channel::<(Instant, Vec<u8>)>(READS_MAX);
    thread::scope(|scope| {
        scope.spawn(move || {
            for (at, bytes) in due {
                thread::sleep(at.saturating_duration_since(Instant::now()));
                if to.write_all(&bytes).is_err() {
                    break;
                }
            }
            _ = to.shutdown(Shutdown::Both);
        });
        let mut bytes = vec![0; 64 * 1024];
        while let Ok(read @ 1..) = from.read(&mut bytes)
            && sent.send((Instant::now() + delay, bytes[..read].to_vec())).is_ok()
        {}
        drop(sent);
    });
}
