# For your own org, put its My Domain into `origin` and `hosts`, and remove `aliases` and `outbound`.
listen: 127.0.0.1:4012
ca_dir: .qgate/proxy-ca
outbound: { allow: [127.0.0.1/32] }
secrets:
  salesforce: { env: SALESFORCE_TOKEN, hosts: [127.0.0.1] }
clients:
  scoring: { token: { env: SCORING_TOKEN }, api_key: { env: QGATE_API_KEY } }
services:
  salesforce:
    use: salesforce
    origin: http://127.0.0.1:4020
    aliases: [salesforce.test]
    wait: 0s
