# Prepares the first start of a node. It is the only container of the pod that mounts the admin key.
. /etc/quorum-gate/config/identity.sh
umask 077
key=/etc/quorum-gate/admin/admin.key

if must_restore || { has_data && ! may_create_cluster; }; then
    exit 0
fi
wait_for "$key" 'admin.key, in the Secret with the admin key'
QGATE_API_KEY=$(cat "$key")
export QGATE_API_KEY
# A node would replace a malformed key with a random one.
if [ "${#QGATE_API_KEY}" -ne 56 ] || ! grep -Eqx 'gate_sk_[0-9a-f]{48}' "$key"; then
    echo 'admin.key must be gate_sk_ followed by 48 lower-case hexadecimal digits' >&2
    exit 2
fi

if may_create_cluster; then
    # The node gives the first admin the key that it finds in its admin_key_file.
    echo "$QGATE_API_KEY" >/run/quorum-gate/admin.key
    exit 0
fi
if [ -s /etc/quorum-gate/config/join-endpoint ]; then
    QGATE_ENDPOINT=$(cat /etc/quorum-gate/config/join-endpoint)
fi
echo "node $id requests a join token from $QGATE_ENDPOINT" >&2
until qgate cluster token >"$requested_token"; do sleep 2; done
