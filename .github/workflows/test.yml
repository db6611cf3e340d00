name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: debian:12
      # Bazel's sandbox and many tests create namespaces and mounts.
      options: --privileged --init --shm-size=1g
    env:
      HOLDFAST_CACHE: /var/cache/holdfast
      LANG: C.UTF-8
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends bzip2 ca-certificates git zstd
          git config --system --add safe.directory '*'
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Some tests build earlier releases.
          persist-credentials: false
      - uses: actions/cache@v5
        with:
          path: ${{ env.HOLDFAST_CACHE }}
          key: build-${{ github.event_name }}-${{ github.sha }}
          restore-keys: |
            build-${{ github.event_name }}-
            build-
      - if: github.event_name != 'schedule'
        run: bash .ci/run
      - if: github.event_name == 'schedule'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: github.event_name == 'schedule'
        run: tools/test --long --rerun
