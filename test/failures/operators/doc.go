// Package operators tests an operator's mistakes and routine actions with real processes: nodes
// that start in an awkward order, with changed properties, or with disks that are missing, cloned
// or restored. Each test checks that no acknowledged record is lost.
package operators
