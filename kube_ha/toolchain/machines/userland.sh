#!/bin/sh
self=$(readlink -f "$0")
root=${self%/bin/*} name=${self##*/}
# The host's OpenSSL configuration may be written for another version.
export OPENSSL_CONF=/dev/null
exec "$root/loaders/$name" --inhibit-cache --library-path "$root/lib" --argv0 "$self" "$root/libexec/$name" "$@"
