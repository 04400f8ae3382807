# Holds what a coding agent cannot undo, and lets ordinary development work pass.
#
# The resources are those of `qgate hook` for Claude Code, Codex, Gemini CLI and opencode. For the shell tool of an MCP
# server, such as mcp.shell.run_command, add its resource to the first gate, and declare it like claude.Bash. These rules
# stop accidents. They are no sandbox: a script or a Makefile can do anything. In patterns, (?x) ignores spaces.

lists:
  # Adapt the first four lists to your project.

  # A push to one of these branches is held like a merge.
  shell_default_branches: [main, master, production, trunk]
  # Hosts, and contexts of Kubernetes or Docker, on which the agent may write.
  shell_development_hosts: [localhost, 127.0.0.1, 0.0.0.0, "::1", host.docker.internal, docker-desktop, kind-kind, minikube]
  # Programs that act on another system. Only their known reads pass. `cli` is `npx @vendor/cli`.
  shell_remote_tools: &remote_tools [
    aliyun, amplify, ansible, ansible-playbook, argocd, atlas, aws, az, azcopy, azd, b2, bq, cap, cdk, cdktf, cf, cli, consul,
    convex, databricks, doctl, doppler, eas, eb, eksctl, etcdctl, fastly, firebase, flux, fly, flyctl, gam, gcloud, gh, glab,
    gsutil, hcloud, helm, helmfile, heroku, ibmcloud, ipmitool, kamal, kops, kubeadm, kubectl, linode-cli, mc, modal, neon,
    neonctl, netlify, nomad, oc, oci, openstack, pscale, pulumi, rabbitmqctl, railway, rclone, render, s3cmd, sam, scw,
    serverless, sf, sfdx, shopify, sls, snow, sst, stripe, supabase, terraform, terragrunt, tofu, turso, twilio, twine,
    vault, velero, vercel, wp, wrangler,
    alembic, cockroach, cypher-shell, dbmate, dbt, diesel, drizzle-kit, flyway, goose, hasura, influx, knex, liquibase,
    migrate, mongoimport, mongorestore, mysqladmin, mysqlimport, pg_restore, prisma, sequelize, sequelize-cli, sqitch,
    sqlplus, sqlx, typeorm,
    ftp, lftp, mail, mailx, msmtp, sendmail, sftp, swaks]
  # The first words of commands that pass although they are no reads. Most work only on this machine.
  shell_routine_commands: [
    alembic revision, aws configure, aws eks update-kubeconfig, dbt compile, dbt deps, dbt test, drizzle-kit generate,
    firebase emulators:start, gcloud config, gh issue comment, gh issue create, gh issue edit, gh pr checkout, gh pr comment,
    gh pr create, gh pr edit, gh pr ready, gh repo clone, glab issue create, glab issue note, glab mr checkout,
    glab mr create, glab mr note, glab repo clone, helm dependency, helm repo, knex migrate:make, kubectl config,
    kubectl port-forward, netlify dev, prisma db pull, prisma format, prisma generate, prisma init, prisma studio, sam build,
    stripe listen, supabase gen, supabase migration new, supabase start, terraform fmt, terraform init, tofu fmt, tofu init,
    vercel build, vercel dev, wrangler dev, wrangler pages dev, wrangler types,
    firebase serve, gcloud auth print-access-token, gh auth token, gh browse, gh repo deploy-key list, helm env, helm package,
    kubectl api-versions, kubectl events, kubectl kustomize, netlify build, supabase functions serve, terraform graph, tofu graph]

  # The first verb from these two lists says whether a command reads. Without one, it counts as a write.
  shell_reading_verbs: [
    api-resources, can-i, cat, check, checks, cluster-info, current, describe, diff, download, du, explain, filter-log-events,
    get, head-bucket, head-object, heads, help, history, info, inspect, is-active, lint, list, log, login, logs, ls, output,
    ping, plan, preview, ps, read, retrieve, scan, search, show, stats, status, synth, tail, template, top, validate, version,
    view, wait, watch, whoami]
  shell_writing_verbs: [
    add, annotate, apply, cancel, close, copy, cp, create, delete, deploy, destroy, down, downgrade, edit, exec, execute, import,
    install, invoke, kill, label, merge, mv, patch, push, put, remove, replace, reset, restart, restore, rm, rollback, scale,
    send, set, ssh, start, stop, sync, undo, unset, up, update, upgrade, upload, write]
  # These pass on any machine, unless they change a file.
  shell_reading_programs: &reading_programs [
    "[", awk, cat, cd, cut, date, df, diff, dig, dmesg, du, echo, env, exit, export, file, find, free, grep, head, hostname, id,
    journalctl, jq, ls, lsblk, lscpu, lsof, netstat, nproc, nslookup, nvidia-smi, pg_dump, pg_isready, pgrep, ping, printenv,
    printf, ps, pwd, readlink, rg, sed, set, sha256sum, sleep, sort, ss, stat, tail, test, top, tr, tree, "true", uname, uniq,
    uptime, wc, which, whoami, zcat]
  # Their arguments are text, patterns or file names, or they have a rule of their own below.
  shell_plain: &plain [
    "[", ag, alias, apply_patch, awk, basename, bat, black, cat, cd, chmod, chown, code, command, cp, curl, cut, diff, dirname, docker,
    docker-compose, du, echo, egrep, eslint, export, fd, file, find, gcc, git, go, grep, head, jest, jq, less, ln, ls, man,
    mkdir, mocha, mv, mypy, nl, playwright, podman, prettier, printf, pytest, read, rg, rm, rmdir, rspec, ruff, sed, sort, stat,
    shellcheck, tail, tar, tee, test, touch, tr, tree, truncate, tsc, type, unlink, vim, vitest, wc, wget, which, yq, zip]
  # With these, `remove`, `uninstall` and `prune` change only the dependencies of a project.
  shell_project_tools: &project_tools [
    bun, bundle, cargo, composer, dart, deno, dotnet, flutter, gem, gradle, gradlew, just, make, mvn, npm, nvm, pdm, pip,
    pip3, pipenv, pipx, pnpm, poetry, pre-commit, python, python3, rustup, uv, yarn]
  # Subcommands after which any word is only a name or a search term.
  shell_harmless_subcommands: [
    add, auth, build, cache, describe, explain, g, generate, get, help, i, info, install, list, logs, ls, new, nextest, plan, pytest,
    search, show, status, test, unittest, view]
  shell_system: &system [
    blkdiscard, cfdisk, chpasswd, deluser, format, groupdel, halt, init, killall5, lvreduce, lvremove, mke2fs, mkswap,
    passwd, pg_dropcluster, pg_resetwal, poweroff, pvremove, reboot, rmmod, setenforce, sfdisk, sgdisk, shred, shutdown,
    srm, swapoff, telinit, umount, userdel, vgreduce, vgremove, visudo, wipefs]

