name: Checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      all:
        description: Every check in full, with a fresh seed
        type: boolean
  workflow_call:
    inputs:
      all:
        type: boolean

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.all && 360 || 60 }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade builds an earlier release.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/setup-node@v6
        with:
          node-version-file: test/console/package.json
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/staticcheck
            ~/go/pkg/mod/cache/download
          key: checks-${{ github.sha }}
          restore-keys: checks-
      # Root can install programs, cut links, mount images and run containers.
      - name: Run the checks
        env:
          ALL: ${{ inputs.all && 'yes' || '' }}
        run: |
          git config --global --add safe.directory "$PWD"
          sudo env "PATH=$PATH" "HOME=$HOME" CI=true .ci/run ${ALL:+--all}
          sudo chown -R "$USER" ~/.cache ~/go
