package chart

import "gregor/test/kit"

func scaleDownKeepsRecords(r release) {
	r.install(`--set 'replicas=3,controllers=1,config.deleted\.topic\.retention\.ms=0'`)
	r.Await(topics + " --create --if-not-exists --topic t --replica-assignment 2")
	r.Await(topics + " --create --if-not-exists --topic too-wide")
	r.produce("gregor-0", "old")
	r.keepsPods("gregor-1 gregor-2", func() { r.Sh("! "+upgrade+"--set replicas=1", "gregor-empty") })
	r.Sh(topics + " --delete --topic too-wide")
	r.apply(upgrade + "--set replicas=1")
	kit.AwaitText(r.t, r.Log, "Node 2 has been removed")
	r.consume("old")
	// The Jobs must succeed again, because users may leave scaleDown.from in their values.
	r.apply(upgrade + "--set scaleDown.from=3")
	// A removed pod comes back with its old volume.
	r.apply(upgrade + "--set replicas=2,scaleDown.from=0")
	r.Await(topics + " --create --if-not-exists --topic new --replication-factor 2")
}

// No container runs here, so the Job never finishes.
func unfinishedJobsEnd(r release) {
	r.install("--set replicas=4")
	for _, command := range []string{"helm rollback gregor 1", upgrade + "--set replicas=4", "helm uninstall gregor"} {
		r.Sh("! " + upgrade + "--set replicas=3 --timeout 2s")
		r.Await("kubectl get pods -o name", "gregor-empty", "gregor-3")
		r.Sh(command)
		r.Await("kubectl get jobs -o name; kubectl get pods -l job-name -o name", "^$")
	}
}
