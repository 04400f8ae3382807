//! Programs that run other programs, and where in their arguments those stand.

use super::quoting::Word;

/// What a program runs.
pub(super) enum Runs<'a> {
    /// A program with its arguments.
    Command(&'a [Word]),
    /// A command line for a shell.
    Line(Word),
    /// The command lines on its standard input. `ssh -N host` needs none, but a shell does.
    Input { is_required: bool },
    /// Shell code that the line does not have.
    Unknown,
}

/// What follows the options and operands of a wrapper.
#[derive(Clone, Copy)]
enum Rest {
    /// A program with its arguments.
    Command,
    /// Words that are joined to a command line.
    Line,
    /// Anything, and after `--` a program with its arguments.
    Dashes,
}

/// The program and its subcommands; the number of its own operands; what follows them; the options
/// whose value is a command line; the other options that take a value.
type Wrapper = (&'static str, usize, Rest, &'static str, &'static str);

pub(super) const CONTAINER_ENGINES: &str = "docker docker-compose podman";
/// The options of `ssh` that take a value.
pub(super) const SSH: &str = "-B -D -E -F -I -J -L -O -P -Q -R -S -W -b -c -e -i -l -m -o -p -w";
const SHELLS: &str = "ash bash csh dash fish ksh mksh sh tcsh zsh";
/// Wrappers that can start a shell if they are given no command.
const LOGINS: &str = "chroot doas nsenter runuser ssh su sudo";
const CONTAINER: &str = "-a -e -f -h -l -m -p -u -v -w --add-host --cap-add --cap-drop --cpus \
    --device --dns --entrypoint --env --env-file --expose --file --gpus --hostname --index --ipc \
    --label --link --memory --mount --name --net --network --pid --platform --profile \
    --project-name --publish --pull --restart --security-opt --shm-size --tmpfs --ulimit --user \
    --volume --volumes-from --workdir";
const UV: &str = "-p --directory --env-file --extra --from --group --package --project --python \
    --with";

#[rustfmt::skip]
const WRAPPERS: &[Wrapper] = &[
    ("ansible", 1, Rest::Dashes, "-a --args", "-e -f -i -l -m -u --inventory --limit --user"),
    ("aws-vault exec", 0, Rest::Dashes, "", ""),
    ("builtin", 0, Rest::Command, "", ""),
    ("bundle exec", 0, Rest::Command, "", ""),
    ("bunx", 0, Rest::Command, "", "-p --package"),
    ("busybox", 0, Rest::Command, "", ""),
    ("chroot", 1, Rest::Command, "", "--groups --userspec"),
    ("command", 0, Rest::Command, "", ""),
    ("conda run", 0, Rest::Command, "", "-n -p --cwd --name --prefix"),
    ("cross-env", 0, Rest::Command, "", ""),
    ("doas", 0, Rest::Command, "", "-C -u"),
    ("docker compose exec", 1, Rest::Command, "", CONTAINER),
    ("docker compose run", 1, Rest::Command, "", CONTAINER),
    ("docker container exec", 1, Rest::Command, "", CONTAINER),
    ("docker container run", 1, Rest::Command, "", CONTAINER),
    ("docker exec", 1, Rest::Command, "", CONTAINER),
    ("docker run", 1, Rest::Command, "", CONTAINER),
    ("docker-compose exec", 1, Rest::Command, "", CONTAINER),
    ("docker-compose run", 1, Rest::Command, "", CONTAINER),
    ("doppler run", 0, Rest::Dashes, "--command", ""),
    ("dotenv", 0, Rest::Dashes, "", ""),
    ("dotenvx run", 0, Rest::Dashes, "", ""),
    ("env", 0, Rest::Command, "-S --split-string", "-C -a -u --argv0 --chdir --unset"),
    ("eval", 0, Rest::Line, "", ""),
    ("exec", 0, Rest::Command, "", "-a"),
    ("flock", 1, Rest::Command, "-c --command", "-E -w --timeout --wait"),
    ("gcloud compute ssh", 1, Rest::Dashes, "--command", "--zone"),
    ("git submodule foreach", 0, Rest::Line, "", ""),
    ("heroku run", 0, Rest::Line, "", "-a -r --app --remote"),
    ("ionice", 0, Rest::Command, "", "-c -n --class --classdata"),
    ("kubectl exec", 0, Rest::Dashes, "", ""),
    ("kubectl run", 0, Rest::Dashes, "", ""),
    ("nice", 0, Rest::Command, "", "-n --adjustment"),
    ("nohup", 0, Rest::Command, "", ""),
    ("npm exec", 0, Rest::Command, "-c --call", "-p --package"),
    ("npx", 0, Rest::Command, "-c --call", "-p --package"),
    ("nsenter", 0, Rest::Command, "", "-G -S -t --target"),
    ("oc exec", 0, Rest::Dashes, "", ""),
    ("op run", 0, Rest::Dashes, "", ""),
    ("parallel", 0, Rest::Line, "", "-I -N -P -S -a -j -n --colsep --jobs"),
    ("pipenv run", 0, Rest::Command, "", ""),
    ("pkexec", 0, Rest::Command, "", "--user"),
    ("pnpm dlx", 0, Rest::Command, "", "--package"),
    ("pnpm exec", 0, Rest::Command, "", ""),
    ("podman exec", 1, Rest::Command, "", CONTAINER),
    ("podman run", 1, Rest::Command, "", CONTAINER),
    ("poetry run", 0, Rest::Command, "", ""),
    ("railway run", 0, Rest::Command, "", "-e -s --environment --service"),
    ("runuser", 0, Rest::Command, "-c --command", "-G -g -l -s -u --user"),
    ("setsid", 0, Rest::Command, "", ""),
    ("ssh", 1, Rest::Line, "", SSH),
    ("sshpass", 0, Rest::Command, "", "-P -d -f -p"),
    ("stdbuf", 0, Rest::Command, "", "-e -i -o --error --input --output"),
    ("strace", 0, Rest::Command, "", "-E -P -e -o -p -s -u"),
    ("su", 1, Rest::Command, "-c --command", "-G -g -s --shell"),
    ("sudo", 0, Rest::Command, "", "-C -D -R -T -U -g -h -p -r -t -u --chdir --chroot \
        --close-from --command-timeout --group --host --other-user --prompt --role --type --user"),
    ("taskset", 1, Rest::Command, "", ""),
    ("time", 0, Rest::Command, "", "-f -o --format --output"),
    ("timeout", 1, Rest::Command, "", "-k -s --kill-after --signal"),
    ("uv run", 0, Rest::Command, "", UV),
    ("uvx", 0, Rest::Command, "", UV),
    ("watch", 0, Rest::Line, "", "-n --interval"),
    ("xargs", 0, Rest::Command, "", "-E -I -J -L -P -a -d -n -s --arg-file --delimiter --max-args \
        --max-chars --max-procs"),
    ("yarn dlx", 0, Rest::Command, "", "-p --package"),
];

/// The options with a value that may stand before the subcommand of a program.
pub(super) fn global_options(program: &str) -> &'static str {
    match program {
        "aws" => "--endpoint-url --output --profile --query --region",
        "docker" | "podman" => "-H -c --config --context --host --log-level",
        "gcloud" => "--account --configuration --format --project",
        "git" => "-C -c --config-env --git-dir --namespace --work-tree",
        "helm" | "kubectl" | "oc" => {
            "-n -s --as --cluster --context --kube-context --kubeconfig --namespace --server \
             --token --user"
        }
        "npm" => "-w --prefix --registry --workspace",
        "pnpm" => "-C -F --dir --filter",
        "redis-cli" => "-a -h -n -p -s -u --pass --user",
        "systemctl" => "-H -M --host --machine",
        _ => "",
    }
}

