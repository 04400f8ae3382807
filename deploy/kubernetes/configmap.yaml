# Generated from deploy/helm by scripts/kubernetes/render-manifests.
# The configuration of the nodes.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "quorum-gate"
  labels:
    app.kubernetes.io/name: quorum-gate
data:
  # The id of each pod's node, in the order of the pods. An id is never used twice.
  node-ids: "1 2 3"
  # start.sh fills in the names between @ signs, and appends settings.yaml.
  node.yaml: |
    node: {id: @ID@, region: "", priority: 0}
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
      advertise: "@PEER@"
      tls:
        ca: /etc/quorum-gate/nodes/ca.pem
        certificate: /etc/quorum-gate/nodes/node-@ID@.pem
        key: /etc/quorum-gate/nodes/node-@ID@.key
    cluster:
      profile: "lan"
      @BEGIN@
  settings.yaml: |
    log: {"format":"json"}
  identity.sh: |
    # Finds this pod's node id, its host name and the addresses of the other nodes.
    set -eu
    # The first process of a container ignores signals that it does not handle.
    trap 'exit 0' TERM
    name=${POD_NAME%-*}
    state=/var/lib/quorum-gate
    provided_token=/etc/quorum-gate/join/join.token
    requested_token=$state/join.token

    id='' others='' ordinal=0
    for node in $(cat /etc/quorum-gate/config/node-ids); do
        address=$name-$ordinal.$name-peers.$POD_NAMESPACE.svc
        if [ "$name-$ordinal" = "$POD_NAME" ]; then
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
    peer=$host:4002
    if [ -s /etc/quorum-gate/config/peer-addresses ]; then
        others=''
        while read -r node address; do
            if [ "$node" = "$id" ]; then
                peer=$address
            else
                others="${others:+$others, }$node: \"$address\""
            fi
        done </etc/quorum-gate/config/peer-addresses
    fi

    has_data() { [ -d "$state/data/raft" ] && [ ! -e "$state/data/unfinished" ]; }

    # The marker or a join token, even an expired one, shows that the cluster exists.
    is_created() { [ -s "$provided_token" ] || [ -e /etc/quorum-gate/created/created ]; }

    may_create_cluster() { [ "$id" = 1 ] && ! is_created; }

    must_restore() {
        [ -s /etc/quorum-gate/config/restore-from ] && [ "$POD_NAME" = "$name-0" ] &&
            ! has_data && ! is_created
    }

    # wait_for FILE DESCRIPTION: the kubelet adds the files of a new Secret to a running pod.
    wait_for() {
        [ -s "$1" ] || echo "node $id waits for $2" >&2
        until [ -s "$1" ]; do sleep 1; done
    }

    if [ "$id" = 1 ] && ! has_data && ! may_create_cluster; then
        echo "node 1 has no data, but its cluster was already created: give this pod a new id." \
            "To start an empty cluster instead, delete the volumes of all pods, the ConfigMap" \
            "$name-created and the Secret $name-join" >&2
        exit 1
    fi
  start.sh: |
    # Writes the configuration of this pod's node, and starts the node.
    . /etc/quorum-gate/config/identity.sh
    config=/run/quorum-gate/node.yaml

    token=$provided_token
    [ ! -s "$requested_token" ] || token=$requested_token
    if may_create_cluster; then
        begin="initialise: true\n  ask_first: {$others}"
    elif must_restore || { has_data && [ ! -s "$token" ]; }; then
        begin='initialise: false'
    else
        wait_for "$token" "its token, in the Secret $name-join"
        begin="join: {ask: {$others}, token_file: $token}"
    fi

    sed -e "s|@ID@|$id|g; s|@ORDINAL@|${POD_NAME##*-}|g; s|@HOST@|$host|g; s|@PEER@|$peer|" \
        -e "s|@BEGIN@|$begin|" /etc/quorum-gate/config/node.yaml >"$config"
    cat /etc/quorum-gate/config/settings.yaml >>"$config"
    if must_restore; then
        [ ! -e "$state/data/unfinished" ] || rm -r "$state/data"
        set --
        for file in /etc/quorum-gate/config/restore-*; do
            set -- "$@" "--${file##*-}=$(cat "$file")"
        done
        qgate cluster restore --config "$config" "$@"
    fi
    # Its output is the first admin's key, which must not reach the logs.
    exec qgate serve --config "$config" >/dev/null
