package chart

import "gregor/test/kit"

func clusterFileIsApplied(r release) {
	file := func(partitions string) string {
		return " --set-literal 'clusterFile.content=topics: [{name: t, replicas: 3, partitions: " + partitions + "}]'"
	}
	r.install(file("2"))
	r.Sh(topics+" --describe --topic t", `PartitionCount: 2\s+ReplicationFactor: 3`)
	r.keepsPods("gregor-0 gregor-1 gregor-2", func() { r.Sh(upgrade + file("3")) })
	r.Sh(topics+" --describe --topic t", "PartitionCount: 3")
	r.Sh("! " + upgrade + file("many"))
	kit.AwaitText(r.t, r.Log, "cluster.yaml line 1: partitions")
}