/// Whether a list that spaces separate has this word.
pub(super) fn has(list: &str, word: &str) -> bool {
    list.split_ascii_whitespace().any(|item| item == word)
}

/// Whether a program runs its command for each of many things, and passes them as arguments.
pub(super) fn adds_arguments(program: &str) -> bool {
    has("fd fdfind find parallel xargs", program)
}

/// Whether an option of a wrapper runs its command in another directory.
pub(super) fn changes_directory(option: &str) -> bool {
    has("-C -D --chdir --cwd --dir --directory", option.split('=').next().unwrap_or_default())
}

/// Whether a file name stands for the output of another program.
pub(super) fn is_stream(word: &Word) -> bool {
    ["<(", "/dev/", "/proc/"].iter().any(|start| word.text.starts_with(start))
}

/// What a program runs with these arguments.
pub(super) fn runs<'a>(program: &str, args: &'a [Word]) -> Vec<Runs<'a>> {
    let first = args.first().map_or("", |word| word.text.as_str());
    match program {
        _ if has(SHELLS, program) => shell(args).into_iter().collect(),
        "source" | "." => args.first().and_then(script).into_iter().collect(),
        "find" => actions(args, "-exec -execdir -ok -okdir"),
        "fd" | "fdfind" => actions(args, "-X -x --exec --exec-batch"),
        "trap" => {
            let line = args.iter().find(|word| !word.text.starts_with('-'));
            line.filter(|_| first != "-").cloned().map(Runs::Line).into_iter().collect()
        }
        "command" if has("-V -v", first) => Vec::new(),
        _ => WRAPPERS.iter().find_map(|row| wrapped(row, program, args)).unwrap_or_default(),
    }
}