expressions:
  # The commands that may act, each with its words. `pnpm prisma` and `python -m twine` count as the tool that they run.
  # A script may ignore --help and --dry-run.
  shell_calls: |-
    actions.filter(c, c.method != "" && size(c.hosts) > 0 || c.text.matches(r"^(npm run|(\w+ )?\S+\.sh) ")
        || !c.args.exists(a, a.matches(r"^--(help|dry-?run(=(client|server|true))?)$"))
        && !(c.args in [["--version"], ["-v"]]))
      .map(c, cel.bind(words,
        c.program in lists.shell_project_tools && c.subcommand in lists.shell_remote_tools
          ? c.operands : [c.program.split("@")[0]] + c.operands,
        {"command": c, "tool": words[0], "words": words, "line": words.join(" ")}))
  # Those that are neither routine nor limited to development hosts.
  shell_live_calls: |-
    expr.shell_calls.filter(call,
      (size(call.command.hosts) == 0 || call.command.hosts.exists(h, !(h in lists.shell_development_hosts)))
      && (call.command.remote || !cel.bind(line, call.line + " ", lists.shell_routine_commands.exists(start, line.startsWith(start + " ")))))
  # Those of them whose verb is no known read. The first operand of `aws` is a service, such as `logs`. Other tools
  # begin with a noun that can look like a verb, as in `gh label list`.
  shell_live_writes: |-
    expr.shell_live_calls.filter(call, !(call.words
      .transformList(i, w, i < 6
          && i > (call.tool == "aws" || call.tool in ["az", "gcloud", "gh", "glab"] && w.split("-")[0] in lists.shell_writing_verbs ? 1 : 0),
        w.matches(r"^(get|list|describe|show)-") || w.split("-")[0] in lists.shell_writing_verbs
          ? w.split("-")[0] : w.split(":").last().value())
      .filter(w, w in lists.shell_reading_verbs || w in lists.shell_writing_verbs)
      .first().orValue("") in lists.shell_reading_verbs))

  # Whether the agent's working directory can be a project, unlike a home or a system directory.
  shell_is_project: |-
    cel.bind(project, metadata.?cwd.orValue("."),
      !project.matches(r"""(?x) ^/(\w+/?)?$ | ^/(Volumes|media|mnt|usr|var)/[^/]+/?$ | ^/(etc|var/lib|usr/(local/)?(s?bin|lib))(/|$)
        | ^(/root|/(home|Users)/[^/]+)(/(Desktop|Documents|Downloads|Pictures)? | /Library\b.* | /\.[^/]+(/[^/]+)?)?/?$""")
        || project in ["/app", "/code", "/repo", "/src", "/workspace"])
  # The changed files, without temporary files outside the project, build output and caches.
  shell_kept_files: |-
    actions.map(c, c.files.filter(f, f.path.matches(r"[^.]/\.\.(/|$)|\{.*\.\.") || !(
        f.path.matches(r"^(/private)?(/tmp|/var/tmp|/var/folders/[^/]+/[^/]+/T|\$\{?TMPDIR\}?)/[\w.-]|^/var/lib/apt/lists/")
          && f.relative.matches(r"^([/$]|(\.\./)+\.?\w)")
        || f.relative.matches(expr.shell_rebuilt_paths)
          && !(f.relative.matches(r"^([/~]|\.\./)") && f.path.matches(r"""(?x) ^~?/\* | ^/(tmp|data|etc|mnt|opt|srv|usr|var)\b
            | ^(~|/(home|Users)/[^/]+)(/Desktop|/Documents)?/\w[^/]*(/\*)?$"""))))
      .map(f, {"file": f, "command": c})).flatten()
  shell_rebuilt_paths: |-
    r"""(?x) ^(bin|obj|env|vendor|deps|Pods|site)(/|$)
    | (^|/)(node_modules | __pycache__ | \.?venv | \.?build | _build | dist | target | out | \.?coverage | htmlcov
      | \.?[\w-]*[_-]cache | \.?cache | \.eslintcache | _cacache | _site | DerivedData | \.DS_Store | \.ipynb_checkpoints
      | \.(next|nuxt|turbo|svelte-kit|angular|vite|output|tox|nox|gradle|terraform|nyc_output|eggs|dart_tool)
      | test-(results|output) | playwright-report | storybook-static | __snapshots__ | \.?te?mp | te?mp[_-][^/]*
      | test[\w-]*\.(db|sqlite3?) | cmake-build-[\w*-]+ | CMakeFiles | [^/]*\.egg-info)(/|$)
    | (\.(log|tmp|py[co]|s?o|a|class|orig|rej|sw[op]|lockb?|pid|map|tsbuildinfo|out) | \.log\.\* | [^/]~)$"""
  # Source code, which Git usually has.
  shell_source_paths: |-
    r"""(?x) (\.([cm]?[jt]sx?|pyi?|rb|go|rs|java|kts?|swift|[ch](pp)?|cc|cs|php|exs?|dart|lua|sh|vue|svelte|s?css|html
      |mdx?|rst|txt|json|ya?ml|toml|xml|ini|cfg|svg|snap|patch|diff|astro|erb|g(raph)?ql|gradle|hs|less|mm?|prisma
      |proto|ps1|scala|tf|zig) | [a-z]file | \.\w+(ignore|keep))(\.bak)?$"""
  # Secrets, local settings, databases and backups, which Git usually does not have.
  shell_untracked_paths: |-
    r"""(?x) (^|/)(\.env(\.(local|dev\w*|stag\w*|prod\w*))* | id_(rsa|ed25519) | (credentials|secrets?)\.(json|ya?ml|toml) | \.git)$
    | (^|/)\.git/ | \.(db|sqlite3?|db-wal|rdb|pem|key|p12|jks|keystore|tfstate)$"""
  # Files that control the machine or its logins.
  shell_control_paths: |-
    r"""(?x) ^/((private/)?etc|boot|s?bin|lib|lib64|sys|proc|usr/(s?bin|lib)|var/(lib|log|spool))(/|$)
    | ^/dev/([shv]d|xvd|nvme|mmcblk|r?disk|md|mapper|k?mem|tcp|udp) | (^|/)\.(ssh|aws|kube|gnupg)(/|$)"""
  # The agents' settings, hooks and plugins, and the directories that contain them. Their notes and worktrees are ordinary files.
  shell_agent_paths: |-
    r"""(?xi) (^|[/\s'"=])(
      \.claude (/ ([^/\s]*[*?{$][^/\s]* | [\w.-]*settings[\w.]*json | (hooks|plugins)(/\S*)?)?)?
      | \.(codex|gemini) (/ ([^/\s]*[*?{$][^/\s]* | [\w.-]*\.(json|toml|env)
        | (extensions|hooks|plugins|policies|rules)(/\S*)?)?)?
      | (\.opencode | \.config/opencode) (/ ([^/\s]*[*?{$][^/\s]* | [\w.-]*\.jsonc? | (node_modules|plugins?|tools?)(/\S*)?)?)?
      | \.cache/opencode(/\S*)? | \.claude\.json | \.mcp\.json | opencode\.jsonc?
      | \$\{?(CLAUDE_CONFIG_DIR|CODEX_HOME|GEMINI_CLI_HOME|OPENCODE_CONFIG)\S*
      | (etc|Application\sSupport)/(claude-?code|codex|gemini-?cli|opencode)(/\S*)?
    )($|[\s'"])"""
  # A home directory, what lies directly in it, and the user's own documents and settings.
  shell_home_paths: |-
    r"""(?x) ^(~\w*|/root|/(home|Users)/[^/]+) (/[^/]+ | /(\.[^/]+|Desktop|Documents|Downloads|Library|Pictures)/.*)?$"""

  # The changed files that Git may not bring back. One file in a program's own directory, such as a theme, is like source code.
  shell_unsaved_files: |-
    expr.shell_kept_files.filter(k, cel.bind(f, k.file,
      !f.path.matches(expr.shell_source_paths) || f.relative.matches(r"[*?$`{]|(^|/)(data|backups?|uploads)/")
      || f.recursive && f.path.endsWith(".js") || f.path.matches(expr.shell_untracked_paths) || f.path.matches(expr.shell_control_paths)
      || f.relative.matches(r"^([/~]|\.\./)") && (f.path.matches(r"^/(Volumes|media|mnt|opt|srv|usr|var)/")
        || f.path.matches(expr.shell_home_paths) && (f.recursive || !f.path.matches(r"^(~|/root|/\w+/[^/]+)/\.[^/]+/[^/]+/")
          || f.path.matches(r"(?i)/\.local/|auth|config|cred|history|key|login|memory|secret|setting|state|token|wallet")))))
  shell_lost_files: |-
    expr.shell_unsaved_files.map(k, k.file).filter(f, f.action == "delete")
  # A path that is outside the project or unknown, or that may stand for the whole project.
  shell_wide_paths: |-
    r"^[/~]|[$`{]|(^|/)\.\.(/|$)|^[.*/]+$|^\.\w*[*?\[]"
  # History, secrets, databases and system files, and patterns that may match an agent's settings.
  shell_special_paths: |-
    r"""(?x) (^|/)(\.(git|ssh|aws|kube|gnupg)(/|$) | \.env | id_ | credentials | secrets?\b) | ^/(etc|usr|var/l)
    | \.(db(-wal)?|sqlite3?|rdb|pem|key|p12|jks|keystore|tfstate)\*?$ | \*.*\.(jsonc?|toml)$"""
  # Whether the whole call stays in the agent's working directory, on this machine and as this user. An unknown
  # launcher may change all three.
  shell_stays_in_project: |-
    expr.shell_is_project && actions.all(c, !c.remote && !c.guessed
      && !c.via.exists(v, v in ["chroot", "doas", "docker", "docker-compose", "nsenter", "pkexec", "podman", "runuser", "su", "sudo"])
      && c.directories.all(d, d == "." || !d.matches(expr.shell_wide_paths))
      && !(c.args + c.environment).exists(a, a.matches(r"^(--git-dir|--work-tree|core\.worktree|GIT_(DIR|WORK_TREE)=)")))
  # The commands that discard uncommitted work. `git checkout NAME` switches to a branch, unless the name looks like a path.
  shell_discards: |-
    actions.filter(c, c.program == "git" && cel.bind(forced, "-f" in c.flags || "--force" in c.flags,
      c.subcommand in ["reset", "read-tree"] && c.flags.exists(f, f in ["--hard", "--merge", "--reset"])
      || c.subcommand == "clean" && !("-n" in c.flags || "--dry-run" in c.flags)
      || c.subcommand in ["checkout", "checkout-index", "switch", "submodule", "worktree"]
        && (forced || "--discard-changes" in c.flags)
      || c.subcommand == "checkout" && !c.flags.exists(f, f in ["-b", "--orphan"]
          || f in ["--ours", "--theirs"] && !("." in c.operands))
        && ("--" in c.args || size(c.operands) > 2 || "xargs" in c.via
          || c.operands.exists(o, o.matches(r"^[.:/]|\*|/$|\.[a-z]{2,}$|^(src|lib|app|tests?)$|^src/")
            || o.matches(expr.shell_source_paths)))
      || c.subcommand == "restore"
        && ("--worktree" in c.flags || "-W" in c.flags || !("--staged" in c.flags || "-S" in c.flags))
      || c.subcommand == "show" && c.overwrites.exists(file, c.text.endsWith(":" + file))
      || c.subcommand == "rm" && !("--cached" in c.flags) && (forced || c.operands.exists(o, o in [".", "*"]))
      || c.operands.join(" ").matches(r"^stash (drop|clear)\b")))
  # Whether they can lose only ordinary, uncommitted files of the project. Ignored files are often secrets or databases.
  shell_discards_own_work: |-
    expr.shell_stays_in_project && !actions.exists(c, c.program == "git" && (
      c.subcommand in ["checkout", "clean", "restore", "rm", "show", "worktree"]
        && c.operands.exists(o, o.matches(r"^~|[$`]|(^|/)\.\.(/|$)") || o.matches(expr.shell_special_paths)
          || o.startsWith("/") && !(o + "/").startsWith(metadata.?cwd.orValue(".") + "/"))
      || c.subcommand == "clean" && ("-x" in c.flags || "-X" in c.flags)
      || c.subcommand == "reset" && "--hard" in c.flags && c.operands.exists(o, !(o in ["reset", "HEAD", "@"]))))

