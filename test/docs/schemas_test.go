package docs

import (
	"testing"

	"gregor/test/docs/page"
)

const (
	registryListener = "schema.registry.listener=http://localhost:8081"
	orderSchema      = `{"type":"record","name":"Order","fields":[{"name":"item","type":"string"}]}`
	registerOrder    = "gregor schemas register --subject orders-value --file order.avsc"
)

func TestSchemaRegistryPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-registry.md", "curl")
	p.Start("gregor up").Prints("Ctrl-C", "http://localhost:8081")
	p.Run("console-consumer", `{"item":"tea"}`)
	p.Run("versions/latest", `"subject":"orders-value"`, `"version":1`)
	p.Write("schema-registry.properties", p.Block("kafkastore.bootstrap.servers="))
	p.Run("/config", "BACKWARD")
	p.Run("schema-registry-stop", "schema-registry.properties")
}

func TestSchemaToolsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-tools.md")
	broker := p.Broker(registryListener)
	p.Write("order.avsc", orderSchema)
	p.Run("schemas config", "FULL")
	check := p.Run("schemas check")
	p.Write("order.avsc", `{"type":"record","name":"Order","fields":[{"name":"item","type":"int"}]}`)
	check.Again().Exits(2).Prints("item")
	p.Run("schemas show", `"string"`)
	p.Start("console-consumer").Prints(`{"item":"tea"}`).Interrupt()
	broker.Interrupt()

	p.Background("gregor up --secure").Prints("Ctrl-C")
	p.Sh(registerOrder + " --url https://localhost:8081 --command-config data/secure/clients/admin.properties")
	p.Run("schemas list", "orders-value")
}

func TestSchemaValidationPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/applications/schema-validation.md")
	p.Broker(registryListener)
	p.Topic("orders", 1)
	p.Write("order.avsc", orderSchema)
	p.Sh(registerOrder)
	p.Run("validation=true")
	const orders = " --bootstrap-server localhost:9092 --topic orders"
	p.Background("kafka-avro-console-producer" + orders).Type(`{"item":"tea"}`).Exits(0)
	p.Background("kafka-console-producer.sh --sync" + orders).Type("tea").Exits(1)
	p.Sh("kafka-get-offsets.sh"+orders, "orders:0:1\n")
}
