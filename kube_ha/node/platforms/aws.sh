#!/bin/sh
# shellcheck disable=SC2034 # The worker's program reads the variables.
# Read a worker's join token, zone and provider ID.
AWS_DEFAULT_REGION=$(cloud-init query region)
export AWS_DEFAULT_REGION
TOKEN=$(aws secretsmanager get-secret-value --secret-id "$SECRET" --query SecretString --output text \
  --cli-connect-timeout 2 --cli-read-timeout 10)
ZONE=$(cloud-init query availability_zone)
PROVIDER_ID=aws:///$ZONE/$(cloud-init query instance_id)
