// Package source groups the checks of the source code itself: the direction of imports, the style
// conventions, and whether the tests notice known mistakes (mutants).
//
// `make imports` runs the first two, and `make mutants` the last. Add a check here if a rule can be
// enforced by reading the source.
package source
