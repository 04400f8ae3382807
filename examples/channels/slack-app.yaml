# Messages with Approve and Reject in Slack. docs/guides/operate/channels.md says what to set up
# there.
kind: slack_app
token: ${secret:slack_token}
signing_secret: ${secret:slack_signing}
channel: C0123ABCDEF
# Member ids of Slack, each with the reviewer that it decides as.
users:
  U0123ABCDEF: agt_2c2846cac3071a90
# Messages show the values of an intent, and therefore have Approve. The gate cannot erase these
# copies in Slack. Without this key, messages link to the review page and have only Reject.
show_values: true
