package chart

import (
	"regexp"
	"strings"

	"gregor/test/kit"
)

// The chart is rendered without the cluster, as by Argo CD, so only the deleted pod can wait.
func upgradeWaitsForAPodThatFails(r release) {
	const render = "helm template gregor " + chart
	r.apply(render + " | kubectl apply -f -")
	r.Await(topics + " --create --if-not-exists --topic t")
	r.produce("gregor-0", "before")
	r.setDown("gregor-0", true)
	r.Sh(render + retention(24) + " | kubectl apply -f -")
	kit.AwaitText(r.t, r.Log, "Waiting: the quorum would be lost, because controller 0 is behind")
	r.produce("gregor-2", "meanwhile")
	r.Sh(get("pod gregor-2", ".metadata.deletionGracePeriodSeconds"), `^\d{7}$`)
	r.SetDown("gregor-0", false)
	r.awaitRollout()
	r.consume("before", "meanwhile")
}

// The release begins with the last released chart.
func oldSettingsStayWhileUsed(r release) {
	const all = "kubectl get configmap,secret -l app.kubernetes.io/name=gregor -o yaml"
	r.apply("helm install gregor " + releasedChart(r.t, latestRelease) + retention(1))
	r.setDown("gregor-2", true) // This holds the upgrades back.
	r.keepsPods("gregor-0 gregor-1", func() {
		r.Sh(upgrade + retention(2) + ` --set 'config.ssl\.key\.password=hush'`)
		r.Sh(upgrade + retention(3))
		r.Sh(upgrade + retention(4))
	})
	r.Sh("kubectl get configmap -o yaml", "hours=1\n")
	r.Sh("! kubectl get configmap,statefulset -o yaml | grep hush")
	r.SetDown("gregor-2", false)
	r.awaitRollout()

	r.setDown("gregor-2", true)
	r.Sh("helm rollback gregor 1")
	r.Sh("kubectl get service gregor-ready") // The newer pods need it while they wait to stop.
	r.Sh(get("secret "+r.Sh(get("pod gregor-0", "..secretName")), ".data.*")+" | base64 -d", "hours=4\n")
	r.SetDown("gregor-2", false)
	r.awaitRollout()
	r.apply(upgrade + retention(5))
	r.Sh(upgrade + ";" + upgrade)
	if left := r.Sh(all, "hours=5\n"); strings.Count(left, "server.properties:") != 1 {
		r.t.Errorf("unused settings are left after two more upgrades:\n%s", left)
	}
}

func upgradeIsRefusedUnlessItRepairs(r release) {
	r.install("")
	r.setDown("gregor-0", true)
	r.keepsPods("gregor-1 gregor-2", func() {
		r.Sh("! "+upgrade+retention(1), "gregor-0 is not ready")
		r.Sh("! "+upgrade+"--set controllers=1", "controllers cannot be changed")
		r.Sh(upgrade + "--set replicas=4")
		r.Sh(upgrade + "--set updateStrategy.type=OnDelete,podLabels.state=repaired")
		r.Sh("kubectl delete pod gregor-0")
		r.Await(get("pod gregor-0", ".metadata.labels.state"), "repaired")
	})
	r.setDown("gregor-0", false)
	r.apply(upgrade + "--set updateStrategy.type=RollingUpdate")
	for _, pod := range []string{"gregor-0", "gregor-1", "gregor-2", "gregor-3"} {
		r.setDown(pod, true)
	}
	r.Sh(upgrade + retention(2))
}

func badUpgradeIsRolledBack(r release) {
	r.install("--set schemaRegistry.enabled=true")
	r.Await(topics + " --create --if-not-exists --topic t")
	r.keepsPods("gregor-0 gregor-1", func() {
		r.Sh(upgrade + retention("7days"))
		kit.AwaitText(r.t, r.Log, "7days")
		r.setDown("gregor-0", true)
		r.setDown("gregor-0", false)
		r.produce("gregor-0", "restarted")
		r.apply("helm rollback gregor")
	})
	// A pod that has lost its volume gets the records back.
	r.SetDown("gregor-0", true)
	r.Sh("kubectl delete pod gregor-0")
	r.EmptyVolume("data-gregor-0")
	r.setDown("gregor-0", false)
	r.consume("restarted")
	r.Await("inside gregor-0 curl -fsS localhost:8081/schemas/types", "AVRO")
}

