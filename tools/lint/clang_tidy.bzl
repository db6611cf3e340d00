"""Runs clang-tidy on the C++ of each target: `bazel build --config=tidy //...`.

The files of clang_tidy_exempt.bzl are left out. The output group clang_tidy checks all others, and
joins the sources as the compiler does. The group tidy:PATH checks one file.
"""

load("//tools/build:joined.bzl", "JOINER", "JoinedInfo", "join", "places_of")
load(":clang_tidy_exempt.bzl", "EXEMPT")

def _files(ctx, ending):
    """The target's own files with the ending that are checked."""
    files = ctx.rule.files.srcs + getattr(ctx.rule.files, "hdrs", [])
    for src in ctx.rule.attr.srcs:
        if JoinedInfo in src:
            files += src[JoinedInfo].sources
    return [
        file
        for file in files
        if file.extension == ending and file.is_source and
           file.owner.package == ctx.label.package and file.path not in EXEMPT
    ]

def _all_headers(ctx):
    files = ctx.rule.files.srcs + getattr(ctx.rule.files, "hdrs", [])
    return [file for file in files if file.extension == "h"]

def _options(target, ctx):
    context = target[CcInfo].compilation_context
    options = ctx.actions.args()
    options.add("--")
    options.add_all(["-xc++", "-std=c++20", "-Wno-everything"])
    options.add_all(["-fstack-protector", "-Xclang", "-fno-cxx-modules"])  # as precompiled
    options.add_all(["-include-pch", ctx.file._precompiled])
    options.add_all(context.defines, before_each = "-D")
    options.add_all(context.quote_includes, before_each = "-iquote")
    options.add_all(context.includes, before_each = "-I")
    options.add_all(context.system_includes, before_each = "-isystem")
    return options

def _check(target, ctx, unit, headers, sources = []):
    """Registers the check of a source, or of a file that joins `sources`. Returns its result."""
    result = ctx.actions.declare_file("%s.%s.tidy" % (ctx.label.name, unit.basename))
    files = ctx.actions.args()
    files.add_all([result, ctx.file._scope, unit] + headers)
    private = [file for file in ctx.rule.files.srcs if file.extension == "h"]
    ctx.actions.run(
        mnemonic = "ClangTidy",
        progress_message = "Checking %s with clang-tidy" % unit.short_path,
        executable = ctx.executable._clang_tidy,
        arguments = [files, _options(target, ctx)],
        inputs = depset(
            [ctx.file._config, ctx.file._precompiled, ctx.file._scope, unit] + private + sources,
            transitive = [target[CcInfo].compilation_context.headers],
        ),
        outputs = [result],
        use_default_shell_env = True,
    )
    return result

def _check_joined(target, ctx, units):
    """Like _check for each of `units`, but a few at a time. Returns the results."""
    sources = units.keys()
    places = places_of(sources)
    count = max(places.values()) + 1

    # A clash of names moves a source to a later file, so there are spare ones.
    names = ["%s_tidy_%d.cc" % (ctx.label.name, i) for i in range(count + 2)]
    results = []
    for i, joined in enumerate(join(ctx, names, places, _all_headers(ctx))):
        headers = [header for file in sources if places[file] == i for header in units[file]]
        results.append(_check(target, ctx, joined, headers, sources))
    return results

def _clang_tidy_impl(target, ctx):
    if ctx.rule.kind not in ("cc_binary", "cc_library", "cc_test") or CcInfo not in target:
        return []  # Without CcInfo, it is not built in this configuration.
    sources = _files(ctx, "cc")
    headers = _files(ctx, "h")

    # A header is checked with the source of the same name, or else with the first file.
    units = {file: [] for file in sources or headers[:1]}
    by_name = {file.path[:-len(".cc")]: file for file in sources}
    for header in headers:
        unit = by_name.get(header.path[:-len(".h")], units.keys()[0])
        if header != unit:
            units[unit].append(header)

    results = []
    groups = {}
    for unit, others in units.items():
        results.append(_check(target, ctx, unit, others))
        groups.update({"tidy:" + file.path: depset(results[-1:]) for file in [unit] + others})
    if len(sources) > 1 and any([JoinedInfo in src for src in ctx.rule.attr.srcs]):
        results = _check_joined(target, ctx, units)
    return [OutputGroupInfo(clang_tidy = depset(results), **groups)]

clang_tidy = aspect(
    implementation = _clang_tidy_impl,
    attrs = {
        "_clang_tidy": attr.label(
            default = "//tools/lint:clang_tidy.sh",
            allow_single_file = True,
            executable = True,
            cfg = "host",
        ),
        "_config": attr.label(default = "//:.clang-tidy", allow_single_file = True),
        "_joiner": JOINER,
        "_precompiled": attr.label(
            default = "//tools/build/precompiled:tidy.pch",
            allow_single_file = True,
        ),
        "_scope": attr.label(
            default = "//tools/lint:clang_tidy_scope.so",
            allow_single_file = True,
        ),
    },
)
