# TypeScript stubs for grpc-js. "Generate with buf" in docs/clients.md has the commands.
version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: gen
    strategy: all
    opt:
      # Hashes and disk ids use all 64 bits. By default, ts-proto throws an error above 2^53.
      - forceLong=bigint
      - outputServices=grpc-js
      - esModuleInterop=true
      - importSuffix=.js
