name: Test as root
description: Runs a make target as root, with the programs that the tests expect on the host.

inputs:
  arguments:
    description: Target and variables for make, separated by spaces.
    required: true

runs:
  using: composite
  steps:
    # The tests install the official AWS and Google Cloud providers from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
    - shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
      run: |
        sudo apt-get update
        sudo apt-get install --yes python3-venv
        read -ra arguments <<< "$ARGUMENTS"
        sudo env "PATH=$PATH" CI=true make "${arguments[@]}"
