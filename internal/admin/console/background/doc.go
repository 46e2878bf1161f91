// Package background runs the console's work that outlives an HTTP request. Runner executes one
// balancing or decommission at a time, and Doctor runs the health checks for each session. Both act
// with the user's own credentials, over connections that are independent of the session.
package background
