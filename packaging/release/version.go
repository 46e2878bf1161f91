package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// versions identifies a build, and spells its version for each kind of package.
type versions struct {
	// version and commit are the values that `gregor version` prints.
	version, commit string
	// long is like version, but includes the number of commits even at a tag: 1.2.0+2500.g1a2b3c4.
	long string
}

// readVersions describes the clone in the working directory.
func readVersions() (v versions, _ error) {
	described, err := output(nil, "cmd/gregor/version.sh")
	if err != nil {
		return v, err
	}
	v.version, v.commit, _ = strings.Cut(described, " ")
	if v.commit == "unknown" {
		return v, errors.New("git cannot read this directory; build packages in a clone that belongs to you")
	}
	if shallow, _ := output(nil, "git", "rev-parse", "--is-shallow-repository"); shallow == "true" {
		fmt.Fprintln(os.Stderr, "release: packages of a shallow clone may sort below older ones; run git fetch --unshallow")
	}
	described, err = output(nil, "cmd/gregor/version.sh", "--long")
	v.long, _, _ = strings.Cut(described, " ")
	return v, err
}

// linuxVersion returns the version of the deb and rpm packages. It always includes the +N build
// suffix. Without it, the release 1.2.0 would sort below the development builds 1.2.0+N that came
// before it.
//
// Hyphens become tildes, because dpkg and rpm sort 1.2.0~rc.1 below 1.2.0.
func (v versions) linuxVersion() string { return strings.ReplaceAll(v.long, "-", "~") }

// imageName returns the name of the image with the version as its tag, which may not contain a
// plus.
func (v versions) imageName() string { return "gregor:" + strings.ReplaceAll(v.version, "+", "_") }
