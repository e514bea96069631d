# Searches for new bugs each night, with .ci/soak. actionlint accepts this file, but it has not run on GitHub.
name: Soak

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    container: # ci.yaml has the reasons
      image: golang:1.27-trixie
      options: --privileged --init
    env:
      SOAK_DIR: /tmp/soak
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v2
      - run: bash .ci/run --install
      - run: bash .ci/soak 90m
        timeout-minutes: 300 # less than the job has, so that a hang leaves its files too
      # An archive keeps the modes of the programs, with which the commands in the file "failures" repeat each failure.
      - name: Pack the failed runs
        if: failure()
        run: tar --create --gzip --file soak.tar.gz --directory "$SOAK_DIR" .
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: soak
          path: soak.tar.gz
          retention-days: 14
