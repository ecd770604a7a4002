#!/bin/sh
# shellcheck disable=SC2154 # run_command.py sets $output and $limit.
# Print how many lines of $output are left out, and the remaining last lines in compressed form.
total=$(printf '%s\n' "$output" | wc -l)
kept=$total
while packed=$(printf '%s\n' "$output" | tail -n "$kept" | gzip | base64 -w0); [ ${#packed} -gt "$limit" ]; do
  kept=$((kept * 3 / 4))
done
echo "$((total - kept)) $packed"
