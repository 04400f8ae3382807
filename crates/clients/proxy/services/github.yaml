# GitHub's REST and GraphQL APIs. No pack covers these resources, so every write is held until your
# policy does. Rules find the repository in metadata.http.params, and the names of GraphQL mutations
# in metadata.http.mutations.
origin: https://api.github.com
credentials: { Authorization: "Bearer ${secret:github}" }
forward_headers: [GraphQL-Features, X-GitHub-Api-Version]
drop_headers: [Time-Zone, X-GH-Cache-TTL]
formats: [json]
# Clients add these for any host other than github.com.
strip_prefixes: [/api/v3, /api]
# GitHub refuses these before it runs a mutation.
graphql_failed_when: { type: [INSUFFICIENT_SCOPES, RATE_LIMITED] }
routes:
  - match:
      - "* /applications/**"
      - "* /app-manifests/**"
      - "* /app/installations/{installation}/access_tokens"
      - "* /repos/{owner}/{repo}/actions/runners/*-token"
      - "* /repos/{owner}/{repo}/actions/runners/generate-jitconfig"
      - "* /{scope}/{name}/actions/runners/*-token"
      - "* /{scope}/{name}/actions/runners/generate-jitconfig"
    refuse: It hands out credentials.
  - match: "* /graphql"
    graphql: true
    resource: github.graphql
    twins:
      addComment: [github.comments.create]
      addLabelsToLabelable: [github.labels.add]
      addPullRequestReview: [github.reviews.create]
      archiveRepository: [github.repos.update]
      closeIssue: [github.issues.update]
      closePullRequest: [github.pulls.update]
      createCommitOnBranch: [github.contents.write, github.contents.delete]
      createIssue: [github.issues.create]
      createLinkedBranch: [github.refs.create]
      createPullRequest: [github.pulls.create]
      createRef: [github.refs.create]
      deleteRef: [github.refs.delete]
      enablePullRequestAutoMerge: [github.pulls.merge]
      enqueuePullRequest: [github.pulls.merge]
      mergeBranch: [github.refs.update]
      mergePullRequest: [github.pulls.merge]
      reopenIssue: [github.issues.update]
      reopenPullRequest: [github.pulls.update]
      submitPullRequestReview: [github.reviews.create]
      unarchiveRepository: [github.repos.update]
      updateIssue: [github.issues.update]
      updatePullRequest: [github.pulls.update]
      updateRef: [github.refs.update]
      updateRefs: [github.refs.create, github.refs.update, github.refs.delete]
      updateRepository: [github.repos.update]
  - { match: ["GET /**", POST /markdown], read: true }
  - { match: "POST /repos/{owner}/{repo}/issues", resource: github.issues.create }
  - { match: "PATCH /repos/{owner}/{repo}/issues/{number}", resource: github.issues.update }
  - { match: "POST /repos/{owner}/{repo}/issues/{number}/comments", resource: github.comments.create }
  - { match: "POST /repos/{owner}/{repo}/issues/{number}/labels", resource: github.labels.add }
  - { match: "POST /repos/{owner}/{repo}/pulls", resource: github.pulls.create }
  - { match: "PATCH /repos/{owner}/{repo}/pulls/{number}", resource: github.pulls.update }
  - { match: "POST /repos/{owner}/{repo}/pulls/{number}/reviews", resource: github.reviews.create }
  - { match: "PUT /repos/{owner}/{repo}/pulls/{number}/merge", resource: github.pulls.merge }
  - { match: "PUT /repos/{owner}/{repo}/contents/**", resource: github.contents.write }
  - { match: "DELETE /repos/{owner}/{repo}/contents/**", resource: github.contents.delete }
  - { match: "POST /repos/{owner}/{repo}/git/refs", resource: github.refs.create }
  - { match: "PATCH /repos/{owner}/{repo}/git/refs/**", resource: github.refs.update }
  - { match: "DELETE /repos/{owner}/{repo}/git/refs/**", resource: github.refs.delete }
  - { match: "POST /repos/{owner}/{repo}/releases", resource: github.releases.create }
  - { match: "POST /repos/{owner}/{repo}/actions/workflows/{workflow}/dispatches", resource: github.workflows.run }
  - { match: "PATCH /repos/{owner}/{repo}", resource: github.repos.update }
  - { match: "DELETE /repos/{owner}/{repo}", resource: github.repos.delete }
