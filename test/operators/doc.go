// Package operators plays mistakes and ordinary events of an operator with real processes: nodes that start in an awkward order,
// or with changed properties. Each test checks that no acknowledged record is lost.
package operators
