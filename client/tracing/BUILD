package(default_visibility = ["//visibility:public"])

# The program that includes this header brings opentelemetry-cpp, so nothing compiles it here.
cc_library(
    name = "tracing",
    textual_hdrs = ["open_telemetry.h"],
    deps = ["//client"],
)
