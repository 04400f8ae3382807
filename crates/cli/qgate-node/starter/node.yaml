## A node of Quorum Gate. Paths are relative to this file. Restart the node after a change.
## Lines with one # are settings that you can uncomment.
node: {id: @ID@}
data_dir: data
backup_dir: backups
## Keep a copy of this key elsewhere. Neither the data nor a backup can be read without it.
data_key_file: secrets/data.key
@CLUSTER@
metrics: {listen: "@METRICS@"}

## Only this machine can reach the API and the review page. For other machines, listen on
## 0.0.0.0, and add a certificate or, behind a proxy that ends TLS, `plaintext: true`.
http:
  listen: "@HTTP@"
  # tls: {certificate: secrets/http.pem, key: secrets/http.key}

outbound:
  ## The address at which reviewers open the review page, for the links in mail.
  page_url: "http://@HTTP@"
  ## The gate calls only public addresses, unless you list the networks of your database and your
  ## mail server here. For servers on this machine, list "127.0.0.0/8" and "::1/128".
  # allow: ["10.0.0.0/8"]
  ## The authority of their certificates, if it is a private one.
  # ca_file: internal-ca.pem

## The passwords that destinations and channels refer to as ${secret:NAME}. Each file contains one
## password, which the gate sends only to the listed hosts.
# secrets:
#   db_password: {file: secrets/db_password, hosts: ["db.example"]}
#   smtp_password: {file: secrets/smtp_password, hosts: ["mail.example"]}
