// Package docker gives a test a real Docker engine with Compose. The engine is rootless, and runs
// in namespaces without a route out. Networks, names, published ports, volumes and health checks
// work. Nothing can be pulled, and there are no cgroups, so limits on memory have no effect.
//
//	e := docker.Start(t)
//	e.Load(t, docker.Image(t), "gregor")
//	kafka := e.Run(t, "kafka", "-p", "9092:9092", "gregor")
//	kafka.AwaitLog("started")
//	kafka.Sh("kafka-topics.sh --bootstrap-server kafka:9092 --list")
//
// A mounted file must be readable for everybody, so create it with the engine's WriteFile.
//
// The package needs Linux, root and iptables. Its script "install" gets the rest at the first use.
package docker
