#!/bin/sh
# Prints the version and the commit of the sources. Run it in the root of the repository.
#
#	1.2.0                       the number in the file VERSION: at the tag v1.2.0, or without git
#	1.2.0+2500.g1a2b3c4         at any other commit; its history has 2500 commits
#	1.2.0+2500.g1a2b3c4.dirty   with changes that are not committed
#
# With --long, the version has the suffix at the tag too. The count never starts again, so the long
# version of a commit sorts above the long versions of its ancestors, whichever tags a clone has.
set -eu

version=$(cat internal/base/buildinfo/VERSION)
# Without .git here, git would describe a repository that these sources were copied into.
if ! { [ -e .git ] && commit=$(git rev-parse HEAD 2>/dev/null); }; then
	echo "$version unknown"
	exit
fi
tagged=$(git rev-parse --quiet --verify "refs/tags/v$version^{commit}") || tagged=
changed=$(git --no-optional-locks status --porcelain --untracked-files=no)
if [ "$tagged" != "$commit" ] || [ -n "$changed" ] || [ "${1:-}" = --long ]; then
	version=$version+$(git rev-list --count HEAD).g$(printf %.7s "$commit")${changed:+.dirty}
fi
echo "$version $commit"
