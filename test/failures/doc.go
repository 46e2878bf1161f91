// Package failures groups the tests that subject real processes to crashes, network faults and
// operators' mistakes, and check that no acknowledged record is lost.
//
// `make e2e` runs the short tests, and `make crash` and `make faults` the long ones. A failure that
// needs exact timing or many seeds is better tested in test/sim.
package failures
