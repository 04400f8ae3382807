//! The files, hosts, methods and SQL that commands are found to have.

use serde_json::{Value, json};

use super::variable;

/// The last command of a line that starts in `/srv/shop`.
fn last(line: &str) -> Value {
    let commands = variable(&json!({"command": line}), Some(&json!({"cwd": "/srv/shop/"})));
    commands.unwrap().as_array().unwrap().last().unwrap().clone()
}

fn listed(items: &Value, show: impl Fn(&Value) -> String) -> String {
    items.as_array().unwrap().iter().map(show).collect::<Vec<_>>().join(", ").replace('"', "")
}

#[test]
#[rustfmt::skip]
fn paths_follow_the_directory_and_the_variables() {
    for (line, expected) in [
        ("rm a/../b ../c /srv/shop/d / $HOME/e $PWD", "b, ../c, d, ../.., ~/e, ."),
        ("rm a/{b,../c} $X/..", "a/b, c, $X/.."),
        ("cd a && make | tail && cd b && rm c", "a/b/c"),
        ("cd a; rm b", "b, a/b"),
        ("cd a && make\nrm b", "b, a/b"),
        ("make || cd a && rm b", "b, a/b"),
        ("if make; then cd a; fi && rm b", "b, a/b"),
        ("(cd a) && echo $(cd b) && sh -c 'cd c' && rm d", "d"),
        ("cd && rm a", "~/a"),
        ("cd $X && rm a", "$X/a"),
        ("ssh web rm a", "$DIRECTORY/a"),
        ("env -C /etc rm a", "$DIRECTORY/a"),
        ("X=a; Y=$X/b; rm ${Y}c $XY", "a/bc, $XY"),
        ("X=a; make && X=b; rm $X", "$X"),
        ("X=a; for X in b; do rm $X; done", "$X"),
        ("if make; then X=a; fi; rm $X", "$X"),
        ("X='a b'; Y=c rm $X $Y", "$X, $Y"),
        ("X=a; sh -c 'rm $X'", "$X"),
        ("find a b -name '*.o' -delete", "a/**/*.o, b/**/*.o"),
        ("find . -delete -name a", "**/*"),
        ("find . ! -name a -delete", "**/*"),
        ("find -name a -o -type f | sort | xargs rm b", "b, **/a, **/*"),
        ("find . -name a -exec rm {} +", "**/a"),
        ("find . -name a | sed s/a/b/ | xargs rm", "$FILES"),
    ] {
        let found = listed(&last(line)["files"], |file| file["relative"].to_string());
        assert_eq!(found, expected, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn each_changed_file_has_its_action() {
    for (line, expected) in [
        ("rm -- -a", "delete /srv/shop/-a"),
        ("cat /a >> /b > /c 2> /dev/null", "edit /b, overwrite /c"),
        ("mv /a/b /c/", "move /a/b, overwrite /c/b"),
        ("cp -t /a /b /c", "overwrite /a/b, overwrite /a/c"),
        ("cp -n /a /b", "edit /b"),
        ("sed -i '' /a/d /b", "edit /b"),
        ("truncate -s 0 /a", "overwrite /a"),
        ("dd if=/a of=/b", "overwrite /b"),
        ("chmod 600 /a", "permissions /a"),
    ] {
        let show = |file: &Value| format!("{} {}", file["action"], file["path"]);
        assert_eq!(listed(&last(line)["files"], show), expected, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn clients_have_their_method_and_hosts() {
    for (line, method, hosts) in [
        ("curl -fsSL https://a.example/b -o c", "GET", "a.example"),
        ("curl -sXdelete localhost:80 http://[::1]:80", "DELETE", "::1, localhost"),
        ("curl -d http://localhost $URL", "POST", "$URL"),
        ("curl -Gd a=b http://localhost:1@a.example", "GET", "a.example"),
        ("curl -T a a.example/?next=http://localhost", "PUT", "a.example"),
        ("URL=http://localhost:80; curl --json {} $URL/a", "POST", "localhost"),
        ("wget --post-data=a a.example", "POST", "a.example"),
        ("http :80/a b=c", "POST", "localhost"),
        ("gh api repos/a/b/issues -f title=c", "POST", ""),
        ("ssh -p 22 ann@web curl localhost", "GET", "localhost, web"),
        ("kubectl exec a -- psql -h localhost", "", "$HOST, localhost"),
        ("docker exec a sh -c ls", "", ""),
        ("docker -H ssh://web exec a ls", "", "web"),
        ("rsync -a b/c:d ann@web:/e", "", "web"),
        ("mysql -hdb -pshh", "", "db"),
        ("export PGHOST=a; psql postgres://ann@b/c", "", "a, b"),
        ("env DATABASE_URL=mysql://db/a npx prisma db push", "", "db"),
        ("DATABASE_URL=mysql://localhost aws s3 ls", "", ""),
    ] {
        let command = last(line);
        assert_eq!(command["method"], method, "{line}");
        assert_eq!(listed(&command["hosts"], Value::to_string), hosts, "{line}");
    }
}

#[test]
#[rustfmt::skip]
fn sql_is_parsed_or_unknown() {
    for (line, expected) in [
        ("psql -Atc 'SELECT 1::text' --command='/* a */ DROP TABLE b'", "select, drop"),
        ("psql <<'E'\n\\dt+ a.*\nDELETE FROM a;\nE", "delete"),
        (r"psql -c '\d \! ls'", "unknown"),
        (r"mysql -psecret -e 'SELECT `a` FROM b\G'", "select"),
        ("sqlite3 -header a.db .tables 'UPDATE a SET b = 1'", "update"),
        ("echo 'SELECT 1' | docker exec -i db psql", "select"),
        ("psql -c 'SELECT 1' -f a.sql", "select, unknown"),
        ("cat a.sql | mysql", "unknown"),
        ("sqlite3 a.db < b.sql", "unknown"),
        ("psql -c \"$SQL\"", "unknown"),
        ("psql -l", ""),
        ("grep -c 'DROP TABLE a'", ""),
    ] {
        assert_eq!(listed(&last(line)["sql"], |one| one["verb"].to_string()), expected, "{line}");
    }
}

#[test]
fn a_line_that_expands_to_too_many_paths_is_an_error() {
    let line = format!("rm {}{{{}}}", "a".repeat(10_000), ",".repeat(10_000));
    assert!(variable(&json!({"command": line}), None).unwrap_err().ends_with("is too long"));
}
