name: Pins

on:
  schedule:
    - cron: "43 5 * * 1,4"
  workflow_dispatch:

permissions:
  contents: write
  pull-requests: write

jobs:
  refresh:
    name: Propose the newest patches and Debian packages
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false # The next step compiles and runs code from new releases.
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: |
          sudo apt-get update
          sudo apt-get install --yes debian-archive-keyring
          sudo cp /usr/share/keyrings/debian-archive-keyring.gpg /etc/apt/trusted.gpg.d/
          make pins
          make test
      - name: Open or update the pull request
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          git add --all
          git -c user.name='github-actions[bot]' -c user.email='github-actions[bot]@users.noreply.github.com' \
            commit --message 'Move to the newest patches'
          gh auth setup-git
          git push --force origin HEAD:refs/heads/pins
          if [ -z "$(gh pr list --head pins --json number --jq '.[].number')" ]; then
            gh pr create --head pins --fill
          fi
