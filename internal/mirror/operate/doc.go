// Package operate has the commands of gregor mirror. They run as a client of the target, and reach
// the source only through its brokers, which have the secrets.
//
// A command keeps no state. It reads the status, takes the steps that are still missing, and waits
// until the leaders obey. So it can be killed at any time, and is then simply run again.
package operate
