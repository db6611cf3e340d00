#!/bin/bash
# Runs its arguments, so that several tests can share one binary: see package.bzl.
exec "$@"
