// Package mirror implements `gregor mirror`, which lets a cluster follow topics of another cluster
// with the same offsets, and take over from it. Package mirror/operate has the steps.
package mirror
