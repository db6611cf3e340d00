"""Worker: takes jobs, runs their handlers, and reports the outcomes."""
