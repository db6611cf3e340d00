# This folder is a buf module. It has no dependencies, so buf needs no network.
version: v2
lint:
  use: [MINIMAL]
  ignore: [google, grpc]
breaking:
  use: [FILE]
