## This channel sends mail when a write needs a person.
## To use it, uncomment the lines with one #, and `secrets` in node.yaml.
## For a relay without TLS and login, write `tls: off`, and remove `user` and `password`.
# kind: email
# server:
#   host: mail.example
#   port: 587
#   tls: starttls
#   user: gate
#   password: "${secret:smtp_password}"
# from: Quorum Gate <gate@example.com>
# to: [alice@example.com, bob@example.com]
