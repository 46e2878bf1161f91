package cub

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"gregor/internal/cli/client"
	"gregor/internal/cli/zkadmin"
	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper/secure"
)

var kafkaOptions = []option{
	{names: []string{"-b", "--bootstrap-broker-list", "--bootstrap-servers", "--bootstrap-server"}},
	{names: []string{"-z", "--zookeeper-connect"}},
	{names: []string{"-c", "--config"}},
	{names: []string{"-s", "--security-protocol", "--security"}},
}

func kafkaReady(ctx context.Context, c *call) error {
	want, err := strconv.Atoi(c.words[0])
	if err != nil {
		return fmt.Errorf("%w: %q is no number of brokers", errUsage, c.words[0])
	}
	props := map[string]string{}
	if file := c.options["-c"]; file != "" {
		if props, err = client.LoadClient(file); err != nil {
			return err
		}
	}
	if _, isSet := props["security.protocol"]; !isSet && c.options["-s"] != "" {
		props["security.protocol"] = c.options["-s"]
	}
	bootstrap, err := c.bootstrap(props)
	if err != nil {
		return err
	}
	return c.await(ctx, "Kafka", func(ctx context.Context) error {
		addresses, err := bootstrap(ctx)
		if err != nil {
			return err
		}
		cluster, err := client.ProbeMetadata(ctx, addresses, props)
		if err == nil && len(cluster.Brokers) < want {
			return fmt.Errorf("expected %d brokers but found only %d", want, len(cluster.Brokers))
		}
		return err
	})
}

// bootstrap returns the function that finds the addresses for one attempt.
func (c *call) bootstrap(props map[string]string) (func(context.Context) (string, error), error) {
	if err := client.CheckProperties(props); err != nil {
		return nil, err
	}
	if connect := c.options["-z"]; connect != "" && c.options["-b"] == "" {
		dialer, err := zooKeeperDialer()
		return func(ctx context.Context) (string, error) { return zkadmin.Brokers(ctx, connect, dialer, props) }, err
	}
	addresses := cmp.Or(c.options["-b"], props["bootstrap.servers"])
	if _, err := client.ParseBootstrap(addresses); err != nil {
		return nil, fmt.Errorf("%w: kafka-ready needs -b HOST:PORT, or -z with the address of ZooKeeper", errUsage)
	}
	return func(context.Context) (string, error) { return addresses, nil }, nil
}

func zooKeeperReady(ctx context.Context, c *call) error {
	dialer, err := zooKeeperDialer()
	if err != nil {
		return err
	}
	return c.await(ctx, "ZooKeeper", func(ctx context.Context) error { return zkadmin.Ping(ctx, c.words[0], dialer) })
}

// zooKeeperDialer logs in as KAFKA_OPTS says, unless Confluent's variable turns the login off.
func zooKeeperDialer() (*secure.Dialer, error) {
	withoutLogin := strings.EqualFold(os.Getenv("ZOOKEEPER_SASL_ENABLED"), "false")
	return secure.NewToolDialer(nil, jvm.Read(jvm.Tool, func(name string) string {
		if name == "KAFKA_OPTS" && withoutLogin {
			return os.Getenv(name) + " -Dzookeeper.sasl.client=false"
		}
		return os.Getenv(name)
	}))
}
