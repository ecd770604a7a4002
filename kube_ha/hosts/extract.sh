#!/bin/sh
# Unpack the uploaded archives in $archives, unless they are unpacked already. install.py sets the variables.
# shellcheck disable=SC2154
set -eu
umask 022
cd "$unpacked"
extracted=
for archive in $archives; do
  [ ! -d "$archive" ] || continue
  rm -rf "$archive.part"
  mkdir "$archive.part"
  tar --extract --no-same-owner --touch --file "$files/$archive" --directory "$archive.part"
  extracted="$extracted $archive"
done
[ -z "$extracted" ] || sync --file-system .
for archive in $extracted; do mv -T "$archive.part" "$archive"; done