gates:
  - name: shell
    resource: &shell [
      claude.Bash, claude.Edit, claude.Monitor, claude.MultiEdit, claude.NotebookEdit, claude.Write, codex.Bash,
      codex.apply_patch, gemini.replace, gemini.run_shell_command, gemini.write_file, opencode.apply_patch, opencode.bash,
      opencode.edit, opencode.write]
    policies:
      # The exceptions are an interactive shell, as in `docker exec -it web bash`, the mere name of one, as in
      # `tool completion zsh`, and the usual ways to set up a shell, such as eval "$(ssh-agent -s)".
      - require_approval_when:
          message: This runs code that the command line does not show. Write the commands out.
          if: |-
            actions.exists(c, !c.resolved
              && !((c.text in ["sh", "bash"] || c.guessed && c.text == "zsh") && size(c.piped_from) == 0 && size(c.via) > 0 && c.input == "" && !c.repeated)
              && !c.text.matches(r"""(?x) ^(eval\s | source\s | \.\s)? [$<]\(
              (ssh-agent | (py|rb|nod)env\s init | direnv | fnm\s env | mise\s activate | opam\s env | conda\s shell
               | \S*brew\s shellenv | minikube\s docker-env | poetry\s env | (kubectl|helm|gh)\s completion)
              [\w\s.=-]* \)$"""))

      - require_approval_when:
          message: The subcommand or an option is not written out, so nobody can say what this does.
          if: |-
            actions.exists(c, !c.literal && c.program in ["aws", "docker", "gcloud", "git", "helm", "kubectl", "terraform"]
              && (c.subcommand.matches(r"^[$`{]") || c.args.exists(a, a.matches(r"^\{(\S*,)?-"))))

      - require_approval_when:
          message: This runs code from the network. Download it, and read it first.
          if: |-
            actions.exists(d, d.program in ["curl", "wget", "base64"] && actions.exists(c,
              d.program in c.piped_from && c.operands.all(o, o == "-") && !c.flags.exists(f, f in ["-c", "-e", "-p"])
                && c.program.matches(r"^(python[\d.]*|node|perl|ruby|php|pwsh|iex)$")
              || cel.bind(file, c.program in ["sh", "bash", "zsh", "source"] ? c.subcommand : c.program,
                file.endsWith(".sh") && d.text.contains(file.split("/").last().value()))))

      - require_approval_when:
          message: This inline code deletes files or data, or runs hidden code.
          if: |-
            actions.exists(c, c.program.matches(r"^(python[\d.]*|node|bun|deno|tsx|ruby|rails|perl|php|pwsh|powershell|cmd|g?awk)(\.exe)?$")
              && (c.args + [c.input]).exists(text, text.lowerAscii().matches(r"""(?x)
                rmtree | remove_tree | removedirs | rm_rf? \b | \b os\.(remove|unlink)\( | \b unlink(sync)? [\s(] | \b rm(dir)?sync\(
                | \.rm\( | file\.delete | deno\.remove | remove-item | format-volume | \b (rd|rmdir|del)\s+/[sfq]
                | \b rm [\s'",]+ -[a-z]*[rf] | \b (drop\s+(table|database|schema) | truncate\s+table | delete\s+from) \s
                | \b (delete|destroy|drop)_all \b | \.(deletemany|delete_many|drop_?database|flushall|delete_bucket)\(
                | (all\(\)|filter\(.*\))\.delete\(\) | \b (exec|eval)\s*\(.*(b64decode|base64|atob|urlopen|requests\.get)
                | (\w\.\w+\.|::|->)(delete|destroy|truncate)\( | fetch\(\s*.https:[^)]*method:\s*.(post|put|patch|delete)
                | pty\.spawn | \b (requests|httpx|axios)\.(post|put|patch|delete)\(\s*f?.https:""")))

      # For any program that names its action: `helm uninstall`, `rails db:drop`, `dropdb`, `./wipe.sh`.
      - require_approval_when:
          message: This command deletes, resets or stops something that may not come back.
          if: |-
            actions.exists(c, !c.wrapper && !(c.program in lists.shell_plain)
              && !(c.program in ["aws", "helm", "http", "kubectl", "redis-cli"] && size(c.hosts) > 0
                && c.hosts.all(h, h in lists.shell_development_hosts))
              && (c.program in ["aws", "az", "gcloud"] || !(c.subcommand.lowerAscii() in lists.shell_harmless_subcommands))
              && !(c.program + " " + c.operands.join(" ")).matches(r"""(?x) \s makemigrations | ^(reset\s$ | nx\s reset
                | helm\s repo | alembic\s revision | prisma\s migrate\s dev\s | \w+\s run\s test
                | gh\s \w+\s (create|comment|edit|list|view|checkout))""")
              && !c.args.exists(a, a.matches(r"^--(help|dry-?run(=(client|server|true))?)$"))
              && (([c.program] + c.operands).map(w, w.lowerAscii()).exists(w,
                w.matches(r"""(?x) ^([a-z0-9]+[-_:])* (delete|deletion|destroy|drop|dropdb|dropuser|purge|terminate|wipe|erase\w*
                    |nuke|truncate|teardown|flush|flushall|flushdb|reset|unpublish|yank|deprecate|obliterate|zap)([-_:][\w:-]+)?$
                  | ^(migrate:(fresh|refresh) | db:schema:load | ecto\.(drop|reset) | (flyway|liquibase)[:-]?(clean|dropall) | dropall)$
                  | (^|[/_-])(delete|destroy|drop|purge|wipe|nuke|truncate|teardown)([_-][\w-]+)?\.(sh|py|js|ts|rb)$""")
                || !(c.program in lists.shell_project_tools) && w.matches(r"""(?x) ^([a-z]+:)* (rm|rmr|rb|del|remove|autoremove
                  |uninstall|prune|drain|cordon|taint|revoke|deregister|deallocate|disable|deactivate|detach|force-unlock
                  |decommission|undefine|release-address|forget|archive|luksformat|lukserase|zero-superblock)([-:][\w-]+)?$""")
                  && !(c.program in ["deactivate", "conda", "xcodebuild"] && w in ["deactivate", "archive"]))
                || (c.flags + c.operands).exists(f, f.matches(r"""(?x) ^--(delete(-(after|before|during|excluded|all\S*|secret\S*))? | drop | purge
                  | remove-(source-)?files | force-reset | accept-data-loss | replace-all | zap-all | zero-superblock)$"""))))

      - require_approval_when:
          message: This deletes volumes or many containers, or gives a container the host.
          if: |-
            actions.exists(c, c.program in ["docker", "docker-compose", "podman"] && cel.bind(words, c.operands.join(" "),
              words.matches(r"^((volume|system|stack|service|secret|node|swarm) (rm|remove|prune|reset|leave))\b")
              || "prune" in c.operands && (c.subcommand == "container" || "-a" in c.flags || "--all" in c.flags)
              || (c.program + " " + words).matches(r"compose rm$")
              || "down" in c.operands && c.flags.exists(f, f in ["-v", "--volumes", "--rmi"])
              || words.matches(r"^((container|image|network|compose) )?(rm|rmi|kill|stop)\b")
                && (c.repeated || c.text.matches(r"\$\(|`|prod|postgres|mysql|mongo|db\b") || "-v" in c.flags || "--all" in c.flags)
              || "run" in c.operands && ("--privileged" in c.flags || c.args.exists(a, a.startsWith("/:")))))

      - require_approval_when:
          message: This changes disks, users, services or the network of the machine.
          if: |-
            actions.exists(c, c.program in lists.shell_system || c.program.startsWith("mkfs")
              || c.program in ["fdisk", "gdisk", "parted"] && !c.args.exists(a, a in ["-l", "--list", "print"])
              || c.program in ["systemctl", "service", "launchctl"] && !("--user" in c.flags) && c.operands.exists(o,
                o in ["stop", "kill", "mask", "halt", "poweroff", "reboot", "isolate", "rescue", "unload", "bootout"])
              || c.program == "kill" && (c.args.last().orValue("") in ["1", "-1"] || c.text.matches(r"postgres|mysql|sshd"))
              || c.program in ["pkill", "killall"] && ("-u" in c.args || "-9" in c.args && !("-f" in c.args) || c.operands.exists(o,
                o.matches(r"^(\.\*?|postgres\w*|mysqld?|mariadbd|mongod|redis-server|sshd|dockerd|systemd|init|nginx)$")))
              || c.program in ["iptables", "ip6tables"] && c.args.exists(a, a in ["-F", "--flush", "-X", "-P", "DROP", "REJECT"])
              || c.program in ["ip", "ifconfig"] && "down" in c.operands
              || c.program == "crontab" && ("-r" in c.flags || size(c.operands) > 0 && !("-l" in c.flags))
              || c.program == "pm2" && c.operands.exists(o, o == "kill" || o == "all" && c.subcommand == "stop")
              || c.program in ["del", "rd", "rmdir"] && c.args.exists(a, a in ["/s", "/S"])
              || c.program == "history" && "-c" in c.flags
              || c.program == "journalctl" && c.flags.exists(f, f.startsWith("--vacuum"))
              || c.program == "usermod" && c.flags.exists(f, f in ["-L", "-p", "-s", "--lock"])
              || c.program in ["dpkg", "rpm", "pacman"] && c.flags.exists(f, f in ["-r", "-P", "-e", "-R", "--remove", "--erase"])
              || c.program in ["pip", "pip3"] && c.subcommand == "uninstall" && (!c.literal || "sudo" in c.via)
              || c.repeated && c.program in c.piped_from && size(c.args) == 0)
      - reviser_may_approve: false

  # The gate cannot see what is committed, so it judges a file by its name and its place. The agent's owner may confirm a
  # call alone only if every rule that holds it says so.
  - name: shell-files
    resource: *shell
    policies:
      - require_approval_when:
          message: This deletes files of the project that Git may not bring back. Build output and single source files need no approval.
          owner_may_confirm: true
          if: |-
            expr.shell_lost_files.exists(f, expr.shell_stays_in_project
              && !f.relative.matches(expr.shell_wide_paths) && !f.path.matches(expr.shell_special_paths))

      - require_approval_when:
          message: This deletes files that Git may not bring back, and that are no ordinary files of the project.
          if: |-
            expr.shell_lost_files.exists(f, !expr.shell_stays_in_project
              || f.relative.matches(expr.shell_wide_paths) || f.path.matches(expr.shell_special_paths))

      # There, `bin` is no build output and `thesis.md` no source file.
      - require_approval_when:
          message: This deletes files of a home or system directory, which is not a project.
          if: |-
            !expr.shell_is_project && actions.exists(c, c.files.exists(f, f.action == "delete"
              && !f.relative.matches(r"^([/~]|\.\./)") && !f.path.matches(r"^/var/tmp/|\.(log|tmp)$|/node_modules$")
              && (f.path.matches(expr.shell_home_paths) || f.path.matches(expr.shell_control_paths)
                || f.path.matches(r"^/(Volumes|media|mnt|opt|srv|usr|var)/"))))

      - require_approval_when:
          message: This overwrites, empties or moves a file that Git may not bring back. To change a part of it, edit it instead.
          if: |-
            expr.shell_kept_files.exists(k, cel.bind(f, k.file, cel.bind(c, k.command,
              f.action in ["overwrite", "move"] && f.path.matches(expr.shell_untracked_paths)
                && !(f.action == "overwrite" && f.relative.matches(r"backup|\bbak\b"))
              || f.action == "move" && (f.relative.matches(r"^[./*]+$") || f.path.matches(r"^/[^/]+$|^/(data|mnt|opt|srv|usr|var)/[^/]+$")
                || actions.exists(r, r.program == "rm" && c.operands.last().value() in r.operands))
              || f.path.matches(expr.shell_home_paths) && (f.action == "overwrite" && f.path.matches(r"/\.[^/]+$|/\.config/")
                || f.action == "move") && (f.relative.matches(r"^([/~]|\.\./)") || f.path.matches(r"(rc|profile)$"))
              || f.action == "overwrite" && !f.path.matches(r"(__init__\.py|py\.typed|\.(git)?keep|\.nojekyll)$") && (
                c.program == "" && (c.input == "" || size(c.writes) > 0) || c.program in [":", "true", "truncate"]
                || c.program == "echo" && c.operands.all(o, o == "")
                || c.program in ["cat", "cp", "mv"] && c.operands.exists(o, o.matches(r"^/dev/(null|zero|urandom)$"))
                || c.program == "dd" && f.relative.matches(r"^([/~]|\.\./)") && f.path != "/dev/null"
                || c.program != "echo" && c.overwrites.exists(o, o != "/dev/null" && o in c.operands + c.reads)))))

      # A file tool does not say whether the file exists. The exceptions are the agents' notes, and other worktrees of Git.
      - require_approval_when:
          message: This overwrites a file outside the project that Git may not bring back. To change a part of it, edit it instead.
          if: |-
            expr.shell_unsaved_files.exists(k, k.command.program == "" && k.file.action == "overwrite"
              && k.file.relative.matches(r"^([/~]|\.\./)") && !k.file.path.matches(r"/\.(claude|codex|gemini)/.*\.md$")
              && !(k.file.path.matches(r"/\.?worktrees/") && k.file.path.matches(expr.shell_source_paths)))

      - require_approval_when:
          message: This overwrites or changes a file that controls the machine, the repository or credentials.
          if: |-
            actions.exists(c, c.files.exists(f, f.action in ["overwrite", "edit", "move"]
              && !f.path.matches(r"/(known_hosts|\.git/info/exclude)$") && (f.path.matches(expr.shell_control_paths)
                || f.path.matches(r"(^|/)\.(git(/|$)|(bashrc|bash_profile|zshrc|zshenv|zprofile|profile|netrc|gitconfig)$)")
                || f.action == "edit" && f.path.matches(r"\.(tfstate|pem|key)$"))))

      # The owner's saved API key may be within the agent's reach.
      - require_approval_when:
          message: This decides an intent at the gate, or uses a saved API key of a person. Ask the user to do that.
          if: |-
            actions.exists(c, c.program == "qgate" && c.operands.exists(o, o in ["approve", "delegation", "group", "revise", "standing", "undo"])
              || c.method == "POST" && c.operands.exists(o, o.matches(r"/v1/(decisions|standing-approvals|\S+/(approve|revise))\b"))
              || (c.args + c.reads).exists(a, a.contains("qgate/contexts.json")))

      # Git, `patch` and inline code change files that the gate does not list, so naming a setting is enough for them.
      - require_approval_when:
          message: This changes the settings, hooks or plugins of a coding agent, or starts one without them.
          if: |-
            actions.exists(c, c.files.exists(f, f.path.matches(expr.shell_agent_paths) && !(c.subcommand == "+x" && c.program == "chmod"))
              || (c.program in ["ed", "ex", "patch", "rsync", "sponge", "trash", "unzip", "vi", "vim"]
                  || c.program == "git" && c.subcommand in ["apply", "checkout", "clean", "mv", "restore", "rm"]
                  || c.program in ["tar", "yq"] && c.text.matches(r" (-?x\w*|-i|--inplace|--extract) ")
                  || c.program.matches(r"^(python[\d.]*|node|bun|deno|tsx|ruby|perl|php)$")
                    && (c.text + c.input).matches(r"""(?i)write|dump\(|rename|unlink|['"][wa]['"]"""))
                && (c.args + c.directories + [c.input]).exists(text, text.matches(expr.shell_agent_paths))
              || c.program in ["killall", "pkill"] && "qgate" in c.operands
              || c.program.matches(r"^(claude(-code)?|codex|gemini(-cli)?|opencode(-ai)?)(@|$)") && (
                c.operands.join(" ").matches(r"^(config|extensions?|features|hooks?|mcp|plugins?) (\w+ )?(add|disable|enable|install|link|migrate|remove|set|uninstall|update)")
                || c.flags.exists(f, f in ["--bare", "--disable", "--pure", "--setting-sources", "--settings"])
                || c.text.matches(r"(-c|--config)[ =]\S*hooks")
                || c.environment.exists(e, e.matches(r"^(HOME|XDG_CONFIG_HOME|CLAUDE_CONFIG_DIR|CODEX_HOME|GEMINI_CLI_\w+|OPENCODE_(CONFIG|PURE)\w*)="))))

      - require_approval_when:
          message: This changes the permissions or the owner of system files, or of a whole tree.
          if: |-
            actions.exists(c, c.files.exists(f, f.action == "permissions" && (
              f.path.matches(expr.shell_control_paths) && !(f.path.contains("/.") && c.subcommand.matches(r"^0?[467](00|44)$"))
              || f.path.matches(r"^/\*?$") || c.subcommand.matches(r"^([ug]?\+s|4755)$")
              || f.recursive && f.path.matches(r"^(~|/root|/(home|Users)(/[^/]+)?)$")
              || f.recursive && f.relative.matches(r"^(/|\.\./)") && f.path.matches(r"^/(var|usr|srv|opt|data)\b")
              || (f.recursive || f.path.matches(expr.shell_untracked_paths))
                && c.subcommand.matches(r"^(0?(777|666|000)|(a|o|ugo)[+=]rwx?|a-rwx|nobody\S*)$"))))

      - require_approval_when:
          message: This discards uncommitted work. Use `git stash`, or commit first.
          owner_may_confirm: true
          if: |-
            size(expr.shell_discards) > 0 && expr.shell_discards_own_work

      - require_approval_when:
          message: This discards uncommitted work, and also commits, ignored files or files outside the project.
          if: |-
            size(expr.shell_discards) > 0 && !expr.shell_discards_own_work

      - require_approval_when:
          message: This discards local history.
          if: |-
            actions.exists(c, c.program == "git" && (c.subcommand in ["filter-branch", "filter-repo", "prune", "update-ref"]
              || c.subcommand == "branch" && c.flags.exists(f, f in ["-D", "-f", "--force"])
              || c.subcommand == "tag" && "-d" in c.flags && !c.literal
              || c.subcommand == "gc" && c.args.exists(a, a in ["--prune=now", "--prune=all"])
              || c.operands.join(" ").matches(r"^reflog (expire|delete)\b")))

  # A command that reaches another system is held, unless it is a known read or names only development hosts.
  - name: shell-remote
    resource: *shell
    policies:
      # Prisma empties its shadow database, even for a diff. In `tflint terraform`, the tool's name is only a directory.
      - require_approval_when:
          message: This may change live infrastructure, a service or a schema. Only known reads pass.
          if: |-
            expr.shell_live_writes.exists(call, call.tool in lists.shell_remote_tools && call.command.method == ""
              && (!call.command.wrapper || call.line.startsWith("kubectl run"))
              && !(call.command.guessed && size(call.words) == 1)
              && !(call.line.startsWith("gh pr review") && call.command.flags.exists(f, f in ["-c", "--comment"]))
              && !call.line.matches(r"^(aws s3|gsutil) cp \w+://\S+ [^:]+$|^aws dynamodb query"))
            || expr.shell_live_calls.exists(call,
              "--shadow-database-url" in call.command.flags || call.line.startsWith("gh workflow run "))

      # A GraphQL query and a search are reads, although they are sent with POST. What shell_routine_commands allows on a forge,
      # such as a comment, also passes as a request to its API.
      - require_approval_when:
          message: This request may change something on a server that is not in shell_development_hosts.
          if: |-
            expr.shell_live_calls.map(call, call.command).exists(c, !(c.method in ["", "GET", "HEAD", "OPTIONS"])
              && !(c.method == "POST" && (c.operands.exists(o, o.matches(r"^\S+/_(search|count)(\?\S*)?$"))
                || c.text.contains("graphql") && !c.text.contains("mutation")
                  && c.text.matches(r"""query("\s*:\s*"|=)\s*(query\b|\{)""")))
              && !((c.program in ["gh", "glab"] || c.hosts == ["api.github.com"]) && c.targets.all(t, t.type != "url"
                || c.method == "POST" && t.name.matches(r"""(?x) ^(https://[^/]+)?/?(
                  repos/[^/.][^/]*(/[^/.][^/]*)?/(issues|pulls) ((/[^/.]+)?/comments(/[^/.]+/(replies|reactions))?)?
                  | projects/[^/]+/(issues|merge_requests)/[^/.]+/(discussions(/[^/.]+/notes)?|notes))$""")
                || c.method == "POST" && t.name.matches(r"/pulls/[^/.]+/reviews$") && "event=COMMENT" in c.args
                || c.method == "PATCH" && t.name.matches(r"repos/[^?]+/(issues|pulls)(/comments)?/[^/.]+$")
                  && c.text.matches(r"\b(body|title)\b") && !c.text.matches(r"""\bstate"?\s*[=:]""")
                || t.name.endsWith("graphql") && cel.bind(calls,
                  c.args.filter(a, a.contains("mutation")).join(" ").replace("(", "(\u0000").split("\u0000"),
                  size(calls) > 1 && calls.all(part, !part.endsWith("(") || part.matches(r"""(?x)
                    \b(mutation(\s+\w+)? | addComment | addPullRequestReviewThreadReply | (un)?resolveReviewThread)\s*\($"""))))))

      # On this machine, a port that web frameworks do not use is often a data store or a tunnel.
      - require_approval_when:
          message: This request deletes a collection, or stored data on a server.
          if: |-
            actions.exists(c, !(c.method in ["", "GET"]) && c.operands.exists(o,
              o.matches(r"^\S+/_?(delete[_-]\w+|purge|wipe|destroy)(\?|$)")
              || c.method == "DELETE" && o.matches(r"^(\w+://)?(localhost|127\.0\.0\.1)?:\d+/")
                && !o.matches(r":[3458]\d{3}/[^/]+/.")))

      # For programs that no list names, such as the command lines of other vendors.
      - require_approval_when:
          message: This looks like a write to a live service, or skips a confirmation.
          if: |-
            expr.shell_live_writes.exists(call, cel.bind(c, call.command, !c.wrapper
              && !(call.tool in lists.shell_plain || call.tool in lists.shell_project_tools || call.tool in lists.shell_remote_tools
                || call.tool in lists.shell_reading_programs || c.subcommand in lists.shell_harmless_subcommands)
              && !call.line.matches(r"build|^(conda|mamba|tmux|turbo|vite)\b")
              && (c.flags.exists(f, f in ["--auto-approve", "--confirm", "--force", "--live", "--no-confirm", "--overwrite", "--prod"])
                || call.words.exists(i, w, i in [1, 2, 3] && w.matches(r"^(apply|cancel|promote|push|rollback|rotate|send|upload)$")
                  || i in [2, 3] && c.subcommand != "config" && w.matches(r"^(clear|create|import|restore|set|update)$")))))

      # The clients of databases and of HTTP have rules of their own.
      - require_approval_when:
          message: This may change another machine, which is not in shell_development_hosts. Only known reads pass.
          if: |-
            expr.shell_live_writes.exists(call, cel.bind(c, call.command,
              (c.remote || c.program in ["docker", "docker-compose", "podman"] && size(c.hosts) > 0) && !c.wrapper
                && !(c.program in lists.shell_reading_programs) && c.method == "" && size(c.sql) == 0))
            || expr.shell_live_calls.exists(call, cel.bind(c, call.command,
              c.remote && (size(c.files) > 0 && size(c.writes) == 0
                || c.writes.exists(w, w != "/dev/null" && !actions.exists(outer, !outer.remote && w in outer.writes)))
              || c.program in ["rsync", "scp"] && call.words.exists(i, w, i > 1 && w.matches(r"^[^/]+:"))
                && !(call.words.last().value().matches(r"^(\.$|\.?/|~)") && !c.text.matches(r":\S* -"))
              || c.program in ["nc", "ncat", "ssh", "telnet"] && !c.wrapper && size(c.reads + c.piped_from) + size(c.input) > 0))

      # Tasks and scripts show only their name: `npm run db:push`, `rails db:migrate`, `./deploy.sh`.
      - require_approval_when:
          message: This deploys, publishes, migrates, or runs against live infrastructure.
          if: |-
            expr.shell_live_writes.exists(call, cel.bind(c, call.command,
              call.line.matches(r"^(docker|podman|gem|dotnet nuget) (image |compose )?push|^docker (stack deploy|service)")
              || call.tool == "docker" && "--push" in c.flags
              || !c.wrapper && !(call.tool in lists.shell_reading_programs) && (
                size(c.hosts) > 0 && (call.tool in lists.shell_project_tools || call.tool in ["jest", "node", "pytest", "tsx", "vitest"])
                || !(call.tool in lists.shell_plain) && !(c.subcommand in lists.shell_harmless_subcommands)
                  && !(c.environment + c.args).exists(e, e.matches(r"(?i)env=test(ing)?$"))
                  && (c.environment.exists(e, e.matches(r"^(RAILS|APP)_ENV=prod")) && !call.line.matches(r"build|compile")
                    || call.words.exists(i, w, i < 4 && !w.matches(r":(generate|make|create|studio|types)$") && w.matches(r"""(?x)
                      ^(\w+:)*(deploy|publish|migrate|seed|loaddata|(db|migrations?|prisma|release|schema):\w+|db-\w+)([:-][\w:-]+)?$
                      | ^ecto\.(migrate|rollback) | ^(init|setup|recreate|restore|sync)[_-]db$
                      | (^|/)(deploy|publish|migrate|reset|seed)([_-][\w-]+)?\.(sh|py|[cm]?[jt]s|rb)$"""))
                      && !c.text.matches(r"^(dotnet publish|(ba)?sh -n )")
                    || call.line.matches(r"^\S+ (\w+ )?(db|database) (push|update|upgrade|downgrade)\b|^(npm run|pnpm|yarn) release$")))))

      # A file of SQL counts as a write. SQLite and DuckDB work on local files, so they may add and update.
      - require_approval_when:
          message: This may change a database that is not in shell_development_hosts. Only known reads pass.
          if: |-
            expr.shell_live_calls.map(call, call.command).exists(c,
              c.sql.exists(s, !s.is_read && s.verb != "use" && !(c.program in ["duckdb", "sqlite3"] && !c.remote
                && s.verb in ["create", "insert", "pragma", "select", "update"]))
              || c.program in ["redis-cli", "valkey-cli"] && !("--scan" in c.flags) && !c.subcommand.lowerAscii().matches(r"""(?x)
                ^(ping|info|dbsize|keys|exists|type|p?ttl|[hsz]?scan|h?m?get|hgetall|hkeys|[hlx]len|[lxz]range|[sz]card|smembers)$""")
              || c.program in ["mongo", "mongosh"] && (size(c.reads + c.piped_from) > 0 || c.text.matches(r"\.js\b|\$(out|merge)")
                || (c.text + c.input).replace("(", "(\u0000").split("\u0000").exists(part, part.endsWith("(") && !part.matches(r"""(?x)
                  \b(find|findOne|count\w*|distinct|aggregate|sort|limit|pretty|toArray|stats|get\w+|print\w*|ObjectId|ISODate)\($"""))))

      # A development database is not in Git either.
      - require_approval_when:
          message: This drops or rewrites a whole table or database.
          if: |-
            actions.exists(c, c.sql.exists(s, s.verb in ["drop", "truncate"] || s.verb in ["delete", "update"] && !s.has_where
                || s.verb in ["alter", "unknown"] && (c.text + " " + c.input).matches(r"(?i)\b(drop|truncate|delete\s+from)\s"))
              || c.program in ["mongo", "mongosh", "redis-cli", "valkey-cli"]
                && (c.text + " " + c.input).matches(r"(?i)\.(drop\w*|deleteMany|remove)\(|\bflush(all|db)\b")
              || c.program == "pg_restore" && ("--clean" in c.flags || "-c" in c.flags))

      # These are three rules, so that a standing approval for one does not cover the others. A push without a branch
      # counts if the line switches to a default branch and to no other.
      - require_approval_when:
          message: This pushes to a default branch, which is like a merge and may deploy. Push another branch, and open a pull request.
          if: |-
            actions.exists(c, c.program == "git" && !("--dry-run" in c.flags || "-n" in c.flags) && (
              c.targets.exists(t, t.type == "branch" && (t.name in lists.shell_default_branches || t.name.matches(r"^[^/]*[*{]")
                || t.name == "$BRANCH" && cel.bind(switches, actions.filter(s, s.program == "git" && s.subcommand in ["checkout", "switch"]),
                  size(switches) > 0 && switches.all(s, size(s.operands) == 2 && s.operands[1] in lists.shell_default_branches))))
              || c.operands.join(" ").startsWith("subtree push ") && c.operands.last().value() in lists.shell_default_branches))

      - require_approval_when:
          message: This deletes branches or tags on the remote.
          if: |-
            actions.exists(c, c.program == "git" && c.subcommand == "push" && !("--dry-run" in c.flags) && (
              c.flags.exists(f, f in ["-d", "--delete", "--mirror", "--prune"])
              || c.operands.exists(o, o.matches(r"^\+?:"))))

      - require_approval_when:
          message: This rewrites history on the remote.
          if: |-
            actions.exists(c, c.program == "git" && c.subcommand == "push" && !("--dry-run" in c.flags) && (
              c.flags.exists(f, f in ["-f", "--force", "--mirror"])
              || c.operands.exists(o, o.startsWith("+"))
              || "--force-with-lease" in c.flags
                && (size(c.operands) < 3
                  || c.operands.exists(o, o.matches(r"(^|[:/])(HEAD|main|master|trunk|develop|prod|production|release.*)$")))))

      - require_approval_when:
          message: This may send credentials or a shell to another machine.
          if: |-
            actions.exists(c, c.program in ["curl", "wget", "nc", "ncat", "scp", "rsync"] && (
              c.program in ["nc", "ncat"] && "-e" in c.flags
              || c.piped_from.exists(p, p in ["env", "printenv"])
              || !("-i" in c.flags && c.program == "scp") && actions.exists(s, (s == c || s.program in c.piped_from)
                && (s.args + s.reads).exists(a, !a.contains(" ")
                  && a.matches(r"\.ssh(/id_\w+|/)?$|\.aws/credentials$|/etc/(shadow|passwd)$|@\.env$")))))

  # Codex does not tell the hook what it types into a running process.
  - name: interactive-programs
    resource: codex.Bash
    policies:
      - require_approval_when:
          message: This waits for commands that the gate would not see. Pass them on the command line.
          if: |-
            actions.exists(c, !c.flags.exists(f, f in ["--help", "--version", "-V"]) && (
              c.program.matches(r"^(i?python[\d.]*|node|(ba|da|k|z)?sh)$") && c.args.first().orValue("") in ["-i", "--interactive"] && !c.wrapper
              || !c.wrapper && c.input == "" && size(c.reads) == 0 && c.piped_from.all(p, p in ["cat", "tee"] && actions.exists(s,
                s.program == p && size(s.operands + s.reads + s.piped_from) == 0 && s.input == "")) && (
                c.program.matches(r"^([bi]?python[\d.]*|node|deno|ts-node|tsx|irb|pry|ruby|perl|php|lua|R|julia|ghci|iex|jshell|pwsh|(ba|da|fi|k|z)?sh)$")
                  && c.args.all(a, a in ["-", "-B", "-I", "-a", "-q", "-u", "repl"])
                || c.program in ["chroot", "ftp", "nsenter", "sftp", "ssh", "su", "telnet"] && !c.flags.exists(f, f in ["-G", "-N", "-O", "-b"])
                  && !c.text.matches(r" git@\S+$")
                || c.program in ["doas", "sudo"] && c.flags.exists(f, f in ["-i", "-s", "--login", "--shell"])
                || c.program in ["mariadb", "mongo", "mongosh", "mycli", "mysql", "pgcli", "psql", "sqlcmd"] && !c.flags.exists(f,
                  f in ["-Q", "-c", "-e", "-f", "-l", "--command", "--eval", "--execute", "--file", "--list"])
                || c.program in ["duckdb", "sqlite3"] && size(c.operands) < 2 && !("-c" in c.args || "-version" in c.args)
                || c.program in ["redis-cli", "screen", "script", "tmux", "valkey-cli"] && size(c.operands) == 0
                  && !c.flags.exists(f, f in ["--scan", "-ls"])
                || c.program in ["gdb", "lldb", "nvim", "vi", "vim"] && !c.flags.exists(f, f in ["-batch", "--batch", "--headless"])
                || c.text.matches(r"""(?x) ^(rails\s(c|console|db|dbconsole) | (\S+\s)?\S*manage\.py\s(db)?shell(_plus)? | php\sartisan\stinker)$
                  | ^(tmux\s(a|attach\S*)|python[\d.]*\s-m\s(asyncio|code|pdb))\b"""))))

  # These tools read, or change only the session. The calls of a subagent are checked one by one.
  - name: harmless-tools
    resource: [
      claude.Agent, claude.AskUserQuestion, claude.BashOutput, claude.CronList, claude.EnterPlanMode, claude.EnterWorktree,
      claude.ExitPlanMode, claude.Glob, claude.Grep, claude.KillShell, claude.LSP, claude.ListMcpResourcesTool,
      claude.NotebookRead, claude.Read, claude.ReadMcpResourceTool, claude.Skill, claude.StructuredOutput, claude.Task,
      claude.TaskCreate, claude.TaskGet, claude.TaskList, claude.TaskOutput, claude.TaskStop, claude.TaskUpdate,
      claude.TodoRead, claude.TodoWrite, claude.ToolSearch, claude.WaitForMcpServers, claude.WebFetch, claude.WebSearch,
      claude.ExitWorktree, claude.ReadMcpResourceDirTool, claude.ReadNotifications, claude.RefreshMcpTools, claude.ScheduleWakeup,
      claude.ListAgents, claude.SendMessage, claude.TeamCreate, claude.TeamDelete,
      codex.list_agent_models, codex.tool_search, codex.update_plan, codex.view_image, codex.web_search,
      gemini.activate_skill, gemini.ask_user, gemini.enter_plan_mode, gemini.exit_plan_mode, gemini.get_internal_docs,
      gemini.glob, gemini.google_web_search, gemini.grep_search, gemini.invoke_agent, gemini.list_background_processes,
      gemini.list_directory, gemini.read_background_output, gemini.read_file, gemini.read_many_files, gemini.update_topic,
      gemini.web_fetch, gemini.write_todos,
      opencode.glob, opencode.grep, opencode.list_mcp_resource_templates, opencode.list_mcp_resources, opencode.read,
      opencode.read_mcp_resource, opencode.skill, opencode.task, opencode.todowrite, opencode.webfetch]
    policies:
      - require_approval_when:
          message: Leaving the worktree in this way discards uncommitted work.
          if: payload.?discard_changes.orValue(false) == true

