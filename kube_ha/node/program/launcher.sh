#!/bin/sh
# shellcheck disable=SC2034 # `fetch` reads $KEY.
# Fetch, verify and start kube-ha's program. This script is part of the user data, so a change to it replaces machines.
#
#   kube-ha-bootstrap              start the program that has worked on this machine, or else the published one
#   kube-ha-bootstrap fetch NAME   download a program
#   kube-ha-bootstrap try NAME     start that program
#
# launcher.py adds $INDEX, $LIBRARIES, `fetch`, which downloads the object $KEY to $FILE, and `start`.
set -u
ROOT=/opt/kube-ha STARTS=/run/kube-ha-starts

# Unpack the object artifacts/SHA256/NAME into a folder that appears complete or not at all.
obtain() {
  KEY=$1 SHA256=$(echo "$1" | cut -d / -f 2)
  FOLDER=$ROOT/$2/$SHA256 FILE=$ROOT/$2/.download
  [ -n "$SHA256" ] || return 1
  [ ! -d "$FOLDER" ] || return 0
  rm -rf "$FOLDER.part" && mkdir -p "$FOLDER.part" && fetch &&
    echo "$SHA256  $FILE" | sha256sum --check --quiet >&2 &&
    tar --extract --no-same-owner --file "$FILE" --directory "$FOLDER.part" &&
    rm "$FILE" && sync --file-system "$FOLDER.part" && mv -T "$FOLDER.part" "$FOLDER"
}

prepare() {
  obtain "artifacts/$1/program.tar" unpacked || return 1
  PROGRAM=$FOLDER
  [ -f "$PROGRAM/libraries" ] || return 0
  obtain "$(cat "$PROGRAM/libraries")" libraries && LIBRARIES=$FOLDER
}

working() {
  [ -d $ROOT/working ] && prepare "$(basename "$(readlink $ROOT/working)")"
}

published() {
  KEY=$INDEX FILE=/run/kube-ha-programs
  fetch && prepare "$(sed -n "$1p" "$FILE")"
}

# A program that keeps exiting within a minute cannot update itself. After three such starts, take the next candidate.
choose() {
  [ -n "$(find $STARTS -mmin -1 2>/dev/null)" ] || : >$STARTS
  case $(($(wc -l <$STARTS) / 3 % 3)) in
  0) working || published 1 ;;
  1) published 1 || working ;;
  2) published 2 || published 1 || working ;;
  esac && echo >>$STARTS
}

if [ $# = 0 ]; then choose; else prepare "$2"; fi || exit 1
[ "${1:-}" != fetch ] || exit 0
# The program's libraries would break `aws`, so this comes after all downloads.
export PYTHONPATH="$PROGRAM${LIBRARIES:+:$LIBRARIES}"
start
