#!/bin/sh
# Builds the binary. This is the only place for its flags: bin/gregor, make, releases and tests all use it.
#
#	cmd/gregor/build.sh -o FILE [more flags of go build]
#	cmd/gregor/build.sh flags    # prints GOFLAGS with which tests reuse the compiled packages; they also need CGO_ENABLED=0
#
# Run it in the root of the repository. GO names the go command, and GO_LDFLAGS has more flags for the linker, such as -X.
# GOOS and GOARCH work as usual.
set -eu

source=$(cmd/gregor/version.sh)
package=gregor/internal/base/buildinfo
GO_LDFLAGS="-X $package.linkedVersion=${source% *} -X $package.linkedCommit=${source#* } ${GO_LDFLAGS:-}"

export CGO_ENABLED=0
# Decision 22 has the reasons for these flags.
flags='-trimpath -buildvcs=false -gcflags=all=-dwarf=false'
tools='env GOGC=off GOMEMLIMIT=768MiB'
if [ "${1:-}" = flags ]; then
	# A compiler must not slow down the tests that run beside it, or they meet real timeouts. On Windows, nice and env would
	# rewrite its arguments.
	[ "${OS:-}" != Windows_NT ] || exec echo "$flags"
	exec echo "$flags '-toolexec=nice $tools'"
fi
[ "${OS:-}" != Windows_NT ] || tools=
# shellcheck disable=SC2086 # a list of words
exec "${GO:-go}" build $flags -toolexec="$tools" -ldflags="-s -w ${GO_LDFLAGS:-}" "$@" ./cmd/gregor
