"""Stories in which a generated script runs as a job of `qgate proxy run`."""
