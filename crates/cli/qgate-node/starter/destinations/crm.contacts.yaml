## The gate makes the writes to the resource that this file is named after.
## To use it, uncomment the lines with one #, and `secrets` and `allow` in node.yaml.
# kind: postgres
# connect:
#   host: db.example
#   port: 5432
#   database: crm
#   user: gate
#   password: "${secret:db_password}"
#   tls: require    # or off, if the server has no certificate
# table: public.contacts
# key: id
# columns: [email, phone]

## The database needs this table and these privileges:
##   CREATE TABLE public.quorum_gate_effects (
##       intent text PRIMARY KEY, fence bigint, state text, records bigint, at timestamptz);
##   GRANT USAGE ON SCHEMA public TO gate;
##   GRANT SELECT, INSERT, UPDATE ON public.quorum_gate_effects TO gate;
##   GRANT SELECT (id, email, phone), UPDATE (email, phone) ON public.contacts TO gate;
