//! Files that declare a node's secrets.

use std::collections::BTreeMap;
use std::path::Path;

pub use outbound::Secret;
use qgate_terminal::failure::Failure;
use qgate_terminal::files;
use serde::Deserialize;
use types::text;

/// Bytes of a file that holds only `secrets`.
const FILE_BYTES_MAX: usize = 64 * 1024;

/// Reads a file that has `secrets:` as the configuration of a node has it.
///
/// # Errors
/// The error, with file and line.
pub fn of_file(path: &Path) -> Result<BTreeMap<String, Secret>, Failure> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Document {
        secrets: BTreeMap<String, Secret>,
    }
    let read = || {
        let bytes = files::read(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?;
        let text = text::decode(&bytes).map_err(|fault| format!("{}: {fault}", path.display()))?;
        let document = serde_yaml::from_str::<Document>(&text);
        document.map_err(|error| format!("{}: {error}", path.display()))
    };
    let document = read().map_err(Failure::usage)?;
    let absolute = std::path::absolute(path).map_err(|error| Failure::usage(error.to_string()))?;
    let base = absolute.parent().unwrap_or(Path::new("/"));
    let anchored = |(name, secret): (String, Secret)| (name, secret.anchored(base));
    Ok(document.secrets.into_iter().map(anchored).collect())
}

#[cfg(test)]
mod tests {
    use outbound::{Grant, SecretSource};

    use super::*;

    #[test]
    fn secrets_of_the_command_line_are_those_of_the_configuration() {
        let hosts = ["phone.example".to_owned()];
        for (text, expected) in [("env:TOKEN", "env"), ("file:/run/phone: \"token", "file")] {
            let secret = Secret::parse(text, &hosts).unwrap();
            let again: Secret = serde_yaml::from_str(&secret.to_yaml()).unwrap();
            assert_eq!(again, secret);
            assert!(secret.to_yaml().contains(expected), "{}", secret.to_yaml());
        }
        for bad in ["TOKEN", "env:", "file:", "value:s3cret", ""] {
            assert!(Secret::parse(bad, &hosts).unwrap_err().contains("env:VARIABLE"), "{bad}");
        }
    }

    #[test]
    fn a_file_names_its_files_from_where_it_lies() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secrets.yaml");
        let token = "token_url: https://a, client_id: c";
        let with = "jwt_bearer: {key: {file: k.pem}, subject: a, audience: b}";
        let text = format!(
            "secrets:\n  a: {{file: a.txt, hosts: [x]}}\n  b: {{hosts: [x], oauth2: {{{token}, \
             client_secret: {{file: /s}}, {with}}}}}\n"
        );
        std::fs::write(&path, &text).unwrap();
        let read = of_file(&path).unwrap();
        let written = read["a"].to_yaml() + &read["b"].to_yaml();
        for file in ["a.txt", "k.pem"] {
            let file = folder.path().join(file);
            assert!(written.contains(&*file.to_string_lossy()), "{file:?} in {written}");
        }
        assert!(written.contains("\"/s\""), "{written}");
        std::fs::write(&path, "secret: {}").unwrap();
        let told = of_file(&path).unwrap_err().to_string();
        assert!(told.contains("secrets.yaml") && told.contains("unknown field"), "{told}");
    }

    #[test]
    fn parameters_reach_the_token_request() {
        let yaml = "{hosts: [x], oauth2: {token_url: u, client_id: c, client_secret: {env: S}, \
                    parameters: {audience: api, account_id: 17}}}";
        let written = serde_yaml::from_str::<Secret>(yaml).unwrap().to_yaml();
        let source = serde_yaml::from_str::<Secret>(&written).unwrap().source(Path::new("/"));
        let Ok(SecretSource::OAuth2(from)) = source else { panic!("{source:?}") };
        assert_eq!((&*from.parameters["audience"], &*from.parameters["account_id"]), ("api", "17"));
    }

    #[test]
    #[rustfmt::skip]
    fn a_token_is_asked_for_with_one_thing() {
        let cases = [
            ("client_secret: {env: S}", "client credentials"),
            ("client_secret: {env: S}, refresh_token: {file: r}", "refresh token"),
            ("refresh_token: {file: r}", "refresh token"),
            ("jwt_bearer: {key: {file: k}, subject: a, audience: b}", "signed"),
            ("scopes: [api]", ": .oauth2: set how the token"),
            ("client_secret: {}", ": .oauth2.client_secret: set exactly one"),
            ("refresh_token: {file: r}, jwt_bearer: {key: {file: k}, subject: a, audience: b}",
             "leave out"),
        ];
        for (with, expected) in cases {
            let oauth2 = format!("{{token_url: \"https://a\", client_id: c, {with}}}");
            let yaml = format!("{{hosts: [x], oauth2: {oauth2}}}");
            let secret: Secret = serde_yaml::from_str(&yaml).unwrap();
            let found = match secret.source(Path::new("/")) {
                Ok(SecretSource::OAuth2(from)) => match from.grant {
                    Grant::ClientCredentials => "client credentials".to_owned(),
                    Grant::RefreshToken(_) => "refresh token".to_owned(),
                    Grant::JwtBearer { .. } => "signed".to_owned(),
                },
                Ok(other) => panic!("{other:?}"),
                Err(why) => format!(": {why}"),
            };
            assert!(found.contains(expected), "{with}: {found}");
        }
    }
}
