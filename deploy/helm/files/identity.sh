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