// One pod from the released chart grows to two and three, and is upgraded at each size.
func releasedChartGrows(r release) {
	r.apply("helm install gregor " + releasedChart(r.t, latestRelease) + " --set replicas=1,controllers=1")
	r.Sh(topics + " --create --topic t")
	r.produce("gregor-0", "one")
	r.apply(upgrade)
	r.apply(upgrade + "--set replicas=2")
	r.Await(topics + " --create --if-not-exists --topic pair")
	r.apply(upgrade + retention(24))
	r.apply(upgrade + "--set replicas=3")
	r.Await(topics + " --create --if-not-exists --topic new")
	r.Await(topics+" --describe --topic new", "ReplicationFactor: 3.*min.insync.replicas=2")
	r.Sh(topics+" --describe --topic pair", "ReplicationFactor: 2.*min.insync.replicas=1")
	r.produce("gregor-0", "three")
	r.consume("one", "three")

	r.Sh("inside gregor-0 gregor balance --topic t --replication-factor 3 --execute" + local)
	r.Sh("inside gregor-0 kafka-configs.sh --alter --topic t --delete-config min.insync.replicas" + local)
	r.Await(topics+" --describe --topic t", "ReplicationFactor: 3.*min.insync.replicas=2")
}

// The pods wait for a third one that never returns.
func uninstallEndsWaitingPods(r release) {
	r.install("")
	r.setDown("gregor-0", true)
	r.Await("for pod in gregor-{1,2}; do inside $pod curl -s localhost:8092/may-stop; done", "(?s)would be lost.*would be lost")
	r.Sh("helm uninstall gregor")
	r.Await("kubectl get pods -o name", "^$")
	kit.AwaitText(r.t, r.Log, "Waiting: the quorum would be lost", "The pod stops")
}

// The pod has its grace period of 30 days, and the node reacts neither to requests nor to SIGTERM.
func frozenNodeIsKilled(r release) {
	r.install("--set replicas=1,controllers=1,shutdownSeconds=2")
	r.Sh(`inside gregor-0 sh -c 'kill -STOP $(grep -lx gregor /proc/[0-9]*/comm | cut -d/ -f3)'`)
	r.Sh("kubectl delete pod gregor-0 --timeout 3m")
	kit.AwaitText(r.t, r.Log, "The node is out of service", "exit status 137")
	r.Await(topics + " --list")
}

// There is no topic, so only the quorum holds the second pod back.
func podsDeletedTogetherTakeTurns(r release) {
	r.install("")
	// This is a pod whose hook has ended, but whose SIGTERM is late.
	r.Await("inside gregor-2 curl -fsS -X PUT localhost:8092/may-stop")
	r.Sh("kubectl delete pod gregor-0 --wait=false")
	kit.AwaitText(r.t, r.Log, "Waiting: the quorum would be lost, because controller 2")
	r.apply("kubectl delete pod gregor-0 gregor-2 --timeout 3m")
	r.apply("kubectl delete pod gregor-1 gregor-2 --timeout 3m")
	if strings.Contains(r.Log(), "The pod stops") {
		r.t.Error("the second pod has given up, and has not waited for the first")
	}
}

// The replaced pod still votes, but cannot ask the other brokers whether they stay.
func podThatReachesNoBrokerIsRolledBack(r release) {
	r.Sh(`for name in old new; do kubectl create secret generic $name \
		--from-literal={client-passwords=p,controller-password=p,inter-broker-password=$name}; done`)
	r.install("--set sasl.existingSecret=old")
	r.apply(upgrade + "--set sasl.existingSecret=new,updateStrategy.rollingUpdate.partition=2")
	r.Await("inside gregor-2 curl -s localhost:8092/may-stop", "does not say whether it stays")
	r.keepsPods("gregor-0 gregor-1", func() { r.apply("helm rollback gregor") })
	r.Await("inside gregor-2 curl -s localhost:8092/may-stop", "^ok")
}

func volumesGrowAsAdvised(r release) {
	r.Sh(`echo '{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "growing"},
		"provisioner": "none", "allowVolumeExpansion": true}' | kubectl apply -f -`)
	r.install("--set storage.className=growing,storage.size=1.5Gi")
	r.Sh(`kubectl patch pvc data-gregor-{0,1,2} --subresource status -p '{"status": {"phase": "Bound"}}'`)
	r.keepsPods("gregor-0 gregor-1 gregor-2", func() {
		r.Sh(upgrade)
		r.Sh("! "+upgrade+"--set storage.size=1500M", "cannot shrink")
		refusal := r.Sh("! "+upgrade+"--set storage.size=20Gi", "storage.size")
		r.Sh(regexp.MustCompile("kubectl .*").FindString(refusal))
		// OpenShift must not assign another user while there is no StatefulSet.
		r.Sh(template+"--dry-run=server --api-versions security.openshift.io/v1", "runAsUser: 1000")
		r.Sh("! "+upgrade+"--set storage.size=20Gi,controllers=1", "controllers cannot be changed")
		r.apply(upgrade + "--set storage.size=20Gi,replicas=4")
	})
	r.Sh(get("pvc", "..requests.storage"), "^20Gi 20Gi 20Gi 20Gi$")
	r.Sh("helm uninstall gregor --wait")
	r.Sh("! helm install gregor "+chart+" --set controllers=1", "controllers cannot be changed")
}
