# Runs .ci/run or .ci/full, which have all the logic. docs/dev/testing.md describes their stages.
name: CI

on:
  # The gate
  pull_request:
  push:
    branches: [main, 'release/**'] # a release branch gets the full run, and so does a tag
    tags: ['v*']
  # The full run
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  # Only pull requests share a group. A push that replaced a waiting one would leave the paths of that one untested.
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 180 # the full run, with empty caches
    # .ci/install uses Debian's packages. The tests need root for network namespaces, control groups and containers.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    env:
      GOTOOLCHAIN: auto # the version in go.mod
      RUN: ${{ (github.event_name == 'pull_request' || (github.event_name == 'push' && github.ref == 'refs/heads/main')) && 'run' || 'full' }}
      CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the latest release is built from the history
          persist-credentials: false
      - name: Trust the checkout, which another user owns
        run: git config --system --add safe.directory '*'
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          package-manager-cache: false
      - uses: actions/setup-python@v6 # the version in .python-version
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2 # installs Kubernetes, .NET and oauth2-proxy for the tests
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache
            ~/.npm
            /go/pkg/mod
          key: ci-${{ hashFiles('**/go.sum', '.ci/**/tools.sum') }}-${{ env.RUN }}-${{ github.sha }}
          restore-keys: |
            ci-${{ hashFiles('**/go.sum', '.ci/**/tools.sum') }}-
            ci-
      - run: bash ".ci/$RUN"
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs
          path: bin/test
          retention-days: 7
