//! Every link of the manual leads to a file and a heading that exist.

use std::path::Path;

use crate::{assert_none, files_of, read, root, shown};

#[test]
fn every_link_has_its_file_and_its_heading() {
    let mut pages =
        [files_of(&root().join("docs"), "md"), files_of(&root().join("examples"), "md")].concat();
    pages.extend(["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md"].map(|name| root().join(name)));
    let mut faults = Vec::new();
    for page in pages {
        let text = read(&page);
        // Every second part is code.
        let prose: String = text.split('`').step_by(2).collect();
        for rest in prose.split("](").skip(1) {
            let link = rest.split(')').next().unwrap_or_default();
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let is_there = target.exists() && (anchor.is_empty() || has_heading(&target, anchor));
            if !is_there && !link.contains("://") {
                faults.push(format!("{} links to {link}, which is not there", shown(&page)));
            }
        }
    }
    assert_none(&faults);
}

fn has_heading(page: &Path, anchor: &str) -> bool {
    let text = read(page);
    // Such a page gets its headings when the site is built, and MkDocs then checks the link.
    if text.contains("\n<!-- generated: ") {
        return true;
    }
    text.lines().filter(|line| line.starts_with('#')).any(|line| {
        let mut heading = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        heading.retain(|letter| letter.is_alphanumeric() || matches!(letter, '-' | '_'));
        heading == anchor
    })
}
