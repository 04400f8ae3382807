# The configuration of the nodes. docs/deployment.md says how to create the Secrets.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorum-gate
  labels: {app.kubernetes.io/name: quorum-gate}
data:
  # The id of each pod's node, in the order of the pods. An id is never used twice: a pod that lost
  # its volume needs a new one here, a certificate for it and a new join token.
  node-ids: "1 2 3"

  # start.sh fills in what stands between @ signs. Changes apply when a pod restarts.
  node.yaml: |
    node: {id: @ID@}
    data_dir: /var/lib/quorum-gate/data
    backup_dir: /var/lib/quorum-gate/backups
    admin_key_file: /var/lib/quorum-gate/admin.key
    data_key_file: /etc/quorum-gate/nodes/data.key
    http:
      listen: "0.0.0.0:4000"
      advertise: "@HOST@:4000"
      tls: {certificate: /etc/quorum-gate/tls/tls.crt, key: /etc/quorum-gate/tls/tls.key}
    grpc:
      listen: "0.0.0.0:4001"
      tls: {certificate: /etc/quorum-gate/tls/tls.crt, key: /etc/quorum-gate/tls/tls.key}
    metrics: {listen: "0.0.0.0:4003", plaintext: true}
    peer:
      listen: "0.0.0.0:4002"
      advertise: "@HOST@:4002"
      tls:
        ca: /etc/quorum-gate/nodes/ca.pem
        certificate: /etc/quorum-gate/nodes/node-@ID@.pem
        key: /etc/quorum-gate/nodes/node-@ID@.key
    cluster:
      profile: lan
      @BEGIN@
    log: {format: json}

  start.sh: |
    set -eu
    # The first process of a container ignores signals that it does not handle.
    trap 'exit 0' TERM
    config=/etc/quorum-gate/config
    token=/etc/quorum-gate/join/join.token

    id='' others='' ordinal=0
    for node in $(cat "$config/node-ids"); do
        pod=${POD_NAME%-*}-$ordinal
        address=$pod.quorum-gate-peers.$POD_NAMESPACE.svc
        if [ "$pod" = "$POD_NAME" ]; then
            id=$node host=$address
        else
            others="${others:+$others, }$node: \"$address:4002\""
        fi
        ordinal=$((ordinal + 1))
    done
    if [ -z "$id" ]; then
        echo "$POD_NAME has no node id: add one to node-ids of the ConfigMap" >&2
        exit 2
    fi

    # A token, even an expired one, shows that the cluster exists: node 1 then creates none, also
    # if it has lost its volume.
    if [ "$id" = 1 ] && [ ! -s "$token" ]; then
        begin="initialise: true\n  ask_first: {$others}"
    else
        begin="join: {ask: {$others}, token_file: $token}"
        if [ ! -d /var/lib/quorum-gate/data/raft ] && [ ! -s "$token" ]; then
            echo "node $id waits for its token, in the Secret quorum-gate-join" >&2
            until [ -s "$token" ]; do sleep 1; done
        fi
    fi

    sed "s|@ID@|$id|g; s|@HOST@|$host|g; s|@BEGIN@|$begin|" "$config/node.yaml" \
        >/run/quorum-gate/node.yaml
    # Its output is the first admin's key, which must not reach the logs.
    exec qgate serve --config /run/quorum-gate/node.yaml >/dev/null
