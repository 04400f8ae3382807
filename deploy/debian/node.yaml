# One node, for callers on this machine. Its first start creates a cluster, so change this file
# first if the node is to be one of several: /usr/share/quorum-gate/node.example.yaml shows how.
#
#   systemctl enable --now quorum-gate
#   cat /var/lib/quorum-gate/admin.key
node: {id: 1}
data_dir: /var/lib/quorum-gate/data
backup_dir: /var/lib/quorum-gate/backups
# Created by the package. Keep a copy elsewhere: no backup can be restored without it.
data_key_file: /etc/quorum-gate/data.key
admin_key_file: /var/lib/quorum-gate/admin.key
http: {listen: "127.0.0.1:4000"}
grpc: {listen: "127.0.0.1:4001"}
metrics: {listen: "127.0.0.1:4003"}
cluster: {initialise: true}
