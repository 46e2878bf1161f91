// Package report formats balancing plans and their progress, so that the tools and the console show
// the same words and figures. It also parses the throttle that a user enters.
package report
