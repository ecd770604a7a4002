#!/bin/sh
# shellcheck disable=SC2154 # install.py sets the variables, and runs extract.sh first.
# Write the folder of a release, which appears complete or not at all.
umask 077
rm -rf "$home/incoming"
mkdir "$home/incoming"
cd "$home/incoming" || exit
# The document has secrets, which must not appear on a command line.
cat >release.json <<END
$document
END
printf %s "$run" >run
echo "$program" >program
chmod 700 run
sync release.json run program .
# A release that exists already gets the new program, but the host's services keep theirs until the rollout.
if [ -d "$release" ]; then mv run program release.json "$release"; else mv -T "$home/incoming" "$release"; fi
ln -sfnT "$release" "$latest"
sync "$files" "$unpacked" "$release" "$releases" "$home"
