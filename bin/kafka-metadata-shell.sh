#!/bin/sh
self=$0
while target=$(readlink -- "$self"); do
	case $target in /*) self=$target ;; *) self=$(dirname -- "$self")/$target ;; esac
done
exec "$(dirname -- "$self")/gregor" metadata-shell "$@"
