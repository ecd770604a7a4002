#!/bin/sh
# shellcheck disable=SC2154 # programs.py sets $objects and $name.
for object in $objects; do
  firewall-cmd --permanent "--delete-$object" || firewall-offline-cmd "--delete-$object"
done
rm -f /etc/firewalld/*/"$name"*.xml.old
firewall-cmd --reload
