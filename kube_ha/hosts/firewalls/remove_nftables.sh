#!/bin/sh
# shellcheck disable=SC2154 # programs.py sets $file, which has kube-ha's rules.
sed -n 's/^insert rule \(.*\) jump /\1 /p' "$file" | while read -r family table chain target; do
  for handle in $(nft --handle list chain "$family" "$table" "$chain" | sed -n "s/.*jump $target # handle //p"); do
    nft delete rule "$family" "$table" "$chain" handle "$handle"
  done
  nft delete chain "$family" "$table" "$target"
done
sed -i '\|^include "/etc/kube-ha|d' /etc/nftables.conf /etc/sysconfig/nftables.conf
rm -f "$file"
