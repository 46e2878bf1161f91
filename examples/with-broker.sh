#!/bin/sh
# Runs a command, such as your tests, with a new broker whose address is in KAFKA_BOOTSTRAP_SERVERS.
set -eu

dir=$(mktemp -d)
touch "$dir/log"
gregor up --data "$dir/data" --port 0 --topic orders:3 >"$dir/log" 2>&1 &
broker=$!
trap 'kill "$broker" 2>/dev/null && wait "$broker" || true; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM

# gregor prints this line when the broker is ready and its topics exist.
until grep -q 'listens at' "$dir/log"; do
  if ! kill -0 "$broker" 2>/dev/null; then
    cat "$dir/log" >&2
    exit 1
  fi
  sleep 0.1
done
KAFKA_BOOTSTRAP_SERVERS=$(sed -n 's/.* listens at \([^;]*\);.*/\1/p' "$dir/log")
export KAFKA_BOOTSTRAP_SERVERS

"$@"
