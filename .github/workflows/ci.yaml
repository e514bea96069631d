# Runs each stage of .ci/run as a job of its own. actionlint accepts this file, but it has not run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stages:
    name: list the stages
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash
        run: |
          names=$(bash .ci/run --help | awk '/^  / && !wide { print $1 } /"wide"/ { wide = 1 }' | jq --raw-input --null-input --compact-output '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: stages
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    container:
      # .ci/run installs Debian's packages.
      image: golang:1.27-trixie
      # The tests make namespaces and mount disks. They also kill parents, whose children need an init process.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2 # .ci/run installs Node and the linter for Clojure with it
      - run: bash .ci/run "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
