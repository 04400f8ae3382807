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
