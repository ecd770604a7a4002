name: Pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  unit:
    name: Linter, types and unit tests
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make test

  integration:
    name: Integration tests
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/test-as-root
        with:
          arguments: test-integration

  long:
    name: Long tests of the group ${{ matrix.group }}
    strategy:
      fail-fast: false
      matrix:
        group: [compat, emulated, policies]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The group compat reads earlier releases.
      - uses: ./.github/actions/test-as-root
        with:
          arguments: test-long GROUP=${{ matrix.group }}
