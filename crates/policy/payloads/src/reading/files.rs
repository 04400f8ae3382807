//! Files that a text names: those that hold records, by their extensions.

/// Extensions of files that hold records.
pub(crate) const DATA_FILES: [&str; 31] = [
    "7z", "accdb", "avro", "bz2", "csv", "db", "dbf", "feather", "gz", "jsonl", "mdb", "ndjson",
    "numbers", "ods", "orc", "parquet", "rar", "sav", "sqlite", "tab", "tar", "tgz", "tsv", "xls",
    "xlsb", "xlsm", "xlsx", "xlt", "xz", "zip", "zst",
];

/// The extension of the one file that a text names, also at the end of a URL.
pub(crate) fn data_file(text: &str) -> Option<&'static str> {
    if text.len() > 1_024 {
        return None;
    }
    let path = text.trim().split(['?', '#']).next()?.trim_end_matches(['"', '\'', ')']);
    let (name, ending) = path.rsplit_once('.')?;
    let known = DATA_FILES.into_iter().find(|known| ending.eq_ignore_ascii_case(known))?;
    let is_text = text.trim().contains(['\n', ',', ';', '<', '{']);
    let is_sentence =
        name.contains(". ") || name.contains(": ") || name.split_whitespace().count() > 8;
    (!is_text && !is_sentence && !name.is_empty()).then_some(known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_by_their_endings() {
        let cases = [
            ("leads 2026.csv", Some("csv")),
            ("https://files.example/leads.XLSX?v=2", Some("xlsx")),
            ("s3://exports/leads.csv.gz", Some("gz")),
            ("see the terms: they are in leads.csv", None),
            ("invoice.pdf", None),
            ("www.example.com", None),
        ];
        for (text, ending) in cases {
            assert_eq!(data_file(text), ending, "{text}");
        }
    }
}
