"""A Pulumi provider that runs a cloud on this host, with zones, machine groups, volumes, secrets and buckets."""
