package(default_visibility = ["//tests:__subpackages__"])

# What `python -m build` takes, and the tests.
filegroup(
    name = "sources",
    srcs = glob(
        [
            "*.md",
            "*.py",
            "*.toml",
            "examples/*.py",
            "holdfast_queue/*.py",
            "tests/*.py",
        ],
    ) + ["holdfast_queue/py.typed"],
)
