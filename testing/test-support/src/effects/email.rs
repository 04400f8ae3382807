//! A mail server that answers as RFC 5321 says, and a channel to it.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The recipients and the contents of the mails that were accepted.
pub type Mails = Arc<Mutex<Vec<(String, String)>>>;

/// Starts a server that has no `gone@`, and greylists `grey@` in its first session.
pub async fn server() -> (u16, Mails) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, mails) = (listener.local_addr().unwrap().port(), Mails::default());
    let accepted = mails.clone();
    tokio::spawn(async move {
        for number in 0.. {
            let (stream, _) = listener.accept().await.unwrap();
            _ = session(stream, number == 0, &accepted).await;
        }
    });
    (port, mails)
}

async fn session(stream: TcpStream, is_first: bool, mails: &Mails) -> std::io::Result<()> {
    let (read, mut write) = stream.into_split();
    let (mut lines, mut to) = (BufReader::new(read).lines(), String::new());
    let mut content: Option<String> = None;
    write.write_all(b"220 mail.example\r\n").await?;
    while let Some(line) = lines.next_line().await? {
        let answer = match (content.as_mut(), line.strip_prefix("RCPT TO:")) {
            (Some(_), _) if line == "." => {
                // Long lines come quoted-printable (RFC 2045).
                let text = content.take().unwrap().replace("=\n", "");
                mails.lock().unwrap().push((to.clone(), text));
                "250 queued"
            }
            (Some(_), _) if line.len() > 998 => "500 line too long",
            (Some(content), _) => {
                *content += &format!("{line}\n");
                continue;
            }
            (None, Some("<gone@example.com>")) => "550 5.1.1 no such user",
            (None, Some("<grey@example.com>")) if is_first => "450 4.2.0 try again later",
            (None, Some(address)) => {
                to = address.to_owned();
                "250 ok"
            }
            (None, None) if line == "DATA" => {
                content = Some(String::new());
                "354 send it"
            }
            (None, None) if line == "QUIT" => "221 bye",
            (None, None) => "250 ok",
        };
        write.write_all(format!("{answer}\r\n").as_bytes()).await?;
    }
    Ok(())
}

pub fn channel(port: u16, to: &str, resource: &str) -> String {
    format!(
        "kind: email\nserver: {{host: 127.0.0.1, port: {port}, tls: off}}\nfrom: gate@example.com\n\
         to: [{to}]\nevents: [held]\nresources: [{resource}]\n"
    )
}

/// The recipients of the mails that name an intent.
pub fn recipients(mails: &Mails, id: &str) -> Vec<String> {
    let all = mails.lock().unwrap();
    all.iter().filter(|(_, mail)| mail.contains(id)).map(|(to, _)| to.clone()).collect()
}
