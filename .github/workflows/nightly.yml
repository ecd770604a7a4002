name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  e2e:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/test-as-root
        with:
          arguments: test-e2e

  groups:
    name: List the groups of long tests
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: |
          names=$(find tests/long -mindepth 1 -maxdepth 1 -type d -printf '%f\n' | jq -Rnc '[inputs] | sort')
          echo "names=$names" >> "$GITHUB_OUTPUT"

  long:
    needs: groups
    strategy:
      fail-fast: false
      matrix:
        group: ${{ fromJSON(needs.groups.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Some tests run an earlier release.
      - uses: ./.github/actions/test-as-root
        with:
          arguments: test-long GROUP=${{ matrix.group }}
