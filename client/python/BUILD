package(default_visibility = ["//tests:__subpackages__"])

exports_files(
    ["holdfast_queue/_model/_methods.py"],
    visibility = ["//proto:__pkg__"],
)

# What `python -m build` takes, and the tests.
filegroup(
    name = "sources",
    srcs = glob(
        [
            "*.md",
            "*.py",
            "*.toml",
            "examples/**/*.py",
            "holdfast_queue/**/*.py",
            "tests/**/*.py",
            "tests/testdata/*",
        ],
    ) + ["holdfast_queue/py.typed"],
)
