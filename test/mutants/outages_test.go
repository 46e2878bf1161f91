package mutants

// outages has mistakes that make others wait, and that the simulations do not reach.
var outages = []mutation{
	{"let a hung disk take the workers of tiered storage", "tiered/tasks/pool.go",
		"disk := p.disk(j.key)", "var disk *vfs.Watchdog",
		"internal/tiered/tasks", "TestPoolLeavesAHungDiskBehind"},
	{"keep consumers at a follower with a full disk", "replica/read_nearest.go",
		" || r.follower.staysOut", "",
		"internal/node", "TestDiskThatStaysFullGivesWayAndStillServesReads"},
	{"wait for a hung disk at the start", "node/hung_start.go",
		"} else if len(silent) < len(dirs) &&", "} else if false &&",
		"internal/node", "TestStartLeavesAHungDiskOut"},
	{"wait for a hung disk before registering again", "membership/registration.go",
		"if last := g.last.Load(); last != nil {", "if last := g.last.Load(); false {",
		"internal/node", "TestBrokerWithAHungDiskRegistersAgain"},
	{"keep a leader whose move is stuck in its last step", "replica/movedir.go",
		"m.reportStuckSwitch(mv.p)", "",
		"internal/replica", "TestHangAtTheEndOfAMoveReachesTheController"},
	{"let a poll wait for records that cannot come", "broker/fetch/poll_watch.go",
		"return !partition.CanWait(&options)", "return false",
		"internal/broker/fetch", "TestPollEndsWhenItsOffsetIsTruncatedAway"},
	{"leave a throttle that has arrived late", "balance/run/end.go",
		"err = r.unthrottleAgain(ctx)", "",
		"internal/balance/run", "TestThrottleThatArrivesAfterItsMoveIsRemoved"},
	{"pass the place of the controller round in circles", "controlplane/zookeeper_unreached.go",
		" && !s.gaveWay:", ":",
		"internal/controlplane", "TestControllerGivesWayOnlyOnce"},
}
