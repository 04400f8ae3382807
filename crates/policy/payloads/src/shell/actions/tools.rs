//! The tools with which coding agents run commands and change files.

use policy::resources::KnownPrograms;
use serde_json::Value;

use super::patch::{self, FileChange};
use super::{Action, Place, of_changes, of_lines};
use crate::shell::files::{EDIT, OVERWRITE};
use crate::shell::{self, Allowance, Command, paths};

/// A tool of a coding agent.
#[derive(Debug, Clone, Copy)]
pub struct Tool {
    /// The end of its resource, after any prefix.
    name: &'static str,
    /// The argument that has its command line, its path or its patch.
    field: &'static str,
    form: Form,
}

#[derive(Debug, Clone, Copy)]
enum Form {
    /// Runs a command line, in the directory that this argument names.
    Shell(Option<&'static str>),
    /// Replaces a file with the argument `content`.
    Write,
    /// Replaces the text that this argument has. An empty text stands for the whole file.
    Edit(Option<&'static str>),
    Patch,
}

/// The tools of Claude Code can have any prefix in place of `claude`. Codex has its `Bash` too.
const TOOLS: [(&str, &str, Form); 14] = [
    ("codex.apply_patch", "command", Form::Patch),
    ("gemini.run_shell_command", "command", Form::Shell(Some("dir_path"))),
    ("gemini.write_file", "file_path", Form::Write),
    ("gemini.replace", "file_path", Form::Edit(Some("old_string"))),
    ("opencode.bash", "command", Form::Shell(Some("workdir"))),
    ("opencode.write", "filePath", Form::Write),
    ("opencode.edit", "filePath", Form::Edit(Some("oldString"))),
    ("opencode.apply_patch", "patchText", Form::Patch),
    ("Bash", "command", Form::Shell(None)),
    ("Monitor", "command", Form::Shell(None)),
    ("Write", "file_path", Form::Write),
    ("Edit", "file_path", Form::Edit(Some("old_string"))),
    ("MultiEdit", "file_path", Form::Edit(None)),
    ("NotebookEdit", "notebook_path", Form::Edit(None)),
];

impl Tool {
    /// The tool that a resource names, if the payload has that tool's main argument.
    #[must_use]
    pub fn find(resource: &str, payload: &Value) -> Option<Self> {
        let is_named = |name: &str| {
            resource.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
        };
        let (name, field, form) = TOOLS.into_iter().find(|(name, ..)| is_named(name))?;
        payload.get(field).map(|_| Self { name, field, form })
    }

    /// The argument that has its patch, if it takes one.
    #[must_use]
    pub fn patch_field(self) -> Option<&'static str> {
        matches!(self.form, Form::Patch).then_some(self.field)
    }

    /// What a call of it does, or why that is unknown.
    pub fn actions(
        self,
        payload: &Value,
        metadata: Option<&Value>,
        programs: Option<&KnownPrograms>,
    ) -> Result<Vec<Action>, String> {
        // These tools have no argument `cwd`, so one in the payload must not move their paths.
        let mut place = Place::new(&Value::Null, metadata);
        let text = |field: &str| {
            let text = payload[field].as_str();
            text.ok_or_else(|| format!("the argument `{field}` of `{}` is not a string", self.name))
        };
        let change = |action, content: &str| {
            text(self.field).map(|path| vec![FileChange { action, path, content: content.into() }])
        };
        let changes = match self.form {
            Form::Shell(directory) => {
                if let Some(field) = directory.filter(|field| !payload[*field].is_null()) {
                    place.start = paths::join(&place.project, text(field)?);
                }
                return of_lines(&shell::lines(&payload[self.field]), &place, programs);
            }
            Form::Write => change(OVERWRITE, payload["content"].as_str().unwrap_or_default())?,
            Form::Edit(Some(old)) if payload[old] == "" => {
                let new = payload[old.replace("old", "new")].as_str();
                change(OVERWRITE, new.unwrap_or_default())?
            }
            Form::Edit(_) => change(EDIT, "")?,
            Form::Patch => patch::changes(text(self.field)?)?,
        };
        of_changes(changes, &Command::default(), &place, &mut Allowance::new())
    }
}
