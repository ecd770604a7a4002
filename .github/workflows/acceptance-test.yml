# Tests a copy of a stack in a real cloud account, which costs money. docs/acceptance-test.md lists the variables to set.
name: Acceptance test

on:
  workflow_dispatch:
    inputs:
      stack:
        description: Stack to copy, test and delete
        type: choice
        options:
          [dev-aws, small-aws, prod-aws, dev-eks, small-eks, prod-eks, dev-aks, small-aks, prod-aks, dev-gke, small-gke, prod-gke]
      create:
        description: Create the copy and pay for it. Otherwise, only check the account and state the cost
        type: boolean
        default: false

permissions:
  contents: read
  id-token: write

jobs:
  test:
    runs-on: ubuntu-24.04
    environment: acceptance-test
    timeout-minutes: 350
    env:
      STACK: ${{ inputs.stack }}
      PULUMI_ACCESS_TOKEN: ${{ secrets.PULUMI_ACCESS_TOKEN }}
      PULUMI_BACKEND_URL: ${{ vars.PULUMI_BACKEND_URL }}
      PULUMI_CONFIG_PASSPHRASE: ${{ secrets.PULUMI_CONFIG_PASSPHRASE }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version

      - if: endsWith(inputs.stack, '-aws') || endsWith(inputs.stack, '-eks')
        uses: aws-actions/configure-aws-credentials@v5
        with:
          role-to-assume: ${{ vars.AWS_ROLE_ARN }}
          role-duration-seconds: 21600
          aws-region: eu-west-1

      # GitHub's OpenID Connect tokens end after minutes, so the Azure CLI needs a client secret for a test of hours.
      - if: endsWith(inputs.stack, '-aks')
        uses: azure/login@v2
        with:
          creds: ${{ secrets.AZURE_CREDENTIALS }}

      - if: endsWith(inputs.stack, '-gke')
        uses: google-github-actions/auth@v3
        with:
          project_id: ${{ vars.GOOGLE_PROJECT }}
          credentials_json: ${{ secrets.GOOGLE_CREDENTIALS }}
      - if: endsWith(inputs.stack, '-gke')
        uses: google-github-actions/setup-gcloud@v3
        with:
          install_components: gke-gcloud-auth-plugin

      - name: Check the account and state the cost
        run: bin/kube-ha check --stack "$STACK"

      # The limit leaves time for the next step.
      - name: Create, test and delete a copy
        if: inputs.create
        timeout-minutes: 280
        run: exec bin/kube-ha acceptance-test --stack "$STACK" --yes

      - name: Finish an incomplete deletion
        if: always() && inputs.create
        run: |
          shopt -s nullglob
          for folder in .state/acceptance-*/; do
            bin/kube-ha acceptance-test --clean-up "$(basename "$folder")"
          done

      - if: always() && inputs.create
        uses: actions/upload-artifact@v4
        with:
          name: report
          path: build/acceptance/
