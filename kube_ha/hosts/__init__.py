"""The workstation's side of `cloud: hosts`: SSH, checks, uploads and rollouts. The hosts' side is `node/hosts/`."""
