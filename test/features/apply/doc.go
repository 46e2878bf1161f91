// Package apply tests gregor export, gregor apply and the descriptions of clusters against brokers
// that are processes.
package apply
