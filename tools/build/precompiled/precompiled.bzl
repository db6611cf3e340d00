"""Toolchains that parse the most common headers once, not once for each source.

Bazel has no rule for precompiled headers. So each toolchain here is the one that Bazel found on the
machine, with the precompiled files as inputs of every compilation. .bazelrc passes their names to
the compiler.
"""

# What Bazel's toolchain and .bazelrc pass to every compilation, as far as it affects parsing.
_OPTIONS = [
    "-xc++-header",
    "-std=c++20",
    "-fstack-protector",
    "-U_FORTIFY_SOURCE",
    "-fpch-instantiate-templates",
    "-Xclang",
    "-fno-pch-timestamp",
    "-Xclang",
    "-fno-cxx-modules",
]

def _header_list_impl(ctx):
    headers = [dep[CcInfo].compilation_context.headers for dep in ctx.attr.deps]
    text = ctx.actions.declare_file(ctx.label.name + ".txt")
    roots = [".", ctx.bin_dir.path, ctx.bin_dir.path + "/proto"]
    ctx.actions.run(
        executable = "/usr/bin/python3",
        arguments = ["-I", "-S", ctx.file._inliner.path, text.path, ctx.files.srcs[0].path] + roots,
        inputs = depset([ctx.file._inliner] + ctx.files.srcs, transitive = headers),
        outputs = [text],
        mnemonic = "InlineHeaders",
    )
    return [DefaultInfo(files = depset([text]))]

# The text to precompile: the first of `srcs`, which may include the others and headers of `deps`.
header_list = rule(
    implementation = _header_list_impl,
    attrs = {
        "deps": attr.label_list(providers = [CcInfo]),
        "srcs": attr.label_list(allow_files = True),
        "_inliner": attr.label(default = ":inline_headers.py", allow_single_file = True),
    },
)

def _precompiled_header_impl(ctx):
    # The list comes from standard input, because clang would record its path in the sandbox.
    ctx.actions.run_shell(
        command = 'list=$1; shift; /usr/bin/clang "$@" - <"$list"',
        arguments = [ctx.file.list.path, "-o", ctx.outputs.out.path] + _OPTIONS + ctx.attr.copts,
        inputs = [ctx.file.list],
        outputs = [ctx.outputs.out],
        use_default_shell_env = True,  # It has the versions of the libraries: see build_cache.py.
        mnemonic = "PrecompileHeaders",
        progress_message = "Precompiling " + ctx.outputs.out.basename,
    )

_precompiled_header = rule(
    implementation = _precompiled_header_impl,
    attrs = {
        "copts": attr.string_list(),
        "list": attr.label(allow_single_file = True, mandatory = True),
        "out": attr.output(mandatory = True),
    },
)

def _host_files_impl(ctx):
    return [DefaultInfo(files = depset(ctx.files.srcs))]

# Puts the files under bazel-out/host, a path that .bazelrc can name.
_host_files = rule(
    implementation = _host_files_impl,
    attrs = {"srcs": attr.label_list(allow_files = True, cfg = "host")},
)

def precompiled_toolchain(name, headers, variants, inputs = []):
    """Declares a value for --crosstool_top.

    Args:
      name: the target.
      headers: a header_list.
      variants: the name of each precompiled file, and the options that its sources are compiled
        with. Clang refuses a file that was made with other options.
      inputs: other files that the compiler reads.
    """
    for file, copts in variants.items():
        _precompiled_header(
            name = file + "_rule",
            out = file,
            copts = copts,
            list = headers,
            tags = ["manual"],
        )
    _host_files(
        name = name + "_files",
        srcs = variants.keys() + inputs + ["@local_config_cc//:compiler_deps"],
        tags = ["manual"],
    )
    nothing = "@local_config_cc//:empty"
    native.cc_toolchain(
        name = name + "_toolchain",
        all_files = nothing,
        compiler_files = name + "_files",
        dwp_files = nothing,
        linker_files = nothing,
        module_map = "crosstool.modulemap",
        objcopy_files = nothing,
        strip_files = nothing,
        supports_param_files = True,
        tags = ["manual"],
        toolchain_config = "@local_config_cc//:local",
    )
    native.cc_toolchain_suite(
        name = name,
        tags = ["manual"],
        toolchains = {cpu: name + "_toolchain" for cpu in ["aarch64", "k8"]},
    )
