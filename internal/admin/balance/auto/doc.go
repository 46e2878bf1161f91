// Package auto balances a cluster without an operator, if balance.auto.enable is set: it fills new brokers, relieves disks that are
// nearly full, and replaces the replicas of a dead broker. Package policy decides, and package run moves.
//
// Every broker follows the metadata, and one acts: the active controller, or the broker with the lowest id if the controllers are not
// brokers. Such a controller passes the settings of its file on (config.ControllerBalancingKey). The broker that acts is a client of
// all brokers on the listener between them, so its requests are authorized and audited as any others.
// For a moment two brokers may both consider themselves responsible. That is as safe as two operators who run gregor balance at once.
//
// While the mode is off a Balancer only removes the throttles that an interrupted command has left. Otherwise it then has no goroutine and
// no connection. The caller must Close it.
//
//	balancer.go  start, stop and the loop
//	settings.go  the settings balance.auto.*
//	tally.go     the metadata as the policy sees it
//	survey.go    what must be asked of the brokers
//	store.go     what is kept in dynamic settings, so that it outlasts a process
//	goal.go      what the planner is asked for, and the topics that must not move
//	act.go       one action from its plan to its end
//	abandoned.go the throttles of an interrupted command
//	policy/      the decisions
package auto
