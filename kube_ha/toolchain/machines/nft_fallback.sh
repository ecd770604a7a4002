#!/bin/sh
# shellcheck disable=SC2154,SC3045 # userland.sh sets $root. dash, bash and BusyBox have `ulimit -c`.
if [ -x /usr/sbin/nft ]; then
  crashed=/run/kube-ha-nft-crashed
  [ -e $crashed ] || { (ulimit -c 0; "$root/loaders/nft" --inhibit-cache --library-path "$root/lib" \
    "$root/libexec/nft" list tables; exit $?) </dev/null >/dev/null 2>&1; [ $? != 139 ] || : > $crashed; }
  [ ! -e $crashed ] || exec /usr/sbin/nft "$@"
fi
