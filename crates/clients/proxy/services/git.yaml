# Git over HTTPS, for repositories at /OWNER/NAME. Set `origin` to the host, such as
# https://github.com. The secret is USER:TOKEN in base64. Rules see the refs of a push in
# payload.refs. No pack covers git.push, so every push is held until your policy does.
credentials: { Authorization: "Basic ${secret:git}" }
forward_headers: [Git-Protocol]
formats: [text, binary]
routes:
  - match:
      - GET /{owner}/{repo}/info/refs
      - POST /{owner}/{repo}/git-upload-pack
    read: true
  - { match: "POST /{owner}/{repo}/git-receive-pack", resource: git.push, git: true }
