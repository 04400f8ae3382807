# GitHub's REST and GraphQL APIs. No pack covers these resources, so every write is held until your
# policy does. Rules find the repository in metadata.http.params, and the names of GraphQL mutations
# in metadata.http.mutations.
origin: https://api.github.com
credentials: { Authorization: "Bearer ${secret:github}" }
forward_headers: [GraphQL-Features, X-GitHub-Api-Version]
formats: [json]
# Clients add these for any host other than github.com.
strip_prefixes: [/api/v3, /api]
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
  - { match: "* /graphql", graphql: true, resource: github.graphql }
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
