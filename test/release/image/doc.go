// Package image tests the container images of `make dist` on a real Docker engine. `make packages`
// runs a few of the tests, and the soak runs all. To run one on images that are already built:
//
//	GREGOR_PACKAGES=1 GREGOR_SOAK=1 go test ./test/release/image -run TestImage/minimal
package image
