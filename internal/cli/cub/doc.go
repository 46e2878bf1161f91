// Package cub implements cub, dub and ub, the helpers of Confluent's container images. Health
// checks and the commands of Compose files use them to wait for a service.
//
// The three commands share one table of actions, because ub is the successor of the other two.
package cub
