name: Test as root
description: Runs a make target as root, with the programs that the tests expect on the host.

inputs:
  arguments:
    description: Target and variables for make, separated by spaces.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    # The tests install the official AWS and Google Cloud providers from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
    - shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
      run: |
        sudo apt-get update
        read -ra arguments <<< "$ARGUMENTS"
        sudo env "PATH=$PATH" CI=true make "${arguments[@]}"
