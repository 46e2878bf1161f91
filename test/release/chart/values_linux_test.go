package chart

import (
	"fmt"
	"strings"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/kubernetes"
)

func usualValuesAreAccepted(r release) {
	r.Sh("helm template my " + chart + " -f testdata/released.yaml --set scaleDown.from=6 | kubectl create --dry-run=server -f -")
	r.Sh("kubectl create priorityclass important --value 1000")
	r.install("-f testdata/usual.yaml")
	r.Sh("kubectl get pod gregor-0 -o yaml", "team: payments", `cost-centre: "12345678"`, "owner: data", "priority: 1000",
		"runAsUser: 54321", "runAsGroup: 0", "readOnlyRootFilesystem: false", "serviceAccountName: brokers", "mountPath: /tmp")
	r.Sh(get("pods", "..spec.nodeName"), kubernetes.Zones...)
	r.Sh("kubectl get service/gregor service/gregor-1-external serviceaccount/brokers -o yaml",
		"port: 9095", "pod-name: gregor-1", "name: b\n", "127.0.0.0/8", "role-arn: role")
}

func securedClusterInZones(r release) {
	authority := kit.NewAuthority(r.t)
	certificate := authority.IssueFor("node", time.Now().Add(time.Hour),
		"localhost", "*.gregor-nodes", "*.gregor-nodes."+r.Name+".svc.cluster.local")
	client := func(password string) string {
		return `'security.protocol=SASL_SSL
			sasl.mechanism=PLAIN
			sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="` + password + `";
			ssl.truststore.type=PEM
			ssl.truststore.location=/etc/kafka/secrets/ca.crt'`
	}
	r.Sh(fmt.Sprintf("kubectl create secret generic stores --from-file node.pem=%s,ca.crt=%s --from-literal={right=%s,wrong=%s}",
		certificate, authority.File, client("two"), client("one")))
	r.Sh("kubectl create secret generic passwords " +
		"--from-literal={client-passwords='one,two',inter-broker-password=3,controller-password=4}")
	r.Sh("helm install gregor " + chart + " -f testdata/secured.yaml")
	kit.AwaitText(r.t, r.Log, "has no load balancer yet")
	// The pods' own names stand for those of load balancers, so that a client can connect.
	r.Sh(`for pod in gregor-{0,1,2}; do kubectl patch service $pod-external --subresource status \
		-p '{"status": {"loadBalancer": {"ingress": [{"hostname": "'$pod'.gregor-nodes"}]}}}'; done`)
	r.awaitRollout()
	const outside = " --bootstrap-server localhost:9094 --command-config /etc/kafka/secrets/"
	for id, node := range strings.Fields(r.Sh(get("pods", "..spec.nodeName"), kubernetes.Zones...)) {
		zone, _, _ := strings.Cut(node, "-")
		r.Await("inside gregor-0 kafka-broker-api-versions.sh"+outside+"right",
			fmt.Sprintf(`gregor-%d.gregor-nodes:9094 \(id: %[1]d rack: %s`, id, zone))
	}
	r.Sh("! inside gregor-0 kafka-topics.sh --list"+outside+"wrong", "(?i)authentication failed")
	r.Sh("inside gregor-0 kafka-topics.sh --create --topic t" + outside + "right")
	r.apply(upgrade + retention(24))
	r.setDown("gregor-0", true)
	r.Sh("kubectl delete pod gregor-2 --wait=false")
	kit.AwaitText(r.t, r.Log, "Waiting: the quorum would be lost, because controller 0 is behind")
	// An operator can end the wait.
	r.Sh("inside gregor-2 sh -c 'kill 1'")
	r.Await(get("pod gregor-2", ".metadata.deletionTimestamp"), "^$")
}

func nodePortsAreAdvertised(r release) {
	const settings = "inside gregor-0 kafka-configs.sh --describe --all --broker 1" + local
	r.Sh("kubectl create secret generic variables --from-literal KAFKA_NUM_PARTITIONS=7")
	r.install("--set replicas=2,controllers=1,extraEnvVarsSecret=variables," +
		"externalAccess.enabled=true,externalAccess.insecure=true,externalAccess.service.type=NodePort")
	address := r.Sh(get("pod gregor-1", ".spec.nodeName")) + ".test:" + r.Sh(get("service gregor-1-external", "..nodePort"))
	r.Await(settings, "EXTERNAL://"+address, "num.partitions=7")
	// This upgrade removes the roles, and replaces no pod yet. An old pod must survive a reboot.
	r.Sh(upgrade + "--set 'externalAccess.service.domain=kafka.test,externalAccess.service.nodePorts={30001,30002}'," +
		"updateStrategy.type=OnDelete")
	r.setDown("gregor-1", true)
	r.setDown("gregor-1", false)
	kit.AwaitText(r.t, r.Log, "The address stays "+address)
	r.apply(upgrade + "--set updateStrategy.type=RollingUpdate")
	r.Await(settings, "EXTERNAL://kafka.test:30002")
}

// Helm sees neither the JAAS file, nor the variables in a Secret.
func secretCannotOpenTheOutside(r release) {
	const module = `org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="p" user_a="p"`
	r.Sh(`kubectl create secret generic files --from-literal 'jaas=broker.KafkaServer { ` + module + `; };
		KafkaServer { ` + module + ` user_stranger="p"; };'`)
	r.Sh("kubectl create secret generic variables --from-literal KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/secrets/jaas " +
		"--from-literal=KAFKA_SASL_{ENABLED_MECHANISMS,MECHANISM_{INTER_BROKER,CONTROLLER}_PROTOCOL}=PLAIN")
	r.install("--set replicas=1,controllers=1,secretName=files,extraEnvVarsSecret=variables,listeners.client.protocol=SASL_PLAINTEXT")
	r.Sh(upgrade + "--set 'externalAccess.enabled=true,externalAccess.service.loadBalancerNames={localhost}'")
	r.Await("inside gregor-0 curl -s localhost:8092/ready", "more open than BROKER.*section broker.KafkaServer")

	r.Sh("kubectl create secret generic users --from-literal 'KAFKA_LISTENER_NAME_BROKER_PLAIN_SASL_JAAS_CONFIG=" + module + ";' " +
		"--from-literal=KAFKA_CLIENT_{USERS,PASSWORDS}=stranger")
	r.Sh(upgrade + "--set extraEnvVarsSecret=users")
	kit.AwaitText(r.t, r.Log, "also set the variable KAFKA_LISTENER_NAME_EXTERNAL_PLAIN_SASL_JAAS_CONFIG")
}
