// Package release groups the tests of what users install: the packages that `make dist` builds, and
// upgrades from and rollbacks to earlier releases.
//
// Run them with `make packages`, `make platforms` and `make upgrade`.
package release