/// What a row of [`WRAPPERS`] runs, or `None` if the command is another one.
fn wrapped<'a>(row: &Wrapper, program: &str, args: &'a [Word]) -> Option<Vec<Runs<'a>>> {
    let (name, operands, rest, line_options, valued) = *row;
    // The first letter rules out most rows.
    name.bytes().next().filter(|first| program.as_bytes().first() == Some(first))?;
    let mut names = name.split(' ');
    names.next().filter(|name| *name == program)?;
    let takes_value = |option: &str| {
        [valued, line_options, global_options(program)].iter().any(|list| has(list, option))
    };
    let mut options = Vec::new();
    let mut words = after_options(args, &takes_value, &mut options);
    for name in names {
        let (_, after) = words.split_first().filter(|(word, _)| word.text == name)?;
        words = after_options(after, &takes_value, &mut options);
    }
    for _ in 0..operands {
        words = after_options(words.get(1..).unwrap_or_default(), &takes_value, &mut options);
    }
    let lines = options.into_iter().filter(|(option, _)| has(line_options, option));
    let mut found: Vec<Runs<'a>> = lines.map(|(_, line)| Runs::Line(line)).collect();
    let words = match rest {
        Rest::Dashes => args.splitn(2, |word| word.text == "--").nth(1).unwrap_or_default(),
        Rest::Line => words.split(|word| word.text.starts_with(":::")).next().unwrap_or_default(),
        Rest::Command => {
            &words[words.iter().take_while(|word| is_assignment(&word.text)).count()..]
        }
    };
    match (words, rest) {
        ([], _) if program == "parallel" => found.push(Runs::Unknown),
        ([], _) if found.is_empty() && has(LOGINS, program) => {
            found.push(Runs::Input { is_required: false });
        }
        ([], _) => {}
        (_, Rest::Line) => found.push(Runs::Line(Word::joined(words))),
        _ => found.push(Runs::Command(words)),
    }
    Some(found)
}

/// The words after the leading options. Options that have a value are added to `found`.
fn after_options<'a>(
    mut words: &'a [Word],
    takes_value: &dyn Fn(&str) -> bool,
    found: &mut Vec<(String, Word)>,
) -> &'a [Word] {
    while let Some((word, after)) = words.split_first().filter(|(w, _)| w.text.starts_with('-')) {
        words = after;
        let text = word.text.as_str();
        if text == "--" {
            break;
        }
        let option = if text.starts_with("--") {
            let (name, value) = text.split_once('=').map_or((text, None), |(n, v)| (n, Some(v)));
            takes_value(name).then(|| (name.to_owned(), value))
        } else {
            text.char_indices().skip(1).find_map(|(at, letter)| {
                let (name, value) = (format!("-{letter}"), &text[at + letter.len_utf8()..]);
                takes_value(&name).then(|| (name, Some(value).filter(|value| !value.is_empty())))
            })
        };
        match (option, words.split_first()) {
            (Some((name, Some(value))), _) => {
                let unknown_bytes = if word.is_literal() { 0 } else { value.len() };
                found.push((name, Word { unknown_bytes, ..Word::literal(value) }));
            }
            (Some((name, None)), Some((value, after))) => {
                found.push((name, value.clone()));
                words = after;
            }
            _ => {}
        }
    }
    words
}

/// Whether a word has the form `NAME=value`.
pub(super) fn is_assignment(word: &str) -> bool {
    let is_name = |name: &str| name.chars().all(|sign| sign.is_alphanumeric() || sign == '_');
    word.split_once('=').is_some_and(|(name, _)| is_name(name))
}

/// What a shell runs: the line after `-c`, a script file, or its input.
fn shell(args: &[Word]) -> Option<Runs<'_>> {
    let (mut has_line, mut reads_input, mut words) = (false, false, args.iter());
    let operand = loop {
        let Some(word) = words.next() else { break None };
        match word.text.as_str() {
            "--help" | "--version" => return None,
            "-" | "--" => break words.next(),
            "--init-file" | "--rcfile" => _ = words.next(),
            "--command" => has_line = true,
            long if long.starts_with("--") => {}
            letters if letters.starts_with(['-', '+']) => {
                has_line |= letters.contains('c');
                reads_input |= letters.contains('s');
                letters.matches(['o', 'O']).for_each(|_| _ = words.next());
            }
            _ => break Some(word),
        }
    };
    match operand {
        Some(line) if has_line => Some(Runs::Line(line.clone())),
        None if has_line => Some(Runs::Unknown),
        Some(file) if !reads_input => script(file),
        _ => Some(Runs::Input { is_required: true }),
    }
}

/// A script in a file is a program like any other, so only a stream needs a closer look.
fn script<'a>(file: &Word) -> Option<Runs<'a>> {
    if file.text == "/dev/stdin" {
        return Some(Runs::Input { is_required: true });
    }
    is_stream(file).then_some(Runs::Unknown)
}

/// The commands of `find -exec … ;` and its like.
fn actions<'a>(mut args: &'a [Word], options: &str) -> Vec<Runs<'a>> {
    let mut found = Vec::new();
    while let Some(at) = args.iter().position(|word| has(options, &word.text)) {
        let words = &args[at + 1..];
        let ends = |at: &usize| match words[*at].text.as_str() {
            "+" => words[..*at].last().is_some_and(|before| before.text == "{}"),
            other => other == ";",
        };
        let command;
        (command, args) = words.split_at((0..words.len()).find(ends).unwrap_or(words.len()));
        found.push(Runs::Command(command));
    }
    found
}
