// Package packages tests what `make dist` has built, as users install and run it. `make packages`
// runs the tests for this machine, and `make platforms` those for other systems and processors.
//
// Each package gets a root directory and a network of its own. There is no systemd: the tests read
// the units, and start the processes that these describe. The image and the chart have their tests
// in the packages beside this one.
package packages
