#!/bin/sh
# Start one of a release's programs (node/hosts/__main__.py). install.py sets the variables, which name folders.
# shellcheck disable=SC2154
umask 022
export PATH=/opt/kube-ha/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# Services run the same program as the agent. The workstation needs the program that it has uploaded.
case "${1:-}" in store | network | watch-network) program=/opt/kube-ha/agent ;; esac
export PYTHONPATH="$program:$libraries"
exec "$userland/bin/python3" -P -s -u -m kube_ha.node.hosts "$release" "$@"
