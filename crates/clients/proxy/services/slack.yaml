# Slack's Web API. Each method that is no read is a resource in lower case, such as
# slack.chat.postmessage. No pack covers them, so every write is held until your policy does.
origin: https://slack.com
credentials: { Authorization: "Bearer ${secret:slack}" }
# Slack reports errors with status 200. After these ones, a part of the call may have succeeded.
failed_when: { ok: [false] }
unknown_when: { error: [fatal_error, internal_error, service_unavailable] }
routes:
  - match:
      - "* /api/apps.auth.*"
      - "* /api/apps.connections.open"
      - "* /api/apps.managedInstall"
      - "* /api/apps.manifest.create"
      - "* /api/oauth.*"
      - "* /api/openid.connect.token"
      - "* /api/rtm.*"
      - "* /api/tooling.tokens.*"
    refuse: It hands out credentials, or a connection that the proxy does not see.
  # Slack takes both GET and POST for reads and for writes, so only the name tells them apart.
  - match:
      - GET|POST /api/*.history
      - GET|POST /api/*.info
      - GET|POST /api/*.list
      - GET|POST /api/*.lookup
      - GET|POST /api/*.replies
      - GET|POST /api/admin.analytics.getFile
      - GET|POST /api/admin.analytics.messages.activity
      - GET|POST /api/admin.analytics.messages.metadata
      - GET|POST /api/admin.audit.anomaly.allow.getItem
      - GET|POST /api/admin.auth.policy.getEntities
      - GET|POST /api/admin.conversations.ekm.listOriginalConnectedChannelInfo
      - GET|POST /api/admin.conversations.getConversationPrefs
      - GET|POST /api/admin.conversations.getCustomRetention
      - GET|POST /api/admin.conversations.getTeams
      - GET|POST /api/admin.conversations.restrictAccess.listGroups
      - GET|POST /api/admin.conversations.search
      - GET|POST /api/admin.roles.listAssignments
      - GET|POST /api/admin.usergroups.fetch
      - GET|POST /api/admin.usergroups.listChannels
      - GET|POST /api/admin.users.getExpiration
      - GET|POST /api/admin.users.session.getSettings
      - GET|POST /api/admin.workflows.search
      - GET|POST /api/agents.conversations.getCanvas
      - GET|POST /api/agents.conversations.listViews
      - GET|POST /api/api.test
      - GET|POST /api/apps.manifest.export
      - GET|POST /api/apps.manifest.validate
      - GET|POST /api/assistant.search.context
      - GET|POST /api/auth.test
      - GET|POST /api/blocks.validate
      - GET|POST /api/canvases.getContent
      - GET|POST /api/chat.getPermalink
      - GET|POST /api/conversations.listConnectInvites
      - GET|POST /api/conversations.members
      - GET|POST /api/dnd.teamInfo
      - GET|POST /api/migration.exchange
      - GET|POST /api/openid.connect.userInfo
      - GET|POST /api/reactions.get
      - GET|POST /api/search.*
      - GET|POST /api/slackLists.download.get
      - GET|POST /api/team.accessLogs
      - GET|POST /api/team.billableInfo
      - GET|POST /api/team.integrationLogs
      - GET|POST /api/team.profile.get
      - GET|POST /api/users.conversations
      - GET|POST /api/users.getPresence
      - GET|POST /api/users.identity
      - GET|POST /api/users.lookupByEmail
      - GET|POST /api/users.profile.get
    read: true
  - { match: "POST /api/{method}", resource: "slack.{method}" }
