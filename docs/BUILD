exports_files(glob([
    "*.json",
    "*.md",
]))