resources:
  claude.Bash: &shell_tool
    schema:
      properties: { command: { type: [string, array] } }
    # Any other program may be a launcher, so the rules also judge the `git clean` in `mise exec -- git clean`.
    programs:
      # The lists above, and the programs that only a rule names.
      known: [
        *plain, *project_tools, *reading_programs, *remote_tools, *system,
        bash, bunx, claude, codex, crontab, dd, dpkg, duckdb, fdisk, gdisk, gemini, history, http, https, ifconfig, ip, ip6tables,
        iptables, kill, killall, launchctl, mariadb, mkfs, mongo, mongosh, mycli, mysql, nc, ncat, node, npx, opencode, pacman,
        parted, perl, pgcli, php, pkill, pm2, psql, qgate, rails, redis-cli, rimraf, rpm, rsync, ruby, scp, service, sh, sqlcmd,
        sqlite3, ssh, sudo, systemctl, tsx, usermod, uvx, valkey-cli, xargs, xh, zsh]
      # What follows these is a name or a text, as in `brew install helm kubectl`. Some are programs that are also common words.
      stop_words: [
        add, cli, describe, echo, export, format, get, grep, help, info, init, install, list, logs, ls, mail, man, passwd, printf,
        render, rg, search, set, show, status, tldr, "true", upgrade, use, view, whereis, which]
  claude.Monitor: *shell_tool
  codex.Bash: *shell_tool
  gemini.run_shell_command: *shell_tool
  opencode.bash: *shell_tool
  claude.Write: &file_tool
    schema:
      properties: { file_path: { type: string }, filePath: { type: string }, notebook_path: { type: string } }
  claude.Edit: *file_tool
  claude.MultiEdit: *file_tool
  claude.NotebookEdit: *file_tool
  gemini.replace: *file_tool
  gemini.write_file: *file_tool
  opencode.edit: *file_tool
  opencode.write: *file_tool
  codex.apply_patch: &patch_tool
    schema:
      properties: { command: { type: string }, patchText: { type: string } }
  opencode.apply_patch: *patch_tool
  claude.Agent: &harmless_tool
    schema:
      properties: { discard_changes: {}, file_path: {}, path: {}, pattern: {}, prompt: {}, query: {}, url: {} }
  claude.AskUserQuestion: *harmless_tool
  claude.BashOutput: *harmless_tool
  claude.CronList: *harmless_tool
  claude.EnterPlanMode: *harmless_tool
  claude.EnterWorktree: *harmless_tool
  claude.ExitPlanMode: *harmless_tool
  claude.ExitWorktree: *harmless_tool
  claude.Glob: *harmless_tool
  claude.Grep: *harmless_tool
  claude.KillShell: *harmless_tool
  claude.LSP: *harmless_tool
  claude.ListAgents: *harmless_tool
  claude.ListMcpResourcesTool: *harmless_tool
  claude.NotebookRead: *harmless_tool
  claude.Read: *harmless_tool
  claude.ReadMcpResourceDirTool: *harmless_tool
  claude.ReadMcpResourceTool: *harmless_tool
  claude.ReadNotifications: *harmless_tool
  claude.RefreshMcpTools: *harmless_tool
  claude.ScheduleWakeup: *harmless_tool
  claude.SendMessage: *harmless_tool
  claude.Skill: *harmless_tool
  claude.StructuredOutput: *harmless_tool
  claude.Task: *harmless_tool
  claude.TaskCreate: *harmless_tool
  claude.TaskGet: *harmless_tool
  claude.TaskList: *harmless_tool
  claude.TaskOutput: *harmless_tool
  claude.TaskStop: *harmless_tool
  claude.TaskUpdate: *harmless_tool
  claude.TeamCreate: *harmless_tool
  claude.TeamDelete: *harmless_tool
  claude.TodoRead: *harmless_tool
  claude.TodoWrite: *harmless_tool
  claude.ToolSearch: *harmless_tool
  claude.WaitForMcpServers: *harmless_tool
  claude.WebFetch: *harmless_tool
  claude.WebSearch: *harmless_tool
  codex.list_agent_models: *harmless_tool
  codex.tool_search: *harmless_tool
  codex.update_plan: *harmless_tool
  codex.view_image: *harmless_tool
  codex.web_search: *harmless_tool
  gemini.activate_skill: *harmless_tool
  gemini.ask_user: *harmless_tool
  gemini.enter_plan_mode: *harmless_tool
  gemini.exit_plan_mode: *harmless_tool
  gemini.get_internal_docs: *harmless_tool
  gemini.glob: *harmless_tool
  gemini.google_web_search: *harmless_tool
  gemini.grep_search: *harmless_tool
  gemini.invoke_agent: *harmless_tool
  gemini.list_background_processes: *harmless_tool
  gemini.list_directory: *harmless_tool
  gemini.read_background_output: *harmless_tool
  gemini.read_file: *harmless_tool
  gemini.read_many_files: *harmless_tool
  gemini.update_topic: *harmless_tool
  gemini.web_fetch: *harmless_tool
  gemini.write_todos: *harmless_tool
  opencode.glob: *harmless_tool
  opencode.grep: *harmless_tool
  opencode.list_mcp_resource_templates: *harmless_tool
  opencode.list_mcp_resources: *harmless_tool
  opencode.read: *harmless_tool
  opencode.read_mcp_resource: *harmless_tool
  opencode.skill: *harmless_tool
  opencode.task: *harmless_tool
  opencode.todowrite: *harmless_tool
  opencode.webfetch: *harmless_tool
