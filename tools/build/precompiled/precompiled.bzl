"""Toolchains that parse the headers of the outside libraries once, not once for each source.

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

def _precompiled_header_impl(ctx):
    # The list comes from standard input, because clang would record its path in the sandbox.
    ctx.actions.run_shell(
        command = 'list=$1; shift; /usr/bin/clang "$@" - <"$list"',
        arguments = [ctx.file._list.path, "-o", ctx.outputs.out.path] + _OPTIONS + ctx.attr.copts,
        inputs = [ctx.file._list],
        outputs = [ctx.outputs.out],
        use_default_shell_env = True,  # It has the versions of the libraries: see build_cache.py.
        mnemonic = "PrecompileHeaders",
        progress_message = "Precompiling the libraries' headers",
    )

_precompiled_header = rule(
    implementation = _precompiled_header_impl,
    attrs = {
        "copts": attr.string_list(),
        "out": attr.output(mandatory = True),
        "_list": attr.label(default = ":libraries.inc", allow_single_file = True),
    },
)

def _host_files_impl(ctx):
    return [DefaultInfo(files = depset(ctx.files.srcs))]

# Puts the files under bazel-out/host, a path that .bazelrc can name.
_host_files = rule(
    implementation = _host_files_impl,
    attrs = {"srcs": attr.label_list(allow_files = True, cfg = "host")},
)

def precompiled_toolchain(name, variants, inputs = []):
    """Declares a value for --crosstool_top.

    Args:
      name: the target.
      variants: the name of each precompiled file, and the options that its sources are compiled
        with. Clang refuses a file that was made with other options.
      inputs: other files that the compiler reads.
    """
    for file, copts in variants.items():
        _precompiled_header(name = file + "_rule", out = file, copts = copts, tags = ["manual"])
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
