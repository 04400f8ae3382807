//! A mail server that accepts everything.

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

/// Accepts every mail, and reports its recipient.
pub async fn serve(listener: TcpListener, taken: mpsc::UnboundedSender<String>) {
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        let (read, mut write) = stream.into_split();
        let (mut lines, mut to, mut is_mail) = (BufReader::new(read).lines(), String::new(), false);
        write.write_all(b"220 mail.example\r\n").await.unwrap();
        while let Ok(Some(line)) = lines.next_line().await {
            let answer = match &*line {
                "." => {
                    is_mail = false;
                    taken.send(to.clone()).unwrap();
                    "250 taken\r\n"
                }
                _ if is_mail => continue,
                "DATA" => {
                    is_mail = true;
                    "354 go on\r\n"
                }
                _ => "250 fine\r\n",
            };
            if line.starts_with("RCPT") {
                to = line;
            }
            if write.write_all(answer.as_bytes()).await.is_err() {
                break;
            }
        }
    }
}
