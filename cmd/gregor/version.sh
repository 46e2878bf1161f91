#!/bin/sh
# Prints the version and the commit of the sources. Run it in the root of the repository.
#
#	1.2.0                    at the tag v1.2.0
#	1.2.0+5.g1a2b3c4         five commits later; 0.0.0+... if there is no tag
#	1.2.0+5.g1a2b3c4.dirty   with changes that are not committed
set -eu

# Without .git here, git would describe a repository that these sources were copied into.
if ! { [ -e .git ] && commit=$(git rev-parse HEAD 2>/dev/null); }; then
	echo unknown unknown
	exit
fi
tag=$(git describe --tags --abbrev=0 --match 'v[0-9]*.[0-9]*.[0-9]*' --exclude '*[!0-9A-Za-z.-]*' 2>/dev/null) || tag=
since=$(git rev-list --count "${tag:+refs/tags/$tag..}HEAD")
changed=$(git --no-optional-locks status --porcelain --untracked-files=no)
version=${tag:-v0.0.0}
if [ "$since" != 0 ] || [ -n "$changed" ]; then
	version=$version+$since.g$(printf %.7s "$commit")${changed:+.dirty}
fi
echo "${version#v} $commit"
