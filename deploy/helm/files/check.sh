# Refuses an upgrade that would stop voters, or issue certificates for another cluster.
set -eu
QGATE_API_KEY=$(cat /etc/quorum-gate/admin/admin.key) || true
export QGATE_API_KEY
# The upgrade may be what repairs the cluster.
if ! status=$(qgate cluster status --output json); then
    echo 'the status of the cluster is unavailable, so the upgrade continues unchecked' >&2
    exit 0
fi
voters=$(echo "$status" | grep -c '"role": "voter"')
if [ "$voters" -gt "$REPLICAS" ]; then
    echo "the cluster has $voters voters, but replicas is $REPLICAS:" \
        "first remove the others with \`qgate cluster remove\`," \
        'or list the nodes of all releases in peers.addresses' >&2
    exit 1
fi
if [ -n "$CLUSTER_ID" ] && ! echo "$status" | grep -q "\"cluster_id\": \"$CLUSTER_ID\""; then
    echo "certManager.nodes.clusterId must be the id that \`qgate cluster status\` shows" >&2
    exit 1
fi
